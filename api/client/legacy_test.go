package client_test

import (
	"testing"
	"time"

	"andon/api"
	"andon/api/client"
)

func TestDecode_AddsMissingStatus(t *testing.T) {
	t.Parallel()
	noon := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	for answer, want := range map[string]api.CorrectionStatus{
		`{"state":"active","expires_at":"2026-03-01T12:00:00Z"}`: {Phase: api.PhaseEnforced, EndsAt: noon},
		`{"state":"active","mode":"shadow"}`:                     {Phase: api.PhaseShadow},
		`{"state":"lifted","lifted_at":"2026-03-01T12:00:00Z"}`:  {Phase: api.PhaseEnded, EndsAt: noon, Lifted: true},
		`{"state":"active","status":{"phase":"suspended"}}`:      {Phase: api.PhaseSuspended}, // what was sent is kept
	} {
		var list api.CorrectionList
		if err := client.Decode([]byte(`{"corrections":[`+answer+`]}`), &list); err != nil {
			t.Fatal(err)
		}
		if got := list.Corrections[0].CurrentStatus; got != want {
			t.Errorf("%s: status = %+v, want %+v", answer, got, want)
		}
	}
}
