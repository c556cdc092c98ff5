package watch

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"andon/correction"
	"andon/internal/domain/recovery"
	"andon/order"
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
	switch {
	case stage.Any(f.Breach) == stage.Yes:
		terms := slices.DeleteFunc(slices.Clone(f.Breach), func(g stage.Reading) bool { return g.Holds != stage.Yes })
		e := r.Tightening(r.AfterBreach(in.Sev1), recovery.ByBreach, list(terms))
		e.Gates = terms
		return []*recovery.Event{e}
	case r.Open:
		return w.whileOpen(r, in, f)
	case !r.Agreed || r.Held() || len(f.Waits) > 0:
		return nil
	}
	return append(resumed(r), r.Opening(r.Proven+1, in.Versions, ""))
}

// resumed returns the entry that ends a pause for missing data, if there is one.
func resumed(r *recovery.Record) []*recovery.Event {
	if r.State != recovery.Paused || r.Cause != recovery.NoData {
		return nil
	}
	return []*recovery.Event{r.Event(recovery.TypeResumed, "", "every gateway reports again")}
}

func (w *Watch) whileOpen(r *recovery.Record, in *Input, f *Finding) []*recovery.Event {
	one := func(e *recovery.Event) []*recovery.Event { return []*recovery.Event{e} }
	unwatched, soak := time.Duration(r.Stages.Unwatched), time.Duration(r.Stage().Soak)
	blind, passes := cmp.Or(f.missing, f.unread), w.passes(f.Gates)
	switch {
	case f.blind >= unwatched && f.missing == "": // nothing would show that the detector is back, so it does not open by itself
		return one(r.Tightening(r.Proven, recovery.NoData, blind))
	case f.blind >= unwatched:
		return one(r.Event(recovery.TypeClosed, recovery.NoData, blind))
	case f.closed != "" && blind == "":
		return one(r.Event(recovery.TypeClosed, recovery.NoData, f.closed+" was without the control plane for "+r.Stages.Unwatched.String()))
	case passes == stage.Yes && !r.Held():
		return r.Passing(f.Gates, "", in.Versions, "")
	case f.blind >= min(pauseAfter, unwatched/2) && r.State == recovery.Running:
		return one(r.Event(recovery.TypePaused, recovery.NoData, blind))
	case blind != "":
		return nil
	case resumed(r) != nil:
		return resumed(r)
	case f.renew != "":
		return one(r.Opening(r.Step(), in.Versions, "its count starts again, since "+f.renew))
	case f.Soaked >= r.Count.Resumed+Patience*soak && (r.State == recovery.Running || r.Cause == recovery.Inconclusive && passes == stage.No):
		open := slices.DeleteFunc(slices.Clone(f.Gates), func(g stage.Reading) bool { return g.Holds == stage.Yes })
		e := r.Event(recovery.TypePaused, recovery.Inconclusive, "not passed after three soak times: "+list(open))
		if e.Gates = f.Gates; passes == stage.No {
			e.Cause = recovery.Failing
		}
		return append(one(w.saved(r)), e)
	case f.Soaked <= Patience*soak && f.Soaked-r.Count.Soaked >= max(saveAfter, soak/10), ended(&w.ended) != ended(&r.Count.Ended):
		return one(w.saved(r))
	}
	return nil
}

// saved returns the entry from which a new watch can go on.
func (w *Watch) saved(r *recovery.Record) *recovery.Event {
	e := r.Event(recovery.TypeSoaked, "", "")
	e.Soaked = correction.Duration(w.soaked.Truncate(time.Second))
	if ended(&w.ended) > 0 {
		e.Ended = &order.StageCounts{}
		e.Ended.Add(&w.ended)
	}
	return e
}

// ended returns a number that grows with every count.
func ended(n *order.StageCounts) int64 {
	return n.Served + n.Errors + n.Cut + n.Refused + n.Finds + n.Checked + n.Unchecked
}

func list(readings []stage.Reading) string {
	texts := make([]string, len(readings))
	for i := range readings {
		texts[i] = readings[i].String()
	}
	return strings.Join(texts, "; ")
}
