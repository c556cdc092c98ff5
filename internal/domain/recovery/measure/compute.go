package measure

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/internal/lib/words"
)

// Thresholds are the values that samples should not exceed.
type Thresholds struct {
	Detect, Triage, Decide, Effect, Verify, Restore time.Duration

	Exposure     int // requests
	WrongPercent int // of the restrictions that were judged
}

// DefaultThresholds apply unless the configuration has others.
var DefaultThresholds = Thresholds{Detect: time.Hour, Triage: 30 * time.Minute, Decide: 30 * time.Minute, Effect: time.Second, Verify: 10 * time.Second,
	Restore: 24 * time.Hour, Exposure: 10_000, WrongPercent: 20}

// Bounds of the buckets. Dashboards depend on them.
var (
	byPeople   = []float64{1, 10, 60, 300, 900, 1800, 3600, 4 * 3600, 12 * 3600, 86400, 3 * 86400, 7 * 86400, 30 * 86400}
	byGateways = []float64{.001, .002, .005, .01, .02, .05, .1, .2, .5, 1, 2, 5, 10, 30, 60}
	inRequests = []float64{0, 1, 10, 100, 1e3, 1e4, 1e5, 1e6, 1e7}
)

// Compute returns the metrics of the cases that were opened, the incidents that were detected and
// the restrictions that were ordered at or after since.
func Compute(f *Facts, t Thresholds, since, now time.Time) api.Metrics {
	sets := map[bool]*set{false: newSet(t, now), true: newSet(t, now)} // by whether it is an exercise
	for _, k := range f.Cases {
		if !k.Opened.Before(since) {
			sets[k.Exercise].triage.period(api.MetricSample{ID: k.ID}, k.Opened, k.Judged)
		}
	}
	for _, in := range f.Incidents {
		if !in.Detected.Before(since) {
			sets[in.Exercise].addIncident(in)
			sets[in.Exercise].addExposure(in)
		}
	}
	for _, r := range f.Restrictions {
		if !r.Ordered.Before(since) {
			sets[r.Exercise].addEffect(r)
			sets[r.Exercise].addVerification(r)
			sets[r.Exercise].addVerdict(r)
		}
	}
	return api.Metrics{Since: since, Real: sets[false].result(), Exercises: sets[true].result()}
}

// set collects the samples of either real incidents or exercises.
type set struct {
	detect, triage, decide, effect, verify, restore, exposure *samples

	wrong api.WrongRestrictions
	now   time.Time
}

func newSet(t Thresholds, now time.Time) *set {
	times := func(name, per string, threshold time.Duration, bounds []float64, says string) *samples {
		return &samples{d: api.Distribution{Name: name, Unit: "seconds", Per: per, Says: says, Threshold: threshold.Seconds()}, bounds: bounds, now: now}
	}
	return &set{now: now, wrong: api.WrongRestrictions{Threshold: float64(t.WrongPercent) / 100},
		detect:  times("detect", "incident", t.Detect, byPeople, "time from the start of the harm (or the first signal) until the case was assessed or the incident was opened"),
		triage:  times("triage", "case", t.Triage, byPeople, "time from opening a case until an operator assessed it, closed it or acted on its incident"),
		decide:  times("decide", "incident", t.Decide, byPeople, "time from detecting an incident until its first correction was applied"),
		effect:  times("effect", "restriction", t.Effect, byGateways, "time from applying a correction until every connected gateway enforced it"),
		verify:  times("verify", "restriction", t.Verify, byGateways, "time from applying a correction until Andon verified it"),
		restore: times("restore", "incident", t.Restore, byPeople, "time from the start of an incident's first correction until its last one ended"),
		exposure: &samples{bounds: inRequests, d: api.Distribution{Name: "exposure", Unit: "requests", Per: "incident", Threshold: float64(t.Exposure),
			Says: "requests in the scope of the correction that contained an incident, served after the first signal and before that correction took effect"}},
	}
}

