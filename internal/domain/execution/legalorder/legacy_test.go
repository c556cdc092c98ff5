package legalorder

import (
	"os"
	"slices"
	"testing"
	"time"

	"golang.org/x/mod/sumdb/note"

	"andon/api"
	"andon/internal/domain/effect"
)

// legacyStatement verifies a proof that release f3384aa4 made. Its correction was lifted after the deadline,
// and a restore brought it back three seconds later.
func legacyStatement(t *testing.T) *Statement {
	key := must(note.NewVerifier("andon.local+9ca6a288+AbJO+aHPEe3VR34a1LcL9vqFlFjXzJofNg882gneqlNv"))
	proof := must(api.Read[api.ComplianceProof](must(os.ReadFile("testdata/f3384aa4-proof.json"))))
	s, err := Verify(&proof, key)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func second(n int) time.Time { return time.Date(2026, 12, 27, 5, 12, n, 0, time.UTC) }

func TestVerify_LegacyProof(t *testing.T) {
	t.Parallel()
	s := legacyStatement(t)
	m := &s.Measures[0]
	history := []Change{{"created", second(51), 5}, {"lifted", second(55), 10}, {"restored", second(58), 12}}
	if !slices.Equal(m.History, history) || m.Status.Phase != api.PhaseEnforced {
		t.Errorf("history = %v and status = %v, want %v and enforced", m.History, m.Status, history)
	}
	if want := []effect.Period{{From: m.From, Until: second(55)}, {From: second(58)}}; !slices.Equal(m.Periods, want) {
		t.Errorf("periods = %v, want %v", m.Periods, want)
	}
	if len(s.uncovered()) != 1 || len(s.Shortfalls) != 3 {
		t.Errorf("shortfalls = %q, want the three that the earlier release lists, with one gap", s.Shortfalls)
	}
}

func TestShortfalls_IgnoreTheTextOfNewProofs(t *testing.T) {
	t.Parallel()
	s := legacyStatement(t)
	m := &s.Measures[0]
	m.Periods = []effect.Period{{From: m.From}} // the text in Changes still has the gap
	s.upgradeLegacyMeasures()
	if gaps := s.uncovered(); len(gaps) > 0 {
		t.Errorf("gaps = %q, want none", gaps)
	}
}

func TestTermsOf_WritesTheTextThatEarlierReleasesRead(t *testing.T) {
	t.Parallel()
	old := legacyStatement(t).Measures[0]
	var v api.Correction
	for _, c := range old.History {
		v.History = append(v.History, api.Change{Action: c.Kind, At: c.At, Entry: c.Entry, By: "op-1", Reason: "internal"})
	}
	if m := TermsOf(&v); !slices.Equal(m.Changes, old.Changes) || !slices.Equal(m.History, old.History) {
		t.Errorf("changes = %q and history = %v, want %q and %v", m.Changes, m.History, old.Changes, old.History)
	}
}
