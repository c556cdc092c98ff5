package wires

import (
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
