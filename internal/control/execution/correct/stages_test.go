package correct_test

import (
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/execution/correct"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
	"andon/internal/domain/recovery"
	stages "andon/recovery/stage"
)

// describeAgreement returns what approvers are told about the stages of a restoration.
func describeAgreement(s *state.State, e *recovery.Event, now time.Time) []api.ActChange {
	return new(correct.Service).Changes(nil, nil, s, nil, []core.Draft{{Body: e}}, now)
}

func TestAnAgreementLiftsOnlyWhatHasNotEnded(t *testing.T) {
	now := time.Now()
	s := state.New()
	for id, gone := range map[string]string{"c-1": "", "c-2": "lifted", "c-3": ""} {
		r := &state.Record{Gone: gone}
		r.ID = id
		s.Insert(r)
	}
	s.Correction("c-3").ExpiresAt = now
	e := &recovery.Event{Type: recovery.TypeAgreed, Corrections: []string{"c-1", "c-2", "c-3"}, Stages: &stages.Stages{}}
	if got := describeAgreement(s, e, now); len(got) != 1 || got[0].Subject != "c-1" {
		t.Errorf("%+v", got)
	}
}

func TestAnAgreementSaysThatEarlierStagesStayOpen(t *testing.T) {
	of := func(org string) stages.Stage {
		return stages.Stage{Who: &correction.Scope{Orgs: []string{org}}, Share: new(1.0), Samples: new(int64(1))}
	}
	e := &recovery.Event{Type: recovery.TypeAgreed, Stages: &stages.Stages{Steps: []stages.Stage{of("acme"), of("globex")}}}
	if got := describeAgreement(state.New(), e, time.Now())[1]; !strings.Contains(got.Then, "acme") || !strings.Contains(got.Then, "globex") {
		t.Errorf("%+v", got)
	}
}

func TestALiftDoesNotSpeakOfStages(t *testing.T) {
	t.Parallel()
	r := &state.Record{Gone: "lifted"}
	r.Correction = correction.Correction{ID: "c-1", Kind: correction.Access, Scope: correction.Scope{Orgs: []string{"globex"}}, Returned: []correction.Clause{{Scope: correction.Scope{All: true}}}}
	s := state.New()
	s.Insert(r)
	got := correct.Results(new(registry.ModelNames), nil, s, []string{"c-1"}, time.Now())
	if len(got) != 1 || !strings.HasSuffix(got[0].Then, "org globex") {
		t.Errorf("%+v", got)
	}
}

func TestAgreement_StatesTheSameGatesOnce(t *testing.T) {
	usual := stages.Stage{Share: new(1.0), Samples: new(int64(1)), Pass: stages.DefaultPass, Breach: stages.DefaultBreach}
	looser := usual
	looser.Breach = ""
	e := &recovery.Event{Type: recovery.TypeAgreed, To: 1, Stages: &stages.Stages{Steps: []stages.Stage{usual, usual, looser, usual}}}
	got := describeAgreement(state.New(), e, time.Now())
	for i, want := range []string{usual.Terms(), looser.Terms(), "1 request, with the gates of stage 2"} {
		if !strings.HasSuffix(got[i].Then, want) {
			t.Errorf("%s: %q does not end in %q", got[i].Subject, got[i].Then, want)
		}
	}
}
