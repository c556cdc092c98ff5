package sim

import (
	"errors"
	"net/http"
	"strings"
)

// Google's Vertex AI, which serves the APIs of Gemini, Anthropic and OpenAI under its own paths.

const (
	vertexGoogle    = "publishers/google/models/"
	vertexAnthropic = "publishers/anthropic/models/"
	vertexEndpoints = "endpoints/"
	vertexChat      = "endpoints/openapi/chat/completions"
)

// cutVertexPath returns a path of Vertex AI without its version, project and location.
func cutVertexPath(path string) (resource string, ok bool) {
	if resource, ok = strings.CutPrefix(path, "/v1/"); !ok {
		resource, ok = strings.CutPrefix(path, "/v1beta1/")
	}
	if strings.HasPrefix(resource, "projects/") {
		if parts := strings.SplitN(resource, "/", 5); len(parts) == 5 && parts[1] != "" && parts[2] == "locations" && parts[3] != "" {
			resource = parts[4]
		}
	}
	return resource, ok && (strings.HasPrefix(resource, "publishers/") || strings.HasPrefix(resource, vertexEndpoints))
}

// vertexWire returns the wire whose formats a resource of Vertex AI uses.
func vertexWire(resource string) wire {
	switch {
	case strings.HasPrefix(resource, vertexAnthropic):
		return anthropic
	case resource == vertexChat:
		return openai
	}
	return gemini
}

// routeVertex answers a request for a resource of Vertex AI. It returns false if the route is unknown.
func (c *call) routeVertex(resource string) bool {
	i := strings.LastIndexByte(resource, '/') + 1
	collection := resource[:i]
	model, verb, _ := strings.Cut(c.segment(resource[i:]), ":")
	switch {
	case c.r.Method != http.MethodPost, model == "":
		return false
	case c.r.Header.Get("Authorization") == "Bearer "+ExpiredToken:
		c.wire = gemini // Google checks credentials, whoever publishes the model
		c.refuse(http.StatusUnauthorized, "Request had invalid authentication credentials. The access token has expired.")
	case resource == vertexChat:
		c.chat()
	case collection == vertexGoogle && verb == "predict":
		c.predictEmbeddings(model)
	case collection == vertexGoogle, collection == vertexEndpoints:
		return c.geminiVerb(model, verb)
	case collection != vertexAnthropic, verb != "rawPredict" && verb != "streamRawPredict":
		return false
	case model == "count-tokens":
		c.countTokens()
	default:
		c.rawPredict(model)
	}
	return true
}

// rawPredict answers a request for Claude. The body decides whether it streams, and not the verb.
func (c *call) rawPredict(model string) {
	var q cloudMessagesRequest
	if !c.read(&q) {
		return
	}
	if a, ok := c.planAnswer(q.prompt(model)); ok {
		a.model = claudeName(model)
		c.speak(a, &messageVoice{a}, q.Stream.Kind() == 't')
	}
}

// predictEmbeddings answers the method predict, as an embedding model does.
func (c *call) predictEmbeddings(model string) {
	var q struct {
		Instances []struct {
			Content string `json:"content"`
		} `json:"instances"`
		Parameters struct {
			Length *int `json:"outputDimensionality"`
		} `json:"parameters"`
	}
	if !c.read(&q) {
		return
	}
	n, err := vectorLength("outputDimensionality", q.Parameters.Length, geminiLength)
	if len(q.Instances) == 0 {
		err = errors.New("instances: must not be empty")
	}
	if c.bad(err) || !c.behave(model, q.Instances[len(q.Instances)-1].Content) {
		return
	}
	b := []byte(`{"predictions":[`)
	for i, one := range q.Instances {
		if i > 0 {
			b = append(b, ',')
		}
		b = add(b, `{"embeddings":{"statistics":{"token_count":`, tokensIn(one.Content), `,"truncated":false},"values":`)
		b = append(appendVector(b, vector(model, one.Content, n)), "}}"...)
	}
	c.complete(append(b, "]}"...))
}
