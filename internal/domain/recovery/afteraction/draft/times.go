package draft

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/internal/domain/recovery"
	"andon/internal/domain/recovery/afteraction"
	"andon/internal/domain/recovery/measure"
	"andon/internal/lib/timex"
	"andon/internal/lib/words"
	"andon/trigger"
)

// These constants say how certain a figure is.
const (
	known     = "known"
	estimated = "estimated"
	unknown   = "unknown"
)

// toSignal names the only duration that needs input from a person, because the ledger does not know when the harm
// began.
const toSignal = "signal"

// milestone is a time in an incident. If the time is zero, note says why it is unknown. Otherwise, a note says why
// the time is an estimate.
type milestone struct {
	at   time.Time
	note string
}

// measureBetween returns the duration between two milestones, which is only as certain as they are.
func measureBetween(name, label string, from, to milestone) api.Lasted {
	d := api.Lasted{Name: name, Says: label, Status: unknown}
	switch {
	case from.at.IsZero():
		d.Note = from.note
	case to.at.IsZero():
		d.Note = to.note
	default:
		d.Status = known
		d.Seconds = new(max(0, to.at.Sub(from.at).Seconds()))
		d.Note = cmp.Or(from.note, to.note)
		if d.Note != "" {
			d.Status = estimated
		}
	}
	return d
}

// makeMilestone returns the milestone for the incident's time with this name. missing is the note for a zero time.
func (f *Facts) makeMilestone(name string, at time.Time, missing string) milestone {
	switch {
	case at.IsZero():
		return milestone{note: missing}
	case f.Measured.Estimated[name]:
		return milestone{at, words.IncidentTime(name) + " is an estimate"}
	}
	return milestone{at: at}
}

func (f *Facts) findFirstSignal() milestone {
	m := f.makeMilestone("first_signal_at", f.Measured.FirstSignal, "there was no signal")
	if len(f.Signals) > 0 && f.Signals[0].Type == trigger.SignalFired && f.Signals[0].At.Equal(m.at) {
		m.note = cmp.Or(m.note, measure.SinceFiring)
	}
	return m
}

// describeLateProbe returns the note on the first recorded probe of a verified correction. The audit log has successful
// probes only while a correction belongs to an incident, so it may lack those that verified it.
func describeLateProbe(probed, verified time.Time) string {
	switch {
	case probed.IsZero():
		return "the audit log does not show when a probe first succeeded"
	case probed.Sub(verified) > time.Second:
		return "an upper bound, because the audit log may lack earlier probes"
	}
	return ""
}

func (f *Facts) measureDurations() (out []api.Lasted) {
	in := &f.Measured
	signal := f.findFirstSignal()
	detected := f.makeMilestone("detected_at", in.Detected, "there is no incident")
	applied := milestone{note: "no correction was applied"}
	began := milestone{note: "no correction was applied"}
	effect := milestone{note: "some gateways have not confirmed the correction"}
	restored := milestone{note: "a correction is still active"}
	probed := milestone{note: "no probe has succeeded"}
	notified := milestone{note: "no notice was sent after the correction"}
	verify := api.Lasted{Name: "verify", Says: "time to verify, from the first correction until Andon verified it", Status: unknown, Note: applied.note}
	if len(in.Restrictions) > 0 {
		r := in.Restrictions[0]
		applied = milestone{at: r.Ordered}
		if r.Effect != nil {
			effect = milestone{at: r.Ordered.Add(r.Effect.Took)}
			if r.Effect.AtMost {
				effect.note = "an upper bound, because the control plane restarted during the measurement"
			} else if !r.Effect.Confirmed {
				effect.note = "a gateway disconnected before it confirmed the correction"
			}
		}
		isProbed := func(e Entry) bool { return slices.Contains(e.Probed, r.ID) }
		if i := slices.IndexFunc(f.Timeline, isProbed); i >= 0 {
			probed = milestone{at: f.Timeline[i].At}
		}
		verify.Note = "the audit log does not show that the correction was verified"
		if r.Verified != nil {
			verify.Status = known
			verify.Seconds = new(r.Verified.Took.Seconds())
			verify.Note = r.Verified.Note
			probed.note = describeLateProbe(probed.at, r.Ordered.Add(r.Verified.Took))
		}
		if from, until := in.Restricted(f.Now); !until.IsZero() {
			began = milestone{at: from}
			restored = milestone{at: until}
		} else if !from.IsZero() {
			began = milestone{at: from}
		}
	}
	whom := ""
	for _, n := range f.Notices {
		if n.Released() && !n.ReleasedAt.Before(applied.at) && (notified.at.IsZero() || n.ReleasedAt.Before(notified.at)) {
			notified = milestone{at: n.ReleasedAt}
			whom = n.ID + ", to " + n.Whom()
		}
	}
	start := signal
	since := "total time, from the first signal"
	if start.at.IsZero() && !detected.at.IsZero() {
		start = milestone{detected.at, "there was no signal"}
		since = "total time, from detection"
	}
	ended := f.makeMilestone("resolved_at", f.Ended, "the incident has not ended")
	whole := measureBetween("whole", since+" until the incident was resolved or closed", start, ended)
	toLast := since + " to the end of the last correction"
	switch {
	case !began.at.IsZero() && restored.at.IsZero():
		whole = addNotes(whole, restored.note)
	case restored.at.IsZero() || restored.at.Before(f.Ended):
	case f.Ended.IsZero():
		whole = measureBetween("whole", toLast, start, milestone{restored.at, "the incident is not marked as resolved"})
	default:
		whole = measureBetween("whole", toLast, start, restored)
		if restored.at.After(f.Ended) {
			lead := afteraction.Span(restored.at.Sub(f.Ended))
			whole = addNotes(whole, "the incident was resolved or closed "+lead+" earlier")
		}
	}
	detect := measureBetween("detect", "time to detect, from the first signal to detection", signal, detected)
	if !in.Started.IsZero() { // The metrics use the same rule.
		started := f.makeMilestone("started_at", in.Started, "")
		out = append(out, measureBetween(toSignal, "time from the start of the incident to the first signal",
			started, signal))
		detect = measureBetween("detect", "time to detect, from the start of the incident to detection", started, detected)
		if in.Started.After(in.Detected) {
			detect = addNotes(detect, "the start of the incident is later than the time of detection")
		}
	}
	notify := measureBetween("tell", "time from the first correction to the first notice", applied, notified)
	restore := measureBetween("restore",
		"time restricted, from the start of the first correction to the end of the last", began, restored)
	return append(out,
		detect,
		measureBetween("decide", "time to decide, from detection to the first correction", detected, applied),
		measureBetween("effect", "time to take effect, from the first correction until gateways enforced it",
			applied, effect),
		verify,
		measureBetween("probe", "time from the first correction until its probes first succeeded, which alone does not verify it", applied, probed),
		addNotes(notify, whom),
		addNotes(restore, f.describePartialPeriods(began.at)...),
		whole,
	)
}

