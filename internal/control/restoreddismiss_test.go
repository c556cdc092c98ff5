package control

import (
	"slices"
	"testing"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/state"
	"andon/internal/lib/testx/bubble"
	"andon/order"
)

func TestRestoreWarning_CanBeDismissed(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const path = "/recovered/dismiss"
		restored := ""
		w := newWorld(t, func(c *core.Config) { c.Restored = restored })
		restore := func() (dismissal string) {
			restored = "restored by a test"
			w.restart()
			restored = ""
			var list api.RecoveredList
			w.ok(200, "GET", "/recovered", "", &list)
			return jsonText(api.RestoreDismissal{RestoredAt: list.RestoredAt, Reason: "checked"})
		}
		isWarned := func() bool {
			var o api.Overview
			w.ok(200, "GET", "/overview", "", &o)
			return slices.ContainsFunc(o.Waiting, func(t api.WaitingItem) bool { return t.Kind == "backup" })
		}
		w.bad(409, "not_dismissible", "POST", path, `{}`)

		first := restore()
		w.bad(422, "invalid_field", "POST", path, `{}`)
		w.bad(409, "not_dismissible", "POST", path, `{"restored_at":"2020-01-01T00:00:00Z"}`)
		w.fails("forbidden", w.hire("bea", "commander").Token, "POST", path, first)
		if !isWarned() {
			t.Fatal("a refused request has dismissed the warning")
		}

		revision := w.c.RevisionNow()
		w.ok(204, "POST", path, first, nil)
		w.ok(204, "POST", path, first, nil)
		w.restart()
		if entries := w.entriesOf(entry.TypeRestoreDismissed); isWarned() || len(entries) != 1 || w.c.RevisionNow() != revision {
			t.Fatalf("want no warning, one entry and the same policy; got %v, %q and revision %d", isWarned(), entries, w.c.RevisionNow())
		}

		second := restore()
		if !isWarned() {
			t.Fatal("the dismissal hides a later restore")
		}

		// A gateway that is ahead may have corrections that the backup lacks.
		w.c.fleet.Heartbeat(order.Beat{Protocol: order.Protocol, Gateway: "gw-1", Boot: "one", Revision: revision + 9, Head: order.Hash{1}})
		w.bad(409, "not_dismissible", "POST", path, second)
		head := core.Read(w.c.Core, func(s *state.State) order.Hash { return s.Head })
		w.c.fleet.Heartbeat(order.Beat{Protocol: order.Protocol, Gateway: "gw-1", Boot: "one", Revision: revision, Head: head})
		w.ok(204, "POST", path, second, nil)

		// Corrections that turn up afterward bring the warning back.
		w.c.Update(func(*state.State) {
			w.c.registry.Points["gw-1"].Forgotten = []string{"c-9"}
		})
		if !isWarned() {
			t.Error("the dismissal hides a gateway's newer corrections")
		}
		w.bad(409, "not_dismissible", "POST", path, second)
	})
}
