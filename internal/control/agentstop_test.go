package control

import (
	"testing"

	"andon/internal/lib/testx/bubble"
)

func TestAgentCorrection_SaysWhichTrafficContinues(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		w.secretOf(`{"org":"acme"}`)
		const scope = `,"scope":{"sessions":["auto-0123456789ab"],"keys":["k-1"]},"reason":"r"}`
		var id string
		for _, action := range []string{
			`{"kind":"capability","params":{"clamp":{"session_steps":5}}`,
			`{"kind":"access","params":{"mode":"block"}`,
			`{"kind":"stop","params":{"level":"L3"}`,
		} {
			v := w.create(action + scope)
			id = v.ID
			if v.OtherTraffic != "acme's other traffic continues." || len(v.RevocableKeys) > 0 {
				t.Errorf("%s says %q, and offers to revoke %q", v.Title(), v.OtherTraffic, v.RevocableKeys)
			}
		}
		block := w.create(`{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["acme"]},"reason":"r"}`)
		if got := w.get(id).OtherTraffic; got != "acme's other traffic is not affected by this correction." || block.OtherTraffic != "" {
			t.Errorf("while acme is blocked, the stop says %q and the block says %q", got, block.OtherTraffic)
		}
	})
}
