package lists

import (
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"testing"

	"andon/correction"
	"andon/internal/wire"
	"andon/internal/wire/eventstream"
	"andon/internal/wire/fault"
	"andon/internal/wire/wires"
)

const (
	chat           = "/v1/chat/completions"
	responses      = "/v1/responses"
	messages       = "/v1/messages"
	generate       = "/v1beta/models/m:generateContent"
	interactions   = "/v1beta/interactions"
	converse       = "/model/m/converse"
	converseStream = "/model/m/converse-stream"
)

// anyFeature is the meaning of a tool that Andon does not know.
const anyFeature = "any"

// A classifier sends a value through the readers that a gateway uses, and returns its meaning.
type classifier func(t *testing.T, name string) string

var classifiers = map[string]classifier{
	"openai.finish_reason":     byEnding(chat, `{"choices":[{"message":{},"finish_reason":%q}]}`),
	"openai.incomplete_reason": byEnding(responses, `{"id":"r","status":"incomplete","incomplete_details":{"reason":%q}}`),
	"openai.error_code":        byEnding(responses, `{"id":"r","status":"failed","error":{"code":%q,"message":"It failed."}}`),
	"openai.tool":              byRequest(responses, `{"model":"m","tools":[{"type":%q}]}`),
	"openai.input_item":        byRequest(responses, `{"model":"m","input":[{"type":%q}]}`),
	"openai.output_item":       byResponse(responses, `{"output":[{"type":%q}]}`),

	"anthropic.stop_reason": byEnding(messages, `{"type":"message_delta","delta":{"stop_reason":%q}}`),
	"anthropic.error_type":  byEnding(messages, `{"type":"error","error":{"type":%q,"message":"It failed."}}`),
	"anthropic.tool":        byRequest(messages, `{"model":"m","tools":[{"type":%q}]}`),
	"anthropic.block":       byResponse(messages, `{"content":[{"type":%q,"name":"advisor"}]}`),
	"anthropic.server_tool": byResponse(messages, `{"content":[{"type":"server_tool_use","name":%q}]}`),

	"gemini.finish_reason":      byEnding(generate, `{"candidates":[{"finishReason":%q}]}`),
	"gemini.block_reason":       byEnding(generate, `{"promptFeedback":{"blockReason":%q}}`),
	"gemini.tool":               byRequest(generate, `{"tools":[{%q:[]}]}`),
	"gemini.interaction_status": byEnding(interactions, `{"id":"i","status":%q}`),
	"gemini.interaction_tool":   byRequest(interactions, `{"model":"m","tools":[{"type":%q}]}`),
	"gemini.interaction_step":   byResponse(interactions, `{"steps":[{"type":%q}]}`),

	"bedrock.stop_reason":      byEnding(converse, `{"stopReason":%q}`),
	"bedrock.exception":        classifyException,
	"bedrock.stream_exception": classifyStreamException,
	"bedrock.tool":             byRequest(converse, `{"toolConfig":{"tools":[{%q:{"name":"nova_grounding"}}]}}`),
}

var faultNames = map[fault.Kind]string{
	fault.None: "ordinary", fault.Blocked: "declined", fault.Invalid: "caller's mistake", fault.Limited: "limited account",
	fault.NoCredit: "no credit", fault.Outage: "outage", fault.NotFound: "not found", fault.Withdrawn: "withdrawn",
}

func classify(t *testing.T, v value) string {
	t.Helper()
	classifyName := classifiers[v.list]
	if classifyName == nil {
		t.Fatalf("The list %s has no classifier.", v.list)
	}
	return classifyName(t, v.name)
}

func findRoute(t *testing.T, path string) (wire.Wire, wire.Route) {
	t.Helper()
	w, route, found := wires.Match(http.MethodPost, path, "", http.Header{}.Get)
	if !found {
		t.Fatalf("No API has the route %s.", path)
	}
	return w, route
}

// byEnding classifies a value by how a response with the status 200 has ended.
func byEnding(path, format string) classifier {
	return func(t *testing.T, name string) string {
		w, route := findRoute(t, path)
		response := fault.Response{Status: http.StatusOK, Data: fmt.Appendf(nil, format, name)}
		if w.Troubled(response.Data) {
			response.Trouble = w.Trouble(route, response.Data)
		}
		var outcome wire.Outcome
		w.Outcome(route, response.Data, &outcome)
		kind := fault.Judge(route, response)
		switch {
		case kind == fault.None && outcome.HasReachedLimit():
			return "limit reached"
		case kind == fault.NoCredit && fault.ReadDetail(response.Data).IsDisabled:
			return "disabled account"
		}
		return faultNames[kind]
	}
}

// byRequest classifies a value by the features of a request that has it.
func byRequest(path, format string) classifier {
	return func(t *testing.T, name string) string {
		w, route := findRoute(t, path)
		var request wire.Envelope
		if err := w.Read(route, fmt.Appendf(nil, format, name), &request); err != nil {
			t.Fatalf("A request with %s is refused: %v", name, err)
		}
		return describeFeatures(request.Features & (wire.UnknownTool | wire.Media | correction.Tools))
	}
}

// byResponse classifies a value by the tools that a response with it has called.
func byResponse(path, format string) classifier {
	return func(t *testing.T, name string) string {
		w, route := findRoute(t, path)
		var features correction.Features
		for _, piece := range w.AppendPieces(nil, route, fmt.Appendf(nil, format, name), new([]byte)) {
			features |= piece.Tool
		}
		return describeFeatures(features)
	}
}

func describeFeatures(features correction.Features) string {
	switch {
	case features&wire.ToolKinds == wire.ToolKinds:
		return anyFeature
	case features == 0:
		return "none"
	case features == correction.Tools:
		return "tools"
	}
	return strings.Join((features &^ correction.Tools).Names(), " ")
}

// classifyException takes an exception with its HTTP status, such as "ThrottlingException/429".
func classifyException(t *testing.T, name string) string {
	exception, digits, _ := strings.Cut(name, "/")
	status, err := strconv.Atoi(digits)
	if err != nil {
		t.Fatalf("The exception %s has no status: %v", name, err)
	}
	_, route := findRoute(t, converse)
	return faultNames[fault.Judge(route, fault.Response{Status: status, Exception: exception, Data: []byte(`{"message":"It failed."}`)})]
}

func classifyStreamException(t *testing.T, name string) string {
	w, route := findRoute(t, converseStream)
	payload := []byte(`{"message":"It failed."}`)
	return faultNames[fault.Judge(route, fault.ReadEvent(w, route, eventstream.AppendException(nil, name, payload), payload))]
}
