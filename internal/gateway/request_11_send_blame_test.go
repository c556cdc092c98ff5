package gateway

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"andon/internal/gateway/settings"
	"andon/internal/lib/testx/bubble"
)

// pickyProvider answers the prompts for sim-large that say "marked" with an error, and names the model otherwise.
type pickyProvider struct {
	*provider
	g          *Gateway
	rejectsAll atomic.Bool
}

func startPickyProvider(t *testing.T, status int, kind, body string) *pickyProvider {
	p := new(pickyProvider)
	p.provider = newProvider(t, func(w http.ResponseWriter, _ *http.Request) {
		_, asked := p.last()
		isLarge := strings.Contains(asked, "sim-large")
		if isLarge && (strings.Contains(asked, "marked") || p.rejectsAll.Load()) {
			w.Header().Set("Content-Type", kind)
			w.WriteHeader(status)
			io.WriteString(w, body)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprintf(w, `{"choices":[{"message":{"content":"large=%t"},"finish_reason":"stop"}]}`, isLarge)
	})
	p.g = newPlane(t).start(startSim(t), func(c *Config) {
		toProvider(p.provider, "provider-secret")(c)
		c.Models[0].OnFailing = settings.UseFallback
	})
	return p
}

func (p *pickyProvider) ask(t *testing.T, user, text string) answer {
	return send(t, p.g, chatPath, chat("sim-large", text, `,"user":"`+user+`"`))
}

func TestBlame_AnErrorAboutOnePromptMovesNobodyElse(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		status           int
		kind, body, want string
	}{
		"a firewall":                {403, "text/html", "<html>Attention required</html>", "blocked_by_provider"},
		"an unknown denial":         {403, "application/json", `{"error":{"message":"Not for you."}}`, "Not for you"},
		"a content policy with 403": {403, "application/json", `{"error":{"code":"sensitive_word_detected"}}`, "sensitive_word"},
		"a content policy with 500": {500, "application/json", `{"error":{"code":"sensitive_words_detected"}}`, "sensitive_word"},
		"a server's error":          {500, "application/json", `{"error":{"message":"The parser has crashed."}}`, "large=false"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			bubble.Run(t, func(t *testing.T) {
				p := startPickyProvider(t, c.status, c.kind, c.body)
				p.ask(t, "u-2", "hello")
				for range 24 {
					if a := p.ask(t, "u-1", "marked"); !strings.Contains(a.body, c.want) || a.status != c.status && a.status != 200 {
						t.Fatalf("the marked prompt got %d %s", a.status, a.body)
					}
				}
				if notice := p.g.notice(); notice != "" {
					t.Error("the status says:", notice)
				}
				if a := p.ask(t, "u-2", "hello"); !strings.Contains(a.body, "large=true") {
					t.Errorf("another user got %d %s", a.status, a.body)
				}
			})
		})
	}
}

func TestBlame_A403ForEveryCallerIsTheKey(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p := startPickyProvider(t, 403, "application/json", `{"error":{"message":"Not for you."}}`)
		p.ask(t, "u-1", "hello")
		p.rejectsAll.Store(true)
		p.ask(t, "u-1", "hello")
		for _, user := range []string{"u-2", "u-1"} {
			if a := p.ask(t, user, "hello"); !strings.Contains(a.body, "large=false") {
				t.Errorf("%s got %d %s, and not the fallback", user, a.status, a.body)
			}
		}
	})
}

func TestBlame_AVersionThatTheCallerChoseIsNotTheKey(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p := startPickyProvider(t, 403, "application/json", `{"error":{"code":"model_not_found","message":"Project p does not have access to model."}}`)
		for _, user := range []string{"u-1", "u-2", "u-3"} {
			if a := send(t, p.g, chatPath, chat("sim-large-2026-03-01", "marked", `,"user":"`+user+`"`)); a.status != 403 || p.g.notice() != "" {
				t.Errorf("got %d %s, and the notice %q", a.status, a.body, p.g.notice())
			}
		}
	})
}

func TestBlame_TheGatewaysOwnPauseIsNoStall(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		g := newPlane(t).start(startSim(t), nil)
		time.Sleep(time.Minute + watchEvery/2)
		if g.wasFrozenWithin(time.Minute) {
			t.Error("a running gateway counts as frozen")
		}
		g.awakeAt.Add(-int64(45 * time.Second)) // This is what the gateway finds when it runs again.
		for _, wait := range []time.Duration{0, 10 * time.Second} {
			time.Sleep(wait)
			if !g.wasFrozenWithin(20 * time.Second) {
				t.Errorf("%s after the pause, a wait across it counts against the provider", wait)
			}
		}
		if g.wasFrozenWithin(5 * time.Second) {
			t.Error("a wait that began after the pause does not count")
		}
	})
}

func TestBlame_OneApplicationsBlockedPromptsAreNotTheKey(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p := startPickyProvider(t, 403, "text/html", "<html>Attention required</html>")
		for user := range 30 {
			if a := p.ask(t, fmt.Sprint("u-", user), "marked"); a.status != 403 || p.g.notice() != "" {
				t.Fatalf("got %d %s, and the notice %q", a.status, a.body, p.g.notice())
			}
		}
	})
}
