package restorations

import (
	"cmp"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/authority"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/recovery"
	"andon/internal/lib/golden"
	"andon/internal/lib/paged"
	"andon/order"
	"andon/playbook"
	"andon/recovery/stage"
)

func TestStart_RefusesWithoutWritingAnything(t *testing.T) {
	repeatID := func(n int) string {
		return `"corrections": [` + strings.Join(slices.Repeat([]string{`"c-1"`}, n), ", ") + `]`
	}
	readSignal := func(name string) string {
		return `"steps": [{"share": 1, "pass": "signals['` + name + `'] == 0"}]`
	}
	applying := func(members string) func(*fixture) { return func(f *fixture) { f.apply(members) } }
	serving := func(f *fixture) { f.beat(order.Beat{Gateway: "gw-1", Models: []string{"large"}}) }
	const second = `"corrections": ["c-2"]`
	for _, tc := range []struct {
		name    string
		prepare func(*fixture)
		members string
		want    string
	}{
		{"no corrections", nil, repeatID(0), "invalid_field corrections"},
		{"the most corrections", nil, repeatID(recovery.MaxCorrections), ""},
		{"too many corrections", nil, repeatID(recovery.MaxCorrections + 1), "invalid_field corrections"},
		{"an unknown correction", nil, second, "not_found"},
		{"a correction in shadow mode", applying(stopOfSmall + `, "mode": "shadow"`), second, "restoration_state"},
		{"a scheduled correction", applying(stopOfSmall + `, "starts_at": "2031-01-01T00:00:00Z"`), second, "restoration_state"},
		{"a destroyed model", applying(strings.Replace(stopOfSmall, "L3", "L6", 1)), second, "in_custody"},
		{"a second restoration", func(f *fixture) { f.restore(threeSteps) }, threeSteps, "restoration_state"},
		{"after an aborted restoration", func(f *fixture) { f.restore(threeSteps); f.play("aborted") }, threeSteps, ""},
		{"an invalid seed", nil, `"seed": "a b"`, "invalid_field seed"},
		{"an unknown incident", nil, `"incident": "i-9"`, "invalid_field incident"},
		{"an outdated preview", nil, `"digest": "other"`, "changed_since"},
		{"an invalid announcement", nil, `"what_changed": "a\nb"`, "invalid_field what_changed"},
		{"an invalid stage", nil, `"steps": [{"share": 2}]`, "invalid_field steps[0].share"},
		{"an invalid stage and an unknown correction", nil, second + `, "steps": [{"share": 2}]`, "invalid_field steps[0].share"},
		{"an invalid setting for the default stages", nil, `"unwatched": "1s"`, "invalid_field unwatched"},
		{"a stage for a known model", serving, `"steps": [{"who": {"models": ["large"]}}]`, ""},
		{"a stage for an unknown model", serving, `"steps": [{"who": {"models": ["huge"]}}]`, "invalid_field steps[0].who"},
		{"a known signal type", nil, readSignal("filter.matched"), ""},
		{"a new signal type", nil, readSignal("zzzzzzzz.qqqqqq"), ""},
		{"a misspelled signal type", nil, readSignal("filter.matchd"), "invalid_field steps[0].pass"},
		{"a similar signal type that has arrived", func(f *fixture) { f.receive("op-1", incident.SignalSpec{Type: "filter.matchd"}) }, readSignal("filter.matchd"), ""},
	} {
		t.Run(tc.name, func(t *testing.T) {
			f := newFixture(t)
			if tc.prepare != nil {
				tc.prepare(f)
			}
			f.takeEntries()
			cl := f.call("")
			_, err := f.start(cl, `"reason": "fixed", `+tc.members)
			if got := describeError(err); got != tc.want {
				t.Fatalf("got %q (%v), want %q", got, err, tc.want)
			}
			entries := f.takeEntries()
			location := cl.W.Header().Get("Location")
			if accepted := err == nil; (entries != "") != accepted || (location != "") != accepted {
				t.Errorf("wrote %q, and set the location %q", entries, location)
			}
		})
	}
}

