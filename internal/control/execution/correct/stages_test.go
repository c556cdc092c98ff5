package correct

import (
	"strings"
	"testing"
	"time"

	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/recovery"
	"andon/recovery/stage"
)

func TestAnAgreementLiftsOnlyWhatHasNotEnded(t *testing.T) {
	now := time.Now()
	s := state.New()
	for id, gone := range map[string]string{"c-1": "", "c-2": "lifted", "c-3": ""} {
		r := &state.Record{Gone: gone}
		r.ID = id
		s.Insert(r)
	}
	s.Correction("c-3").ExpiresAt = now
	e := &recovery.Event{Type: recovery.TypeAgreed, Corrections: []string{"c-1", "c-2", "c-3"}, Stages: &stage.Stages{}}
	if got := stageChanges(s, core.Draft{}, e, now); len(got) != 1 || got[0].Subject != "c-1" {
		t.Errorf("%+v", got)
	}
}

func TestAnAgreementSaysThatEarlierStagesStayOpen(t *testing.T) {
	of := func(org string) stage.Stage {
		return stage.Stage{Who: &correction.Scope{Orgs: []string{org}}, Share: new(1.0), Samples: new(int64(1))}
	}
	e := &recovery.Event{Type: recovery.TypeAgreed, Stages: &stage.Stages{Steps: []stage.Stage{of("acme"), of("globex")}}}
	if got := stageChanges(&state.State{}, core.Draft{}, e, time.Now())[1]; !strings.Contains(got.Then, "acme") || !strings.Contains(got.Then, "globex") {
		t.Errorf("%+v", got)
	}
}

func TestALiftDoesNotSpeakOfStages(t *testing.T) {
	c := &correction.Correction{Kind: correction.Access, Scope: correction.Scope{Orgs: []string{"globex"}}, Returned: []correction.Clause{{Scope: correction.Scope{All: true}}}}
	if got := backWords(c, reachedInFull(c)); !strings.HasSuffix(got, "org globex") {
		t.Error(got)
	}
}
