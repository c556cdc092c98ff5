package restorations

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"andon/correction"
	"andon/internal/control/entry"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/recovery"
	"andon/ledger"
	"andon/order"
	"andon/recovery/stage"
)

// report receives the heartbeat of a gateway with its report on the widest open stage of rs-1.
func (f *fixture) report(gateway string, report order.Stage) {
	f.beat(order.Beat{Gateway: gateway, Stages: map[string]order.Stage{f.record().Count.Name: report}})
}

var oneFind = order.Stage{Finds: 1}

func TestFollow_WritesWhatIsDue(t *testing.T) {
	for _, tc := range []struct {
		name           string
		change         func(*fixture)
		entries, cause string
	}{
		{"nothing", func(*fixture) {}, "", ""},
		{"a breach", func(f *fixture) { f.report("gw-1", oneFind) }, "breached", recovery.ByBreach},
		{"a lift", func(f *fixture) { f.lift("c-1") }, "done", recovery.Overtaken},
		{"a lift after an abort", func(f *fixture) { f.play("aborted"); f.lift("c-1") }, "", ""},
		{"a restored backup", func(f *fixture) { f.write(entry.TypeReserved, entry.ReservedBody{Reason: "a backup"}) }, "tightened", recovery.Backup},
		{"destroyed weights", func(f *fixture) { f.State.Correction("c-1").Params.Level = "L6" }, "aborted", recovery.Overtaken},
		{"a reverted correction", func(f *fixture) { f.State.Correction("c-1").Returned = nil }, "aborted", recovery.Overtaken},
	} {
		f := newFixture(t)
		f.restore(threeSteps)
		tc.change(f)
		f.takeEntries()
		f.must(f.follow(t.Context(), "rs-1"))
		if got := f.takeEntries(); got != tc.entries || f.record().Cause != tc.cause {
			t.Errorf("%s: wrote %q with the cause %q", tc.name, got, f.record().Cause)
		}
	}
}

func TestFollow_AbortsOnlyOnceTheApprovalRequestHasEnded(t *testing.T) {
	f := newFixture(t)
	f.write(entry.TypeExtended, entry.ChangedBody{ID: "c-1", ExpiresAt: f.now.Add(time.Minute)})
	f.applyPlan(`"org": "acme"`)
	f.restore(threeSteps)
	f.must(f.follow(t.Context(), "rs-1"))
	if got := f.takeEntries(); got != "" {
		t.Errorf("before the approval, it wrote %q", got)
	}
	f.write(entry.TypeRetracted, map[string]string{"id": "a-1"})
	f.must(f.follow(t.Context(), "rs-1"))
	if r := f.record(); r.State != recovery.Aborted || r.Cause != recovery.Declined {
		t.Errorf("the restoration is %s (%s)", r.State, r.Cause)
	}
}

func TestDrafts_RefuseAnImpossibleEntry(t *testing.T) {
	f := newFixture(t)
	f.restore(threeSteps)
	skip := f.record().Opening(3, "", "")
	if drafts, err := f.drafts(f.State, f.record(), []*recovery.Event{skip}, f.now); err == nil {
		t.Errorf("got %d drafts", len(drafts))
	}
}

func TestDrafts_NameTheProcessesOfAnOpening(t *testing.T) {
	f := newFixture(t)
	f.beat(order.Beat{Gateway: "gw-1"})
	f.restore(threeSteps)
	r := f.record()
	if len(r.Last(recovery.TypeOpened).Processes) != 1 || len(r.Last(recovery.TypeAgreed).Processes) != 0 {
		t.Errorf("the stage is counted by %+v", r.Count.Processes)
	}
}

// runOneRound runs the job until it has looked at every restoration. It must be called in a synctest bubble.
func (f *fixture) runOneRound() {
	ctx, cancel := context.WithTimeout(f.t.Context(), pace+time.Millisecond)
	defer cancel()
	f.run(ctx)
}