func TestStart_Outcomes(t *testing.T) {
	const reason = `"reason": "fixed"`
	for _, tc := range []struct {
		name, plan, query, members string
		role                       authority.Role
		status                     int
		err, entries               string
		probed                     bool
	}{
		{name: "alone", members: reason, entries: "requested agreed opened", probed: true},
		{name: "with approval", plan: `"org": "acme"`, members: reason, status: http.StatusAccepted, entries: "requested approval.asked", probed: true},
		{name: "without the role", members: reason, role: authority.Viewer, err: "not_authorised", probed: true},
		{name: "without a reason", err: "invalid_field reason"},
		{name: "a preview needs no reason", members: `"preview": true`, status: http.StatusOK},
		{name: "an invalid flag", query: "break_glass=perhaps", members: reason, err: "invalid_query break_glass"},
		{name: "break-glass waits for no probe", query: "break_glass=true", members: reason, entries: "requested agreed opened"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			f := newFixture(t)
			if tc.plan != "" {
				f.applyPlan(tc.plan)
			}
			f.takeEntries()
			cl := f.call("")
			cl.R.URL.RawQuery = tc.query
			if tc.role != "" {
				cl.Op = f.addOperator("other", tc.role)
			}
			cl.Op.Via = &state.Caller{}
			_, err := f.start(cl, tc.members)
			entries := f.takeEntries()
			if describeError(err) != tc.err || cl.Status != tc.status || entries != tc.entries || f.probes.sent != tc.probed {
				t.Errorf("error %v, status %d, entries %q, probed %t", err, cl.Status, entries, f.probes.sent)
			}
			if location := cl.W.Header().Get("Location"); (location != "") != (entries != "") {
				t.Errorf("the location is %q", location)
			}
		})
	}
}

func TestStart_AcceptsTheDigestOfItsPreview(t *testing.T) {
	f := newFixture(t)
	previewed, err := f.start(f.call(""), `"preview": true`)
	f.must(err)
	f.restore(`"digest": "` + previewed.Digest + `"`)
	if got := f.record().Seed; got != previewed.Seed {
		t.Errorf("the seed is %q, but the preview had %q", got, previewed.Seed)
	}
}

func TestStart_WaitsForAnotherRestorationOfTheModel(t *testing.T) {
	for name, tc := range map[string]struct {
		correction, story string
		want              int
	}{
		"the same model":                 {stopOfLarge, "", 0},
		"another model":                  {stopOfSmall, "", 1},
		"the other has no stage to test": {stopOfLarge, "tightened", 1},
	} {
		f := newFixture(t)
		f.restore(threeSteps)
		f.play(tc.story)
		f.restore(`"corrections": ["` + f.apply(tc.correction) + `"]`)
		if got := f.State.Restorations.Get("rs-2").Step(); got != tc.want {
			t.Errorf("%s: %d stages are open, want %d", name, got, tc.want)
		}
	}
}

func TestRequest_BelongsToTheIncidentOfItsCorrections(t *testing.T) {
	f := newFixture(t)
	own := f.openIncident(incident.OpenSpec{Corrections: []string{"c-1"}})
	other := f.openIncident(incident.OpenSpec{})
	for named, want := range map[string]string{"": own, other: other} {
		e, err := f.request(f.State, f.admin, &api.NewRestoration{Corrections: []string{"c-1"}, Incident: named}, startOptions{})
		if err != nil || e.Incident != want {
			t.Errorf("with the incident %q: got %+v and %v", named, e, err)
		}
	}
}

