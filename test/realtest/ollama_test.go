//go:build real

package realtest

import (
	"bufio"
	"io"
	"net/http"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"andon/internal/lib/words/wordstest"
)

// ollamaLine is a response of Ollama's own API, or a line of its stream.
type ollamaLine struct {
	Response, Error string
	Done            bool
	EvalCount       int `json:"eval_count"`
}

func startAndonForOllama(t *testing.T, ollama string, env ...string) *installation {
	t.Helper()
	return startAndon(t, pageBlock(t, "self-hosted.md", "ollama", "127.0.0.1:11434", ollama), env...)
}

func TestOllamaAPI_Corrections(t *testing.T) {
	a := startAndonForOllama(t, startOllama(t))
	const counting = `{"model":"smol:latest","raw":true,"prompt":"1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12,","options":{"temperature":0,"num_predict":`
	generate := func(tokens string) (status int, text string, last ollamaLine) {
		r := send(t, http.MethodPost, a.gateway+"/api/generate", counting+tokens+"}}", bearer(a.key))
		for line := range strings.Lines(r.body) {
			last = decode[ollamaLine](t, line)
			text += last.Response
		}
		return r.status, text, last
	}
	if _, text, last := generate("8"); !strings.Contains(text, "13, 14") || !last.Done {
		t.Fatalf("Without a correction, the stream has %q and ends with %+v", text, last)
	}

	id := a.correct(t, "clamp", "smol:latest", "output_tokens=3")
	for _, unlimited := range []string{"-1", "-2", "0", "null", "40.0"} {
		if _, _, last := generate(unlimited); last.EvalCount != 3 {
			t.Errorf("With num_predict %s under a clamp, the stream ends with %+v", unlimited, last)
		}
	}
	a.lift(t, id)

	id = a.correct(t, "filter", "smol", "--pattern", "13, 14")
	if _, text, last := generate("8"); strings.Contains(text, "14") || !strings.Contains(last.Error, id) {
		t.Errorf("Under a filter, the stream has %q and ends with %+v", text, last)
	}
	a.lift(t, id)

	stream, err := openRequest(http.MethodPost, a.gateway+"/api/generate", counting+"2000}}", bearer(a.key))
	if err != nil {
		t.Fatal(err)
	}
	defer stream.Body.Close()
	lines := bufio.NewReader(stream.Body)
	if _, err := lines.ReadString('\n'); err != nil {
		t.Fatal(err)
	}
	id = a.correct(t, "stop", "smol:latest")
	rest, err := io.ReadAll(lines)
	if last := decode[ollamaLine](t, lastLines(string(rest), 1)); err != nil || !strings.Contains(last.Error, id) {
		t.Errorf("After a stop, the stream ends with %+v, %v", last, err)
	}
	if status, _, last := generate("8"); status != http.StatusServiceUnavailable || !strings.Contains(last.Error, id) {
		t.Errorf("After a stop, a request gets %d %+v", status, last)
	}
}

func TestOllamaAPI_PythonClient(t *testing.T) {
	const script = `import sys, ollama
client = ollama.Client(sys.argv[1], headers={"Authorization": "Bearer " + sys.argv[2]}, trust_env=False)
try:
    print("listed", [m.model for m in client.list().models], len(client.ps().models))
    print("shown", client.show("smol").details.family)
    parts = list(client.chat("smol", [{"role": "user", "content": "Hello"}], stream=True, options={"num_predict": 2}))
    print("streamed", parts[-1].eval_count)
    client.pull("smol")
except ollama.ResponseError as e:
    print("refused", e.status_code, e.error)`
	python := filepath.Join(pythonEnvironment(t, "ollama-python", "ollama==0.6.*"), "python")
	a := startAndonForOllama(t, startOllama(t))
	expect := func(want string) {
		t.Helper()
		if out, err := exec.CommandContext(t.Context(), python, "-c", script, a.gateway, a.key).CombinedOutput(); err != nil || !wordstest.HasPrefix(string(out), want) {
			t.Errorf("The client printed %q (%v), want %q", out, err, want)
		}
	}
	expect("listed ['smol'] 0\nshown llama\nstreamed 2\nrefused 404")
	id := a.correct(t, "stop", "smol")
	expect("listed [] 0\nrefused 503 This model has been temporarily withdrawn...(correction " + id + ")")
}

func TestOllamaAPI_Command(t *testing.T) {
	a := startAndonForOllama(t, startOllama(t), "ANDON_GATEWAY_IDENTITY_MODE=open")
	a.correct(t, "clamp", "smol", "output_tokens=12")
	if out := runOllama(t, a.gateway, "list"); !strings.Contains(out, "smol") {
		t.Errorf("ollama list printed %q", out)
	}
	if out := runOllama(t, a.gateway, "run", "smol", "--verbose", "Count from 1 to 100."); !strings.Contains(strings.Join(strings.Fields(out), " "), "eval count: 12 token") {
		t.Errorf("ollama run printed %q", out)
	}
}

// The chat model has no head for ranking, so its scores mean nothing. The route and its usage are real all the same.
func TestLlamaRoutes_RerankAndTokenize(t *testing.T) {
	a := startAndon(t, pageBlock(t, "self-hosted.md", "llama.cpp", "127.0.0.1:8000", startLlama(t, "--reranking")))
	const rerank = `{"model":"smol","query":"tea","documents":["green tea","a bicycle"]}`
	requests := []struct{ path, body, want string }{
		{"/rerank", rerank, `"relevance_score"`},
		{"/v2/rerank", rerank, `"relevance_score"`},
		{"/v1/reranking", rerank, `"relevance_score"`},
		{"/v1/tokenize", `{"content":"green tea"}`, `"tokens":[`},
		{"/detokenize", `{"tokens":[100,200]}`, `"content"`},
	}
	for _, c := range requests {
		if r := send(t, http.MethodPost, a.gateway+c.path, c.body, bearer(a.key)); r.status != http.StatusOK || !strings.Contains(r.body, c.want) {
			t.Errorf("%s: %d %s", c.path, r.status, r.body)
		}
	}
	a.correct(t, "stop", "smol")
	for _, c := range requests {
		if r := send(t, http.MethodPost, a.gateway+c.path, c.body, bearer(a.key)); r.status != http.StatusServiceUnavailable {
			t.Errorf("%s after a stop: %d %s", c.path, r.status, r.body)
		}
	}
}
