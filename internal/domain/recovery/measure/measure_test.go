package measure_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/domain/recovery/measure"
)

var noon = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

func minute(n int) time.Time { return noon.Add(time.Duration(n) * time.Minute) }

func find(s api.MetricSet, name string) api.Distribution {
	return s.Distributions[slices.IndexFunc(s.Distributions, func(d api.Distribution) bool { return d.Name == name })]
}

// summary is "count sum over pending overdue unknown".
func summary(d api.Distribution) string {
	return fmt.Sprint(d.Count, d.Sum, d.Over, d.Pending, d.Overdue, d.Unknown)
}

// oneIncident has a signal at noon, a stop at 12:15 and a block at 12:20; the last ends at 14:15.
func oneIncident(exercise bool) *measure.Facts {
	stop := &measure.Restriction{ID: "c-1", Exercise: exercise, Ordered: minute(15), From: minute(15), Until: minute(60), Effect: &measure.Effect{Took: 2 * time.Second, Confirmed: true}}
	block := &measure.Restriction{ID: "c-2", Exercise: exercise, Ordered: minute(20), From: minute(20), Until: minute(135), Effect: &measure.Effect{Took: time.Second / 2, Confirmed: true}}
	stop.Verified = &measure.Verification{Took: 3 * time.Second}
	block.Verified = &measure.Verification{Took: 11 * time.Second}
	all := []*measure.Restriction{stop, block}
	return &measure.Facts{Restrictions: all, Cases: []measure.Case{{ID: "t-1", Exercise: exercise, Opened: minute(1), Judged: minute(10)}},
		Incidents: []*measure.Incident{{ID: "i-1", Exercise: exercise, FirstSignal: noon, Detected: minute(10), Restrictions: all,
			Exposure: &measure.Exposure{Correction: "c-1", From: noon, Requests: 12_000}}}}
}

func TestMeasure_OneIncidentAndExercisesApart(t *testing.T) {
	for _, exercise := range []bool{false, true} {
		m := measure.Compute(oneIncident(exercise), measure.DefaultThresholds, time.Time{}, minute(200))
		its, other := m.Real, m.Exercises
		if exercise {
			its, other = other, its
		}
		for name, want := range map[string]string{"detect": "1 600 0 0 0 0", "triage": "1 540 0 0 0 0", "decide": "1 300 0 0 0 0", "effect": "2 2.5 1 0 0 0",
			"verify": "2 14 1 0 0 0", "restore": "1 7200 0 0 0 0", "exposure": "1 12000 1 0 0 0"} {
			if got := summary(find(its, name)); got != want {
				t.Errorf("exercise %v, %s: %s, want %s", exercise, name, got, want)
			}
			if d := find(other, name); summary(d) != "0 0 0 0 0 0" || d.P50 != nil || other.Wrong.All != 0 {
				t.Errorf("exercise %v, %s counts in the other set: %+v", exercise, name, d)
			}
		}
	}
}

func TestMeasure_WhatIsUnfinishedOrUnknownIsNoSample(t *testing.T) {
	for _, c := range []struct {
		what, name, want string
		change           func(*measure.Facts, *measure.Incident, *measure.Restriction)
	}{
		{"a case that waits", "triage", "0 0 0 1 1 0", func(f *measure.Facts, _ *measure.Incident, _ *measure.Restriction) { f.Cases[0].Judged = time.Time{} }},
		{"a restriction in force", "restore", "0 0 0 1 0 0", func(_ *measure.Facts, _ *measure.Incident, r *measure.Restriction) { r.Until = time.Time{} }},
		{"a restriction that never began", "restore", "1 6900 0 0 0 0", func(_ *measure.Facts, _ *measure.Incident, r *measure.Restriction) { r.From = minute(500) }},
		{"no signal", "detect", "0 0 0 0 0 1", func(_ *measure.Facts, in *measure.Incident, _ *measure.Restriction) { in.FirstSignal = time.Time{} }},
		{"a known start", "detect", "1 7800 1 0 0 0", func(_ *measure.Facts, in *measure.Incident, _ *measure.Restriction) { in.Started = minute(-120) }},
		{"the threat's own threshold", "detect", "1 600 1 0 0 0", func(_ *measure.Facts, in *measure.Incident, _ *measure.Restriction) { in.DetectWithin = time.Minute }},
		{"a stop before the incident", "decide", "1 0 0 0 0 0", func(_ *measure.Facts, in *measure.Incident, _ *measure.Restriction) { in.Detected = minute(30) }},
		{"no gateway", "effect", "1 0.5 0 0 0 1", func(_ *measure.Facts, _ *measure.Incident, r *measure.Restriction) { r.Effect = nil }},
		{"confirmed, but never verified", "verify", "1 11 1 0 0 1", func(_ *measure.Facts, _ *measure.Incident, r *measure.Restriction) { r.Verified = nil }},
		{"an earlier signal has joined", "exposure", "0 0 0 1 0 0", func(_ *measure.Facts, in *measure.Incident, _ *measure.Restriction) { in.FirstSignal = minute(-1) }},
		{"the signal came after the stop", "exposure", "0 0 0 0 0 1", func(_ *measure.Facts, in *measure.Incident, _ *measure.Restriction) { in.FirstSignal = minute(17) }},
	} {
		f := oneIncident(false)
		c.change(f, f.Incidents[0], f.Restrictions[0])
		if got := summary(find(measure.Compute(f, measure.DefaultThresholds, time.Time{}, minute(200)).Real, c.name)); got != c.want {
			t.Errorf("%s: %s is %s, want %s", c.what, c.name, got, c.want)
		}
	}
}

