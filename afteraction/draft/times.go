package draft

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/probe/verdict"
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
	case f.Estimated[name]:
		return moment{at, name + " is an estimate"}
	}
	return moment{at: at}
}

func (f *Facts) firstSignal() moment {
	m := f.entered("first_signal_at", f.Measured.FirstSignal, "there was no signal")
	if len(f.Signals) > 0 && f.Signals[0].Type == trigger.SignalFired && f.Signals[0].At.Equal(m.at) {
		m.note = cmp.Or(m.note, "counted from the signal that reached the trigger; earlier ones are not in the ledger")
	}
	return m
}

func (f *Facts) durations() (out []api.Lasted) {
	in := &f.Measured
	signal, detected := f.firstSignal(), f.entered("detected_at", in.Detected, "there is no incident")
	ordered, began := moment{note: "nothing was restricted"}, moment{note: "nothing was restricted"}
	effect, restored := moment{note: "no gateway has confirmed it"}, moment{note: "a restriction is still in force"}
	verified, told := moment{note: "no probe has found it effective"}, moment{note: "no notice was sent"}
	if len(in.Restrictions) > 0 {
		r := in.Restrictions[0]
		if ordered, began = (moment{at: r.Ordered}), (moment{at: r.From}); r.Effect != nil {
			if effect = (moment{at: r.Ordered.Add(r.Effect.Took)}); r.Effect.AtMost {
				effect.note = "at most: the control plane restarted"
			} else if !r.Effect.Confirmed {
				effect.note = "a gateway lost its lease instead of confirming"
			}
		}
		if i := slices.IndexFunc(f.Timeline, func(e Entry) bool { return e.Verdict == verdict.Effective && slices.Contains(e.Corrections, r.ID) }); i >= 0 {
			verified = moment{at: f.Timeline[i].At}
		}
		if last := f.lastLift(); !last.IsZero() {
			restored = moment{at: last}
		}
	}
	for _, n := range f.Notices {
		if n.Released() && !n.ReleasedAt.Before(ordered.at) && (told.at.IsZero() || n.ReleasedAt.Before(told.at)) {
			told = moment{at: n.ReleasedAt}
		}
	}
	start, end := signal, f.entered("resolved_at", f.Ended, "it has not ended")
	if start.at.IsZero() && !detected.at.IsZero() {
		start = moment{detected.at, "counted from the detection: there was no signal"}
	}
	if end.at.IsZero() && !restored.at.IsZero() {
		end = moment{restored.at, "until the last restriction ended: it is not marked as resolved"}
	}
	if !in.Started.IsZero() {
		out = append(out, between(toSignal, "to the first signal", f.entered("started_at", in.Started, ""), signal))
	}
	return append(out, between("detect", "to detect", signal, detected), between("decide", "to decide", detected, ordered),
		between("effect", "to take effect", ordered, effect), between("verify", "to verify", ordered, verified), between("tell", "to the first notice", ordered, told),
		between("restore", "restricted", began, restored), between("whole", "from the first signal to the end", start, end))
}

// lastLift returns when the last restriction ended; zero if one has not.
func (f *Facts) lastLift() (last time.Time) {
	for _, r := range f.Measured.Restrictions {
		if r.Until.IsZero() {
			return time.Time{}
		}
		if r.Until.After(last) {
			last = r.Until
		}
	}
	return last
}

func (f *Facts) exposure() api.Exposed {
	in := &f.Measured
	switch r, _, _ := in.Exposed(); {
	case r == nil:
		return api.Exposed{Status: unknown, Note: "no restriction took effect after a signal"}
	case !in.Measured():
		return api.Exposed{Status: unknown, Note: "the gateways have not counted it"}
	}
	notes := slices.Clone(in.Exposure.Inexact)
	if note := f.firstSignal().note; note != "" {
		notes = append(notes, note)
	}
	if len(notes) > 0 {
		return api.Exposed{Status: estimated, Requests: new(in.Exposure.Requests), Note: strings.Join(notes, "; ")}
	}
	return api.Exposed{Status: known, Requests: new(in.Exposure.Requests)}
}

// longestGaps is how many delays a review names.
const longestGaps = 3

// delays returns the longest gaps between two steps, until the incident ended. Further signals and
// reminders are no steps: they do not end a wait.
func (f *Facts) delays() (out []api.Delay) {
	var before *Entry
	for i := range f.Timeline {
		e := &f.Timeline[i]
		if before != nil && hasPrefix(e, "signal.", "paging.", "trigger.updated", "approval.lapsed", "run.alarmed") {
			continue
		}
		if !f.Ended.IsZero() && e.When().After(f.Ended) {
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

// waitedFor says what was waited for between two entries. Only a wait that the second entry ends is a cause. The
// operator who took the next step may not have been waited for, and what else was open may have held up nothing.
func (f *Facts) waitedFor(before, after *Entry) string {
	var ended, open []string
	for _, w := range f.Waits {
		switch {
		case w.From.After(before.When()) || !w.Until.IsZero() && w.Until.Before(after.When()):
		case w.Until.Equal(after.When()):
			ended = append(ended, w.For)
		default:
			open = append(open, w.For)
		}
	}
	text := "something that the ledger does not show; the next step was automatic"
	switch {
	case len(ended) > 0:
		return strings.Join(ended, "; and for ")
	case after.By != "":
		text = "something that the ledger does not show; " + after.By + " took the next step"
	case isRestoration(before) && isRestoration(after):
		text = "an evaluation or a stage of the restoration"
	}
	if len(open) > 0 {
		text += " (also awaited then: " + strings.Join(open, "; ") + ")"
	}
	return text
}
