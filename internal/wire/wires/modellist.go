package wires

// Anthropic is the name of the wire of Anthropic's own API.
const Anthropic = "anthropic"

// ModelList is the request for the largest page of a provider's list of models.
type ModelList struct {
	Wire    string // whose header carries the key
	Path    string
	Query   string
	Headers map[string]string
}

var modelLists = map[string]ModelList{
	"all":     {Wire: "openai", Path: "/v1/models"},
	"openai":  {Wire: "openai", Path: "/v1/models"},
	Anthropic: {Wire: Anthropic, Path: "/v1/models", Query: "?limit=1000", Headers: map[string]string{"Anthropic-Version": "2023-06-01"}},
	"gemini":  {Wire: "gemini", Path: "/v1beta/models", Query: "?pageSize=1000"},
}

// FindModelList returns the request for the list of an upstream's wire, if that list gives context windows.
func FindModelList(wire string) (list ModelList, exists bool) {
	list, exists = modelLists[wire]
	return list, exists
}