func TestMeasure_PercentilesAndBuckets(t *testing.T) {
	var f measure.Facts
	for i := range 201 { // the first is before since
		f.Cases = append(f.Cases, measure.Case{ID: fmt.Sprint("t-", i), Opened: minute(i), Judged: minute(2 * i)})
	}
	d := find(measure.Compute(&f, measure.DefaultThresholds, minute(1), minute(1000)).Real, "triage")
	if d.Count != 200 || *d.P50 != 100*60 || *d.P90 != 180*60 || *d.P99 != 198*60 || *d.Max != 200*60 || d.Over != 170 || len(d.Worst) != 10 || d.Worst[0].ID != "t-200" {
		t.Errorf("%+v", d)
	}
	if b := d.Buckets; b[1] != (api.Bucket{UpTo: 10}) || b[2] != (api.Bucket{UpTo: 60, Count: 1}) || b[6] != (api.Bucket{UpTo: 3600, Count: 60}) || b[len(b)-1].Count != 200 {
		t.Errorf("%+v", b)
	}
}

func TestMeasure_WrongRestrictions(t *testing.T) {
	f := measure.Facts{Restrictions: []*measure.Restriction{
		{ID: "c-1", From: noon, Until: minute(3), Gaps: 2 * time.Minute, Verdict: measure.Wrong, Automatic: true},
		{ID: "c-2", From: minute(8), Verdict: measure.Wrong},
		{ID: "c-3", From: noon, Verdict: measure.Right, Automatic: true},
		{ID: "c-4", From: noon, Verdict: measure.Right},
		{ID: "c-5", From: noon},
	}}
	w := measure.Compute(&f, measure.DefaultThresholds, time.Time{}, minute(10)).Real.Wrong
	if got := fmt.Sprint(w.All, w.Judged, w.Wrong, w.Automatic, w.Seconds, *w.Share, w.Threshold, w.Latest); got != "5 4 2 1 180 0.5 0.2 [c-2 c-1]" {
		t.Error(got)
	}
}

func TestMeasure_ADoubtfulStartIsMarked(t *testing.T) {
	f := oneIncident(false)
	f.Incidents[0].Started, f.Incidents[0].Estimated = minute(11), map[string]bool{"started_at": true}
	note := find(measure.Compute(f, measure.DefaultThresholds, time.Time{}, minute(200)).Real, "detect").Worst[0].Note
	if !strings.Contains(note, "later") || !strings.Contains(note, "estimate") {
		t.Error(note)
	}
}

func TestExposed_EndsWithTheContainment(t *testing.T) {
	for name, tc := range map[string]struct {
		first, second measure.Strength
		contained     time.Time
		stored        *measure.Exposure
		want          string
	}{
		"a stop follows a limit":         {measure.Partial, measure.Complete, minute(30), nil, "c-2"},
		"the limit had contained it":     {measure.Partial, measure.Complete, minute(17), nil, "c-1"},
		"a declared use had not":         {measure.Negligible, measure.Partial, minute(17), nil, "c-2"},
		"two stops":                      {measure.Complete, measure.Complete, time.Time{}, nil, "c-1"},
		"it was counted before the stop": {measure.Partial, measure.Complete, time.Time{}, &measure.Exposure{Correction: "c-1", UntilContained: true}, "c-2"},
		"release 0.4 has counted it":     {measure.Partial, measure.Complete, time.Time{}, &measure.Exposure{Correction: "c-1"}, "c-1"},
	} {
		in := oneIncident(false).Incidents[0]
		in.Restrictions[0].Strength = tc.first
		in.Restrictions[1].Strength = tc.second
		in.Contained = tc.contained
		in.Exposure = tc.stored
		if r, _, _ := in.Exposed(); r.ID != tc.want {
			t.Errorf("%s: the exposure ends with %s", name, r.ID)
		}
	}
}
