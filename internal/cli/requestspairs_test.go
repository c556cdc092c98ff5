package cli

import (
	"testing"

	"andon/internal/lib/testx/bubble"
)

// An argument that is not understood must not be looked up as a name: the answer would be that nothing is recorded.
func TestLookUpsReadConditionsAsCorrectionsDo(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t).on("GET /requests", 200, `{"requests":[],"callers":[],"missing":[]}`).on("GET /traffic", 200, `{"models":[],"missing":[]}`)
		f.run(t, "requests", "key=k-2", "org=acme", "model=sim-large").want(t, 0)
		f.run(t, "requests", "dS0xNw==").want(t, 0)
		f.run(t, "traffic", "model=sim-large").want(t, 0)
		sent := f.sent("GET /requests")
		if q := sent[0].query; q.Get("who") != "k-2" || q.Get("org") != "acme" || q.Get("model") != "sim-large" {
			t.Errorf("asked for %v", q)
		}
		if who, model := sent[1].query.Get("who"), f.sent("GET /traffic")[0].query.Get("model"); who != "dS0xNw==" || model != "sim-large" {
			t.Errorf("asked for the user %q and the model %q", who, model)
		}
		for _, args := range [][]string{{"requests", "ip=10.0.0.1"}, {"requests", "key="}, {"requests", "key=k-1,k-2"}, {"requests", "key=k-1", "user=u-1"},
			{"requests", "org=acme", "--org", "globex"}, {"traffic", "key=k-2"}} {
			f.run(t, args...).want(t, 2)
		}
	})
}
