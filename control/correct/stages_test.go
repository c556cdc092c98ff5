package correct

import (
	"testing"
	"time"

	"andon/control/core"
	"andon/control/state"
	"andon/recovery"
	"andon/recovery/stage"
)

func TestAnAgreementLiftsOnlyWhatHasNotEnded(t *testing.T) {
	now := time.Now()
	s := &state.State{Corrections: map[string]*state.Record{"c-1": {}, "c-2": {Gone: "lifted"}, "c-3": {}}}
	s.Corrections["c-3"].ExpiresAt = now
	e := &recovery.Event{Type: recovery.TypeAgreed, Corrections: []string{"c-1", "c-2", "c-3"}, Stages: &stage.Stages{}}
	if got := stageChanges(s, core.Draft{}, e, now); len(got) != 1 || got[0].Subject != "c-1" {
		t.Errorf("%+v", got)
	}
}
