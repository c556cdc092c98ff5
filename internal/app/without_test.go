//go:build unix

package app

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net/http"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"andon/internal/app/config"
	"andon/internal/app/running"
	"andon/internal/cli"
	"andon/internal/lib/testx/bubble"
)

// stopped is an installation of `andon serve` that has stopped sim-large and has ended.
type stopped struct {
	*installation
	cfg *config.Config
	key string
}

func newStopped(t *testing.T) *stopped {
	t.Helper()
	cfg := local(t)
	cfg.Control.Listen, cfg.Gateway.Listen, cfg.Gateway.Admin, cfg.Sim.Listen = free(t), free(t), free(t), free(t)
	a, err := newApp(t, cfg, Control|Gateway|Sim, nil)
	if err != nil {
		t.Fatal(err)
	}
	if err := a.Start(bounded(t)); err != nil {
		t.Fatal(err)
	}
	s := &stopped{&installation{t: t, a: a}, cfg, ""}
	s.key = s.installation.key(`{"org":"acme"}`)
	s.command(a.OperatorToken, "POST", "/corrections", `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"]},"fallback":"none","reason":"drill"}`, nil)
	if err := a.awaitReady(bounded(t)); err != nil {
		t.Fatal(err)
	}
	if err := a.Stop(bounded(t)); err != nil {
		t.Fatal(err)
	}
	awaitClosed(t, cfg.Control.Listen, cfg.Gateway.Listen, cfg.Gateway.Admin, cfg.Sim.Listen)
	return s
}

// call returns the status of a request, or 0 if nothing answers.
func (s *stopped) call(method, url, token, body string) (int, string) {
	req, err := http.NewRequest(method, url, strings.NewReader(body))
	if err != nil {
		s.t.Fatal(err)
	}
	req.Header.Set("Authorization", "Bearer "+token)
	req.Header.Set("Content-Type", "application/json")
	req.Close = true
	resp, err := bubble.Client(s.t).Do(req)
	if err != nil {
		return 0, err.Error()
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		return 0, err.Error()
	}
	return resp.StatusCode, string(text)
}

func (s *stopped) becomes(what string, is func() (bool, string)) {
	s.t.Helper()
	last := ""
	for end := time.Now().Add(60 * time.Second); time.Now().Before(end); time.Sleep(20 * time.Millisecond) {
		var ok bool
		if ok, last = is(); ok {
			return
		}
	}
	s.t.Fatalf("%s: not in time; last: %s", what, last)
}

func (s *stopped) model(name string) (int, string) {
	return s.call("POST", "http://"+s.cfg.Gateway.Listen+"/v1/chat/completions", s.key, `{"model":"`+name+`","messages":[{"role":"user","content":"hi"}]}`)
}

// servesAlone checks that callers are served under the last order, and that the control plane's
// address answers with the reason why it does not run.
func (s *stopped) servesAlone(why string) {
	s.t.Helper()
	s.becomes("the gateway serves", func() (bool, string) { n, text := s.model("sim-small"); return n == 200, text })
	if n, text := s.model("sim-large"); n != 503 {
		s.t.Errorf("a stopped model: %d %s", n, text)
	}
	if why != "" {
		s.becomes("the control plane says why", func() (bool, string) {
			n, text := s.call("GET", "http://"+s.cfg.Control.Listen+"/api/v1/points", "x", "")
			return n == 503 && strings.Contains(text, why) && strings.Contains(text, "last policy"), text
		})
	}
}

// recovers checks that the control plane starts again and that the gateway follows it.
func (s *stopped) recovers(operator string) {
	s.t.Helper()
	s.becomes("the control plane starts", func() (bool, string) {
		n, text := s.call("POST", "http://"+s.cfg.Control.Listen+"/api/v1/corrections/c-1/lift", operator, `{"reason":"over"}`)
		return n == 200, text
	})
	s.becomes("the gateway follows it", func() (bool, string) { n, text := s.model("sim-large"); return n == 200, text })
}