func TestRequest_OverlaysThePlansSettings(t *testing.T) {
	const changed = "the plan, with changes from the operator's request"
	f := newFixture(t)
	f.applyPlan(`"restoration": {"steps": [{"share": 1, "pass": "signals['a.b'] == 0"}], "watch": ["harm"], "unwatched": "1m", "every": {"a.b": "1h"}}`)
	type settings struct{ source, watch, unwatched, every string }
	for members, want := range map[string]settings{
		``:                       {"the plan", "harm", "1m", "1h"},
		`"watch": ["abuse"]`:     {changed, "abuse", "1m", "1h"},
		`"unwatched": "2m"`:      {changed, "harm", "2m", "1h"},
		`"every": {"a.b": "2h"}`: {changed, "harm", "1m", "2h"},
	} {
		x := parseMembers[api.NewRestoration](f, members)
		x.Corrections = []string{"c-1"}
		e, err := f.request(f.State, f.admin, &x, startOptions{})
		f.must(err)
		got := settings{e.Source, strings.Join(e.Stages.Watch, " "), e.Stages.Unwatched.String(), e.Stages.Every["a.b"].String()}
		if got != want {
			t.Errorf("%s: got %q, want %q", members, got, want)
		}
	}
}

func TestWayBack_PrefersWhatWasSetWhenTheCorrectionWasApplied(t *testing.T) {
	f := newFixture(t)
	f.applyPlan(`"org": "acme"`)
	underPlanWithoutStages := f.apply(stopOfSmall)
	sourceOf := func(ids ...string) string {
		var records []*state.Record
		for _, id := range ids {
			records = append(records, f.State.Correction(id))
		}
		_, source, err := wayBack(f.State, records)
		return source + describeError(err)
	}
	byPlaybook := func(run, name string, stages *stage.Stages) string {
		id := f.apply(stopOfSmall)
		paged.Set(&f.State.Playbook.Runs, run, &playbook.Run{Playbook: &playbook.Playbook{Name: name, Restoration: stages}})
		f.State.Correction(id).Runs = []string{run}
		return id
	}
	if got := sourceOf("c-1", underPlanWithoutStages); got != "Andon's defaults" {
		t.Errorf("without any stages: got %q", got)
	}
	f.applyPlan(`"restoration": {` + threeSteps + `}`)
	pull := byPlaybook("r-1", "pull", stage.Default())
	same := byPlaybook("r-2", "same", stage.Default())
	different := byPlaybook("r-3", "different", &stage.Stages{})
	silent := byPlaybook("r-4", "silent", nil)
	for want, ids := range map[string][]string{
		"the plan": {"c-1", underPlanWithoutStages},
		"the plan that was active when " + silent + " was applied": {"c-1", silent},
		"the playbook pull":   {pull, same, silent},
		"invalid_field steps": {pull, different},
	} {
		if got := sourceOf(ids...); got != want {
			t.Errorf("%q: got %q, want %q", ids, got, want)
		}
	}
}

func TestBaseline_IsTheEarliestThatWasRecorded(t *testing.T) {
	f := newFixture(t)
	for i, age := range []time.Duration{time.Hour, 3 * time.Hour, 2 * time.Hour} {
		before := &recovery.Baseline{Until: f.now.Add(-age), Calls: int64(i + 1)}
		f.write(recovery.TypeBaseline, &recovery.Event{Corrections: []string{f.apply(stopOfSmall)}, Before: before})
	}
	all := []string{"c-2", "c-1", "c-3", "c-4"}
	for _, tc := range []struct {
		gate        string
		corrections []string
		wantCalls   int64
	}{
		{"error_rate < before.error_rate", all, 2},
		{"p95_ms < before.p95_ms", all, 2},
		{"true", all, 0},
		{"p95_ms < before.p95_ms", []string{"c-1"}, 0}, // No gateway has a record either.
	} {
		stages := &stage.Stages{Steps: []stage.Stage{{Pass: tc.gate}}}
		got := f.baselineFor(t.Context(), &recovery.Event{Stages: stages, Corrections: tc.corrections})
		if (got == nil) != (tc.wantCalls == 0) || got != nil && got.Calls != tc.wantCalls {
			t.Errorf("%s for %q: got %+v", tc.gate, tc.corrections, got)
		}
	}
}

