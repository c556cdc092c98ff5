package gateway

import (
	"io"
	"net/http"
	"testing"

	"andon/internal/gateway/settings"
)

func TestAnswersAs_OrdinaryProviderBehavior(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		version, upstreamModel, answered string
		azure, want                      bool
	}{
		{"big-2026-01-01", "big-2026-01-01", "big-2026-01-01", false, true},
		{"big-2026-01-01", "big-2026-01-01", "acme/Big@20260101", false, true},
		{"v1", "big-old", "big-old-2026-01-01", false, true},
		{"v1", "big-old-latest", "big-old-2601", false, true},
		{"v1", "big-4-0", "big-4-20260101", false, true},
		{"v1", "smol", "smol:latest", false, true},
		{"v1", "smol", "/models/smol.gguf", false, true},
		{"2026-01-01", "previous-deployment", "big-2026-01-01", false, true},
		{"big-2026-06-01", "big-2026-06-01", "big", false, true},
		{"v1", "previous-deployment", "big-2026-01-01", true, true},
		{"v1", "previous-deployment", "big-2026-06-01", true, false},
		{"v1", "v1", "smol", false, false},
		{"v1", "big-old", "big-old-mini", false, false},
		{"v1", "big", "big-2026-06-01", false, false},
		{"big-2026-01-01", "big-2026-01-01", "big", false, false},
		{"big-2026-01-01", "big", "big-2026-03-01", false, false},
		{"big-1", "big-1", "big-2", false, false},
	} {
		root := &model{Model: settings.Model{Name: "big", UpstreamModel: "big", Version: "big-2026-06-01"}, from: &endpoint{azure: tc.azure}, catalog: &catalog{}}
		root.root = root
		if got := root.at(tc.version, tc.upstreamModel).answersAs(tc.answered); got != tc.want {
			t.Errorf("%+v: got %t", tc, got)
		}
	}
}

// The control plane of this test does not widen stops, like one that has not heard of the second name yet.
func TestStop_CoversANameThatTheOrderLacks(t *testing.T) {
	t.Parallel()
	pr := newProvider(t, func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "{}") })
	p, s := newPlane(t), startSim(t)
	g := p.start(s, func(c *Config) {
		toProvider(pr, "")(c)
		c.Models = append(c.Models, settings.Model{Name: "helpdesk", Upstream: "sim", UpstreamModel: "sim-large"})
	})
	p.apply(1, stopLarge)
	if a := send(t, g, "/v1/chat/completions", chat("helpdesk", "x")); a.status != http.StatusServiceUnavailable {
		t.Errorf("the second name gets status %d: %s", a.status, a.body)
	}
}
