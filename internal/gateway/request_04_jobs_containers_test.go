package gateway

import (
	"io"
	"net/http"
	"testing"

	"andon/internal/lib/testx/bubble"
	"andon/order"
)

// A container is a sandbox for code; the provider reports it as running while it exists. A
// stop has nothing to cancel, and its owner can delete it.
func TestASandboxIsNoRunningWork(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		pr := newProvider(t, func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			io.WriteString(w, `{"id":"cntr_1","object":"container","status":"running"}`)
		})
		p, s := newPlane(t), startSim(t)
		g := p.start(s, func(c *Config) { toProvider(pr, "k")(c); pass(c) })
		id := idOf(t, ask(t, g, "POST", "/v1/containers", "application/json", `{"name":"x"}`))
		p.apply(1, `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"]},"fallback":"none","reason":"test"}`)
		p.await("works are judged", func() bool { return g.jobs.Answer(&order.WorksAsk{}).Revision >= p.state.Revision })
		for _, w := range p.worksOf(order.WorksAsk{}).Works {
			if w.ID == id && (w.State != order.WorkKept || w.Stop != "") {
				t.Errorf("%+v", w)
			}
		}
		if a := ask(t, g, "DELETE", "/v1/containers/"+id, "", ""); a.status != 200 {
			t.Errorf("removed under the stop: %d %s", a.status, a.body)
		}
		if w := g.jobs.Find("sim", id); w != nil {
			t.Errorf("still known: %+v", w)
		}
	})
}
