//go:build unix

package main

import (
	"bytes"
	"context"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"andon/internal/app"
	"andon/internal/app/config"
	"andon/internal/app/running"
	"andon/internal/lib/testx"
)

// newFullPipe returns both ends of a pipe that has no room for another byte.
func newFullPipe(t *testing.T) (reader, writer *os.File) {
	t.Helper()
	reader, writer, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		reader.Close()
		writer.Close()
	})
	raw, err := writer.SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	raw.Control(func(fd uintptr) {
		for err == nil {
			_, err = syscall.Write(int(fd), []byte("\n"))
		}
		syscall.SetNonblock(int(fd), false)
	})
	if !errors.Is(err, syscall.EAGAIN) {
		t.Fatal(err)
	}
	return reader, writer
}

// loggedProcess is a server with a pipe as its standard output and standard error.
type loggedProcess struct {
	t   *testing.T
	dir string
	cmd *exec.Cmd
	dev app.DevFile
}

func newCommand(t *testing.T, dir string, args ...string) *exec.Cmd {
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	t.Cleanup(cancel)
	cmd := exec.CommandContext(ctx, "andon", args...)
	cmd.Dir = dir
	cmd.Env = []string{"HOME=" + dir, "ANDON_CONTROL_LISTEN=127.0.0.1:0", "ANDON_GATEWAY_LISTEN=127.0.0.1:0",
		"ANDON_GATEWAY_ADMIN=127.0.0.1:0", "ANDON_SIM_LISTEN=127.0.0.1:0"}
	return cmd
}

func startProcess(t *testing.T, dir string, output *os.File, args ...string) *loggedProcess {
	t.Helper()
	p := &loggedProcess{t: t, dir: dir, cmd: newCommand(t, dir, args...)}
	p.cmd.Stdout = output
	p.cmd.Stderr = output
	if err := p.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		p.cmd.Process.Kill()
		p.cmd.Wait()
	})
	return p
}

func startDev(t *testing.T, output *os.File) *loggedProcess {
	t.Helper()
	p := startProcess(t, t.TempDir(), output, "dev")
	testx.WaitFor(t, "dev.json", func() bool {
		data, err := os.ReadFile(filepath.Join(p.dir, "andon-data", "dev.json"))
		return err == nil && json.Unmarshal(data, &p.dev) == nil
	})
	return p
}

// waitForAddresses returns what a process has announced in a folder.
func waitForAddresses(t *testing.T, folder string) (process running.Process) {
	t.Helper()
	testx.WaitFor(t, "a process in "+folder, func() bool {
		var err error
		process, err = running.Read(config.LayoutOf(folder).Running())
		return err == nil
	})
	return process
}

func (p *loggedProcess) run(args ...string) string {
	p.t.Helper()
	out, err := newCommand(p.t, p.dir, args...).CombinedOutput()
	if err != nil {
		p.t.Fatalf("andon %s: %v\n%s", args[0], err, out)
	}
	return string(out)
}

func (p *loggedProcess) fetch(method, url, token, body string) (status int, text string) {
	p.t.Helper()
	request, _ := http.NewRequestWithContext(p.t.Context(), method, url, strings.NewReader(body))
	request.Header.Set("Authorization", "Bearer "+token)
	request.Header.Set("Content-Type", "application/json")
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		p.t.Fatal(err)
	}
	defer response.Body.Close()
	data, _ := io.ReadAll(response.Body)
	return response.StatusCode, string(data)
}

func (p *loggedProcess) stopAndLift() {
	p.t.Helper()
	const chat = `{"model":"sim-large","messages":[{"role":"user","content":"hello"}]}`
	p.run("stop", "sim-large", "--fallback", "none", "--reason", "a test", "--yes")
	if status, text := p.fetch(http.MethodPost, p.dev.Gateway+"/v1/chat/completions", p.dev.CallerKey, chat); status != http.StatusServiceUnavailable {
		p.t.Fatalf("after the stop: %d %s", status, text)
	}
	p.run("lift", "c-1", "--reason", "the test is over")
	if status, text := p.fetch(http.MethodPost, p.dev.Gateway+"/v1/chat/completions", p.dev.CallerKey, chat); status != http.StatusOK {
		p.t.Fatalf("after the lift: %d %s", status, text)
	}
}

