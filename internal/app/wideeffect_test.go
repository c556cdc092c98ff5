package app

import (
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"andon/internal/app/config"
	"andon/internal/gateway/settings"
	"andon/internal/lib/testx/bubble"
)

// testGuard is a classifier whose behavior a test can change.
type testGuard struct {
	isDown, hangs atomic.Bool
	requests      atomic.Int32
}

func (g *testGuard) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	g.requests.Add(1)
	_, _ = io.Copy(io.Discard, r.Body) // Only then does the server notice that the client has left.
	switch {
	case g.hangs.Load():
		<-r.Context().Done()
	case g.isDown.Load():
		w.WriteHeader(http.StatusNotFound)
	default:
		_, _ = io.WriteString(w, `{"results":[{"flagged":false,"category_scores":{"violence":0.01}}]}`)
	}
}

// installWithTraffic starts an installation with the detector guard and models without prices. It has served three
// requests of acme and one of initech.
func installWithTraffic(t *testing.T, guard *testGuard) *installation {
	server := bubble.NewServer(t, guard)
	t.Cleanup(server.Close)
	in := install(t, func(c *config.Config) {
		c.Gateway.Detectors = []settings.Detector{{Name: "guard", Type: "moderation", Model: "guard-1", URL: server.URL}}
		for i := range c.Gateway.Models {
			c.Gateway.Models[i].Price = settings.Price{}
		}
	})
	acme := in.key(`{"org":"acme"}`)
	for _, key := range []string{acme, acme, acme, in.key(`{"org":"initech"}`)} {
		in.expect("ordinary traffic", 200, key, "sim-large")
	}
	in.recorded("model=sim-large", 4)
	return in
}

func TestWideEffect_TheResultStatesTheShare(t *testing.T) {
	t.Parallel()
	const (
		all    = "It would have refused 4 of 4 recent requests (100%)"
		filter = "filter --all --detector guard --direction input"
	)
	for name, tc := range map[string]struct {
		command       string
		isDown, hangs bool
		share         string // "" if the correction is not wide
		warning       string
	}{
		"spend limit without prices": {command: "limit --all --spend 500/1d --per key", share: all},
		"the only network":           {command: "block ip=0.0.0.0/0,::/0", share: all},
		"wrong address":              {command: filter, isDown: true, share: all, warning: "(status 404). Until it answers, every request in scope is refused"},
		"silent classifier":          {command: filter, hangs: true, share: all, warning: "(timeout)"},
		"unchecked requests":         {command: filter + " --on-error pass", isDown: true, warning: "passes unchecked"},
		"working classifier":         {command: filter},
		"most callers":               {command: "block org=acme", share: "3 of 4 recent requests (75.0%)"},
		"few callers":                {command: "block org=initech"},
		"shadow mode":                {command: "block org=acme --shadow"},
		"stop with a fallback":       {command: "stop sim-large --fallback sim-small"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			bubble.Run(t, func(t *testing.T) {
				var guard testGuard
				in := installWithTraffic(t, &guard)
				guard.isDown.Store(tc.isDown)
				guard.hangs.Store(tc.hangs)
				sent := time.Now()
				output := in.exitsWith(0, append(strings.Fields(tc.command), "--reason", "a test")...)
				in.says(output, tc.share, tc.warning)
				if tc.share == "" {
					in.omits(output, "would have refused")
				}
				if tc.warning == "" {
					in.omits(output, "did not answer")
				}
				if delay := in.expectStoredCorrections(1)[0].AppliedAt.Sub(sent); delay > 100*time.Millisecond {
					t.Errorf("the correction waited %s before it was applied", delay)
				}
			})
		})
	}
}

func TestWideEffect_TheConsoleAsksFirst(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := installWithTraffic(t, new(testGuard))
		v := in.colleague("desk-1", "commander")
		for _, page := range []string{"do=block&org=initech", "do=block&org=acme&shadow=1", "do=stop&model=sim-large&stop_fallback=none"} {
			if v.opens("/corrections/new?"+page).misses("Apply it although").findApplyLabel() == "" {
				t.Errorf("%s cannot be applied", page)
			}
		}
		for _, page := range []string{"do=block&org=acme", "do=block&org=acme&edit=1"} {
			v.opens("/corrections/new?" + page).reads("Apply it although it would have refused 3 of 4 recent requests (75.0%)")
			v.appliesCorrection("reason", "abuse", "consent", "").reads("Nothing was applied", "select the checkbox")
			in.expectStoredCorrections(0)
		}
		v.appliesCorrection("reason", "abuse")
		in.expectStoredCorrections(1)
	})
}

func TestWideEffect_TheConsoleAsksAboutAFailingClassifier(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		var guard testGuard
		in := installWithTraffic(t, &guard)
		v := in.colleague("desk-1", "commander")
		const page = "/corrections/new?do=filter&org=initech&match=classifier&text=guard&direction=input&edit=1"
		guard.isDown.Store(true)
		v.opens(page).reads("Apply it although detector guard does not answer", "status 404")
		v.opens(page).appliesCorrection("reason", "abuse", "consent", "")
		in.expectStoredCorrections(0)
		if n := guard.requests.Load(); n != 1 {
			t.Errorf("three previews in a row sent %d tests, want 1", n)
		}

		guard.isDown.Store(false)
		time.Sleep(11 * time.Second)
		v.opens(page).misses("Apply it although").appliesCorrection("reason", "abuse")
		in.expectStoredCorrections(1)
	})
}
