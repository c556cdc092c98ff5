package plain_test

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"andon/correction"
	"andon/internal/lib/publicdata"
	"andon/internal/sim"
	"andon/internal/wire/sample"
	"andon/internal/wire/sample/plain"
)

func TestStreams_AreServedOnlyIfComplete(t *testing.T) {
	provider, err := sim.New(sim.Config{})
	if err != nil {
		t.Fatal(err)
	}
	for model, apis := range map[plain.Model]string{
		{Wire: "all"}:                          `openai.chat openai.responses openai.completions anthropic.messages gemini.streamGenerateContent gemini.interactions`,
		{Wire: "bedrock", Format: "anthropic"}: "bedrock.converse bedrock.invoke",
		{Wire: "vertex", Format: "anthropic"}:  "anthropic.messages",
		{Wire: "vertex", Format: "gemini"}:     "gemini.streamGenerateContent openai.chat",
	} {
		model.Name = "anthropic.m"
		for api := range strings.FieldsSeq(apis) {
			t.Run(model.Wire+" "+api, func(t *testing.T) {
				request, _ := model.Build(model.ListForms(plain.Form{API: api, Streams: true})[0], "sim: tokens=5 interval=0s", 77)
				_, route, _ := sample.MatchRoute(request.Path)
				q, _ := sample.Read(request.Path, request.Body)
				if route.API != api || q.OutputTokens != 77 || q.Features&correction.Streaming == 0 {
					t.Fatalf("the request is %+v", request)
				}
				status, body := askProvider(provider, request)
				if v := model.Judge(request.Path, status, []byte(body)); v.Result != plain.Served || v.Usage.Output < 5 {
					t.Errorf("the result is %d with %d tokens for %d %s", v.Result, v.Usage.Output, status, body)
				}
				if v := model.Judge(request.Path, status, []byte(body[:len(body)/3])); v.Result != plain.Failed || !v.IsUnfinished {
					t.Errorf("a third of the stream has the result %d and the fault %d: %s", v.Result, v.Fault, body)
				}
			})
		}
	}
}

// streamRecorder is a recorder to which the simulator can stream.
type streamRecorder struct{ *httptest.ResponseRecorder }

func (streamRecorder) FlushError() error { return nil }

func askProvider(provider *sim.Sim, request sample.Request) (status int, body string) {
	r := httptest.NewRequest(http.MethodPost, request.Path, strings.NewReader(request.Body))
	r.Header.Set("Content-Type", "application/json")
	for name, value := range request.Header {
		r.Header.Set(name, value)
	}
	w := streamRecorder{httptest.NewRecorder()}
	provider.Handler().ServeHTTP(w, r)
	return w.Code, sample.Transcribe(w.Header(), w.Body.Bytes())
}

// Real providers' streams of plain text and reasoning are served, but not their first event alone.
func TestJudge_RecordedStreams(t *testing.T) {
	folder := publicdata.Path(t, "vercel-ai-fixtures")
	var files []string
	for _, pattern := range []string{"/*/*-text*", "/*/*/*-text*", "/*/*-reasoning*", "/*/*/*-reasoning*"} {
		found, _ := filepath.Glob(folder + pattern + ".chunks.txt")
		files = append(files, found...)
	}
	if len(files) == 0 {
		t.Fatal("there are no streams in", folder)
	}
	for _, file := range files {
		recorded, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		var events []string
		for line := range strings.Lines(string(recorded)) {
			events = append(events, "data: "+strings.TrimSpace(line)+"\n\n")
		}
		path := guessPath(string(recorded))
		if v := (plain.Model{}).Judge(path, 200, []byte(strings.Join(events, ""))); v.Result != plain.Served {
			t.Errorf("%s has the verdict %+v", file, v)
		}
		if v := (plain.Model{}).Judge(path, 200, []byte(events[0])); v.Result == plain.Served && len(events) > 1 {
			t.Errorf("the first event of %s counts as served", file)
		}
	}
	t.Log(len(files), "streams")
}

func guessPath(stream string) string {
	for mark, path := range map[string]string{
		`"message_start"`:    "/v1/messages",
		`"response.created"`: "/v1/responses",
		`"event_type"`:       "/v1beta/interactions",
		`"candidates"`:       "/v1beta/models/m:streamGenerateContent?alt=sse",
	} {
		if strings.Contains(stream, mark) {
			return path
		}
	}
	return sample.ChatPath
}
