package app

import (
	"bufio"
	"context"
	"errors"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"andon/internal/app/config"
	"andon/internal/app/running"
	"andon/internal/lib/testx"
	"andon/internal/lib/testx/bubble"
	"andon/internal/lib/words/wordstest"
)

const reloadable = `data: DATA
control: {listen: "127.0.0.1:0"}
sim: {listen: "127.0.0.1:0"}
gateway:
  listen: 127.0.0.1:0
  admin: 127.0.0.1:0
  identity: {mode: open}
  upstreams:
    - {name: sim, wire: all, base_url: "sim:"}
  models:
    - {name: sim-large, upstream: sim}
    - {name: sim-small, upstream: sim}
`

// served runs andon serve with a file, until the test ends.
type served struct {
	*installation
	file string
	text string
}

// serveFile needs the real clock, because andon serve handles signals and opens a real port for local commands.
func serveFile(t *testing.T, text string) *served {
	t.Helper()
	dir := t.TempDir()
	s := &served{file: filepath.Join(dir, "andon.yaml"), text: strings.Replace(text, "DATA", filepath.Join(dir, "data"), 1)}
	s.write(t, s.text)
	cfg, err := config.Load(config.Options{File: s.file})
	if err == nil {
		err = cfg.CheckServe()
	}
	if err != nil {
		t.Fatal(err)
	}
	a, err := newApp(t, cfg, Control|Gateway|Sim, nil)
	if err != nil {
		t.Fatal(err)
	}
	s.installation = &installation{t: t, a: a}
	ctx, end := context.WithCancel(t.Context())
	started, ended := make(chan error, 1), make(chan error, 1)
	go func() {
		ended <- run(ctx, a, io.Discard, func() error { started <- a.awaitReady(ctx); return nil })
	}()
	testx.Cleanup(t, func() {
		end()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
	select {
	case err := <-started:
		if err != nil {
			t.Fatal(err)
		}
	case err := <-ended:
		ended <- err
		t.Fatal("it has ended")
	}
	return s
}

func (s *served) write(t *testing.T, text string) {
	t.Helper()
	if err := os.WriteFile(s.file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

func (s *served) reload(t *testing.T, text string) (running.Reloaded, error) {
	t.Helper()
	s.write(t, text)
	files := s.a.cfg.Layout().AllRunning()
	for deadline := bounded(t); len(files) == 0 && deadline.Err() == nil; { // it listens for commands right after the start
		files = s.a.cfg.Layout().AllRunning()
	}
	if len(files) != 1 {
		t.Fatal(files)
	}
	p, err := running.Read(files[0])
	if err != nil {
		t.Fatal(err)
	}
	return p.Reload(bounded(t), nil)
}

func (s *served) call(model string) (int, string) {
	s.t.Helper()
	status, _, body := s.do(http.MethodPost, s.a.GatewayURL()+"/v1/chat/completions", "", `{"model":"`+model+`","messages":[{"role":"user","content":"hello"}]}`)
	return status, body
}

func TestReloadWhileStreamsRunAndAModelIsStopped(t *testing.T) {
	t.Parallel()
	s := serveFile(t, reloadable)
	stop := func(model string) (int, string) {
		status, _, body := s.do(http.MethodPost, s.a.ControlURL()+"/api/v1/corrections?wait=10s", s.a.OperatorToken, `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["`+model+`"]},"fallback":"none","reason":"a test"}`)
		return status, body
	}
	if status, body := stop("sim-large"); status != http.StatusCreated {
		t.Fatal(status, body)
	}
	resp, err := bubble.Client(t).Post(s.a.GatewayURL()+"/v1/chat/completions", "application/json", strings.NewReader(`{"model":"sim-small","stream":true,"messages":[{"role":"user","content":"sim: tokens=50 interval=20ms"}]}`))
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	stream := bufio.NewReader(resp.Body)
	if _, err := stream.ReadString('\n'); err != nil {
		t.Fatal(err)
	}
	text := strings.Replace(s.text, "name: sim-large,", "name: sim-large, aliases: [newest],", 1)
	text = strings.Replace(text, "{name: sim-small, upstream: sim}", "{name: little, upstream: sim, upstream_model: sim-small}", 1)
	text += "  surface: chat\n"
	done, err := s.reload(t, text)
	if err != nil {
		t.Fatal(err)
	}
	if want := []string{"gateway.models.little", "gateway.models.sim-large", "gateway.models.sim-small"}; !slices.Equal(done.Changed, want) || !slices.Equal(done.Restart, []string{"gateway.surface"}) {
		t.Errorf("%+v", done)
	}
	if status, body := s.call("newest"); status != http.StatusServiceUnavailable {
		t.Errorf("the new alias of a stopped model gets %d: %s", status, body)
	}
	if status, body := s.call("little"); status != http.StatusOK {
		t.Errorf("the new model gets %d: %s", status, body)
	}
	rest, err := io.ReadAll(stream)
	if err != nil || !strings.HasSuffix(strings.TrimSpace(string(rest)), "[DONE]") {
		t.Errorf("the stream ended with %v: %s", err, rest[max(0, len(rest)-200):])
	}
	// The control plane knows the new names as well.
	if status, body := stop("little"); status != http.StatusCreated {
		t.Error(status, body)
	}
	if status, _ := s.call("little"); status != http.StatusServiceUnavailable {
		t.Errorf("the new model gets %d after its stop", status)
	}
	// What needs a restart is named until then.
	if done, err = s.reload(t, text); err != nil || len(done.Changed) > 0 || !slices.Equal(done.Restart, []string{"gateway.surface"}) {
		t.Errorf("%+v %v", done, err)
	}
}

func TestAFaultyFileReloadsNothing(t *testing.T) {
	t.Parallel()
	s := serveFile(t, reloadable)
	status, _, body := s.do(http.MethodPost, s.a.ControlURL()+"/api/v1/corrections?wait=10s", s.a.OperatorToken, `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"]},"fallback":"none","reason":"a test"}`)
	if status != http.StatusCreated {
		t.Fatal(status, body)
	}
	for line, says := range map[string]string{
		`    - {name: big, upstream: sam}`:                                  `andon.yaml:13:29: gateway.models[2].upstream: unknown upstream "sam"; allowed: sim`,
		`    - {name: big, upstream: sim, aliases: ["${NOT_SET}"]}`:         "andon.yaml:13:44: gateway.models[2].aliases[0]: the environment variable NOT_SET is not set",
		"\t- {name: big, upstream: sim}":                                    "andon.yaml:13:1: ",
		"  tls: {cert: /nowhere/a.crt, key: /nowhere/a.key}\n  lease: 900h": "gateway.lease:...out of range",
	} {
		_, err := s.reload(t, s.text+line+"\n")
		var refused *running.Refused
		if !errors.As(err, &refused) || !wordstest.Contains(refused.Why, says) {
			t.Errorf("%s\n%v\nwant %s", line, err, says)
		}
		if status, body := s.call("big"); status != http.StatusNotFound {
			t.Errorf("%s\nbig gets %d: %s", line, status, body)
		}
	}
}
