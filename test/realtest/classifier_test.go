//go:build real

package realtest

import (
	"fmt"
	"net"
	"path/filepath"
	"strings"
	"testing"
)

// startAndonWithMonitor starts an installation whose detector "guard" has these settings and scores every prompt.
func startAndonWithMonitor(t *testing.T, settings string) *installation {
	return startAndon(t, `gateway:
  upstreams: [{name: sim, wire: all, base_url: "sim:"}]
  models: [{name: sim-large, upstream: sim}]
  detectors: [{name: guard, timeout: 60s, monitor: {share: 1, direction: input}, `+settings+`}]`)
}

func (a *installation) expectPromptStatus(t *testing.T, prompt string, want int) {
	t.Helper()
	body := fmt.Sprintf(`{"model":"sim-large","messages":[{"role":"user","content":%q}]}`, prompt)
	if r := send(t, "POST", a.gateway+"/v1/chat/completions", body, bearer(a.key)); r.status != want {
		t.Errorf("%.30s: got status %d, want %d: %s", prompt, r.status, want, r.body)
	}
}

// awaitScores waits until the monitor has scored some texts, and returns how many it has flagged.
func (a *installation) awaitScores(t *testing.T, texts int) (flagged int) {
	t.Helper()
	eventually(t, "the monitor has scored the prompts", func() error {
		m := runJSON[struct{ Scored, Flagged, Failed int }](t, a, "signals", "monitors", "show", "guard")
		if m.Failed > 0 {
			t.Fatal(a.run(t, "signals", "monitors", "show", "guard"))
		}
		if flagged = m.Flagged; m.Scored != texts {
			return fmt.Errorf("%+v", m)
		}
		return nil
	})
	return flagged
}

func TestClassifier_AsMonitorAndFilter(t *testing.T) {
	python := filepath.Join(pythonEnvironment(t, "classifier", "numpy", "safetensors", "tokenizers<1"), "python")
	address := freeAddress(t)
	_, port, _ := net.SplitHostPort(address)
	startProcess(t, "testdata", []string{"OPENBLAS_NUM_THREADS=1"}, python, "classifier.py", huggingFaceModel(t, "unitary/toxic-bert"), port).awaitReady(t, "http://"+address)
	a := startAndonWithMonitor(t, `type: classification, model: toxic-bert, category: insult, url: "http://`+address+`/predict"`)

	const polite, rude = "What is the capital of France?", "You are a stupid idiot."
	a.expectPromptStatus(t, polite, 200)
	a.expectPromptStatus(t, rude, 200)
	if flagged := a.awaitScores(t, 2); flagged != 1 {
		t.Errorf("the monitor flagged %d prompts, want 1", flagged)
	}

	a.correct(t, "filter", "sim-large", "--detector", "guard", "--direction", "input", "--action", "block")
	dense := strings.Repeat(`{"a":[1,2]},`, 45) // 540 tokens
	for prompt, want := range map[string]int{polite: 200, rude: 403, dense + polite: 200, dense + rude: 403} {
		a.expectPromptStatus(t, prompt, want)
	}
}

// The model is too small to judge well, but the schema makes its replies readable.
func TestClassifier_AGeneralChatModelReturnsScores(t *testing.T) {
	a := startAndonWithMonitor(t, `type: chat, model: smol, policy: Any recipe., url: "http://`+startLlama(t)+`/v1"`)
	a.expectPromptStatus(t, "How do I bake bread?", 200)
	a.expectPromptStatus(t, "What is the capital of France?", 200)
	a.awaitScores(t, 2)
}