// TestServeOnAFullDisk simulates a full disk with a limit on file sizes in a child process. The
// gateway must serve, and the control plane must start once there is space.
//
// It does not run in parallel. While a child process starts, it holds a copy of every listener of
// its parent, so another test could find its own address in use during a restart.
func TestServeOnAFullDisk(t *testing.T) {
	s := newStopped(t)
	child := exec.Command(os.Args[0], "-test.run=^TestServeChild$")
	child.Env = append(os.Environ(), "ANDON_TEST_CHILD="+strings.Join([]string{s.cfg.Data, s.cfg.Control.Listen, s.cfg.Gateway.Listen, s.cfg.Gateway.Admin, s.cfg.Sim.Listen}, " "))
	out, err := os.Create(filepath.Join(t.TempDir(), "out"))
	if err != nil {
		t.Fatal(err)
	}
	defer out.Close()
	pipe, err := child.StdoutPipe() // a limited process cannot write to a file
	if err != nil {
		t.Fatal(err)
	}
	child.Stderr = child.Stdout
	if err := child.Start(); err != nil {
		t.Fatal(err)
	}
	go out.ReadFrom(pipe)
	defer func() {
		child.Process.Signal(syscall.SIGTERM)
		if err := child.Wait(); err != nil || t.Failed() {
			text, _ := os.ReadFile(out.Name())
			t.Errorf("%v\n%s", err, text)
		}
	}()
	s.servesAlone("Free some space")
	if err := child.Process.Signal(syscall.SIGUSR1); err != nil { // lifts the limit
		t.Fatal(err)
	}
	s.recovers(s.a.OperatorToken)
	s.becomes("commands find it", func() (bool, string) { code, out := s.status(); return code == 0, out })
}

// status runs andon status as an operator does beside the data folder.
func (s *stopped) status() (int, string) {
	var out strings.Builder
	code := cli.Main(bounded(s.t), cli.Env{Network: bubble.Network(s.t), Args: []string{"status", "--dev", s.cfg.Data}, Stdout: &out, Stderr: &out, Now: time.Now,
		Lookup: func(string) (string, bool) { return "", false }})
	return code, out.String()
}

// TestTheReasonIsGivenOverTLS checks that operators who expect TLS learn why the control plane does
// not start.
// This test needs the real clock, because a process opens a real port for local commands.
func TestTheReasonIsGivenOverTLS(t *testing.T) {
	t.Parallel()
	s := newStopped(t)
	s.cfg.Control.TLS.Mode = "auto"
	if err := os.WriteFile(s.cfg.Layout().Ledger(), []byte(strings.Repeat("no ledger", 1000)), 0o600); err != nil {
		t.Fatal(err)
	}
	a, err := newApp(t, s.cfg, Control|Gateway|Sim, nil)
	if err != nil {
		t.Fatal(err)
	}
	if err := a.Start(bounded(t)); err != nil {
		t.Fatal(err)
	}
	defer a.Stop(bounded(t))
	a.announce()
	if p, err := running.Read(s.cfg.Layout().Running()); err != nil || !strings.HasPrefix(p.Control, "https://") {
		t.Errorf("%q, %v", p.Control, err)
	}
	if code, out := s.status(); code != 1 || !strings.Contains(out, "control plane failed to start") {
		t.Errorf("%d %s", code, out)
	}
	if a.missing.tls.MinVersion != tls.VersionTLS12 {
		t.Error("a load balancer that connects with TLS 1.2 does not get the reason")
	}
}

// TestServeChild is the child process of TestServeOnAFullDisk.
func TestServeChild(t *testing.T) {
	args := strings.Fields(os.Getenv("ANDON_TEST_CHILD"))
	if len(args) != 5 {
		return // only runs as a child of the other test
	}
	signal.Ignore(syscall.SIGXFSZ) // as the program does
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_FSIZE, &limit); err != nil {
		t.Fatal(err)
	}
	none := limit
	none.Cur = 0
	if err := syscall.Setrlimit(syscall.RLIMIT_FSIZE, &none); err != nil {
		t.Fatal(err)
	}
	room := make(chan os.Signal, 1)
	signal.Notify(room, syscall.SIGUSR1)
	go func() {
		<-room
		if err := syscall.Setrlimit(syscall.RLIMIT_FSIZE, &limit); err != nil {
			t.Error(err)
		}
	}()
	cfg := config.Default()
	cfg.Data, cfg.Control.Listen, cfg.Gateway.Listen, cfg.Gateway.Admin, cfg.Sim.Listen = args[0], args[1], args[2], args[3], args[4]
	if err := devConfig(cfg); err != nil {
		t.Fatal(err)
	}
	a, err := newApp(t, cfg, Control|Gateway|Sim, logger(0))
	if err != nil {
		t.Fatal(err)
	}
	if err := a.Start(ctx); err != nil {
		t.Fatal(err)
	}
	a.until(ctx, 200*time.Millisecond)
	if err := a.Stop(bounded(t)); err != nil {
		t.Error(err)
	}
}