// findResponseEnd returns when the response ended, or the zero time if it continues. It continues after the incident
// is resolved for as long as a correction is active. It never continues after the incident is closed, because every
// remaining correction then has an owner.
func (f *Facts) findResponseEnd() time.Time {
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

// addNotes adds notes to a duration, unless the duration is unknown.
func addNotes(d api.Lasted, notes ...string) api.Lasted {
	if d.Status != unknown {
		notes = slices.DeleteFunc(append(notes, d.Note), func(note string) bool { return note == "" })
		d.Note = strings.Join(notes, "; ")
	}
	return d
}

// describePartialPeriods says when access was not fully restricted between the start of the first correction and the
// end of the last.
func (f *Facts) describePartialPeriods(began time.Time) (notes []string) {
	if e := f.findFirstEntry(recovery.TypeOpened); e != nil {
		notes = append(notes, "including the staged restoration, which began after "+afteraction.Span(e.At.Sub(began)))
	}
	until := began
	byStart := func(a, b *measure.Restriction) int { return a.From.Compare(b.From) }
	for _, r := range slices.SortedFunc(slices.Values(f.Measured.Restrictions), byStart) {
		if r.From.After(until) && r.Until.After(r.From) {
			return append(notes, "including a gap between two corrections")
		}
		until = timex.Later(until, r.Until)
	}
	return notes
}

func (f *Facts) measureExposure() api.Exposed {
	in := &f.Measured
	r, _, _ := in.Exposed()
	switch {
	case r == nil:
		return api.Exposed{Status: unknown, Note: "no correction took effect after a signal"}
	case !in.Measured():
		return api.Exposed{Status: unknown, Note: "the gateways have not counted the affected requests"}
	}
	notes := slices.Clone(in.Exposure.Inexact)
	if note := f.findFirstSignal().note; note != "" {
		notes = append(notes, note)
	}
	ids := []string{r.ID}
	for _, d := range f.Corrections[slices.Index(in.Restrictions, r)].Dependants {
		ids = append(ids, d.ID)
	}
	x := api.Exposed{
		Status:   known,
		Requests: new(in.Exposure.Requests),
		Cut:      f.countEndedRequests(ids...),
		Note:     strings.Join(notes, "; "),
	}
	if len(notes) > 0 {
		x.Status = estimated
	}
	return x
}

// maxDelays is how many delays a postmortem lists.
const maxDelays = 3

// findDelays returns the longest gaps between two steps of the response. Further signals and reminders do not count
// as steps, because they do not end a wait.
func (f *Facts) findDelays() (out []api.Delay) {
	var before *Entry
	end := f.findResponseEnd()
	for i := range f.Timeline {
		e := &f.Timeline[i]
		if before != nil && hasPrefix(e, "signal.", "paging.", "trigger.updated", "approval.lapsed", "run.alarmed") {
			continue
		}
		if !end.IsZero() && e.When().After(end) {
			break
		}
		if before != nil && e.When().After(before.When()) {
			waitedFor, while := f.explainDelay(before, e)
			out = append(out, api.Delay{
				From:      before.When(),
				Seconds:   e.When().Sub(before.When()).Seconds(),
				WaitedFor: waitedFor,
				While:     while,
				Entries:   []uint64{before.Seq, e.Seq},
			})
		}
		before = e
	}
	slices.SortStableFunc(out, func(a, b api.Delay) int { return cmp.Compare(b.Seconds, a.Seconds) })
	return out[:min(len(out), maxDelays)]
}

// describeRunning names the stages and evals that were running when an entry was written, or returns "" if none was.
// It searches the whole timeline, because entries about gateways and notices usually come between the opening of a
// stage and the next gap.
func (f *Facts) describeRunning(at *Entry) string {
	stage := map[string]int{}
	open := map[string]bool{}
	evaluations := 0
	for i := range f.Timeline {
		e := &f.Timeline[i]
		if e.When().After(at.When()) {
			break
		}
		switch e.Type {
		case recovery.TypeOpened:
			stage[e.Restoration] = e.Stage
			open[e.Restoration] = true
		case recovery.TypeResumed:
			open[e.Restoration] = stage[e.Restoration] > 0
		case recovery.TypePaused:
			delete(open, e.Restoration)
		case recovery.TypePassed, recovery.TypeClosed, recovery.TypeBreached, recovery.TypeTightened,
			recovery.TypeAborted, recovery.TypeDone:
			stage[e.Restoration] = 0
			open[e.Restoration] = false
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

// listStalledRestorations returns the restorations that only an operator could resume when an entry was written.
func (f *Facts) listStalledRestorations(at *Entry) []string {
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

// explainDelay says what the response waited for between two entries. Only a wait that the second entry ends counts
// as a cause. The operator who took the next step is not necessarily the cause, and other open waits may not have
// delayed anything. If there is no cause, while names the corrections that were active, because that time is no wait.
func (f *Facts) explainDelay(before, after *Entry) (waitedFor, while string) {
	var ended, open []string
	stalled := f.listStalledRestorations(before)
	for _, w := range f.Waits {
		switch {
		case w.From.After(before.When()) || !w.Until.IsZero() && w.Until.Before(after.When()):
		// A notice does not resume a restoration, so it cannot explain the delay of a stalled one.
		case w.Until.Equal(after.When()) && !w.Dropped && (len(stalled) == 0 || !hasPrefix(after, "notice.")):
			ended = append(ended, w.For)
		default:
			open = append(open, w.For)
		}
	}
	var text string
	running := f.describeRunning(before)
	switch {
	case len(ended) > 0:
		return strings.Join(ended, "; and for "), ""
	case len(stalled) > 0 && (after.Type == recovery.TypeTightened || after.Type == recovery.TypeAborted):
		text = "an operator to decide what to do with restoration " + strings.Join(stalled, " and ")
	case len(stalled) > 0:
		text = "an operator to resume restoration " + strings.Join(stalled, " and ")
	case running != "" && after.By != "":
		text = running + "; " + after.By + " took the next step"
	case running != "":
		text = running
	case after.By != "":
		text = "the next step, which " + after.By + " took; the audit log shows no cause"
		while = f.describeActive(before, after)
	case isRestoration(before) && isRestoration(after):
		text = "an eval or a restoration stage"
	default:
		text = "the next recorded event; the audit log shows no cause"
		while = f.describeActive(before, after)
	}
	if len(open) > 0 {
		text += " (also waiting for " + strings.Join(open, "; ") + ")"
	}
	if len(open) > 0 && while != "" {
		while += " (meanwhile waiting for " + strings.Join(open, "; ") + ")"
	}
	return text, while
}

// describeActive says which corrections were active between two consecutive entries, or returns "" if none was. It
// looks at the middle of the period, because the entry about a start or an end can be a moment late.
func (f *Facts) describeActive(before, after *Entry) string {
	middle := before.When().Add(after.When().Sub(before.When()) / 2)
	var ids []string
	for _, r := range f.Measured.Restrictions {
		wasInterrupted := r.Gaps > 0 // It is not known when.
		if !wasInterrupted && r.From.Before(middle) && (r.Until.IsZero() || r.Until.After(middle)) {
			ids = append(ids, r.ID)
		}
	}
	switch len(ids) {
	case 0:
		return ""
	case 1:
		return "correction " + ids[0] + " was active"
	}
	return "corrections " + words.Few(ids, maxNamed) + " were active"
}
