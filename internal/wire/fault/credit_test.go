package fault_test

import (
	"encoding/json"
	"strings"
	"testing"

	"andon/internal/wire/fault"
)

const spendCap = "You have reached your specified API usage limits"

func errorWithMessage(message string) string {
	return `{"error":{"type":"invalid_request_error","message":` + string(quoteJSON(message)) + `}}`
}

func TestFault_NoCredit(t *testing.T) {
	for _, c := range []struct {
		name, path string
		status     int
		body       string
		want       fault.Kind
	}{
		{"Anthropic's cap", messages, 400, errorWithMessage(spendCap + ". You will regain access on 2030-01-01."), fault.NoCredit},
		{"Anthropic's balance", messages, 400, errorWithMessage("Your credit balance is too low to access the Anthropic API."), fault.NoCredit},
		{"Anthropic in a stream", messages, 200, `{"type":"error","error":{"type":"billing_error"}}`, fault.NoCredit},
		{"OpenAI", chat, 429, `{"error":{"type":"insufficient_quota","code":"insufficient_quota"}}`, fault.NoCredit},
		{"OpenAI's hard limit", chat, 400, `{"error":{"code":"billing_hard_limit_reached"}}`, fault.NoCredit},
		{"OpenAI in a stream", responses, 200, `{"type":"response.failed","response":{"error":{"code":"insufficient_quota"}}}`, fault.NoCredit},
		{"Gemini", generateContent, 429, `{"error":{"code":429,"message":"Your prepayment credits are depleted.","status":"RESOURCE_EXHAUSTED"}}`, fault.NoCredit},
		{"Vertex AI", generateContent, 403, `[{"error":{"code":403,"message":"This API method requires billing to be enabled."}}]`, fault.NoCredit},
		{"Azure", chat, 403, `{"error":{"code":"ReadOnlyDisabledSubscription"}}`, fault.NoCredit},
		{"Bedrock", converse, 403, `{"message":"Model access is denied due to INVALID_PAYMENT_INSTRUMENT:A valid payment instrument must be provided."}`, fault.NoCredit},
		{"OpenRouter's key", chat, 403, `{"error":{"message":"Key limit exceeded (total limit).","code":403}}`, fault.NoCredit},
		{"OpenRouter in a stream", chat, 200, `{"error":{"message":"x","code":402}}`, fault.NoCredit},
		{"any 402", chat, 402, ``, fault.NoCredit},
		{"Groq", chat, 400, `{"error":{"code":"blocked_api_access"}}`, fault.NoCredit},
		{"xAI", chat, 403, `{"code":"permission-denied","error":"Your team 1f-2e has either used all available credits or reached its monthly spending limit."}`, fault.NoCredit},
		{"Moonshot", chat, 429, `{"error":{"type":"exceeded_current_quota_error"}}`, fault.NoCredit},
		{"Z.ai", chat, 429, `{"error":{"code":"1113","message":"Insufficient balance or no resource package. Please recharge."}}`, fault.NoCredit},
		{"Alibaba", chat, 400, `{"error":{"code":"Arrearage"}}`, fault.NoCredit},
		{"through LiteLLM", chat, 400, errorWithMessage("litellm.BadRequestError: AnthropicException - " + errorWithMessage(spendCap)), fault.NoCredit},

		{"Gemini's rate limit", generateContent, 429, errorWithMessage("You exceeded your current quota, please check your plan and billing details."), fault.Limited},
		{"Alibaba's rate limit", chat, 429, `{"error":{"code":"insufficient_quota","message":"Allocated quota exceeded."}}`, fault.Limited},
		{"a quoted value", chat, 400, errorWithMessage("Invalid value: '" + spendCap + "'"), fault.Invalid},
		{"a quoted line", chat, 400, errorWithMessage("Invalid value:\n" + spendCap), fault.Invalid},
		{"a quoted code", chat, 422, `{"detail":[{"type":"extra_forbidden","input":{"code":"insufficient_quota"}}]}`, fault.Invalid},
		{"the caller's MCP server", responses, 424, `{"error":{"code":402}}`, fault.Invalid},
		{"the model's own words", chat, 200, `{"choices":[{"message":"` + spendCap + `"}]}`, fault.None},
	} {
		w, rt := findRoute(t, c.path)
		data := []byte(c.body)
		if got := fault.Judge(rt, fault.Response{Status: c.status, Data: data, Trouble: w.Trouble(rt, data)}); got != c.want {
			t.Errorf("%s: kind %d, want %d", c.name, got, c.want)
		}
	}
}

func quotesRequest(status int, message, request string) bool {
	return fault.QuotesRequest(status, []byte(errorWithMessage(message)), func() [][]byte { return [][]byte{[]byte(request)} })
}

func TestFault_QuotesRequest(t *testing.T) {
	for request, want := range map[string]bool{
		`{"messages":"What are my usage limits?"}`:                     false,
		`{"` + spendCap + `":1}`:                                       true,
		`{"\u0059ou have reached your specified API usage limits":1}`:  true,
		`{"You have reached your specified AP\u0130 usage\tlimits":1}`: true,
	} {
		if quotesRequest(400, spendCap+": Extra inputs are not permitted", request) != want {
			t.Errorf("%s: want %v", request, want)
		}
	}
	if quotesRequest(429, spendCap, spendCap) {
		t.Error("a prompt has hidden an error that no request can cause")
	}
	if !fault.QuotesRequest(400, []byte(errorWithMessage(spendCap)), func() [][]byte { return nil }) {
		t.Error("an unknown request is trusted")
	}
}

// No name of a field makes the error that begins with it count against the provider.
func FuzzQuotedField(f *testing.F) {
	f.Add(string(quoteJSON(spendCap)))
	f.Add(`"\u0069nsufficient balance\\n"`)
	_, rt := findRoute(f, messages)
	f.Fuzz(func(t *testing.T, quoted string) {
		var name string
		if !strings.HasPrefix(quoted, `"`) || json.Unmarshal([]byte(quoted), &name) != nil {
			return
		}
		kind := fault.Judge(rt, fault.Response{Status: 400, Data: []byte(errorWithMessage(name))})
		if kind == fault.NoCredit && !quotesRequest(400, name, "{"+quoted+":1}") {
			t.Errorf("the field %s passes for an empty balance", quoted)
		}
	})
}