func (p *loggedProcess) waitForStatus(texts ...string) {
	p.t.Helper()
	for _, text := range texts {
		testx.WaitFor(p.t, fmt.Sprintf("%q in the status", text), func() bool {
			return strings.Contains(strings.Join(strings.Fields(p.run("status")), " "), text)
		})
	}
}

func (p *loggedProcess) terminate() {
	p.t.Helper()
	p.cmd.Process.Signal(syscall.SIGTERM)
	if err := p.cmd.Wait(); err != nil {
		p.t.Errorf("after SIGTERM: %v", err)
	}
}

// These tests need the real clock, because they run processes.

func TestLog_FullPipeHoldsUpNoStopAndNoExit(t *testing.T) {
	t.Parallel()
	_, pipe := newFullPipe(t)
	p := startDev(t, pipe)
	p.stopAndLift()
	p.waitForStatus("The control plane's log is blocked", "the gateway's log is blocked")
	p.terminate()
}

func TestLog_FullPipesOfSeparateProcesses(t *testing.T) {
	t.Parallel()
	provider := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		io.WriteString(w, `{"choices":[{"message":{"role":"assistant","content":"hello"},"finish_reason":"stop"}]}`)
	}))
	defer provider.Close()
	dir := t.TempDir()
	settings := fmt.Sprintf(`
control: {tls: {mode: auto}, bus_listen: "127.0.0.1:0", bus_tls: {mode: auto}}
gateway:
  upstreams: [{name: main, wire: openai, base_url: %q}]
  models: [{name: sim-large, upstream: main}]
`, provider.URL)
	if err := os.WriteFile(filepath.Join(dir, "andon.yaml"), []byte(settings), 0o600); err != nil {
		t.Fatal(err)
	}
	_, pipe := newFullPipe(t)
	control := startProcess(t, dir, pipe, "serve", "control")
	waitForAddresses(t, filepath.Join(dir, "andon-data"))
	create := func(field string, args ...string) string {
		var created map[string]any
		text := control.run(append(args, "-o", "json")...)
		if err := json.Unmarshal([]byte(text), &created); err != nil {
			t.Fatal(err, text)
		}
		return fmt.Sprint(created[field])
	}
	token := create("token", "gateways", "join-tokens", "create", "--gateway", "gw-2")
	control.dev.CallerKey = create("secret", "keys", "create", "--org", "acme")
	gateway := startProcess(t, dir, pipe, "serve", "gateway", "--data", "two", "--join", token)
	addresses := waitForAddresses(t, config.LayoutOf(filepath.Join(dir, "two")).Gateway("gw-2"))
	control.dev.Gateway = addresses.Gateway

	control.waitForStatus("The control plane's log is blocked", "gw-2 reports an error: the gateway's log is blocked")
	control.stopAndLift()
	gateway.terminate()
	control.terminate()
}

func TestLog_ClosedPipeDropsAndCountsLines(t *testing.T) {
	t.Parallel()
	reader, pipe := newFullPipe(t)
	p := startDev(t, pipe)
	reader.Close()
	p.stopAndLift()
	p.waitForStatus("The control plane's log has dropped", "the gateway's log has dropped")
	const metric = `andon_telemetry_dropped_total{output="log"} `
	for _, base := range []string{p.dev.Admin, p.dev.Control} {
		_, text := p.fetch(http.MethodGet, base+"/metrics", p.dev.OperatorToken, "")
		if !strings.Contains(text, metric) || strings.Contains(text, metric+"0\n") {
			t.Errorf("%s counts no dropped line", base)
		}
	}
	p.terminate()
}

func TestLog_FatalErrorIsFlushedForABoundedTime(t *testing.T) {
	t.Parallel()
	_, pipe := newFullPipe(t)
	var text bytes.Buffer
	for _, stderr := range []io.Writer{&text, pipe} {
		cmd := newCommand(t, t.TempDir(), "dev", "--data", os.DevNull+"/data")
		cmd.Stderr = stderr
		if err := cmd.Run(); cmd.ProcessState.ExitCode() != 1 {
			t.Errorf("with %T as stderr: %v", stderr, err)
		}
	}
	if !strings.Contains(text.String(), os.DevNull) {
		t.Errorf("the error is missing: %q", &text)
	}
}
