package draft

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/internal/domain/execution/probe/verdict"
	"andon/internal/domain/recovery"
	"andon/internal/domain/recovery/afteraction"
	"andon/internal/domain/recovery/measure"
	"andon/internal/lib/timex"
	"andon/trigger"
)

// How certain a figure is.
const (
	known     = "known"
	estimated = "estimated"
	unknown   = "unknown"
)

// toSignal is the only duration that needs a person: the ledger does not know when the harm began.
const toSignal = "signal"

// moment is a time, with why it is unknown if it is zero, or else why it is an estimate.
type moment struct {
	at   time.Time
	note string
}

func between(name, says string, from, to moment) api.Lasted {
	d := api.Lasted{Name: name, Says: says, Status: unknown}
	switch {
	case from.at.IsZero():
		d.Note = from.note
	case to.at.IsZero():
		d.Note = to.note
	default:
		d.Status, d.Seconds, d.Note = known, new(max(0, to.at.Sub(from.at).Seconds())), cmp.Or(from.note, to.note)
		if d.Note != "" {
			d.Status = estimated
		}
	}
	return d
}

// entered returns one of the incident's times.
func (f *Facts) entered(name string, at time.Time, missing string) moment {
	switch {
	case at.IsZero():
		return moment{note: missing}
	case f.Measured.Estimated[name]:
		return moment{at, name + " is an estimate"}
	}
	return moment{at: at}
}

func (f *Facts) firstSignal() moment {
	m := f.entered("first_signal_at", f.Measured.FirstSignal, "there was no signal")
	if len(f.Signals) > 0 && f.Signals[0].Type == trigger.SignalFired && f.Signals[0].At.Equal(m.at) {
		m.note = cmp.Or(m.note, measure.SinceFiring)
	}
	return m
}

func (f *Facts) durations() (out []api.Lasted) {
	in := &f.Measured
	signal, detected := f.firstSignal(), f.entered("detected_at", in.Detected, "there is no incident")
	ordered, began := moment{note: "no correction was applied"}, moment{note: "no correction was applied"}
	effect, restored := moment{note: "some gateways have not confirmed the correction"}, moment{note: "a correction is still active"}
	probed, told := moment{note: "no probe has verified the correction"}, moment{note: "no notice was sent after the correction"}
	verified, how := moment{note: "some gateways have not confirmed the correction, and it is not known to have affected a request"}, "until all gateways confirmed it"
	if len(in.Restrictions) > 0 {
		r := in.Restrictions[0]
		if ordered = (moment{at: r.Ordered}); r.Effect != nil {
			if effect = (moment{at: r.Ordered.Add(r.Effect.Took)}); r.Effect.AtMost {
				effect.note = "an upper bound, because the control plane restarted during the measurement"
			} else if !r.Effect.Confirmed {
				effect.note = "a gateway disconnected before it confirmed the correction"
			}
		}
		if i := slices.IndexFunc(f.Timeline, func(e Entry) bool { return e.Verdict == verdict.Effective && slices.Contains(e.Corrections, r.ID) }); i >= 0 {
			probed = moment{at: f.Timeline[i].At}
		}
		if at, byHit := r.Verified(); byHit {
			verified, how = moment{at: at}, "until it first affected a request"
		} else if !at.IsZero() {
			verified = moment{at, effect.note}
		}
		if from, until := in.Restricted(f.Now); !until.IsZero() {
			began, restored = moment{at: from}, moment{at: until}
		} else if !from.IsZero() {
			began = moment{at: from}
		}
	}
	whom := ""
	for _, n := range f.Notices {
		if n.Released() && !n.ReleasedAt.Before(ordered.at) && (told.at.IsZero() || n.ReleasedAt.Before(told.at)) {
			told, whom = moment{at: n.ReleasedAt}, n.ID+", to "+n.Whom()
		}
	}
	start, since := signal, "total time, from the first signal"
	if start.at.IsZero() && !detected.at.IsZero() {
		start, since = moment{detected.at, "there was no signal"}, "total time, from detection"
	}
	whole := between("whole", since+" until the incident was resolved or closed", start, f.entered("resolved_at", f.Ended, "the incident has not ended"))
	switch toLast := since + " to the end of the last correction"; {
	case !began.at.IsZero() && restored.at.IsZero():
		whole = noting(whole, restored.note)
	case restored.at.IsZero() || restored.at.Before(f.Ended):
	case f.Ended.IsZero():
		whole = between("whole", toLast, start, moment{restored.at, "the incident is not marked as resolved"})
	default:
		if whole = between("whole", toLast, start, restored); restored.at.After(f.Ended) {
			whole = noting(whole, "the incident was resolved or closed "+afteraction.Span(restored.at.Sub(f.Ended))+" earlier")
		}
	}
	detect := between("detect", "time to detect, from the first signal to detection", signal, detected)
	if !in.Started.IsZero() { // as in the metrics
		started := f.entered("started_at", in.Started, "")
		out = append(out, between(toSignal, "time from the start of the incident to the first signal", started, signal))
		detect = between("detect", "time to detect, from the start of the incident to detection", started, detected)
		if in.Started.After(in.Detected) {
			detect = noting(detect, "started_at is later than the time when the incident was detected")
		}
	}
	verify := between("verify", "time to verify, from the first correction "+how, ordered, verified)
	if verified.at.Before(effect.at) {
		verify = noting(verify, "a request was affected before the last gateway confirmed the correction")
	}
	return append(out, detect, between("decide", "time to decide, from detection to the first correction", detected, ordered),
		between("effect", "time to take effect, from the first correction until gateways enforced it", ordered, effect),
		verify,
		between("probe", "time from the first correction until probes verified it", ordered, probed),
		noting(between("tell", "time from the first correction to the first notice", ordered, told), whom),
		noting(between("restore", "time restricted, from the start of the first correction to the end of the last", began, restored), f.within(began.at)...), whole)
}

