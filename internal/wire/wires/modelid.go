package wires

import (
	"regexp"
	"strings"

	"andon/internal/wire/vertex"
)

// The clouds keep adding prefixes, vendors and models, so this file reads their IDs by form and position. A change
// that gives an ID another name must keep the earlier one in legacyid.go, because stored corrections have it.

var (
	// bedrockARN matches the ARN of a model, or of one of AWS's own inference profiles, up to the ID.
	bedrockARN = regexp.MustCompile(`^arn:[^:/]*:bedrock:[^:/]*:[^:/]*:(?:foundation-model|inference-profile)/`)
	// bedrockForm matches [GEOGRAPHY.]VENDOR.MODEL[-vRELEASE][:REVISION]. A dot within a model is followed by a digit.
	bedrockForm = regexp.MustCompile(`^(?:[a-z][a-z0-9-]*\.)?([a-z][a-z0-9]*(?:-[a-z]+)*)\.([a-z][^:/]*?)(-v[0-9]+)?(:[0-9a-z:]+)?$`)

	// bareVersion matches a model that is only a version, so that its name begins with the vendor: v3.2 or r1.
	bareVersion = regexp.MustCompile(`^[rv][0-9]`)
	// unclearModel matches a model that may lack its vendor, such as m3, or a part of its version, such as v3.
	unclearModel = regexp.MustCompile(`^(?:[a-qs-uw-z][0-9]|v[0-9]+(?:-|$))`)
	// modelSize matches a number of parameters. Sellers shorten the rest of such a name, each in another way.
	modelSize = regexp.MustCompile(`-[0-9x.]+b(?:-|$)`)
	// endsInDate matches a model with a date of four to eight digits.
	endsInDate = regexp.MustCompile(`-[0-9]{4,8}$`)
	// vertexRevision matches what Vertex AI adds before or after a date: x-v2@20241022, x@2411-001 and x-2503@001.
	vertexRevision = regexp.MustCompile(`-v[0-9]+(@[0-9]{8})$|([-@][0-9]{4})[-@]0[0-9]{2}$`)
)

// bedrockID has the parts of an ID such as eu.anthropic.claude-x-20260101-v1:0.
type bedrockID struct {
	vendor   string // anthropic
	model    string // claude-x-20260101
	release  string // -v1, or empty
	revision string // :0, or empty
}

func parseBedrockID(id string) (_ bedrockID, ok bool) {
	parts := bedrockForm.FindStringSubmatch(WithoutARN(id))
	if parts == nil {
		return bedrockID{}, false
	}
	return bedrockID{vendor: parts[1], model: parts[2], release: parts[3], revision: parts[4]}, true
}

// deriveName returns the name that the model's maker uses.
func (id bedrockID) deriveName() string {
	name := id.model
	if bareVersion.MatchString(name) {
		name = id.vendor + "-" + name
	}
	if id.vendor == "openai" && id.release == "" && id.revision != "" { // These releases have no "v".
		return strings.TrimSuffix(name, "-1")
	}
	if !id.releaseIsPartOf(name) {
		return name
	}
	if len(id.revision) > 1 && id.revision[1] >= '1' && id.revision[1] <= '9' { // The maker writes v2:1 as v2.1.
		return name + id.release + "." + id.revision[1:2]
	}
	return name + id.release
}

// releaseIsPartOf reports whether the release tells two models apart, as in titan-embed-text-v2. Otherwise it only
// counts how often AWS has published one model.
func (id bedrockID) releaseIsPartOf(name string) bool {
	switch {
	case id.release == "" || endsInDate.MatchString(name):
		return false
	case !strings.Contains(name, "-"): // One word, as in claude-v2 or embed-v4, names a whole series.
		return true
	case id.revision == "" && (id.vendor == "amazon" || id.vendor == "stability"): // Their makers count like that.
		return true
	}
	return id.release != "-v1" && id.vendor != "anthropic"
}

// IsBedrockID reports whether a name has the form of a model's ID on Bedrock, with or without an ARN.
func IsBedrockID(name string) bool { return bedrockForm.MatchString(WithoutARN(name)) }

// IsProviderID reports whether a provider with this wire could know a model by a name. Every ID of Bedrock has a
// vendor or is an ARN.
func IsProviderID(wireName, name string) bool {
	return wireName != Bedrock || strings.HasPrefix(name, "arn:") || IsBedrockID(name)
}

// WithoutARN returns the ID within the ARN of a foundation model or an inference profile, and any other ID unchanged.
func WithoutARN(id string) string {
	if strings.HasPrefix(id, "arn:") {
		return id[len(bedrockARN.FindString(id)):]
	}
	return id
}

// Place is where a Bedrock ID lets AWS process a request. Each field is empty if the ID does not name it.
type Place struct {
	Region    string // of an ARN
	Account   string // of an ARN
	Geography string // the prefix, such as eu; without one, the request stays in the endpoint's region
}

// LocateID returns the place that a Bedrock ID names.
func LocateID(id string) (place Place) {
	if strings.HasPrefix(id, "arn:") {
		parts := strings.SplitN(id, ":", 6)
		if len(parts) == 6 {
			place.Region = parts[3]
			place.Account = parts[4]
		}
		id = id[strings.LastIndexByte(id, '/')+1:]
	}
	prefix, rest, _ := strings.Cut(id, ".")
	vendor, model, hasThreeParts := strings.Cut(rest, ".")
	isNumber := hasThreeParts && endsInDigit(vendor) && model != "" && isDigit(model[0]) // as in openai.gpt-5.4
	if hasThreeParts && !isNumber {
		place.Geography = prefix
	}
	return place
}

func isDigit(c byte) bool { return c >= '0' && c <= '9' }

func endsInDigit(s string) bool { return s != "" && isDigit(s[len(s)-1]) }

// NormalizeID returns the name under which a model's maker knows a decoded model ID of Bedrock or Vertex AI. It keeps
// the date: eu.anthropic.claude-x-20260101-v1:0 becomes claude-x-20260101. It returns "" for an opaque ID, such as
// that of an application inference profile or an endpoint.
func NormalizeID(id string) string {
	id = WithoutARN(id)
	if strings.HasPrefix(id, "arn:") || vertex.IsEndpoint(id) {
		return ""
	}
	if parsed, ok := parseBedrockID(id); ok {
		return parsed.deriveName()
	}
	name := strings.TrimSuffix(vertex.Unqualified(id), "@latest")
	if strings.Contains(name, "@") {
		name = vertexRevision.ReplaceAllString(name, "$1$2")
	}
	return strings.TrimSuffix(name, vertexOpenModel)
}

// vertexOpenModel ends the IDs of other makers' open models on Vertex AI. It stands for "model as a service".
const vertexOpenModel = "-maas"

// IsOpenModelOnVertex reports whether an ID has the suffix without which Vertex AI does not know such a model.
func IsOpenModelOnVertex(id string) bool { return strings.HasSuffix(id, vertexOpenModel) }

// ShowsMakersName reports whether the result of NormalizeID can be trusted to be the maker's whole name, apart from
// case and punctuation.
func ShowsMakersName(id string) bool {
	parsed, ok := parseBedrockID(id)
	switch {
	case !ok:
		name := NormalizeID(id)
		return name != "" && !strings.Contains(name, ":")
	case parsed.vendor == "openai": // It has names such as o3 and gpt-oss-20b, and AWS keeps them.
		return true
	}
	return !unclearModel.MatchString(parsed.model) && !modelSize.MatchString(parsed.model)
}
