package restorations

import (
	"fmt"
	"strings"
	"testing"

	"andon/api"
	"andon/correction"
	"andon/order"
)

const (
	dependents = `"models": [{"name": "large"}], "dependants": [
		{"name": "hospital", "orgs": ["clinic"], "models": ["large"], "criticality": "safety"},
		{"name": "shop", "orgs": ["acme"], "models": ["large"], "criticality": "high"}], ` + noApprovals
)

func (f *fixture) previewOf(members string) api.Restoration {
	f.t.Helper()
	v, err := f.start(f.call(""), `"preview": true, `+members)
	f.must(err)
	return v
}

func TestDependents_SafetyCriticalSystemsReturnLast(t *testing.T) {
	for steps, want := range map[string]string{
		`{"share": 0.999, "by": "org"}, {"share": 1}`:                          "shop returns in stage 1; hospital returns in stage 2",
		`{"surfaces": ["lab"]}, {"share": 0.5}, {"share": 1}`:                  "shop may return in part from stage 1, and returns fully in stage 3; hospital returns in stage 3",
		`{"who": {"orgs": ["clinic"]}}, {"share": 0.5}, {"share": 1}`:          "hospital returns in stage 1; shop may return in part from stage 2, and returns fully in stage 3",
		`{"who": {"orgs": ["acme"]}}, {"share": 0.5}`:                          "shop returns in stage 1; hospital returns after the last stage",
		`{"share": 0.999, "by": "org", "except_orgs": ["acme"]}, {"share": 1}`: "shop returns in stage 1; hospital returns in stage 2",
	} {
		f := newFixture(t)
		f.applyPlan(dependents)
		var got []string
		for _, system := range f.previewOf(`"seed": "a", "steps": [` + steps + `]`).Coverage.Dependents {
			got = append(got, system.Name+" "+system.Says)
		}
		if strings.Join(got, "; ") != want {
			t.Errorf("%s: %q", steps, got)
		}
	}
}

func TestDependents_ACriticalSystemAloneStillReturnsInStages(t *testing.T) {
	f := newFixture(t)
	f.applyPlan(dependents)
	id := f.apply(`"kind": "stop", "params": {"level": "L3"}, "scope": {"models": ["large"], "orgs": ["clinic"]}`)
	v := f.previewOf(fmt.Sprintf(`"corrections": [%q], `, id) + threeSteps)
	if len(v.Steps[0].ExceptOrgs) > 0 {
		t.Errorf("stage 1 would serve nobody: %s", v.Steps[0].Whom)
	}
}

func TestCoverage_SaysWhatNothingWatches(t *testing.T) {
	const filter = `"kind": "capability", "params": {"filter": {"direction": "output", "detector": "patterns", "patterns": ["a"], "action": "block"}}, "scope": {"all": true}`
	for members, want := range map[string]string{
		threeSteps:                                               "This restoration can pass even if",
		`"watch": ["harm"], ` + threeSteps:                       "",
		`"corrections": ["c-2"], ` + threeSteps:                  "",
		`"corrections": ["c-3"], "steps": [{"share": 1}]`:        "",
		`"corrections": ["c-1", "c-3"], "steps": [{"share": 1}]`: "This restoration can pass even if",
		`"corrections": ["c-3"], "steps": [{"share": 1, "pass": "probes", "breach": "false"}]`:            "such as error_rate",
		`"steps": [{"share": 1, "pass": "signals['monitor.flagged'] == 0"}]`:                              "",
		`"watch": ["harm"], "steps": [{"share": 0.5}, {"share": 1, "pass": "probes", "breach": "false"}]`: "Stage 2 can pass even if",
	} {
		f := newFixture(t)
		f.apply(filter)
		f.apply(`"kind": "stop", "params": {"level": "L2", "cause": "outage"}, "scope": {"models": ["small"]}, "fallback": "other"`)
		got := strings.Join(f.previewOf(members).Warnings, "\n")
		if strings.Contains(got, "can pass even if") != (want != "") || !strings.Contains(got, want) {
			t.Errorf("%s: %s", members, got)
		}
	}
}

func TestCoverage_NamesNoModelThatStaysStopped(t *testing.T) {
	for other, want := range map[string]string{
		stopOfSmall: "large",
		stopOfLarge: "",
		stopOfLarge + `, "except": {"orgs": ["acme"]}`:         "large",
		stopOfLarge + `, "expires_at": "2031-01-01T00:00:00Z"`: "large",
		strings.Replace(stopOfLarge, "L3", "L0", 1):            "large",
	} {
		f := newFixture(t)
		f.apply(other)
		if got := strings.Join(f.previewOf(threeSteps).Coverage.UntestedModels, " "); got != want {
			t.Errorf("beside %s: got %q, want %q", other, got, want)
		}
	}
}

func TestCoverage_NamesGatewaysThatCannotJudge(t *testing.T) {
	f := newFixture(t)
	f.restore(threeSteps)
	f.beat(order.Beat{Gateway: "gw-bare"})
	f.beat(order.Beat{Gateway: "gw-good", Detectors: []string{"harm"}})
	r := *f.record()
	r.Judges = []correction.Judge{{Eval: "ev-1", Filter: correction.Filter{Detector: "harm"}}}
	got := f.warnOfGatewaysWithoutJudges(&r)
	if len(got) != 1 || !strings.Contains(got[0], "not configured on gw-bare,") {
		t.Errorf("%q", got)
	}
}
