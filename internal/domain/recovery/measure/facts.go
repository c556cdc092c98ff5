package measure

import (
	"slices"
	"time"

	"andon/internal/lib/slicesx"
	"andon/internal/lib/timex"
)

// Facts are what the metrics are computed from. A zero time has not come yet.
type Facts struct {
	Cases        []Case
	Incidents    []*Incident
	Restrictions []*Restriction // the oldest first
}

// Case is a triage case that a signal has opened.
type Case struct {
	ID       string
	Exercise bool
	Opened   time.Time
	Judged   time.Time // when an operator first assessed or closed it, or acted in its incident
}

// SinceFiring is the note on a figure that counts from a firing.
const SinceFiring = "measured from the signal that fired the trigger, although there may have been earlier signals"

// Incident is an incident, with those that were merged into it.
type Incident struct {
	ID           string
	Exercise     bool
	Started      time.Time // of the harm, as an operator has entered it
	FirstSignal  time.Time // when it was observed
	Fired        bool      // FirstSignal is when a trigger was reached, which has counted earlier signals
	Detected     time.Time // never zero
	DetectWithin time.Duration
	Estimated    map[string]bool // by the name of a time, such as started_at: an operator has entered it as an estimate
	Contained    time.Time       // when an operator marked it as contained, or the time that one has entered; zero: not yet
	Restrictions []*Restriction  // the oldest first
	Exposure     *Exposure       // the last one that was measured; it may be out of date
}

// Verdict says whether a restriction was needed.
type Verdict int

// The verdicts.
const (
	NotJudged Verdict = iota
	Right
	Wrong
)

// Strength says how much of an incident's traffic a restriction keeps from a model.
type Strength int

// The strengths.
const (
	Negligible Strength = iota - 1 // it has not begun, restricts no requests, or needs a declared use
	Partial
	Complete // it stops or blocks whole models
)

// Restriction is a correction that restricts traffic, or stands for one in an exercise.
type Restriction struct {
	ID        string
	Exercise  bool
	Automatic bool      // a trigger applied it
	Ordered   time.Time // its command
	From      time.Time // its start, which is later if it was scheduled
	Until     time.Time // when it was lifted or expired
	Effect    *Effect
	Verified  *Verification // nil: it was never verified, or the time is not known
	Verdict   Verdict
	Strength  Strength

	Gaps time.Duration // between From and Until: from its end until a restore brought it back
}

// HasBeenActive reports whether a restriction has begun. A scheduled one may not have, or may have been lifted before.
func (r *Restriction) HasBeenActive(now time.Time) bool {
	return !r.From.After(now) && (r.Until.IsZero() || !r.Until.Before(r.From))
}

// Restricted returns the start of the first restriction that has been in force, and the end of the last
// one; zero if there is none, or if one has not ended.
func (in *Incident) Restricted(now time.Time) (from, until time.Time) {
	stands := false
	for _, r := range in.Restrictions {
		if !r.HasBeenActive(now) {
			continue
		}
		if from.IsZero() || r.From.Before(from) {
			from = r.From
		}
		until, stands = timex.Later(until, r.Until), stands || r.Until.IsZero()
	}
	if stands {
		return from, time.Time{}
	}
	return from, until
}

// ExposureWithin is how long after an effect the gateways are asked for the exposure.
const ExposureWithin = 24 * time.Hour

// findEffectTime returns when a restriction took effect. Its Effect must not be nil.
func (r *Restriction) findEffectTime() time.Time {
	return timex.Later(r.From, r.Ordered.Add(r.Effect.Took))
}

// findContaining returns the restriction that has contained the incident, or nil if none has taken effect. That is the
// strongest one from before the incident was marked as contained, and the earliest of those that are equally strong.
func (in *Incident) findContaining() *Restriction {
	effective := slicesx.Filter(in.Restrictions, func(r *Restriction) bool { return r.Effect != nil })
	if len(effective) == 0 {
		return nil
	}
	slices.SortStableFunc(effective, func(a, b *Restriction) int { return a.findEffectTime().Compare(b.findEffectTime()) })
	best := effective[0]
	if in.Exposure != nil && !in.Exposure.UntilContained {
		return best // An earlier release has counted until the first one, and the gateways may no longer have the records.
	}
	for _, r := range effective[1:] {
		isInTime := in.Contained.IsZero() || !r.Ordered.After(in.Contained) || best.Strength == Negligible
		if isInTime && r.Strength > best.Strength {
			best = r
		}
	}
	return best
}

// Exposed returns the period of the incident's exposure, and the restriction that ended it by containing the
// incident. It returns nil if the incident had no signal before that restriction took effect.
func (in *Incident) Exposed() (r *Restriction, from, until time.Time) {
	r = in.findContaining()
	if r != nil {
		until = r.findEffectTime()
	}
	if r == nil || in.FirstSignal.IsZero() || !in.FirstSignal.Before(until) {
		return nil, time.Time{}, time.Time{}
	}
	return r, in.FirstSignal, until
}

// Measured reports whether Exposure is that of the period that Exposed returns now. An earlier
// signal or a stronger restriction that joins the incident changes the period.
func (in *Incident) Measured() bool {
	r, from, _ := in.Exposed()
	return r != nil && in.Exposure != nil && in.Exposure.Correction == r.ID && in.Exposure.From.Equal(from)
}