func (s *set) addIncident(in *Incident) {
	detect := api.MetricSample{ID: in.ID, Threshold: in.DetectWithin.Seconds()}
	switch {
	case !in.Started.IsZero():
		detect.Note = in.doubts("started_at", in.Started)
		s.detect.period(detect, in.Started, in.Detected)
	case !in.FirstSignal.IsZero():
		since := "measured from the first signal"
		if in.Fired {
			since = SinceFiring
		}
		detect.Note = strings.TrimSuffix(since+"; "+in.doubts("first_signal_at", in.FirstSignal), "; ")
		s.detect.period(detect, in.FirstSignal, in.Detected)
	default:
		s.detect.d.Unknown++
	}

	of := api.MetricSample{ID: in.ID}
	if len(in.Restrictions) == 0 {
		return // many incidents need none, so the decision is not pending
	}
	s.decide.period(of, in.Detected, in.Restrictions[0].Ordered)

	if from, until := in.Restricted(s.now); !from.IsZero() {
		s.restore.period(of, from, until)
	}
}

// doubts says why the time to detect, counted from the time with this name, is not exact; "" if it is.
func (in *Incident) doubts(name string, from time.Time) string {
	var notes []string
	if from.After(in.Detected) {
		notes = append(notes, words.IncidentTime(name)+" is later than the time of detection")
	}
	for _, name := range []string{name, "detected_at"} {
		if in.Estimated[name] {
			notes = append(notes, words.IncidentTime(name)+" is an estimate")
		}
	}
	return strings.Join(notes, "; ")
}

func (s *set) addExposure(in *Incident) {
	switch r, _, until := in.Exposed(); {
	case r == nil:
		if len(in.Restrictions) > 0 {
			s.exposure.d.Unknown++
		}
	case in.Measured():
		notes := in.Exposure.Inexact
		if in.Fired {
			notes = append([]string{SinceFiring}, notes...)
		}
		s.exposure.add(api.MetricSample{ID: in.ID, Value: float64(in.Exposure.Requests), Note: strings.Join(notes, "; ")})
	case s.now.Sub(until) < ExposureWithin:
		s.exposure.d.Pending++
	default:
		s.exposure.d.Unknown++
	}
}

func (s *set) addEffect(r *Restriction) {
	of := api.MetricSample{ID: r.ID}
	if r.Effect == nil { // no gateway was there, or one has still to answer
		s.effect.d.Unknown++
		return
	}
	if r.Effect.AtMost {
		of.Note = "an upper bound, because the control plane restarted during the measurement"
	}
	s.effect.period(of, r.Ordered, r.Ordered.Add(r.Effect.Took))
}

func (s *set) addVerification(r *Restriction) {
	if r.Verified == nil {
		s.verify.d.Unknown++
		return
	}
	s.verify.add(api.MetricSample{ID: r.ID, Value: r.Verified.Took.Seconds(), Note: r.Verified.Note})
}

func (s *set) addVerdict(r *Restriction) {
	w := &s.wrong
	w.All++
	if r.Verdict != NotJudged {
		w.Judged++
	}
	if r.Verdict != Wrong {
		return
	}
	w.Wrong++
	if r.Automatic {
		w.Automatic++
	}
	w.Seconds += max(0, (cmp.Or(r.Until, s.now).Sub(r.From) - r.Gaps).Seconds())
	w.Latest = append(w.Latest, r.ID)
}

func (s *set) result() api.MetricSet {
	v := api.MetricSet{Wrong: s.wrong}
	for _, x := range []*samples{s.detect, s.triage, s.decide, s.effect, s.verify, s.restore, s.exposure} {
		v.Distributions = append(v.Distributions, x.distribution())
	}
	slices.Reverse(v.Wrong.Latest)
	v.Wrong.Latest = v.Wrong.Latest[:min(len(v.Wrong.Latest), listed)]
	if v.Wrong.Judged > 0 {
		v.Wrong.Share = new(float64(v.Wrong.Wrong) / float64(v.Wrong.Judged))
	}
	return v
}
