package appeals

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/appeal"
	"andon/control/state"
	"andon/correction"
)

func stateWith(r *state.Record) *state.State {
	s := state.New()
	s.Corrections[r.ID] = r
	return s
}

func TestTheRemedyFitsHowTheCorrectionSelectsCallers(t *testing.T) {
	type scope = correction.Scope
	known := api.AppealedCall{Model: "sim-large", Org: "acme", Key: "k-1", User: "~3f9a0c1d5e7b2468"}
	for _, c := range []struct {
		want   string // "": nothing is left to do
		scope  scope
		except *scope
		call   api.AppealedCall
		level  string
	}{
		{want: "except c-1 org=acme", scope: scope{Orgs: []string{"acme", "globex"}}, call: known},
		{want: "except c-1 key=k-1", scope: scope{Countries: []string{"IT"}}, call: known},
		{want: "except c-1 org=acme 'user=~3f9a0c1d5e7b2468'", scope: scope{Users: []string{"u-1", "u-2"}}, call: known},
		{want: "except c-1 key=k-1", scope: scope{All: true}, except: &scope{Orgs: []string{"acme"}, Models: []string{"sim-small"}}, call: known},
		{want: "lift c-1", scope: scope{Orgs: []string{"acme"}}, call: known},
		{want: "lift c-1", scope: scope{Keys: []string{"k-1"}}, call: known},
		{want: "lift c-1", scope: scope{Users: []string{"u-1"}}, call: known},
		{want: "lift c-1", scope: scope{Models: []string{"sim-large"}}, call: known, level: "L4"},
		{want: "lift c-1", scope: scope{All: true}, call: api.AppealedCall{Model: "sim-large"}},
		{scope: scope{All: true}, except: &scope{Orgs: []string{"globex", "acme"}}, call: known},
		{scope: scope{All: true}, except: &scope{Orgs: []string{"acme"}, Users: []string{known.User}}, call: known},
	} {
		r := &state.Record{Correction: correction.Correction{ID: "c-1", Kind: correction.Access, Params: correction.Params{Mode: "block"}, Scope: c.scope, Except: c.except}}
		if c.level != "" {
			r.Kind, r.Params = correction.Stop, correction.Params{Level: c.level}
		}
		a := &appeal.Appeal{Found: &appeal.LookedUp{Call: &c.call, Corrections: []string{"c-1"}}, Decision: &appeal.Decided{Outcome: appeal.Overturned}}
		got := ""
		for _, x := range remedies(stateWith(r), a, time.Now()) {
			got, _, _ = strings.Cut(strings.TrimPrefix(x.Command, "andon "), " --reason")
		}
		if got != c.want {
			t.Errorf("%s: %q, want %q", &c.scope, got, c.want)
		}
		if a.Decision.Outcome = appeal.Upheld; remedies(stateWith(r), a, time.Now()) != nil {
			t.Errorf("%s: a remedy for an upheld restriction", &c.scope)
		}
	}
}

func TestAnAppealCountsForTheDetectorAndTheTriggerOfItsCorrection(t *testing.T) {
	r := &state.Record{CreatedBy: "trigger:abuse", Correction: correction.Correction{ID: "c-1", Params: correction.Params{Filter: &correction.Filter{Detector: "toxicity"}}}}
	if got := fmt.Sprint(origins(stateWith(r), []string{"c-1", "c-1"})); got != "[{detector toxicity} {trigger abuse}]" {
		t.Error(got)
	}
}
