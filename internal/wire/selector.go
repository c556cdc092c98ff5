package wire

import (
	"slices"
)

// A Selector is a header, a query parameter or a field with which a request chooses the account that pays for it, or
// the place where it runs. Every provider and router has its own, so they are recognized by the last word of the name.
type Selector uint8

// The kinds of selectors.
const (
	SelectsNothing Selector = iota
	SelectsAccount          // such as OpenAI-Project, anthropic-workspace-id, projectIdentifier or $userProject
	SelectsRegion           // such as inference_geo, aws_region_name or vertex_location
)

// FindSelector returns what a name selects. It ignores case, and does not allocate.
func FindSelector[T string | []byte](name T) Selector {
	name = trimIdentifier(name)
	if len(name) == 0 {
		return SelectsNothing
	}
	isAccount, isRegion := false, false
	switch toLower(name[len(name)-1]) { // Most names end here, and this runs for each header of each request.
	case 'e':
		isAccount = endsIn(name, "workspace")
	case 'g':
		isAccount = endsInWord(name, "org") || endsIn(name, "billing")
	case 'm':
		isAccount = endsInWord(name, "team")
	case 'n':
		isAccount = endsIn(name, "organization") || endsIn(name, "organisation") || endsIn(name, "subscription")
		isRegion = endsInWord(name, "region") || endsIn(name, "vertex-location") || endsIn(name, "vertex-ai-location")
	case 'o':
		isAccount = endsIn(name, "bill-to")
		isRegion = endsInWord(name, "geo")
	case 't':
		isAccount = endsIn(name, "project") || endsIn(name, "account") || endsIn(name, "tenant")
	}
	switch {
	case isAccount:
		return SelectsAccount
	case isRegion:
		return SelectsRegion
	}
	return SelectsNothing
}

// providerPrefixes are how the headers of clouds, providers and routers go on after "x-".
var providerPrefixes = []string{"amz", "aws", "bedrock", "goog", "vertex", "gemini", "ms-", "azure", "openai", "anthropic", "groq", "xai", "mistral",
	"cohere", "together", "fireworks", "deepseek", "perplexity", "dashscope", "databricks", "hf-", "openrouter", "litellm", "portkey"}

// IsCustomHeader reports whether a header belongs to an organization's own services, such as X-Tenant-Id, and not to a
// provider. Such a header chooses nothing at a provider, and an organization's own servers may depend on it.
func IsCustomHeader(name string) bool {
	if len(name) < len("x-") || !endsIn(name[:len("x-")], "x-") {
		return false
	}
	rest := name[len("x-"):]
	return !slices.ContainsFunc(providerPrefixes, func(prefix string) bool {
		return len(rest) >= len(prefix) && endsIn(rest[:len(prefix)], prefix)
	})
}

// NoteSelector records whether the name of a field is a selector, or may hold headers that are.
func (e *Envelope) NoteSelector(name []byte) {
	if FindSelector(name) != SelectsNothing || string(name) == "extra_headers" {
		e.HasSelector = true
	}
}

// trimIdentifier removes an ending such as _id from a name.
func trimIdentifier[T string | []byte](name T) T {
	switch {
	case endsIn(name, "id"):
		name = name[:len(name)-len("id")]
	case endsIn(name, "name"):
		name = name[:len(name)-len("name")]
	case endsIn(name, "identifier"):
		name = name[:len(name)-len("identifier")]
	}
	if endsIn(name, "-") {
		name = name[:len(name)-1]
	}
	return name
}

// endsIn reports whether a name has a suffix, which is in lower case and has "-" for "_".
func endsIn[T string | []byte](name T, suffix string) bool {
	start := len(name) - len(suffix)
	if start < 0 {
		return false
	}
	for i := len(suffix) - 1; i >= 0; i-- {
		if toLower(name[start+i]) != suffix[i] {
			return false
		}
	}
	return true
}

// endsInWord is endsIn for a short suffix that must be a word of its own, as in x-org and scopeOrg, but not in cyborg.
func endsInWord[T string | []byte](name T, word string) bool {
	start := len(name) - len(word)
	return endsIn(name, word) && (start == 0 || toLower(name[start-1]) == '-' || name[start] != word[0])
}

func toLower(c byte) byte {
	switch {
	case c == '_':
		return '-'
	case c >= 'A' && c <= 'Z':
		return c + 'a' - 'A'
	}
	return c
}