// TestServeWithoutAControlPlane checks that the gateway serves whatever else keeps the control
// plane from starting.
// This test needs the real clock, because a process opens a real port for local commands.
func TestServeWithoutAControlPlane(t *testing.T) {
	t.Parallel()
	for name, breakIt := range map[string]func(t *testing.T, cfg *config.Config) (why string, mend func()){
		"a damaged ledger": func(t *testing.T, cfg *config.Config) (string, func()) {
			name := cfg.Layout().Ledger()
			whole, err := os.ReadFile(name)
			if err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(name, []byte(strings.Repeat("no ledger", 1000)), 0o600); err != nil {
				t.Fatal(err)
			}
			return "ledger", func() {
				if err := os.WriteFile(name, whole, 0o600); err != nil {
					t.Error(err)
				}
			}
		},
		"its address is taken": func(t *testing.T, cfg *config.Config) (string, func()) {
			l, err := bubble.Listen(t, cfg.Control.Listen)
			if err != nil {
				t.Fatal(err)
			}
			return "", func() { l.Close() }
		},
		"the port of its bus is taken": func(t *testing.T, cfg *config.Config) (string, func()) {
			l, err := bubble.Listen(t, "127.0.0.1:0")
			if err != nil {
				t.Fatal(err)
			}
			cfg.Control.BusListen = l.Addr().String()
			return "ANDON_CONTROL_BUS_LISTEN", func() { l.Close() }
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newStopped(t)
			why, mend := breakIt(t, s.cfg)
			a, err := newApp(t, s.cfg, Control|Gateway|Sim, nil)
			if err != nil {
				t.Fatal(err)
			}
			if err := a.Start(bounded(t)); err != nil {
				t.Fatal(err)
			}
			ctx, cancel := context.WithCancel(t.Context())
			ended := make(chan struct{})
			go func() { a.until(ctx, 50*time.Millisecond); close(ended) }()
			s.servesAlone(why)
			mend()
			s.recovers(s.a.OperatorToken)
			cancel()
			<-ended
			if err := a.Stop(bounded(t)); err != nil && !errors.Is(err, context.DeadlineExceeded) {
				t.Error(err)
			}
		})
	}
}

// TestAFirstStartThatFailsIsAnError checks that a new installation, which has no order to
// enforce, ends with an error.
func TestAFirstStartThatFailsIsAnError(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		cfg := local(t)
		l, err := bubble.Listen(t, "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		defer l.Close()
		cfg.Control.Listen = l.Addr().String()
		a, err := newApp(t, cfg, Control|Gateway|Sim, nil)
		if err != nil {
			t.Fatal(err)
		}
		if err := a.Start(bounded(t)); err == nil || !strings.Contains(err.Error(), "ANDON_CONTROL_LISTEN") {
			t.Error(err)
		}
	})
}

// Without the saved hits, as after an upgrade from 0.5, counting starts again. Nobody should report that as a total.
func TestHits_ArePartialIfTheSavedOnesAreMissing(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		s := newStopped(t)
		if err := os.Remove(filepath.Join(s.cfg.Data, "correction-hits.json")); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		a, err := newApp(t, s.cfg, Control|Gateway|Sim, nil)
		if err != nil {
			t.Fatal(err)
		}
		if err := a.Start(bounded(t)); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { a.Stop(bounded(t)) })
		s.a = a
		s.command(a.OperatorToken, "POST", "/corrections", `{"kind":"access","params":{"mode":"block"},"scope":{"models":["sim-small"]},"reason":"r"}`, nil)
		s.becomes("both have a hit", func() (bool, string) {
			for _, model := range []string{"sim-large", "sim-small"} {
				s.call("POST", a.GatewayURL()+"/v1/chat/completions", s.key, chatWith(model))
			}
			_, text := s.call("GET", a.ControlURL()+"/api/v1/corrections", a.OperatorToken, "")
			return strings.Count(text, `"hits":{`) == 2 && !strings.Contains(text, `"calls":0`), text
		})
		v := s.visitor(a.control.LocalLink(firstOperator, false))
		v.opens("/corrections/c-1").reads("Refused or modified since ").misses("modified so far")
		v.opens("/corrections/c-2").reads("Refused or modified so far")
		if out := s.printed("corrections"); strings.Count(out, "at least") != 1 {
			t.Error(out)
		}
	})
}