// responseEnd returns when the response ended; zero if it goes on. It goes on after the status resolved
// while a restriction is in force, but not after the incident is closed: what stays then has an owner.
func (f *Facts) responseEnd() time.Time {
	from, until := f.Measured.Restricted(f.Now)
	if f.Ended.IsZero() || from.IsZero() {
		return f.Ended
	}
	if until.IsZero() || !f.Closed.IsZero() && f.Closed.Before(until) {
		until = f.Closed
	}
	if until.IsZero() || until.After(f.Ended) {
		return until
	}
	return f.Ended
}

// noting adds to the note of a duration, unless that is unknown.
func noting(d api.Lasted, notes ...string) api.Lasted {
	if d.Status != unknown {
		d.Note = strings.Join(slices.DeleteFunc(append(notes, d.Note), func(note string) bool { return note == "" }), "; ")
	}
	return d
}

// within says which parts of the time from the first restriction to the end of the last were not fully restricted.
func (f *Facts) within(began time.Time) (notes []string) {
	if e := f.first(recovery.TypeOpened); e != nil {
		notes = append(notes, "including the staged restoration, which began after "+afteraction.Span(e.At.Sub(began)))
	}
	until := began
	for _, r := range slices.SortedFunc(slices.Values(f.Measured.Restrictions), func(a, b *measure.Restriction) int { return a.From.Compare(b.From) }) {
		if r.From.After(until) && r.Until.After(r.From) {
			return append(notes, "including a gap between two corrections")
		}
		until = timex.Later(until, r.Until)
	}
	return notes
}

func (f *Facts) exposure() api.Exposed {
	in := &f.Measured
	r, _, _ := in.Exposed()
	switch {
	case r == nil:
		return api.Exposed{Status: unknown, Note: "no correction took effect after a signal"}
	case !in.Measured():
		return api.Exposed{Status: unknown, Note: "the gateways have not counted the affected requests"}
	}
	notes := slices.Clone(in.Exposure.Inexact)
	if note := f.firstSignal().note; note != "" {
		notes = append(notes, note)
	}
	ids := []string{r.ID}
	for _, d := range f.Corrections[slices.Index(in.Restrictions, r)].Dependants {
		ids = append(ids, d.ID)
	}
	x := api.Exposed{Status: known, Requests: new(in.Exposure.Requests), Cut: f.cutBy(ids...), Note: strings.Join(notes, "; ")}
	if len(notes) > 0 {
		x.Status = estimated
	}
	return x
}

// longestGaps is how many delays a review names.
const longestGaps = 3