func TestWithoutBaseline_ListsOnlyCorrectionsThatCanGetOne(t *testing.T) {
	const readsBefore = `"restoration": {"steps": [{"share": 1, "pass": "p95_ms < before.p95_ms"}]}`
	f := newFixture(t)
	f.applyPlan(readsBefore)
	f.apply(stopOfSmall) // It will be too old.
	f.wait(recordedFor + time.Second)
	f.applyPlan(`"restoration": {` + threeSteps + `}`)
	f.apply(stopOfSmall) // Its gates read no baseline.
	f.applyPlan(readsBefore)
	f.apply(stopOfSmall + `, "mode": "shadow"`)
	f.write(recovery.TypeBaseline, &recovery.Event{Corrections: []string{f.apply(stopOfSmall)}, Before: &recovery.Baseline{}})
	last := []string{f.apply(stopOfSmall), f.apply(stopOfSmall)}
	for seen, want := range map[int][]string{0: last, 6: last[1:], 7: nil} {
		if got, next := f.withoutBaseline(seen); !slices.Equal(got, want) || next != 7 {
			t.Errorf("after %d corrections: got %q and %d, want %q and 7", seen, got, next, want)
		}
	}
}

func TestForecastStage_Wording(t *testing.T) {
	const tenth = `{"share": 0.1, "samples": 100}`
	const byKey = `{"share": 0.1, "samples": 100, "by": "key"}`
	capped := func(members string) string {
		return `{"share": 1, "samples": 100, "cap": {"limit": 2, "window": "1m", ` + members + `}}`
	}
	f := newFixture(t)
	for _, tc := range []struct {
		name, steps string
		sample      stageSample
	}{
		{"just enough requests", tenth, stageSample{requests: 100}},
		{"too few requests", tenth, stageSample{requests: 99}},
		{"a cap", capped(`"metric": "requests"`), stageSample{requests: 100}},
		{"a global cap", capped(`"metric": "requests", "per": "global"`), stageSample{requests: 100}},
		{"a cap for each key", capped(`"metric": "requests", "per": "key"`), stageSample{requests: 100}},
		{"a cap on tokens", capped(`"metric": "input_tokens"`), stageSample{requests: 100}},
		{"no callers", tenth, stageSample{}},
		{"few keys", byKey, stageSample{keys: fewKeys, users: 5}},
		{"many keys", byKey, stageSample{keys: fewKeys + 1}},
		{"few keys, but requests", byKey, stageSample{keys: 2, requests: 100}},
		{"an idle organization", `{"who": {"orgs": ["acme"]}}`, stageSample{keys: 2, users: 2}},
		{"few users", tenth, stageSample{requests: 100, users: 2, keys: 2}},
		{"few users without requests", tenth, stageSample{users: 2, keys: 2}},
		{"many users behind one key", tenth, stageSample{users: 100, keys: 1}},
		{"many users", tenth, stageSample{requests: 100, users: 100, keys: 1}},
		{"a small step", `{"share": 0.8, "samples": 100}, {"share": 0.9}`, stageSample{requests: 100, users: 2, keys: 2}},
		{"the same share again", `{"share": 0.9, "samples": 100}, {"share": 0.9}`, stageSample{requests: 100, users: 2, keys: 2}},
		{"after one organization", `{"share": 0.8, "samples": 100, "who": {"orgs": ["acme"]}}, {"share": 0.9}`, stageSample{requests: 100, users: 2, keys: 2}},
	} {
		stages := parseMembers[stage.Stages](f, `"steps": [`+tc.steps+`]`)
		steps := stages.Filled().Steps
		tc.sample.period = stage.DefaultSoak
		got := forecastStage(steps, len(steps)-1, tc.sample)
		golden.Record(t, tc.name, got.Says+"\nwarning: "+cmp.Or(got.warning, "none"))
	}
}
