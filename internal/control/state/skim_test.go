package state

import (
	"slices"
	"testing"
	"time"

	"andon/internal/control/entry"
	"andon/internal/lib/paged/pagedtest"
	"andon/ledger"
)

// skimmed is what a Skim promises to have.
func skimmed(s *State) *State {
	return &State{Size: s.Size, Last: s.Last, NCorrections: s.NCorrections, Operators: s.Operators, Tokens: s.Tokens, Points: s.Points,
		People: s.People, Plan: planState{Current: s.Plan.Current}, Signing: s.Signing, CA: s.CA, Join: s.Join}
}

func TestSkim_AgreesWithTheWholeState(t *testing.T) {
	t.Parallel()
	logs := readReleasedLedgers(t, "released-ledgers-f3384aa4.jsonl.gz")
	if !testing.Short() {
		logs = append(logs, readReleasedLedgers(t, "released-ledgers-4d5ee7b.jsonl.gz")...)
	}
	for _, log := range append(logs, newBlockLog("acme", 41)) {
		whole, issued := New(), []time.Time{{}}
		check(t, log.Read(t.Context(), 0, log.Size(), func(e ledger.Entry) error {
			o, err := whole.Fold(e)
			if o == nil && slices.Contains(orderingTypes, e.Type) {
				t.Errorf("%s: entry %d (%s) issues no order", log.name, e.Seq, e.Type)
			}
			if e.Type == orderingTypes[0] {
				issued = append(issued, e.At)
			}
			return err
		}))
		k, err := SkimLedger(t.Context(), log)
		check(t, err)
		if d := pagedtest.Diff(skimmed(whole), skimmed(k.State)); d != "" {
			t.Errorf("%s: the skim differs at %s", log.name, d)
		}
		if k.Compare(whole.Issued) != Current || k.Compare(whole.Last.Add(time.Second)) != Unlisted {
			t.Errorf("%s: the last order, or one that is not in the ledger, is misjudged", log.name)
		}
		if first := issued[0]; len(issued) > 1 && k.Compare(first) != Outdated {
			t.Errorf("%s: an empty policy is not outdated", log.name)
		}
	}
}

func TestSkim_RefusesUnknownEntries(t *testing.T) {
	t.Parallel()
	log := &fakeLog{entryAt: func(uint64) ledger.Entry { return ledger.Entry{Type: "operator.suspended", Body: []byte("{}")} }}
	log.size.Store(1)
	if _, err := SkimLedger(t.Context(), log); err == nil {
		t.Error("an entry of a later release was skipped")
	}
}

func TestSkim_CountsCorrectionsInAnyBody(t *testing.T) {
	t.Parallel()
	for _, body := range []string{
		`{"correction":{"id":"c-7","kind":"access"}}`,
		`{"correction":{"applied_at":"2026-11-23T14:00:00Z","id":"c-7"}}`,
		`{"correction":{"fallback":"\"id\":\"c-9","id":"c-7"}}`,
		`{"correction":{"except":{"id":"c-9"},"id":"c-7"}}`,
		`{"correction":{"id":"c-7","reached_sessions":[{"id":"c-9"}]}}`,
	} {
		k := &Skim{State: New()}
		check(t, k.add(ledger.Entry{Type: entry.TypeCreated, Body: []byte(body)}))
		if k.State.NCorrections != 7 {
			t.Errorf("%s: the last correction has the number %d, want 7", body, k.State.NCorrections)
		}
	}
}