// delays returns the longest gaps between two steps, until the response ended. Further signals and
// reminders are no steps: they do not end a wait.
func (f *Facts) delays() (out []api.Delay) {
	var before *Entry
	end := f.responseEnd()
	for i := range f.Timeline {
		e := &f.Timeline[i]
		if before != nil && hasPrefix(e, "signal.", "paging.", "trigger.updated", "approval.lapsed", "run.alarmed") {
			continue
		}
		if !end.IsZero() && e.When().After(end) {
			break
		}
		if before != nil && e.When().After(before.When()) {
			out = append(out, api.Delay{From: before.When(), Seconds: e.When().Sub(before.When()).Seconds(), WaitedFor: f.waitedFor(before, e), Entries: []uint64{before.Seq, e.Seq}})
		}
		before = e
	}
	slices.SortStableFunc(out, func(a, b api.Delay) int { return cmp.Compare(b.Seconds, a.Seconds) })
	return out[:min(len(out), longestGaps)]
}

// running names the stages and evaluations that ran once an entry was written; "" if none did. Entries about
// gateways and notices follow the opening of a stage, so a gap seldom begins with it.
func (f *Facts) running(at *Entry) string {
	stage, open, evaluations := map[string]int{}, map[string]bool{}, 0
	for i := range f.Timeline {
		e := &f.Timeline[i]
		if e.When().After(at.When()) {
			break
		}
		switch e.Type {
		case recovery.TypeOpened:
			stage[e.Restoration], open[e.Restoration] = e.Stage, true
		case recovery.TypeResumed:
			open[e.Restoration] = stage[e.Restoration] > 0
		case recovery.TypePaused:
			delete(open, e.Restoration)
		case recovery.TypePassed, recovery.TypeClosed, recovery.TypeBreached, recovery.TypeTightened, recovery.TypeAborted, recovery.TypeDone:
			stage[e.Restoration], open[e.Restoration] = 0, false
		case "evaluation.started":
			evaluations++
		case "evaluation.finished", "evaluation.stopped":
			evaluations = max(0, evaluations-1)
		}
	}
	var all []string
	for _, id := range slices.Sorted(maps.Keys(open)) {
		if open[id] {
			all = append(all, fmt.Sprintf("stage %d of restoration %s to finish", stage[id], id))
		}
	}
	if evaluations > 0 {
		all = append(all, "an eval to finish")
	}
	return strings.Join(all, "; and for ")
}

// tightened returns the restorations that only an operator could resume once an entry was written.
func (f *Facts) tightened(at *Entry) []string {
	ids := map[string]bool{}
	for i := 0; i < len(f.Timeline) && !f.Timeline[i].When().After(at.When()); i++ {
		switch e := &f.Timeline[i]; e.Type {
		case recovery.TypeBreached, recovery.TypeTightened:
			ids[e.Restoration] = true
		case recovery.TypeAgreed, recovery.TypeOpened, recovery.TypeAborted, recovery.TypeDone:
			delete(ids, e.Restoration)
		}
	}
	return slices.Sorted(maps.Keys(ids))
}

// waitedFor says what was waited for between two entries. Only a wait that the second entry ends is a cause. The
// operator who took the next step may not have been waited for, and what else was open may have held up nothing.
func (f *Facts) waitedFor(before, after *Entry) string {
	var ended, open []string
	tightened := f.tightened(before)
	for _, w := range f.Waits {
		switch {
		case w.From.After(before.When()) || !w.Until.IsZero() && w.Until.Before(after.When()):
		case w.Until.Equal(after.When()) && !w.Dropped && (len(tightened) == 0 || !hasPrefix(after, "notice.")): // a notice resumes nothing
			ended = append(ended, w.For)
		default:
			open = append(open, w.For)
		}
	}
	text := "an automatic step; the audit log shows no cause"
	switch running := f.running(before); {
	case len(ended) > 0:
		return strings.Join(ended, "; and for ")
	case len(tightened) > 0 && (after.Type == recovery.TypeTightened || after.Type == recovery.TypeAborted):
		text = "an operator to decide what to do with restoration " + strings.Join(tightened, " and ")
	case len(tightened) > 0:
		text = "an operator to resume restoration " + strings.Join(tightened, " and ")
	case running != "" && after.By != "":
		text = running + "; " + after.By + " took the next step"
	case running != "":
		text = running
	case after.By != "":
		text = "the next step, which " + after.By + " took; the audit log shows no cause"
	case isRestoration(before) && isRestoration(after):
		text = "an eval or a restoration stage"
	}
	if len(open) > 0 {
		text += " (also waiting for " + strings.Join(open, "; ") + ")"
	}
	return text
}
