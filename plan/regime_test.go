package plan

import (
	"slices"
	"strings"
	"testing"
)

func validateRegime(r Regime) error {
	r.Owner = "legal"
	c := &checker{p: &Plan{Regimes: []Regime{r}}, names: map[string]map[string]bool{"teams": {"legal": true}}}
	c.regimes()
	return c.err()
}

func TestRegimes_BuiltInOnesAreValid(t *testing.T) {
	t.Parallel()
	if n := len(BuiltInRegimes()); n != 14 {
		t.Errorf("there are %d built-in regimes", n)
	}
	for _, r := range BuiltInRegimes() {
		for _, listed := range []Regime{r, {Name: r.Name}} {
			if err := validateRegime(listed); err != nil {
				t.Errorf("%s: %v", r.Name, err)
			}
		}
	}
}

func TestRegimes_FaultsNameTheirCause(t *testing.T) {
	t.Parallel()
	for want, change := range map[string]func(*Regime){
		`name: "eu-gdrp"`:      func(r *Regime) { *r = Regime{Name: "eu-gdrp"} },
		`from: "noticed_at"`:   func(r *Regime) { r.Reports[0].Due[0].From = "noticed_at" },
		`from: "sent.other"`:   func(r *Regime) { r.Reports[0].Due[0].From = "sent.other" },
		`from: "sent.initial"`: func(r *Regime) { r.Reports[0].Due[0].From = "sent.initial" },
		`if: "fire"`:           func(r *Regime) { r.Reports[0].Due[0].If = "fire" },
		`within: "0mo"`:        func(r *Regime) { r.Reports[0].Due[0].Within = "0mo" },
		`harms[0]: "fire"`:     func(r *Regime) { r.Harms = []string{"fire"} },
		`fill: "weather"`:      func(r *Regime) { r.Fields[0].Fill = "weather" },
		`max: 3`:               func(r *Regime) { r.Fields[0].Min, r.Fields[0].Max = 5, 3 },
		`until:`:               func(r *Regime) { r.Reports[0].Until = "resolved_at" },
		`every:`:               func(r *Regime) { r.Reports[0].Every = "4w" },
		`checked:`:             func(r *Regime) { r.Checked = Date{} },
	} {
		r := Regime{Name: "contract", Title: "Notice", Source: "Section 9", Checked: dayOf("2026-12-19"), Fields: []RegimeField{{Name: "text", Label: "Text"}},
			Reports: []RegimeReport{{Name: "initial", To: "globex", Due: []RegimeDeadline{{Within: "8h", From: "aware_at"}}}}}
		change(&r)
		if err := validateRegime(r); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("want %s, got %v", want, err)
		}
	}
}

func TestRegimes_OnlyTheirPlansNeedARuleForDisclose(t *testing.T) {
	t.Parallel()
	for _, regimes := range [][]Regime{nil, {{Name: "eu-gdpr"}}} {
		found := slices.ContainsFunc(Check(&Plan{Regimes: regimes}, Observed{}, checkedAt).Findings, func(f Finding) bool { return f.Subject == "act/disclose" })
		if found != (regimes != nil) {
			t.Errorf("with the regimes %v, the finding is there: %v", regimes, found)
		}
	}
}
