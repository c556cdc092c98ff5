package plan

import (
	"os"
	"strings"
	"testing"
	"time"

	"andon/authority"
	"andon/correction"
	"andon/playbook"
)

// TestNotImplementedIsListed: what a plan gives without effect is in the report by field, and
// the manual has all of these fields.
func TestNotImplementedIsListed(t *testing.T) {
	p := &Plan{
		Models:     []Model{{Name: "m", Fallback: "f"}, {Name: "n", Fallback: NoFallback}},
		Threats:    []Threat{{Name: "t", Detect: 1}, {Name: "u"}},
		Triggers:   []Trigger{{Name: "g", Signal: "traffic.unusual"}, {Name: "h", Signal: "filter.matched", Playbook: "b", StopGap: true}},
		Playbooks:  []playbook.Playbook{{Name: "b", Steps: []playbook.Step{{Name: "tell", Notice: &playbook.Notice{}}, {Name: "wait"}}}},
		Contacts:   []Contact{{Name: "c", Channels: []Channel{{Kind: "webhook"}}}},
		Partners:   []Partner{{Name: "x", Controls: []string{"stop"}}},
		Teams:      []Team{{Name: "s", Roles: authority.Roles}},
		Dependants: []Dependant{{Name: "d", Notice: 1, Fallback: "f"}, {Name: "e", Fallback: "f", HoldDown: true}},
		Retention:  []Retention{{Class: "requests", Pseudonymous: true}},
	}
	manual, err := os.ReadFile("../docs/guides/write-a-plan.md")
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, u := range NotImplemented(p) {
		got = append(got, u.Field+" "+strings.Join(u.In, "+"))
		if !strings.Contains(string(manual), "`"+u.Field+"`") {
			t.Errorf("docs/guides/write-a-plan.md does not say that %s has no effect", u.Field)
		}
	}
	const want = "models.fallback m, " +
		"dependants.fallback d, partners.controls x, teams.roles s, retention.pseudonymous requests"
	if strings.Join(got, ", ") != want {
		t.Errorf("%s\nwant %s", strings.Join(got, ", "), want)
	}
	if none := NotImplemented(&Plan{Models: []Model{{Name: "m"}}}); len(none) > 0 {
		t.Errorf("%+v", none)
	}
}

// TestReportSaysWhichRuleCounts: where several rules apply, each value has its rule.
func TestReportSaysWhichRuleCounts(t *testing.T) {
	p := load(t, "company")
	p.Authority = []authority.Rule{
		{Name: "general", Acts: authority.Acts, Roles: authority.Roles, Approvals: 2},
		{Name: "quick", Acts: []authority.Act{authority.Tighten}, Roles: authority.Roles, Approvals: 1, Within: correction.Duration(5 * time.Minute), Then: authority.Lapse},
	}
	r := Check(p, Observed{}, time.Date(2026, 11, 1, 0, 0, 0, 0, time.UTC))
	if len(r.Together) != 1 || r.Together[0].Says != "needs 2 approvals from a commander or approver within 5m, or it expires (general sets approvals; default sets approvers; quick sets deadline, outcome)" {
		t.Errorf("%+v", r.Together)
	}
	if len(r.NotImplemented) == 0 {
		t.Error("the report does not say what has no effect")
	}
}
