package correct_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/execution/correct"
	"andon/internal/control/state"
	"andon/ledger"
)

// TestWayBackLeadsThere applies random commands, then restores a random earlier state and
// checks that it is in force again, except for expired corrections.
func TestWayBackLeadsThere(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		now := time.Date(2026, 11, 26, 0, 0, 0, 0, time.UTC)
		s, points := state.New(), []*state.State{}
		var entries []ledger.Entry
		fold := func(kind string, b any) {
			e := ledger.Entry{Seq: s.Size, At: now, Type: kind, Actor: "op-1", Body: core.Body(b)}
			if _, err := s.Fold(e); err != nil {
				t.Fatal(err)
			}
			entries = append(entries, e)
		}
		replay := func() *state.State {
			then := state.New()
			for _, e := range entries {
				if _, err := then.Fold(e); err != nil {
					t.Fatal(err)
				}
			}
			return then
		}
		for range rapid.IntRange(1, 25).Draw(t, "commands") {
			now = now.Add(time.Duration(rapid.IntRange(0, 90).Draw(t, "seconds")) * time.Second)
			var stands []string
			for id := range correct.InForce(s, now) {
				stands = append(stands, id)
			}
			switch pick := rapid.IntRange(0, 3).Draw(t, "what"); {
			case pick < 2 || len(stands) == 0:
				c := correction.Correction{ID: fmt.Sprintf("c-%d", s.NCorrections+1), Kind: correction.Access, Params: correction.Params{Mode: "block"},
					Scope: correction.Scope{Orgs: []string{"acme"}}, Reason: "r", AppliedAt: now, ReviewBy: now.Add(time.Hour)}
				if rapid.Bool().Draw(t, "ends") {
					c.ExpiresAt = now.Add(time.Duration(rapid.IntRange(1, 300).Draw(t, "after")) * time.Second)
				}
				fold(entry.TypeCreated, entry.CreatedBody{Correction: c})
			case pick == 2:
				fold(entry.TypeLifted, entry.ChangedBody{ID: rapid.SampledFrom(slices.Sorted(slices.Values(stands))).Draw(t, "lift"), Reason: "r"})
			default:
				id := rapid.SampledFrom(slices.Sorted(slices.Values(stands))).Draw(t, "extend")
				fold(entry.TypeExtended, entry.ChangedBody{ID: id, ExpiresAt: now.Add(time.Hour), Reason: "r"})
			}
			points = append(points, replay())
		}
		then := rapid.SampledFrom(points).Draw(t, "back to")
		b, ended := correct.DiffTo(s, s.Past.At(then.Size), now)
		if len(b.Lift)+len(b.Reinstate)+len(b.Change) > 0 {
			fold(entry.TypeRestored, b)
		}
		want := correct.InForce(then, then.Last)
		for _, id := range ended {
			delete(want, id)
		}
		if got := correct.InForce(s, now); correct.InForceDigest(got) != correct.InForceDigest(want) || correct.InForceDigest(got) != b.Digest {
			t.Fatalf("in force %s\nthen     %s", core.Body(got), core.Body(want))
		}
		if correct.InForceDigest(correct.InForce(replay(), now)) != b.Digest {
			t.Fatal("a replay makes something else of it")
		}
	})
}