func TestRun_TellsGatewaysToCloseWhatItCannotWatch(t *testing.T) {
	for _, tc := range []struct {
		name   string
		change func(*fixture)
		want   bool
	}{
		{"all is well", func(f *fixture) { f.report("gw-1", order.Stage{}) }, false},
		{"a breach cannot be written", func(f *fixture) {
			f.report("gw-1", oneFind)
			f.Hooks.CanSign = func(*state.State, []ledger.Entry) error { return errors.New("the key is gone") }
		}, true},
		{"another command was not written", func(f *fixture) { f.Unwritten.Store(true) }, true},
		{"the same with no stage to test", func(f *fixture) { f.play("pass breached"); f.Unwritten.Store(true) }, false},
		{"one gateway has closed the stage", func(f *fixture) {
			f.report("gw-1", order.Stage{Closed: true})
			f.report("gw-2", order.Stage{})
		}, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			f := newFixture(t)
			f.restore(threeSteps)
			tc.change(f)
			f.runOneRound()
			if got := f.ListUnwatchedStages(); slices.Contains(got, f.record().Count.Name) != tc.want {
				t.Errorf("%s: gateways must close %q", tc.name, got)
			}
		})
	}
}

func TestForgetAllBut_KeepsOnlyLiveRestorations(t *testing.T) {
	f := newFixture(t)
	f.restore(threeSteps)
	f.restore(`"corrections": ["` + f.apply(stopOfSmall) + `"]`)
	f.play("aborted")
	f.forgetAllBut(f.State.Restorations.Live())
	if f.watches["rs-1"] != nil || f.watches["rs-2"] == nil || f.closing("rs-1") {
		t.Errorf("got %v", f.watches)
	}
}

