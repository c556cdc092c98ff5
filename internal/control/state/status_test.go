package state_test

import (
	"testing"
	"time"

	"andon/api"
	"andon/correction"
)

func TestNewCorrectionStatus_Phases(t *testing.T) {
	t.Parallel()
	type status = api.CorrectionStatus
	noon := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	earlier, later := noon.Add(-time.Hour), noon.Add(time.Hour)
	everyone := []correction.Clause{{Scope: correction.Scope{All: true}}}
	capped := []correction.Clause{{Scope: correction.Scope{All: true}, Cap: &correction.Cap{Limit: 1}}}
	acme := []correction.Clause{{Scope: correction.Scope{Orgs: []string{"acme"}}}}
	for _, tc := range []struct {
		name, state string
		mode        correction.Mode
		returned    []correction.Clause
		liftedAt    time.Time
		orgs        []string
		want        status
	}{
		{name: "scheduled", state: "scheduled", want: status{Phase: api.PhaseScheduled, EndsAt: noon}},
		{name: "scheduled in shadow mode", state: "scheduled", mode: correction.Shadow, want: status{Phase: api.PhaseScheduled, EndsAt: noon}},
		{name: "shadow", state: "active", mode: correction.Shadow, want: status{Phase: api.PhaseShadow, EndsAt: noon}},
		{name: "shadow and restored", state: "active", mode: correction.Shadow, returned: everyone, want: status{Phase: api.PhaseShadow, EndsAt: noon}},
		{name: "enforced", state: "active", want: status{Phase: api.PhaseEnforced, EndsAt: noon}},
		{name: "restored for one org", state: "active", returned: acme, want: status{Phase: api.PhasePartlyRestored, EndsAt: noon}},
		{name: "as that org sees it", state: "active", returned: acme, orgs: []string{"acme"}, want: status{Phase: api.PhaseSuspended, EndsAt: noon}},
		{name: "as another org sees it", state: "active", returned: acme, orgs: []string{"globex"}, want: status{Phase: api.PhaseEnforced, EndsAt: noon}},
		{name: "restored with a rate limit", state: "active", returned: capped, want: status{Phase: api.PhasePartlyRestored, EndsAt: noon}},
		{name: "restored for everyone", state: "active", returned: everyone, want: status{Phase: api.PhaseSuspended, EndsAt: noon}},
		{name: "expired", state: "expired", liftedAt: later, want: status{Phase: api.PhaseEnded, EndsAt: noon}},
		{name: "lifted", state: "lifted", liftedAt: earlier, returned: everyone, want: status{Phase: api.PhaseEnded, EndsAt: earlier, Lifted: true}},
		{name: "lifted after its expiry", state: "lifted", liftedAt: later, want: status{Phase: api.PhaseEnded, EndsAt: noon, Lifted: true}},
	} {
		c := &correction.Correction{Mode: tc.mode, Returned: tc.returned, ExpiresAt: noon}
		if got := api.NewCorrectionStatus(c, tc.state, tc.liftedAt, tc.orgs...); got != tc.want {
			t.Errorf("%s: status = %+v, want %+v", tc.name, got, tc.want)
		}
	}
}

func TestCorrectionStatus_Predicates(t *testing.T) {
	t.Parallel()
	type answers struct{ active, enforcedOrSuspended, enforced bool }
	for phase, want := range map[api.Phase]answers{
		api.PhaseScheduled:      {},
		api.PhaseShadow:         {active: true},
		api.PhaseEnforced:       {true, true, true},
		api.PhasePartlyRestored: {true, true, true},
		api.PhaseSuspended:      {active: true, enforcedOrSuspended: true},
		api.PhaseEnded:          {},
	} {
		s := api.CorrectionStatus{Phase: phase}
		if got := (answers{s.Active(), s.EnforcedOrSuspended(), s.Enforced()}); got != want {
			t.Errorf("%s: got %+v, want %+v", phase, got, want)
		}
	}
}
