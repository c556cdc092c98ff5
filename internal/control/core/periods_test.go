package core_test

import (
	"reflect"
	"testing"
	"time"

	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
)

func TestPeriods_FollowTheVersions(t *testing.T) {
	t.Parallel()
	hour := func(n int) time.Time { return time.Date(2026, 3, 1, n, 0, 0, 0, time.UTC) }
	between := func(from, until int) effect.Period { return effect.Period{From: hour(from), Until: hour(until)} }
	stop := correction.Correction{ID: "c-1", Kind: correction.Stop, Scope: correction.Scope{All: true}, AppliedAt: hour(0)}
	expiring, scheduled, restored := stop, stop, stop
	expiring.ExpiresAt, scheduled.StartsAt = hour(0).Add(time.Minute), hour(5)
	restored.Returned = []correction.Clause{{Scope: correction.Scope{Orgs: []string{"acme"}}}}
	type versions = []*correction.Correction // one for each hour; nil: it has ended
	for _, tc := range []struct {
		name, org string
		versions  versions
		want      []effect.Period
	}{
		{"in force", "", versions{&stop, &stop}, []effect.Period{{From: hour(0)}}},
		{"lifted and brought back", "", versions{&stop, nil, &stop, nil}, []effect.Period{between(0, 1), between(2, 3)}},
		{"expiry recorded late", "", versions{&expiring, nil}, []effect.Period{{From: hour(0), Until: expiring.ExpiresAt}}},
		{"lifted before its start", "", versions{&scheduled, nil}, nil},
		{"suspended for the org", "acme", versions{&stop, &restored, &stop, nil}, []effect.Period{between(0, 1), between(2, 3)}},
		{"suspended for another org", "globex", versions{&stop, &restored, &stop, nil}, []effect.Period{between(0, 3)}},
		{"suspended, but in force", "", versions{&stop, &restored, &stop, nil}, []effect.Period{between(0, 3)}},
	} {
		s := state.New()
		for i, c := range tc.versions {
			s.Past.Next(hour(i), uint64(i+1))
			s.Past.SetCorrection(stop.ID, c)
		}
		if got := core.Periods(s, &state.Record{Correction: stop})(tc.org); !reflect.DeepEqual(got.Periods, tc.want) {
			t.Errorf("%s: periods = %v, want %v", tc.name, got.Periods, tc.want)
		} else if want := time.Duration(max(0, len(tc.want)-1)) * time.Hour; got.Gaps() != want {
			t.Errorf("%s: gaps = %v, want %v", tc.name, got.Gaps(), want)
		}
	}
}
