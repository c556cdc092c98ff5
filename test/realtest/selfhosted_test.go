//go:build real

package realtest

import (
	"bufio"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"andon/api"
)

// Both tests use the manual's configuration, and give its model an earlier version so that it can be pinned.

func TestLlamaCpp_Corrections(t *testing.T) {
	current, previous := startLlama(t, "--alias", "smol-2"), startLlama(t, "--alias", "smol-1")
	secondServer := fmt.Sprintf("    - {name: previous, wire: openai, server: llama.cpp, base_url: 'http://%s/v1'}\n", previous)
	config := pageBlock(t, "self-hosted.md", "llama.cpp", "127.0.0.1:8000", current, "  models:\n", secondServer+"  models:\n")
	checkCorrections(t, startAndon(t, config+"      version: smol-2\n      versions: [{version: smol-1, upstream: previous}]\n"))
}

func TestOllama_Corrections(t *testing.T) {
	address := startOllama(t)
	runOllama(t, address, "cp", "smol", "smol-1")
	config := pageBlock(t, "self-hosted.md", "ollama", "127.0.0.1:11434", address)
	checkCorrections(t, startAndon(t, config+"      version: smol-2\n      versions: [{version: smol-1}]\n"))
}

// With temperature 0, the model answers the first prompt with "Paris", and the second with hundreds of tokens.
const (
	capitalPrompt = "What is the capital of France?"
	longPrompt    = "Write a very long story about a lighthouse."
)

// checkCorrections takes the model "smol", whose earlier version is "smol-1", through the main path.
func checkCorrections(t *testing.T, a *installation) {
	t.Run("stream", func(t *testing.T) {
		got := readChatStream(t, a.openChatStream(t, capitalPrompt, 20))
		if !strings.Contains(got.text, "Paris") || got.chunks < 2 || !got.done || got.errorCode != "" {
			t.Errorf("the stream is %+v, want Paris in several chunks and a regular end", got)
		}
	})

	t.Run("stop", func(t *testing.T) {
		running := a.openChatStream(t, longPrompt, 1500)
		if _, err := running.Peek(1); err != nil {
			t.Fatal(err)
		}
		defer a.lift(t, a.correct(t, "stop", "smol"))
		if got := readChatStream(t, running); got.errorCode != "andon_correction" || got.finishReason != "" {
			t.Errorf("the running stream is %+v, want it to end with the error andon_correction", got)
		}
		if r := a.chat(t, capitalPrompt, 5); r.status != http.StatusServiceUnavailable {
			t.Errorf("a new request gets status %d, want 503", r.status)
		}
	})

	t.Run("clamp", func(t *testing.T) {
		if got := decode[chatResponse](t, a.chat(t, longPrompt, 12).body); got.Usage.CompletionTokens != 12 {
			t.Fatalf("without a clamp, the response is %+v, want 12 tokens", got)
		}
		defer a.lift(t, a.correct(t, "clamp", "smol", "output_tokens=5"))
		for _, maxTokens := range []int{12, -1} {
			r := a.chat(t, longPrompt, maxTokens)
			if got := decode[chatResponse](t, r.body); got.Usage.CompletionTokens != 5 {
				t.Errorf("with max_tokens %d, the response is %s, want 5 tokens", maxTokens, r.body)
			}
		}
	})

	t.Run("filter", func(t *testing.T) {
		defer a.lift(t, a.correct(t, "filter", "smol", "--pattern", "is paris", "--action", "redact"))
		got := readChatStream(t, a.openChatStream(t, capitalPrompt, 20))
		if strings.Contains(got.text, "is Paris") || !strings.Contains(got.text, "France") || !got.done {
			t.Errorf("the stream is %+v, want a complete answer without the phrase", got)
		}
		if r := a.chat(t, capitalPrompt, 20); r.status != http.StatusOK || strings.Contains(r.body, "is Paris") {
			t.Errorf("the response is %d %s, want an answer without the phrase", r.status, r.body)
		}
	})

	t.Run("pin", func(t *testing.T) {
		if got := decode[chatResponse](t, a.chat(t, capitalPrompt, 2).body); got.Model == "smol-1" {
			t.Fatal("the earlier version answers without a pin")
		}
		defer a.lift(t, a.correct(t, "pin", "smol", "previous"))
		r := a.chat(t, capitalPrompt, 2)
		if decode[chatResponse](t, r.body).Model != "smol-1" || r.header.Get("Andon-Model-Version") != "smol-1" {
			t.Errorf("the response is %v %s, want one from smol-1", r.header, r.body)
		}
	})

	t.Run("restoration", func(t *testing.T) { checkStagedRestoration(t, a) })
}

