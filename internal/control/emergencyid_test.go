package control

import (
	"testing"
	"time"

	"andon/correction"
	"andon/internal/control/entry"
	"andon/internal/lib/testx"
	"andon/internal/lib/testx/bubble"
	"andon/order"
)

func TestEmergency_SameIDWithOtherContent(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		g := w.gate("gw-1", true)
		sign := func(e order.Emergency) []byte {
			signed, err := order.Sign(e, w.emergency)
			must(t, err)
			return signed
		}
		events, _ := w.watch("")
		adopt := func(signed []byte) {
			must(t, g.bus.Publish(order.SubjectEmergency, signed))
			until(t, events, entry.TypeAdopted, nil)
		}
		wide, err := order.NewEmergency("ops@acme", time.Now(), time.Hour,
			correction.Correction{Kind: correction.Stop, Params: correction.Params{Level: "L3"}, Scope: correction.Scope{All: true}, Reason: "fire"})
		must(t, err)
		narrow := wide
		narrow.Corrections = []correction.Correction{wide.Corrections[0]}
		narrow.Corrections[0].Scope = correction.Scope{Models: []string{"sim-small"}}

		adopt(sign(narrow))
		alarms := w.alarms()
		adopt(sign(wide))
		testx.WaitFor(t, "the second order raises an alarm", func() bool { return w.alarms() > alarms })
		w.restart()
		if first, second := w.get(wide.ID+"-1"), w.get(wide.ContentID()+"-1"); first.Scope.All || !second.Scope.All || second.State != "active" {
			t.Errorf("%s\n%s", jsonText(first), jsonText(second))
		}
		w.ok(200, "POST", "/corrections/"+wide.ContentID()+"-1/lift", `{"reason":"the fire is out"}`, nil)
	})
}
