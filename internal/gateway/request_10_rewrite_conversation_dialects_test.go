package gateway

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"andon/internal/gateway/settings"
	"andon/internal/lib/testx/bubble"
)

// toolTurn is what a provider sees of a chat's last tool call.
type toolTurn struct {
	reasoning        *string
	callID, resultID string
}

// dialectRule returns a provider's error for a turn, or the status 0.
type dialectRule func(toolTurn) (status int, message string)

func rejectReasoning(status int, message string) dialectRule {
	return func(turn toolTurn) (int, string) {
		if turn.reasoning != nil {
			return status, message
		}
		return 0, ""
	}
}

func requireReasoning(message string) dialectRule {
	return func(turn toolTurn) (int, string) {
		if turn.reasoning == nil || *turn.reasoning == "" {
			return 400, message
		}
		return 0, ""
	}
}

func requireShortIDs(turn toolTurn) (int, string) {
	if len(turn.callID) != 9 || turn.callID != turn.resultID {
		return 400, "Tool call id was " + turn.callID + " but must be a-z, A-Z, 0-9, with a length of 9."
	}
	return 0, ""
}

// startDialect stops sim-large, whose fallback is at a provider with some rules. It counts that provider's requests.
func startDialect(t *testing.T, rules ...dialectRule) (*Gateway, *atomic.Int64) {
	requests := new(atomic.Int64)
	g := startFallbackProvider(t, func(w http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		var request struct {
			Messages [3]struct {
				Reasoning *string                `json:"reasoning_content"`
				Calls     [1]struct{ ID string } `json:"tool_calls"`
				ResultID  string                 `json:"tool_call_id"`
			}
		}
		if err := json.NewDecoder(r.Body).Decode(&request); err != nil {
			t.Error(err)
		}
		call, result := request.Messages[1], request.Messages[2]
		for _, rule := range rules {
			if status, message := rule(toolTurn{call.Reasoning, call.Calls[0].ID, result.ResultID}); status != 0 {
				http.Error(w, fmt.Sprintf(`{"error":{"message":%q}}`, message), status)
				return
			}
		}
		io.WriteString(w, goodReply.body)
	})
	return g, requests
}

// startFallbackProvider stops sim-large, whose fallback is at the given provider.
func startFallbackProvider(t *testing.T, provider http.HandlerFunc) *Gateway {
	server := bubble.NewServer(t, provider)
	t.Cleanup(server.Close)
	p := newPlane(t)
	g := p.start(startSim(t), func(c *Config) {
		c.Upstreams = append(c.Upstreams, settings.Upstream{Name: "other", Wire: "all", BaseURL: server.URL, Key: "k"})
		c.Models[1].Upstream = "other"
	})
	p.apply(1, stopToFallback)
	return g
}

const withReasoning = `"reasoning_content":"I should look.",`

func chatWithToolCall(reasoning string) string {
	return `{"model":"sim-large","messages":[{"role":"user","content":"a"},{"role":"assistant",` + reasoning +
		`"tool_calls":[{"id":"call_0123456789","type":"function","function":{"name":"read","arguments":"{}"}}]},` +
		`{"role":"tool","tool_call_id":"call_0123456789","content":"b"}]}`
}

func TestConversation_SurvivesEachDialect(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, reasoning string
		rules           []dialectRule
		first, later    int64 // attempts of a turn
	}{
		{"Groq", withReasoning, []dialectRule{rejectReasoning(400, "'messages.1' : property 'reasoning_content' is unsupported")}, 2, 1},
		{"Mistral", withReasoning, []dialectRule{rejectReasoning(422, "extra_forbidden: body.messages.1.assistant.reasoning_content"), requireShortIDs}, 3, 1},
		{"DeepSeek", "", []dialectRule{requireReasoning("The `reasoning_content` in the thinking mode must be passed back to the API.")}, 2, 1},
		{"Moonshot", `"reasoning_content":"",`, []dialectRule{requireReasoning("thinking is enabled but reasoning_content is missing in assistant tool call message")}, 2, 1},
		{"an unknown rejection", withReasoning, []dialectRule{rejectReasoning(422, "Bad request")}, 2, 2},
		{"an unknown demand", `"reasoning_content":null,`, []dialectRule{requireReasoning("Please supply reasoning_content")}, 3, 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			bubble.Run(t, func(t *testing.T) {
				g, requests := startDialect(t, c.rules...)
				for _, want := range []int64{c.first, c.later} {
					a := send(t, g, chatPath, chatWithToolCall(c.reasoning))
					if attempts := requests.Swap(0); a.body != goodReply.body || attempts != want {
						t.Errorf("after %d attempts instead of %d, the caller got %d %s", attempts, want, a.status, a.body)
					}
				}
			})
		})
	}
}

func TestConversation_DialectsEndAfterThreeResends(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		g, requests := startDialect(t, rejectReasoning(400, "reasoning_content is unsupported"), requireReasoning("reasoning_content is required"))
		if a := send(t, g, chatPath, chatWithToolCall(withReasoning)); a.status != 503 || requests.Load() != 1+maxResends {
			t.Errorf("after %d attempts, the caller got %d %s", requests.Load(), a.status, a.body)
		}
	})
}

func TestConversation_AWrongGuessKeepsTheRealError(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		g, _ := startDialect(t, requireReasoning("Missing `reasoning_content` field"), rejectReasoning(400, "The prompt is too long."))
		if a := send(t, g, chatPath, chatWithToolCall(withReasoning)); a.status != 400 || !strings.Contains(a.body, "too long") {
			t.Errorf("the caller got %d %s", a.status, a.body)
		}
	})
}

func TestConversation_RepairsToolCallIDsInMessages(t *testing.T) {
	t.Parallel()
	const id = "functions.look_up:0"
	const request = `{"model":"sim-large","max_tokens":9,"messages":[{"role":"user","content":"a"},` +
		`{"role":"assistant","content":[{"type":"tool_use","id":"` + id + `","name":"look_up","input":{}}]},` +
		`{"role":"user","content":[{"type":"tool_result","tool_use_id":"` + id + `","content":"b"}]}]}`
	bubble.Run(t, func(t *testing.T) {
		var requests atomic.Int64
		g := startFallbackProvider(t, func(w http.ResponseWriter, r *http.Request) {
			requests.Add(1)
			body, _ := io.ReadAll(r.Body)
			if strings.Contains(string(body), id) {
				const message = "messages.1.content.0.tool_use.id: String should match pattern '^[a-zA-Z0-9_-]+$'"
				http.Error(w, `{"type":"error","error":{"message":"`+message+`"}}`, http.StatusBadRequest)
				return
			}
			io.WriteString(w, `{"type":"message","content":[{"type":"text","text":"c"}],"stop_reason":"end_turn"}`)
		})
		for _, want := range []int64{2, 1} {
			a := send(t, g, "/v1/messages", request)
			attempts := requests.Swap(0)
			if a.status != http.StatusOK || attempts != want {
				t.Errorf("after %d attempts instead of %d, the caller got %d %s", attempts, want, a.status, a.body)
			}
		}
	})
}
