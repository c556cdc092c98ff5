// Package guardrail implements LiteLLM's generic guardrail protocol. It reads a check, presents it in the
// form of OpenAI's chat API so that the gateway's readers and filters work on it, and remembers requests
// until their responses are checked. It makes no decisions.
package guardrail

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"
)

// Path is where LiteLLM sends its checks.
const Path = "/beta/litellm_basic_guardrail_api"

// MaxName is the size limit, in bytes, of a call ID, a model name, and each part of a caller's identity.
const MaxName = 512

// lenient accepts the unpaired surrogates that Python lets through from a prompt.
var lenient = jsontext.AllowInvalidUTF8(true)

// Check is LiteLLM's question about a request, or about the response so far. It leaves out request_headers
// and additional_provider_specific_params, because clients can influence them.
type Check struct {
	InputType string     `json:"input_type"`
	CallID    string     `json:"litellm_call_id"` // may be empty, and a client can choose it
	Model     string     `json:"model"`           // LiteLLM's alias in a request; the provider's name or empty in a response
	Caller    Caller     `json:"request_data"`
	Texts     []string   `json:"texts"`
	Messages  []message  `json:"structured_messages"`
	Tools     []tool     `json:"tools"`
	ToolCalls []toolCall `json:"tool_calls"`
}

// Caller is what LiteLLM knows about the API key of a request.
type Caller struct {
	OrgID   string `json:"user_api_key_org_id"`
	TeamID  string `json:"user_api_key_team_id"`
	Alias   string `json:"user_api_key_alias"`
	Hash    string `json:"user_api_key_hash"`
	User    string `json:"user_api_key_user_id"`     // owns the key
	EndUser string `json:"user_api_key_end_user_id"` // is only claimed by the client
}

// Org returns the caller's organization.
func (c *Caller) Org() string { return cmp.Or(c.OrgID, c.TeamID) }

// Key returns the name of the caller's API key.
func (c *Caller) Key() string { return cmp.Or(c.Alias, c.Hash) }

// Read parses a check. Its errors never quote a text.
func Read(body []byte) (*Check, error) {
	c := new(Check)
	if err := json.Unmarshal(body, c, lenient); err != nil {
		where := "is not valid JSON" // The error itself may quote a prompt.
		if e, ok := errors.AsType[*json.SemanticError](err); ok {
			where = fmt.Sprintf("has a value of the wrong type at %.100q", e.JSONPointer)
		}
		return nil, errors.New("the body " + where)
	}
	if c.InputType != "request" && c.InputType != "response" {
		return nil, errors.New(`input_type must be "request" or "response"`)
	}
	for _, name := range [...]string{c.CallID, c.Model, c.Caller.Org(), c.Caller.Key(), c.Caller.User, c.Caller.EndUser} {
		if len(name) > MaxName {
			return nil, fmt.Errorf("the call ID, the model and each field of request_data may have at most %d bytes", MaxName)
		}
	}
	return c, nil
}

// IsResponse reports whether the check is about a response.
func (c *Check) IsResponse() bool { return c.InputType == "response" }

// Allow returns the reply that lets LiteLLM continue.
func Allow() []byte { return []byte(`{"action":"NONE"}`) }

// Block returns the reply that makes LiteLLM answer its client with this message.
func Block(message string) []byte {
	return encode(struct {
		Action string `json:"action"`
		Reason string `json:"blocked_reason"`
	}{"BLOCKED", message})
}

func encode[T any](v T) []byte {
	data, err := json.Marshal(v, lenient)
	if err != nil {
		panic("guardrail: " + err.Error()) // The values hold only texts and JSON that was parsed before.
	}
	return data
}
