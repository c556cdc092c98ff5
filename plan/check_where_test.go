package plan

import (
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

func TestTriggerFlaws_ImpossibleValues(t *testing.T) {
	t.Parallel()
	p := &Plan{Models: []Model{{Name: "sim-large", Derivatives: []Derivative{{Name: "helpdesk"}}}}}
	for _, c := range []struct{ signal, field, value, when, want string }{
		{"filter.matched", "model", "sim-lrage", "", `"sim-lrage"; did you mean "sim-large"`},
		{"report.customer", "model", "sim-lrage", "", `"sim-lrage"`},
		{"alert.firing", "severity", "1", "", `never "1" (possible values: SEV-1`},
		{"alert.firing", "type", "alert", "", `never "alert"`},
		{"traffic.calls", "outcome", "error", "", `never "error"`},
		{"filter.matched", "network", "office", "", `"office"`},
		{"alert.firing", "team", "x", `count > 1 && severity == 'high'`, `never "high"`},
		{"filter.matched", "org", "acme", `data.mode == "Enforce"`, `never "Enforce"`},
		{"report.public", "topic", "personal_data", "", `never "personal_data"`},
		{"report.researcher", "topic", "misuse", `data.topic == "abuse"`, `never "abuse"`},
		{"report.public", "topic", "personal-data", "", ""},
		{"filter.matched", "model", "helpdesk", `model != ""`, ""},
		{"alert.firing", "severity", "SEV-1", `data.severity == "critical" && model == "sim-large"`, ""},
	} {
		flaws := strings.Join(p.TriggerFlaws(&Trigger{Signal: c.signal, Where: map[string]string{c.field: c.value}, When: c.when}), "\n")
		if (flaws != "") != (c.want != "") || !strings.Contains(flaws, c.want) {
			t.Errorf("%+v: %s", c, flaws)
		}
	}
}

func TestUnreadFiles_LeavesOutDocuments(t *testing.T) {
	t.Parallel()
	folder := fstest.MapFS{}
	for _, name := range []string{"plan.yaml", "more.yaml.txt", "sub/teams.yam", "README.md", "CODEOWNERS", ".git/config", SchemaFile} {
		folder[name] = &fstest.MapFile{}
	}
	if got := UnreadFiles(folder); !slices.Equal(got, []string{"more.yaml.txt", "sub/teams.yam"}) {
		t.Errorf("%q", got)
	}
}

func TestUnknownCaller_NeedsKeys(t *testing.T) {
	t.Parallel()
	seen := &Observed{Orgs: []OrgSeen{{Name: "acme"}}, LastKey: 2}
	for _, c := range []struct{ name, value, want string }{
		{"org", "acmee", "where.org"}, {"org", "acme", ""}, {"key", "k-99", "where.key"}, {"key", "2", "where.key"}, {"key", "k-2", ""},
	} {
		trigger := &Trigger{Where: map[string]string{c.name: c.value}}
		if field, _ := seen.unknownCaller(trigger); field != c.want {
			t.Errorf("%+v: %q", c, field)
		}
		if _, why := new(Observed).unknownCaller(trigger); why != "" {
			t.Errorf("%+v, without a control plane: %s", c, why)
		}
	}
}
