package conversation

import (
	"regexp"
	"strings"

	"github.com/cespare/xxhash/v2"

	"andon/internal/wire/jsonedit"
)

// Providers reject the IDs that other makers' models give their tool calls. Anthropic and Bedrock limit the
// characters, OpenAI and Bedrock limit the length, and Mistral accepts only nine letters and digits.

// idRule says which IDs of tool calls a provider accepts. A larger value is stricter.
type idRule uint8

const (
	anyIDs   idRule = iota // The provider has rejected no ID.
	plainIDs               // It accepts what matches plainID. That includes its own IDs, to which it may have tied state.
	shortIDs               // It accepts only what matches shortID.
)

// These are the forms of the IDs that a rule leaves unchanged.
var (
	plainID = regexp.MustCompile(`^[A-Za-z0-9_-]{1,40}$`)
	shortID = regexp.MustCompile(`^[A-Za-z0-9]{9}$`)
)

// These patterns match the same form of text as signedSubject.
var (
	idRejected = regexp.MustCompile(`(\bcalls?(\[\d+\]|\.\d+)?[ .]|tool ?use[ .]?)id\b.{0,200}` +
		`(length of|too long|match pattern|should have at most|expression pattern|length less than)`)
	shortIDRequired = regexp.MustCompile(`length of 9\b|\{9\}`)
)

// readIDRule returns the rule that a provider's error states.
func readIDRule(text string) idRule {
	isServerTool := strings.Contains(text, "^srvtoolu") // A new ID does not turn another maker's tool into Anthropic's.
	switch {
	case isServerTool || !idRejected.MatchString(text):
		return anyIDs
	case shortIDRequired.MatchString(text):
		return shortIDs
	}
	return plainIDs
}

// replaceID replaces the ID in a member of a tool call or its result, if the provider would reject that ID.
func (d dialect) replaceID(object []byte, name string) []byte {
	if d.ids == anyIDs {
		return object
	}
	id := jsonedit.ReadText(object, name)
	if id == "" || shortID.MatchString(id) || d.ids == plainIDs && plainID.MatchString(id) {
		return object
	}
	return setMember(object, name, `"`+deriveShortID(id)+`"`)
}

// replaceConverseID is replaceID for a block of Bedrock's Converse API.
func (d dialect) replaceConverseID(block []byte) []byte {
	if d.ids == anyIDs {
		return block
	}
	replace := func(object []byte) []byte { return d.replaceID(object, "toolUseId") }
	block = jsonedit.EditMember(block, "toolUse", replace)
	return jsonedit.EditMember(block, "toolResult", replace)
}

// replaceResponsesID is replaceID for an item of the Responses API. An output whose call is not in the request keeps
// its ID, because the provider has stored the call under that ID.
func (r *remover) replaceResponsesID(item []byte) []byte {
	if r.ids == anyIDs {
		return item
	}
	id := jsonedit.ReadText(item, "call_id")
	isOutput := strings.HasSuffix(jsonedit.ReadText(item, "type"), "_output")
	if isOutput && !r.callIDs[id] {
		return item
	}
	r.callIDs[id] = true
	return r.replaceID(item, "call_id")
}

// deriveShortID returns an ID that every provider accepts. It depends only on the old ID, so a call and its result
// still match, and prompt caches keep working.
func deriveShortID(id string) string {
	const alphabet = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789"
	hash := xxhash.Sum64String(id)
	var short [9]byte
	for i := range short {
		short[i] = alphabet[hash%uint64(len(alphabet))]
		hash /= uint64(len(alphabet))
	}
	return string(short[:])
}
