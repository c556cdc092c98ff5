package wires

import (
	"regexp"
	"strings"

	"andon/internal/wire"
	"andon/internal/wire/bedrock"
	"andon/internal/wire/vertex"
)

// The wires of the clouds, as the configuration names them.
const (
	Bedrock = "bedrock"
	Vertex  = vertex.Name
)

// Clouds has one wire for each of those names. An upstream with the wire "all" does not serve them.
var Clouds = []wire.Wire{bedrock.Wire, vertex.Gemini}

// IsCloud reports whether a wire's name is that of a cloud.
func IsCloud(name string) bool { return name == Bedrock || name == Vertex }

// Serves reports whether an upstream with the setting wire serves callers of an API.
func Serves(setting, api string) bool { return setting == api || setting == "all" && !IsCloud(api) }

// matchCloud is Match for the routes of the clouds.
func matchCloud(method, escapedPath, rawQuery string) (w wire.Wire, rt wire.Route, ok bool) {
	if w = vertex.ForPath(escapedPath); w == nil {
		w = bedrock.Wire
	}
	rt, ok = w.Match(method, escapedPath, rawQuery, nil)
	return w, rt, ok
}

// guessCloud is Guess for the clouds. It returns nil if nothing points to one.
func guessCloud(escapedPath string, header func(string) string) wire.Wire {
	if w := vertex.ForPath(escapedPath); w != nil {
		return w
	}
	if strings.HasPrefix(escapedPath, "/model/") || bedrock.WhyUnserved(escapedPath) != "" || header != nil && header("amz-sdk-invocation-id") != "" {
		return bedrock.Wire
	}
	return nil
}

// IsSigV4 reports whether the value of an Authorization header is a signature of AWS.
func IsSigV4(authorization string) bool { return strings.HasPrefix(authorization, "AWS4-") }

// IsSigningHeader reports whether a header, in canonical form, is part of such a signature.
func IsSigningHeader(name string) bool {
	return name == "X-Amz-Date" || name == "X-Amz-Security-Token" || name == "X-Amz-Content-Sha256" || name == "X-Amz-Region-Set"
}

// geographies are the prefixes by which a Bedrock ID says where AWS may process a request.
const geographies = "us|us-gov|eu|apac|jp|au|ca|global"

var (
	// bedrockARN matches the ARN of a model, or of one of AWS's own inference profiles, up to the ID.
	bedrockARN = regexp.MustCompile(`^arn:[^:/]*:bedrock:[^:/]*:[^:/]*:(?:foundation-model|inference-profile)/`)
	// bedrockID splits an ID into the vendor and the model. It drops the region in front and the revision at the end.
	bedrockID = regexp.MustCompile(`^(?:(?:` + geographies + `)\.)?([a-z][a-z0-9]*)\.([a-z][^:/]*?)(?:-v[0-9]+)?(:[0-9a-z:]+)?$`)
)

// WithoutARN returns the ID within the ARN of a foundation model or an inference profile, and any other ID unchanged.
func WithoutARN(id string) string {
	if strings.HasPrefix(id, "arn:") {
		return id[len(bedrockARN.FindString(id)):]
	}
	return id
}

// LocateID returns the region of a Bedrock ID that is an ARN, and its geographic prefix, such as eu. Each may be empty.
func LocateID(id string) (region, geography string) {
	if strings.HasPrefix(id, "arn:") {
		if parts := strings.SplitN(id, ":", 5); len(parts) == 5 {
			region = parts[3]
		}
	}
	prefix, _, _ := strings.Cut(WithoutARN(id), ".")
	for known := range strings.SplitSeq(geographies, "|") {
		if prefix == known {
			return region, known
		}
	}
	return region, ""
}

// NormalizeID returns the name under which a model's maker knows a decoded model ID of Bedrock or Vertex AI. It keeps
// the date: eu.anthropic.claude-x-20260101-v1:0 becomes claude-x-20260101. It returns "" for an opaque ID, such as
// that of an application inference profile or an endpoint.
func NormalizeID(id string) string {
	if id = WithoutARN(id); strings.HasPrefix(id, "arn:") || vertex.IsEndpoint(id) {
		return ""
	}
	parts := bedrockID.FindStringSubmatch(id)
	switch {
	case parts == nil:
		return vertex.Unqualified(id)
	case parts[1] == "openai" && parts[3] != "": // The revisions of these models have no "v".
		return strings.TrimSuffix(parts[2], "-1")
	}
	return parts[2]
}

// IsProviderID reports whether a provider with this wire could know a model by a name. Every ID of Bedrock has a
// vendor or is an ARN.
func IsProviderID(wireName, name string) bool {
	return wireName != Bedrock || strings.HasPrefix(name, "arn:") || bedrockID.MatchString(name)
}
