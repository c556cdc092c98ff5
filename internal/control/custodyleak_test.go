package control

import (
	"testing"

	"andon/internal/domain/execution/custody"
	"andon/internal/lib/testx/bubble"
)

func TestLeak_RecordedWithoutDigestOrStop(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const leak = `{"model":"sim-large","location":"a forum","since":"2020-01-01T00:00:00Z","known":"a report"}`
		w := newWorld(t, nil)
		w.bad(422, "invalid_field", "POST", "/leaks", `{"model":"sim-large","location":"a forum","known":"a report"}`)
		w.bad(422, "invalid_field", "POST", "/leaks", `{"model":"sim-large","location":"a forum","since":"2020-01-01T00:00:00Z","known":"x","digest":"1"}`)
		w.ok(201, "POST", "/leaks", leak, nil)
		w.ok(201, "POST", "/leaks", leak, nil)
		w.ok(200, "POST", "/leaks/leak-2/withdraw", `{"reason":"recorded twice"}`, nil)
		w.bad(409, "out_of_order", "POST", "/leaks/leak-2/withdraw", `{"reason":"again"}`)
		w.restart()

		var list custody.LeakList
		w.ok(200, "GET", "/leaks", "", &list)
		if l := list.Leaks; len(l) != 2 || l[0].ID != "leak-1" || l[0].Correctable || l[0].Digest != "" || l[1].Withdrawn == "" || w.revision() != 0 {
			t.Fatalf("revision %d: %s", w.revision(), jsonText(list))
		}
		if v := w.create(stopLarge); !hasWarningCode(v.Warnings, "copy_out_of_control") {
			t.Errorf("a stop does not warn about the copy: %s", jsonText(v.Warnings))
		}

		// A custody case accounts for the leaks that were recorded before it, and while it is open.
		var k custody.CaseView
		if w.ok(201, "POST", "/custody", `{"level":"L5","models":["sim-large"],"reason":"r","legal_basis":"l"}`, &k); len(k.Remain) != 1 {
			t.Errorf("the new case: %s", jsonText(k))
		}
		w.ok(201, "POST", "/leaks", leak, nil)
		w.bad(422, "invalid_field", "POST", "/custody/case-1/copies", `{"kind":"backup","location":"tape 7","holder":"acme"}`)
		w.ok(200, "POST", "/custody/case-1/copies", `{"kind":"partner","location":"its cluster","holder":"initech","since":"2020-01-01T00:00:00Z","known":"no reply"}`, &k)
		if len(k.Copies) != 3 || len(k.Remain) != 3 {
			t.Errorf("the open case: %s", jsonText(k))
		}
	})
}