// checkStagedRestoration restores a stopped model in two stages, with traffic from twenty API keys.
func checkStagedRestoration(t *testing.T, a *installation) {
	keys := make([]string, 20)
	for i := range keys {
		keys[i] = a.createKey(t, "globex")
	}
	countServed := func() (served int) {
		for _, key := range keys {
			if send(t, http.MethodPost, a.gateway+"/v1/chat/completions", chatBody(capitalPrompt, 1, false), bearer(key)).status == http.StatusOK {
				served++
			}
		}
		return served
	}
	stop := a.correct(t, "stop", "smol")
	id := runJSON[api.Restoration](t, a, "restore", stop, "--stages", "50%,100%", "--soak", "10s", "--samples", "3",
		"--yes", "--reason", "the fix is deployed").ID

	partlyServed := false
	eventually(t, "the restoration is done", func() error {
		served := countServed()
		restoration := runJSON[api.Restoration](t, a, "restorations", "show", id)
		partlyServed = partlyServed || restoration.Step == 1 && 0 < served && served < len(keys)
		if restoration.State != "done" {
			return fmt.Errorf("%s; it needs %q", restoration.Says, restoration.Needs)
		}
		return nil
	})
	if !partlyServed {
		t.Error("the first stage never served some callers while it refused others")
	}
	if state := runJSON[api.Correction](t, a, "corrections", "show", stop).State; state != "lifted" || countServed() != len(keys) {
		t.Errorf("after the restoration, the stop is %s, or some callers are still refused", state)
	}
}

func chatBody(prompt string, maxTokens int, stream bool) string {
	return fmt.Sprintf(`{"model":"smol","temperature":0,"max_tokens":%d,"stream":%t,"messages":[{"role":"user","content":%q}]}`,
		maxTokens, stream, prompt)
}

func (a *installation) chat(t *testing.T, prompt string, maxTokens int) response {
	t.Helper()
	return send(t, http.MethodPost, a.gateway+"/v1/chat/completions", chatBody(prompt, maxTokens, false), bearer(a.key))
}

func (a *installation) openChatStream(t *testing.T, prompt string, maxTokens int) *bufio.Reader {
	t.Helper()
	resp, err := openRequest(http.MethodPost, a.gateway+"/v1/chat/completions", chatBody(prompt, maxTokens, true), bearer(a.key))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { resp.Body.Close() })
	if resp.StatusCode != http.StatusOK {
		t.Fatalf("the stream has status %d", resp.StatusCode)
	}
	return bufio.NewReader(resp.Body)
}

// A chatResponse is a response of OpenAI's chat API, or one chunk of its stream.
type chatResponse struct {
	Model   string
	Choices []struct {
		Delta        struct{ Content string }
		FinishReason string `json:"finish_reason"`
	}
	Usage struct {
		CompletionTokens int `json:"completion_tokens"`
	}
	Error struct{ Code string }
}

// A chatStream is what a caller has received when a stream has ended.
type chatStream struct {
	text, finishReason, errorCode string
	chunks                        int
	done                          bool // the last event was [DONE]
}

func readChatStream(t *testing.T, body io.Reader) (stream chatStream) {
	t.Helper()
	all, err := io.ReadAll(body)
	if err != nil {
		t.Fatalf("the stream broke off: %v", err)
	}
	for line := range strings.Lines(string(all)) {
		data, isEvent := strings.CutPrefix(strings.TrimSpace(line), "data: ")
		if !isEvent {
			continue
		}
		if stream.done = data == "[DONE]"; stream.done {
			continue
		}
		chunk := decode[chatResponse](t, data)
		stream.chunks++
		stream.errorCode += chunk.Error.Code
		for _, choice := range chunk.Choices {
			stream.text += choice.Delta.Content
			stream.finishReason += choice.FinishReason
		}
	}
	return stream
}
