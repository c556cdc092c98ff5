package gateway

import (
	"maps"
	"net/http"
	"sync/atomic"
	"testing"

	"andon/internal/lib/testx/bubble"
	"andon/signaltype"
)

func TestFailureSignals_CountEachAttemptOnceIfTheFallbackFailsToo(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p := newPlane(t)
		signals := p.signals()
		var fallbackCalls atomic.Int64
		fallback := newProvider(t, func(w http.ResponseWriter, _ *http.Request) {
			fallbackCalls.Add(1)
			w.WriteHeader(http.StatusPaymentRequired)
		})
		m := startScriptedModel(t, p, func(c *Config) { c.Upstreams[1].BaseURL = fallback.URL })
		const requests = 23 // The last ones skip the first model, and then return to it.
		for range requests {
			m.ask(cannedReply{status: http.StatusPaymentRequired}, chatPath, chat("sim-large", "a"))
		}
		all := signals(m.stop)
		m.stop = func() {}
		counts := map[string]int64{}
		for _, s := range all {
			if s.Type == signaltype.UpstreamFailing {
				counts[s.Model+" for "+s.Data["fallback_for"]] += s.Count
			}
		}
		want := map[string]int64{"sim-large for ": requests, "sim-small for sim-large": fallbackCalls.Load()}
		if !maps.Equal(counts, want) {
			t.Errorf("the signals count %v, want %v", counts, want)
		}
	})
}
