package preview_test

import (
	"strings"
	"testing"

	"andon/api"
	"andon/correction"
	"andon/internal/control/execution/preview"
	"andon/order"
)

func TestPreviewNamesTheRuleForWhatIsUnknown(t *testing.T) {
	t.Parallel()
	block := correction.Params{Mode: "block"}
	de := correction.Scope{Countries: []string{"DE"}}
	include := de
	include.Unknown = "include"
	for want, c := range map[string]correction.Correction{
		"excluded":   {Kind: correction.Access, Params: block, Scope: de},
		"included":   {Kind: correction.Access, Params: block, Scope: include},
		"refused":    {Kind: correction.Access, Params: correction.Params{Mode: "allow_only"}, Scope: de},
		"not spared": {Kind: correction.Access, Params: block, Scope: correction.Scope{All: true}, Except: &de},
	} {
		if got := preview.Rule(&c, "countries"); got != want {
			t.Errorf("%s, want %s", got, want)
		}
	}
}

// The preview also asks gateways how an expression decides on requests without a value.
func TestPreviewSaysWhatAnExpressionDoesWithoutAValue(t *testing.T) {
	t.Parallel()
	for expr, want := range map[string]string{
		`tier != "gold"`: "included", `tier == "gold"`: "excluded", `!(tier in ["gold"])`: "included", `tier != "gold" && org == "acme"`: "depends", `tier == "gold" && org == "acme"`: "excluded",
	} {
		reach := correction.Correction{Kind: correction.Access, Params: correction.Params{Mode: "block"}, Scope: correction.Scope{When: expr}}
		if got := preview.Rule(&reach, "tiers"); got != want {
			t.Errorf("%s: %s, want %s", expr, got, want)
		}
		if got := preview.Rule(&reach, "countries"); got != "not spared" {
			t.Errorf("%s asks for no country: %s", expr, got)
		}
		reach.Scope.Orgs = []string{"acme"}
		if got := preview.Rule(&reach, "orgs"); got != "excluded" {
			t.Errorf("%s beside an org: %s", expr, got)
		}
		spare := correction.Correction{Kind: correction.Stop, Scope: correction.Scope{All: true}, Except: &correction.Scope{When: expr}}
		want = map[string]string{"included": "spared", "excluded": "not spared"}[want]
		if got := preview.Rule(&spare, "tiers"); got != want && want != "" {
			t.Errorf("except %s: %s, want %s", expr, got, want)
		}
	}
	for dimension, expr := range map[string]string{"users": `user != "bob"`, "versions": `version != "v1"`, "countries": `country != "DE"`, "ips": `ip != "192.0.2.1"`, "orgs": `org != "acme"`, "keys": `key != "k-1"`} {
		c := correction.Correction{Kind: correction.Stop, Scope: correction.Scope{When: expr}}
		if got := preview.Rule(&c, dimension); got != "included" {
			t.Errorf("%s: %s", expr, got)
		}
	}
}

func TestPreviewSaysWhichFiguresAreEstimates(t *testing.T) {
	t.Parallel()
	var many order.Sketch
	for i := range uint64(50_000) {
		many.Add(i * 0x9e3779b97f4a7c15)
	}
	var m preview.Merged
	m.Add(&order.Preview{Gateway: "gw-1", Pseudonyms: "one", Recorded: 1, Users: many})
	m.Add(&order.Preview{Gateway: "gw-2", Pseudonyms: "two", Recorded: 1, Users: sketch(1)})
	v := api.Preview{Coverage: api.Coverage{Points: 3}}
	m.View(&v, &correction.Correction{})
	if len(v.Estimated) != 1 || v.Estimated[0] != "users" || *v.Users < 45_000 || *v.Users > 55_000 {
		t.Error(v.Estimated, *v.Users)
	}
	if n := strings.Join(v.Coverage.Notes, "\n"); !strings.Contains(n, "pseudonym_key") || !strings.Contains(n, "1 of 3 connected gateways did not respond") {
		t.Error(n)
	}
}

func sketch(values ...uint64) (s order.Sketch) {
	for _, v := range values {
		s.Add(v << 32)
	}
	return s
}
