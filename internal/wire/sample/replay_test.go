package sample_test

import (
	"strings"
	"testing"

	"andon/correction"
	"andon/internal/wire/sample"
)

// recordedRequests stream, name a user where their API can, and offer the function "pay".
var recordedRequests = []struct {
	path, body string
	tokens     int64 // the output limit of the replay
}{
	{"/v1/chat/completions", `{"model":"old","stream":true,"stream_options":{"include_usage":true},"user":"u-1","web_search_options":{},
		"messages":[{"role":"user","content":"Hello."}],"tools":[{"type":"function","function":{"name":"pay"}}]}`, 4096},
	{"/v1/responses", `{"model":"old","stream":true,"background":true,"safety_identifier":"u-1","input":"Hello.",
		"tools":[{"type":"web_search"},{"type":"function","name":"pay"}]}`, 4096},
	{"/v1/messages?beta=true", `{"model":"old","stream":true,"max_tokens":32000,"metadata":{"user_id":"u-1"},
		"messages":[{"role":"user","content":"Hello."}],"tools":[{"name":"pay"},{"type":"web_search_20250305","name":"web_search"}]}`, 32000},
	{"/v1beta/models/old:streamGenerateContent?alt=sse", `{"contents":[{"parts":[{"text":"Hello."}]}],
		"tools":[{"googleSearch":{}},{"functionDeclarations":[{"name":"pay"}]}]}`, 4096},
	{"/model/old/converse-stream", `{"messages":[{"role":"user","content":[{"text":"Hello."}]}],
		"toolConfig":{"tools":[{"toolSpec":{"name":"pay"}},{"systemTool":{"name":"nova_grounding"}}]}}`, 4096},
	{"/v1/projects/p/locations/l/publishers/anthropic/models/old:streamRawPredict", `{"anthropic_version":"vertex-2023-10-16",
		"stream":true,"max_tokens":50,"messages":[{"role":"user","content":"Hello."}],"tools":[{"name":"pay"}]}`, 50},
	{"/api/chat", `{"model":"old","options":{"num_predict":-1},"messages":[{"role":"user","content":"Hello."}],
		"tools":[{"type":"function","function":{"name":"pay"}}]}`, 4096},
}

func TestReplay_OnEveryAPI(t *testing.T) {
	t.Parallel()
	for _, recorded := range recordedRequests {
		r, err := sample.Replay(recorded.path, recorded.body, "new")
		if err != nil {
			t.Errorf("%s: %v", recorded.path, err)
			continue
		}
		q, ok := sample.Read(r.Path, r.Body)
		if !ok || q.Model != "new" || q.OutputTokens != recorded.tokens || q.Features&(correction.Streaming|correction.WebSearch) != 0 {
			t.Errorf("%s is replayed as %s %s", recorded.path, r.Path, r.Body)
		}
		if !strings.Contains(r.Body, `"pay"`) || !strings.Contains(r.Body, "Hello.") || strings.Contains(r.Body, "u-1") || strings.Contains(r.Path, "?") {
			t.Errorf("%s is replayed as %s %s", recorded.path, r.Path, r.Body)
		}
	}
}

func TestReplay_RefusesWhatItCannotRebuild(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ path, body, why string }{
		{"/v1/responses", `{"model":"m","previous_response_id":"resp_1","input":"Go on."}`, "stored at the provider"},
		{"/v1/responses", `{"model":"m","input":[{"type":"item_reference","id":"msg_1"}]}`, "stored at the provider"},
		{"/v1beta/models/m:generateContent", `{"cachedContent":"cachedContents/1","contents":[]}`, "stored at the provider"},
		{"/v1/responses", `{"model":"m","input":[{"role":"user","content":[{"type":"input_file","file_id":"file-1"}]}]}`, "files"},
		{"/v1/embeddings", `{"model":"m","input":"Hello."}`, "API route"},
		{"/v1/messages", `["Hello."]`, "not a valid request"},
	} {
		if _, err := sample.Replay(c.path, c.body, "m"); err == nil || !strings.Contains(err.Error(), c.why) {
			t.Errorf("%s: got %v, want %q", c.body, err, c.why)
		}
	}
}

func FuzzReplay(f *testing.F) {
	for _, recorded := range recordedRequests {
		f.Add(recorded.path, recorded.body)
	}
	f.Fuzz(func(t *testing.T, path, body string) {
		r, err := sample.Replay(path, body, "new")
		if err != nil {
			return
		}
		if q, ok := sample.Read(r.Path, r.Body); !ok || q.OutputTokens < 1 {
			t.Errorf("the replay is unreadable or has no output limit: %s %s", r.Path, r.Body)
		}
	})
}