func TestInput_SaysWhichGatewaysHaveTrouble(t *testing.T) {
	f := newFixture(t)
	f.restore(threeSteps)
	f.beat(order.Beat{Gateway: "gone"})
	f.wait(time.Hour)
	f.beat(order.Beat{Gateway: "refusing"})
	f.registry.Points["refusing"].Diverged = true
	f.beat(order.Beat{Gateway: "well"})
	var got []string
	for _, g := range f.input(f.State, f.record()).Gateways {
		trouble, _, _ := strings.Cut(g.Trouble, " (")
		got = append(got, g.Name+" "+trouble)
	}
	if want := []string{"gone is disconnected", "refusing does not accept the current policy", "well "}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestInput_KnowsAnIncidentOfSev1(t *testing.T) {
	for severity, want := range map[incident.Severity]bool{incident.Sev1: true, incident.Sev2: false} {
		f := newFixture(t)
		f.restore(threeSteps)
		f.openIncident(incident.OpenSpec{Severity: severity, Corrections: []string{"c-1"}})
		if got := f.input(f.State, f.record()).Sev1; got != want {
			t.Errorf("%s: got %t", severity, got)
		}
	}
}

func TestListGuardrails_OnlyThoseThatDecideAlone(t *testing.T) {
	f := newFixture(t)
	f.restore(threeSteps)
	for gateway, tc := range map[string]struct {
		model    string
		endpoint order.Endpoint
	}{
		"guardrail":   {"large", order.Endpoint{Type: order.EndpointGuardrail}},
		"precheck":    {"large", order.Endpoint{Type: order.EndpointGuardrail, Precheck: true}},
		"proxy":       {"large", order.Endpoint{Type: order.EndpointProxy}},
		"other-model": {"small", order.Endpoint{Type: order.EndpointGuardrail}},
	} {
		f.beat(order.Beat{Gateway: gateway, Names: []order.ModelNames{{Name: tc.model}}, Endpoints: []order.Endpoint{tc.endpoint}})
	}
	if got := f.listGuardrails(f.State, f.record()); !slices.Equal(got, []string{"guardrail"}) {
		t.Errorf("got %q", got)
	}
}

func TestFacts_AreThoseOfTheGatesThatMatterNow(t *testing.T) {
	f := newFixture(t)
	own := f.openIncident(incident.OpenSpec{Corrections: []string{"c-1"}})
	f.Eval = func(_ *state.State, of, name string, _ []string) (holds, why string) { return name, "an eval of " + of }
	f.restore(`"steps": [{"share": 0.1, "pass": "eval['yes']", "breach": "eval['unknown']"}, {"share": 1, "pass": "probes"}]`)
	want := stage.Facts{"eval['yes']": {Value: true}, "eval['unknown']": {Why: "an eval of " + own}}
	if got := f.facts(f.State, f.record()); !maps.Equal(got, want) {
		t.Errorf("while the first stage is open: got %+v", got)
	}
	f.play("passed")
	want[stage.Probes] = stage.Fact{Value: false, Why: "a probe failed"}
	if got := f.facts(f.State, f.record()); !maps.Equal(got, want) {
		t.Errorf("while the second stage is due: got %+v", got)
	}
}

func TestNewer_FindsACorrectionForTheSameCallers(t *testing.T) {
	block := func(scope string) string {
		return `"kind": "access", "params": {"mode": "block"}, "scope": {` + scope + `}`
	}
	for _, tc := range []struct {
		name, correction, story string
		want                    bool
	}{
		{"everybody", block(`"all": true`), "", true},
		{"the stage's organization", block(`"orgs": ["acme"]`), "", true},
		{"an organization of a later stage", block(`"orgs": ["globex"]`), "", false},
		{"another organization", block(`"orgs": ["initech"]`), "", false},
		{"another key", block(`"keys": ["k-2"]`), "", false},
		{"another surface", block(`"surfaces": ["desk"]`), "", false},
		{"another tier", block(`"tiers": ["free"]`), "", false},
		{"another model", block(`"models": ["small"]`), "", false},
		{"shadow mode", block(`"all": true`) + `, "mode": "shadow"`, "", false},
		{"before the count began", block(`"all": true`), "opened", false},
		{"no stage to test", block(`"all": true`), "passed", false},
	} {
		f := newFixture(t)
		restored := f.apply(block(`"models": ["large"], "orgs": ["acme", "globex"], "keys": ["k-1"], "surfaces": ["api"], "tiers": ["paid"]`))
		f.restore(`"corrections": ["` + restored + `"], "steps": [{"who": {"orgs": ["acme", "initech"]}}, {"share": 1}]`)
		id := f.apply(tc.correction)
		f.play(tc.story)
		if got := f.input(f.State, f.record()).Newer; (got == id) != tc.want || got != id && got != "" {
			t.Errorf("%s: got %q", tc.name, got)
		}
	}
}

func TestRestrictsToo_IgnoresDrills(t *testing.T) {
	f := newFixture(t)
	f.restore(threeSteps)
	for orgs, want := range map[string]bool{order.DrillOrg: false, order.DrillOrg + " acme": true, "acme": true} {
		other := &state.Record{Scope: correction.Scope{Orgs: strings.Fields(orgs)}}
		if got := restrictsToo(f.State, f.record(), nil, other); got != want {
			t.Errorf("%s: got %t", orgs, got)
		}
	}
}

func TestModelsOf_IsNilIfACorrectionIsForAll(t *testing.T) {
	f := newFixture(t)
	forAll := f.apply(`"kind": "stop", "params": {"level": "L3"}, "scope": {"all": true}`)
	if got := modelsOf(f.State, []string{"c-1", forAll}); got != nil {
		t.Errorf("got %q", got)
	}
}

func TestVersions_AreThoseThatTheStagesCallersGet(t *testing.T) {
	pin := func(version, model string) string {
		return `"kind": "capability", "params": {"pin": "` + version + `"}, "scope": {"models": ["` + model + `"]}`
	}
	f := newFixture(t)
	f.restore(`"corrections": ["` + f.apply(pin("restored", "large")) + `"]`)
	f.apply(pin("pinned", "large"))
	f.apply(pin("shadow", "large") + `, "mode": "shadow"`)
	f.apply(pin("other", "small"))
	f.beat(order.Beat{Gateway: "gw-1", Names: []order.ModelNames{
		{Name: "large", Current: "v2"}, {Name: "tuned", Base: "large", Current: "tuned-1"}, {Name: "small", Current: "s1"}, {Name: "resold", SameAs: "large"},
	}})
	if got, want := f.versions(f.State, f.record(), []string{"large"}), "pinned by c-3, tuned-1, v2"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	for length, wantDigest := range map[int]bool{400: false, 401: true} {
		f.beat(order.Beat{Gateway: "gw-1", Names: []order.ModelNames{{Name: "long", Current: strings.Repeat("v", length)}}})
		if got := f.versions(f.State, f.record(), []string{"long"}); strings.Contains(got, "digest") != wantDigest {
			t.Errorf("%d bytes: got %.40q", length, got)
		}
	}
}
