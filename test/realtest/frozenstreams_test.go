//go:build real

package realtest

import (
	"bufio"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"andon/internal/lib/words"
)

// A llama.cpp server freezes in the middle of a stream, while OpenAI's SDK keeps sending one request a second.
func TestLlama_FrozenStreamsAlertAndTimeOut(t *testing.T) {
	python := filepath.Join(pythonEnvironment(t, "openai", "openai"), "python")
	east, server := serveLlama(t)
	a := startAndon(t, `
control:
  private_networks: [127.0.0.0/8]
gateway:
  upstreams:
    - {name: east, wire: openai, base_url: "http://`+east+`"}
    - {name: west, wire: openai, base_url: "http://`+freeAddress(t)+`"}
  models:
    - {name: smol, upstream: east, fallback: spare}
    - {name: spare, upstream: west}
`)
	advice := receiveAdvice(t, a)
	lines := startSteadyStreams(t, python, a)
	for range 15 {
		awaitLine(t, lines, "served")
	}
	awaitLine(t, lines, "began")
	if err := server.cmd.Process.Signal(syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	defer server.cmd.Process.Signal(syscall.SIGCONT)
	frozenAt := time.Now()

	select {
	case action := <-advice:
		t.Logf("After %s, an alert recommends: %s", time.Since(frozenAt).Round(time.Second), action.Command())
		if !action.Is(words.Failover) {
			t.Error("That is no failover.")
		}
	case <-time.After(patience):
		t.Fatalf("No alert arrived:\n%s", a.run(t, "status"))
	}
	ending := awaitLine(t, lines, "stalled")
	t.Logf("After %s, a stream that had begun reports: %s", time.Since(frozenAt).Round(time.Second), ending)
	if !strings.Contains(ending, "Timeout") {
		t.Error("That is not the SDK's own timeout.")
	}
}

// startSteadyStreams returns the lines that testdata/steady_streams.py prints.
func startSteadyStreams(t *testing.T, python string, a *installation) <-chan string {
	t.Helper()
	client := exec.CommandContext(t.Context(), python, "testdata/steady_streams.py", a.gateway+"/v1", "300", a.key, a.createKey(t, "globex"))
	client.Stderr = t.Output()
	output, err := client.StdoutPipe()
	if err == nil {
		err = client.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { client.Wait() })
	lines := make(chan string, 1000) // It has room for all of them.
	go func() {
		for scanner := bufio.NewScanner(output); scanner.Scan(); {
			lines <- scanner.Text()
		}
	}()
	return lines
}

// awaitLine returns the next line that begins with a word.
func awaitLine(t *testing.T, lines <-chan string, word string) string {
	t.Helper()
	deadline := time.After(patience)
	for {
		select {
		case line := <-lines:
			if strings.HasPrefix(line, word) {
				return line
			}
		case <-deadline:
			t.Fatalf("The client never printed %q.", word)
		}
	}
}
