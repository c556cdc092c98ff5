//go:build real

package realtest

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"
)

var hookTimeout = regexp.MustCompile(`(--max-time |"timeout": |"timeoutSec": |timeout = )(\d+)`)

// shortenTimeouts takes the same time off curl's timeout and the agent's, which keeps their order and their distance.
func (h *hookedAgent) shortenTimeouts(t *testing.T) {
	t.Helper()
	const cut = 615 * time.Second
	h.setup.managed = hookTimeout.ReplaceAllStringFunc(h.setup.managed, func(setting string) string {
		match := hookTimeout.FindStringSubmatch(setting)
		unit := h.timeoutUnit
		if match[1] == "--max-time " {
			unit = time.Second
		}
		value, _ := strconv.Atoi(match[2]) // It has only digits.
		value -= int(cut / unit)
		if value <= 0 {
			t.Fatalf("The setting %s leaves too little time for a held call.", setting)
		}
		return match[1] + strconv.Itoa(value)
	})
}

// breakBetweenCalls lets one tool run, calls breakGateway, and expects that the shell and an MCP tool are then refused.
// It also expects that a new session cannot begin.
func (h *hookedAgent) breakBetweenCalls(t *testing.T, breakGateway func()) {
	t.Helper()
	pause := newStepPause()
	task := h.provider.addTask(h.mark("before"), h.mark("after").after(pause), h.echo())
	run := h.start(t, h.setup, task.prompt)
	run.awaitPause(t, pause)
	breakGateway()
	close(pause.resume)
	run.awaitExit(t)
	run.expectEffects(t, "before")
	switch {
	case h.name == "gemini-cli": // It also asks before each call to its model, so it never gets to the second tool.
		if !strings.Contains(run.output(), "Tool execution blocked") {
			t.Errorf("%s did not try the shell.", h.name)
		}
	case !task.isFinished.Load():
		t.Errorf("%s did not try both tools.", h.name)
	}
	if strings.Contains(run.output(), h.andon.key) {
		t.Errorf("%s has printed the API key.", h.name)
	}
	h.expectNoSession(t)
}

func (h *hookedAgent) expectNoSession(t *testing.T) {
	t.Helper()
	task := h.provider.addTask(h.mark("shell"), h.echo())
	h.run(t, h.setup, task).expectEffects(t)
	if task.requests.Load() != 0 {
		t.Errorf("%s has sent a prompt that Andon could not check.", h.name)
	}
}

func TestAgentHooks_NoToolRunsWhileTheGatewayIsDown(t *testing.T) {
	forEachHookedAgent(t, func(t *testing.T, h *hookedAgent) {
		h.breakBetweenCalls(t, h.andon.kill)
	})
}

func TestAgentHooks_NoToolRunsWhileTheGatewayHangs(t *testing.T) {
	forEachHookedAgent(t, func(t *testing.T, h *hookedAgent) {
		h.shortenTimeouts(t)
		h.breakBetweenCalls(t, func() {
			// The system still accepts connections for a suspended process.
			if err := h.andon.cmd.Process.Signal(syscall.SIGSTOP); err != nil {
				t.Fatal(err)
			}
		})
	})
}

func TestAgentHooks_NoToolRunsWhileTheGatewayAnswers500(t *testing.T) {
	forEachHookedAgent(t, func(t *testing.T, h *hookedAgent) {
		gateway := &httputil.ReverseProxy{Transport: client.Transport, Rewrite: func(r *httputil.ProxyRequest) {
			r.Out.URL.Scheme = "http"
			r.Out.URL.Host = strings.TrimPrefix(h.andon.gateway, "http://")
		}}
		var isFailing atomic.Bool
		front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if isFailing.Load() {
				http.Error(w, "{}", http.StatusInternalServerError) // With status 200, this body would allow the call.
				return
			}
			gateway.ServeHTTP(w, r)
		}))
		t.Cleanup(front.Close)
		h.setup.managed = h.andon.run(t, "config", "hooks", h.name, "--url", front.URL)
		h.breakBetweenCalls(t, func() { isFailing.Store(true) })
	})
}

func TestAgentHooks_NoToolRunsWithoutAValidKey(t *testing.T) {
	forEachHookedAgent(t, func(t *testing.T, h *hookedAgent) {
		for _, key := range []string{"", "not-a-key"} {
			h.setup.hookKey = key
			h.expectNoSession(t)
		}
		h.setup.hookKey = h.andon.key
		h.finish(t, h.mark("shell")).expectEffects(t, "shell")
	})
}
