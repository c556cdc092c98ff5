package holds_test

import (
	"context"
	"errors"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/authority"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/control/state/disclosure"
	"andon/internal/ops"
	"andon/ledger"
)

// readSteps lists the holds with a value for the parameter steps, and reports whether the response has any text.
func (d *pauseDesk) readSteps(steps string) (hasText bool, err error) {
	routes := d.Module().Routes
	route := routes[slices.IndexFunc(routes, func(rt core.Route) bool { return rt.Spec == ops.ListHolds.Spec })]
	w := httptest.NewRecorder()
	err = route.Serve(&core.Call{W: w, R: httptest.NewRequest("GET", "/?steps="+steps, nil), Op: d.admin})
	return strings.Contains(w.Body.String(), "SECRET"), err
}

// expectRead lists the holds, and checks who has read steps according to the ledger.
func (d *pauseDesk) expectRead(steps string, wantsText bool, wantReaders ...string) {
	d.t.Helper()
	hasText, err := d.readSteps(steps)
	d.must(err)
	var readers []string
	for _, e := range d.entries {
		if e.Type == disclosure.TypeTranscriptsUsed {
			readers = append(readers, e.Actor)
		}
		if strings.Contains(string(e.Body), "SECRET") {
			d.t.Errorf("the ledger has %s", e.Body)
		}
	}
	if hasText != wantsText || !slices.Equal(readers, wantReaders) {
		d.t.Fatalf("steps=%s: has text is %v with the readers %q, want %v with %q", steps, hasText, readers, wantsText, wantReaders)
	}
}

type fullLog struct{ ledger.Log }

func (fullLog) Append(context.Context, uint64, ...ledger.Entry) (uint64, error) {
	return 0, errors.New("the disk is full")
}

func TestPause_ReadingItsStepsIsAudited(t *testing.T) {
	t.Parallel()
	runPauseDesk(t, "once an hour for each operator and session", func(d *pauseDesk) {
		_, first := d.pauseSession("run-1")
		d.pauseSession("run-2")
		d.expectRead(ops.NoSteps, false)
		d.expectRead("c-1", false)
		d.expectRead(first.ID, true, "op-1")
		d.expectRead(first.ID, true, "op-1")
		d.expectRead("c-1,c-3", true, "op-1", "op-1")
		d.jump.Store(int64(61 * time.Minute))
		d.expectRead(first.ID, true, "op-1", "op-1", "op-1")
		d.admin = &state.Operator{ID: "op-2", Roles: authority.SetOf(authority.Responder)}
		d.expectRead("", true, "op-1", "op-1", "op-1", "op-2", "op-2")
	})
	runPauseDesk(t, "an operator who gets no steps has read none", func(d *pauseDesk) {
		d.pauseSession("run-1")
		d.admin = &state.Operator{ID: "op-2", Roles: authority.SetOf(authority.Auditor)}
		d.expectRead("", false)
	})
	runPauseDesk(t, "no steps without the entry", func(d *pauseDesk) {
		d.pauseSession("run-1")
		d.wait(0)
		working := d.Cfg.Log
		d.Cfg.Log = fullLog{}
		hasText, err := d.readSteps("")
		if hasText || err == nil {
			d.t.Fatalf("has text is %v, and the error is %v", hasText, err)
		}
		d.expectRead(ops.NoSteps, false)
		d.Cfg.Log = working
		d.expectRead("", true, "op-1")
	})
}
