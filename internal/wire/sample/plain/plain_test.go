package plain_test

import (
	"strings"
	"testing"

	"andon/correction"
	"andon/internal/wire/sample"
	"andon/internal/wire/sample/plain"
)

func TestBuild_UsesTheRouteAndLimitsTheOutput(t *testing.T) {
	for model, apis := range map[plain.Model]string{
		{Wire: "all"}: `openai.chat openai.responses openai.completions openai.embeddings anthropic.messages ollama.chat ollama.generate
			ollama.embed gemini.generateContent gemini.embedContent gemini.batchEmbedContents gemini.interactions`,
		{Wire: "bedrock", Format: "anthropic"}: "bedrock.converse bedrock.invoke",
		{Wire: "vertex", Format: "anthropic"}:  "anthropic.messages",
		{Wire: "vertex", Format: "gemini"}:     "gemini.generateContent gemini.embedContent openai.chat",
	} {
		model.Name = "anthropic.m"
		for api := range strings.FieldsSeq(apis) {
			form := plain.Form{API: api}
			request, _ := model.Build(form, "Hello.", 77)
			_, route, _ := sample.MatchRoute(request.Path)
			q, ok := sample.Read(request.Path, request.Body)
			isLimited := form.Embeds() || q.OutputTokens == 77
			if !ok || route.API != api || q.Model != model.Name || !isLimited || q.Features&correction.Streaming != 0 {
				t.Errorf("%s on %s gets the request %+v", api, model.Wire, request)
			}
		}
	}
}

func TestJudge_ReadsMoreThanTheStatus(t *testing.T) {
	const chat = sample.ChatPath
	const word = `data: {"choices":[{"delta":{"content":"OK"}}]}` + "\n\n"
	for _, c := range []struct {
		path   string
		status int
		body   string
		want   plain.Result
	}{
		{chat, 200, `{"choices":[{"message":{"content":"OK"}}]}`, plain.Served},
		{chat, 200, `{}`, plain.Failed},
		{chat, 200, ``, plain.Failed},
		{chat, 200, `<html>OK</html>`, plain.Failed},
		{chat, 200, `{"choices":[],"usage":{"prompt_tokens":4}}`, plain.Failed},
		{chat, 200, `{"choices":[{"message":{"content":" "},"finish_reason":"stop"}],"usage":{"prompt_tokens":4,"completion_tokens":1}}`, plain.Failed},
		{chat, 200, `{"choices":[{"message":{"content":null},"content_filter_results":{"hate":{"severity":"safe"}},"finish_reason":"new"}]}`, plain.Failed},
		{chat, 200, `{"choices":[{"message":{"content":"OK"},"finish_reason":"new"}]}`, plain.Served},
		{chat, 200, `{"choices":[{"message":{"reasoning_content":"So"},"finish_reason":"stop"}]}`, plain.Served},
		{chat, 200, `{"choices":[{"message":{},"finish_reason":"length"}],"usage":{"prompt_tokens":4,"completion_tokens":77}}`, plain.Served},
		{chat, 200, `{"choices":[{"message":{},"finish_reason":"length"}],"usage":{"prompt_tokens":4,"completion_tokens":0}}`, plain.Failed},
		{chat, 200, ": keep-alive\n\n" + word + "data: [DONE]\n\n", plain.Served},
		{chat, 200, word + ": keep-alive\n\n", plain.Failed},
		{chat, 200, word + `data: {"error":{"message":"Overloaded"}}` + "\n\ndata: [DONE]\n\n", plain.Failed},
		{"/v1beta/models/m:generateContent", 200, `{"candidates":[{"finishReason":"NEW","finishMessage":"No."}],"usageMetadata":{"promptTokenCount":4}}`, plain.Failed},
		{"/v1/responses", 200, `{"object":"response","status":"completed","output":[],"reasoning":{"effort":"low"},"text":{"format":{"type":"text"},"verbosity":"low"}}`, plain.Failed},
		{"/v1/messages", 200, `{"type":"message","content":[],"stop_reason":"end_turn","usage":{"input_tokens":4,"output_tokens":2}}`, plain.Failed},
		{"/api/chat", 200, "{\n\"message\":{\"content\":\"OK\"},\n\"done\":true}", plain.Served},
		{"/api/chat", 200, `{"message":{"content":"OK"},"done":false}` + "\n", plain.Failed},
		{"/api/chat", 200, `{"message":{"content":"OK"},"done":false}` + "\n" + `{"done":true}` + "\n", plain.Served},
		{"/model/m/converse-stream", 200, `data: {"contentBlockIndex":0,"delta":{"text":"OK"}}` + "\n\n" + `data: {"message":"Too many requests"}` + "\n\n", plain.Failed},
		{chat, 200, `{"error":{"message":"Overloaded"},"usage":{"prompt_tokens":4}}`, plain.Failed},
		{chat, 400, `{"error":{"message":"Could not finish the message because max_tokens or model output limit was reached."}}`, plain.Served},
		{chat, 400, `{"error":{"message":"This organization has been disabled."}}`, plain.Failed},
		{chat, 404, `{"error":{"message":"This model is only supported in v1/responses."}}`, plain.Rejected},
		{chat, 404, `{"error":{"code":"model_not_found"}}`, plain.Failed},
		{chat, 429, `{}`, plain.Failed},
		{chat, 502, `{"error":{"code":"upstream_key_refused"}}`, plain.Rejected},
		{"/v1/responses", 200, `{"object":"response","status":"failed","error":{"code":"server_error"},"usage":{"input_tokens":4}}`, plain.Failed},
		{"/v1/embeddings", 200, `{"data":[{"embedding": [ -0.1, 0.`, plain.Served},
		{"/v1/embeddings", 200, `{"data":[]}`, plain.Failed},
		{"/model/alias/invoke", 200, `{"type":"message","content":[{"type":"text","text":"OK"}],"usage":{"input_tokens":4,"output_tokens":1}}`, plain.Served},
	} {
		model := plain.Model{Format: "anthropic"}
		if got := model.Judge(c.path, c.status, []byte(c.body)); got.Result != c.want {
			t.Errorf("%d %s has the result %d, want %d", c.status, c.body, got.Result, c.want)
		}
	}
}
