package control

import (
	"testing"

	"andon/api"
	"andon/internal/lib/testx/bubble"
)

func TestAContainmentThatStaysHasTheDeadlineOfItsDecision(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := playWorld(t, book)
		var v api.Run
		w.ok(201, "POST", "/playbooks/leak/stop-gap", `{"vars":{"org":"acme"},"reason":"seen"}`, &v)
		var l api.CorrectionList
		if w.ok(200, "GET", "/corrections", "", &l); !l.Corrections[0].DecideBy.Equal(v.StopGap.DecideBy) {
			t.Error(jsonText(l))
		}
		w.ok(200, "POST", "/runs/r-1/decide", `{"choice":"replace","reason":"r"}`, nil)
		if c := w.get("c-1"); !c.DecideBy.IsZero() {
			t.Errorf("it is decided: %s", jsonText(c))
		}
	})
}
