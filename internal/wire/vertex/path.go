package vertex

import (
	"strings"

	"andon/internal/wire"
)

// The collections in which a path can name a model.
const (
	googleModels    = "publishers/google/models/"
	anthropicModels = "publishers/anthropic/models/"
	endpoints       = "endpoints/"
)

// target is an escaped path of the form VERSION[projects/P/locations/L/]COLLECTION REST.
type target struct {
	version    string // "/v1/" or "/v1beta1/"
	location   string // empty if the path names no project and location
	collection string
	rest       string
	start      int // The position of collection in the path.
}

func parse(path string) (t target, ok bool) {
	t.version = "/v1/"
	if !strings.HasPrefix(path, t.version) {
		t.version = "/v1beta1/"
	}
	rest, ok := strings.CutPrefix(path, t.version)
	if !ok {
		return t, false
	}
	if after, found := strings.CutPrefix(rest, "projects/"); found {
		_, after, _ = strings.Cut(after, "/")
		if after, found = strings.CutPrefix(after, "locations/"); !found {
			return t, false
		}
		if t.location, rest, _ = strings.Cut(after, "/"); t.location == "" {
			return t, false
		}
	}
	t.start = len(path) - len(rest)
	for _, t.collection = range [...]string{googleModels, anthropicModels, endpoints} {
		if t.rest, ok = strings.CutPrefix(rest, t.collection); ok {
			break
		}
	}
	return t, ok
}

// modelAt returns the position of the collection and of the model's segment after it.
func (t target) modelAt(segment string) wire.Region {
	return wire.Region{Start: t.start, End: t.start + len(t.collection) + len(segment)}
}

// Location returns the location that a caller's path names, or "" if it names none.
func Location(escapedPath string) string {
	t, _ := parse(escapedPath)
	return t.location
}

// Path returns the path that goes to Vertex AI for a caller's path of the route rt. It has the given project and
// location, unless it names neither a model nor a location. model replaces the model in the path, unless it is empty.
func Path(rt wire.Route, escapedPath, project, location, model string) string {
	t, ok := parse(escapedPath)
	if !ok && t.location == "" {
		return escapedPath
	}
	resource := rt.Path(escapedPath, model)[t.start:]
	return t.version + "projects/" + project + "/locations/" + location + "/" + resource
}

// ModelInBody returns a model's name as the body of a request on w has to give it. OpenAI's API needs the publisher
// in front.
func ModelInBody(w wire.Wire, model string) string {
	if w != OpenAI || strings.Contains(model, "/") {
		return model
	}
	return "google/" + model
}

// Unqualified returns the name of a model without its collection or publisher, and without @default.
func Unqualified(model string) string {
	return strings.TrimSuffix(model[strings.LastIndexByte(model, '/')+1:], "@default")
}

// NamesProject reports whether a model's name is a full resource name, which has a project and a location.
func NamesProject(model string) bool { return strings.Contains(model, "projects/") }

// IsEndpoint reports whether a model's name is that of an endpoint, which does not show the model behind it.
func IsEndpoint(model string) bool { return wire.IsVertexEndpoint(model) }

// IsClaude reports whether a model is one of Anthropic's, which have other paths and bodies than Google's.
func IsClaude(model string) bool { return strings.HasPrefix(Unqualified(model), "claude") }
