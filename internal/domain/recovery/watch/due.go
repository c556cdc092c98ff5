package watch

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"andon/internal/domain/recovery"
	"andon/recovery/stage"
)

const (
	// Patience is after how many soak times a stage that neither passes nor is breached is paused.
	Patience = 3

	// pauseAfter is how long data may be missing before the restoration is paused, so that a short gap writes no entry.
	pauseAfter = 10 * time.Second

	// saveAfter is the least watched time between two entries that save it.
	saveAfter = 5 * time.Minute
)

// Due returns the entries that follow from the last look, in order.
func (w *Watch) Due(r *recovery.Record, in *Input, f *Finding) []*recovery.Event {
	events := w.changes(r, in, f)
	for _, e := range events {
		if e.Type == recovery.TypeOpened {
			e.Processes = Running(in)
		}
	}
	// Every other entry saves the counts itself, or ends them.
	countGoesOn := len(events) == 0 || events[0].Type == recovery.TypePaused || events[0].Type == recovery.TypeResumed
	if countGoesOn && w.unsaved(r) {
		return slices.Insert(events, 0, w.saved(r))
	}
	return events
}

// changes returns the entries that change the restoration, or save its watched time.
func (w *Watch) changes(r *recovery.Record, in *Input, f *Finding) []*recovery.Event {
	switch {
	case in.Faulty != "": // The callers of passed stages get that version too.
		e := r.Tightening(0, recovery.ByBreach, in.Faulty)
		e.Gates = []stage.Reading{{Text: "a response names a faulty version", Is: "true", Holds: stage.Yes}}
		return []*recovery.Event{e}
	case stage.Any(f.Breach) == stage.Yes:
		terms := slices.DeleteFunc(slices.Clone(f.Breach), func(g stage.Reading) bool { return g.Holds != stage.Yes })
		e := r.Tightening(r.AfterBreach(in.Sev1), recovery.ByBreach, list(terms))
		e.Gates = terms
		return []*recovery.Event{e}
	case dueForUnmet(r, in) != nil:
		return []*recovery.Event{dueForUnmet(r, in)}
	case r.Open:
		return w.whileOpen(r, in, f)
	case !r.Agreed || r.Held() || len(f.Waits) > 0:
		return nil
	}
	return append(resumed(r), opening(r, in))
}

// resumed returns the entry that ends a pause for missing data, if there is one.
func resumed(r *recovery.Record) []*recovery.Event {
	if r.State != recovery.Paused || r.Cause != recovery.NoData {
		return nil
	}
	return []*recovery.Event{r.Event(recovery.TypeResumed, "", "every gateway is reporting again")}
}

func (w *Watch) whileOpen(r *recovery.Record, in *Input, f *Finding) []*recovery.Event {
	one := func(e *recovery.Event) []*recovery.Event { return []*recovery.Event{e} }
	unwatched, soak := time.Duration(r.Stages.Unwatched), time.Duration(r.Stage().Soak)
	blind, passes := cmp.Or(f.missing, f.unread), w.passes(f.Gates)
	holds := passes == stage.Yes && !r.Held()
	confirmed := w.confirmed(holds, in.Now, f)
	switch {
	case f.blind >= unwatched && f.missing == "": // nothing would show that the detector is back, so it does not open by itself
		return one(r.Tightening(r.Proven, recovery.NoData, blind))
	case w.Closing():
		return w.close(r, in, f, w.closeReason)
	case f.blind >= unwatched:
		return w.close(r, in, f, blind)
	case f.closed != "" && blind == "":
		return w.close(r, in, f, "gateway "+f.closed+" could not reach the control plane for "+r.Stages.Unwatched.String())
	case confirmed:
		return r.Passing(f.Gates, "", in.Versions, "")
	case len(f.losses) > 0 && f.missing == "":
		return one(w.pausing(r, f))
	case f.blind >= min(pauseAfter, unwatched/2) && r.State == recovery.Running:
		return one(r.Event(recovery.TypePaused, recovery.NoData, blind))
	case blind != "":
		return nil
	case resumed(r) != nil:
		return resumed(r)
	case holds:
		return nil
	case f.renew != "":
		return one(renewing(r, in, f))
	case f.Soaked >= r.Count.Resumed+Patience*soak && (r.State == recovery.Running || r.Cause == recovery.Inconclusive && passes == stage.No):
		open := slices.DeleteFunc(slices.Clone(f.Gates), func(g stage.Reading) bool { return g.Holds == stage.Yes })
		e := r.Event(recovery.TypePaused, recovery.Inconclusive, "the stage has not passed after three times its soak time: "+list(open))
		if e.Gates = f.Gates; passes == stage.No {
			e.Cause = recovery.Failing
		}
		return append(one(w.saved(r)), e)
	case f.Soaked <= Patience*soak && f.Soaked-r.Count.Soaked >= max(saveAfter, soak/10):
		return one(w.saved(r))
	}
	return nil
}

// Closing reports whether gateways have to be told to close the open stage; see order.Lease.Unwatched.
func (w *Watch) Closing() bool { return !w.closeSince.IsZero() }

// close returns the entry that closes the open stage for lack of data. Gateways stop reporting on the stage with that
// entry, so they first get a moment to close the stage themselves and to report their last counts.
func (w *Watch) close(r *recovery.Record, in *Input, f *Finding, reason string) []*recovery.Event {
	if !w.Closing() {
		w.closeSince, w.closeReason = in.Now, reason
	}
	if len(f.counting) > 0 && in.Now.Sub(w.closeSince).Abs() < Late {
		return nil
	}
	return []*recovery.Event{closing(r, f, reason)}
}

// confirmed reports whether the open stage may pass. Reports are always somewhat old, so once all gates hold, they
// have to go on holding until every gateway has reported its counts up to that moment.
func (w *Watch) confirmed(holds bool, now time.Time, f *Finding) bool {
	if !holds {
		w.ready = time.Time{}
	} else if w.ready.IsZero() || now.Before(w.ready) {
		w.ready = now.Round(0) // by the wall clock, as the times of reports are
	}
	return holds && !f.reported.Before(w.ready)
}

func list(readings []stage.Reading) string {
	texts := make([]string, len(readings))
	for i := range readings {
		texts[i] = readings[i].String()
	}
	return strings.Join(texts, "; ")
}
