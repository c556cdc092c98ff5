package state

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json/v2"
	"errors"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/authority"
	"andon/internal/control/entry"
	"andon/internal/domain/execution/custody"
	"andon/ledger"
	"andon/order"
	"andon/plan"
	"andon/playbook"
)

// Entries that contradict earlier ones are refused.
func TestEvidenceFoldRefuses(t *testing.T) {
	t.Parallel()
	good := entry.EvidenceSealedBody{ID: "e-1", Reason: "r", SHA256: strings.Repeat("0", 64), Size: 1}
	for name, tc := range map[string]struct {
		kind string
		body any
		ok   bool
	}{
		"sealed": {entry.TypeEvidenceSealed, good, true}, "due": {entry.TypeEvidenceDue, good.EvidenceBody, true}, "skipped": {entry.TypeEvidenceSkipped, good.EvidenceBody, true},
		"a number left out": {entry.TypeEvidenceDue, entry.EvidenceBody{ID: "e-2"}, false},
		"no digest":         {entry.TypeEvidenceSealed, entry.EvidenceSealedBody{EvidenceBody: good.EvidenceBody, Size: 1}, false},
		"no size":           {entry.TypeEvidenceSealed, entry.EvidenceSealedBody{EvidenceBody: good.EvidenceBody, SHA256: good.SHA256}, false},
		"unknown member":    {entry.TypeEvidenceDue, map[string]any{"id": "e-1", "reason": "r", "x": 1}, false},
	} {
		s := New()
		_, err := s.Fold(ledger.Entry{Type: tc.kind, At: time.Now(), Actor: "op-1", Body: encodeBody(t, tc.body)})
		if (err == nil) != tc.ok || !tc.ok && s.Evidence.Count() != 0 {
			t.Errorf("%s: %v", name, err)
		}
		if tc.kind != entry.TypeEvidenceDue && tc.ok {
			_, err = s.Fold(ledger.Entry{Seq: 1, Type: entry.TypeEvidenceSealed, At: time.Now(), Actor: "op-1", Body: encodeBody(t, good)})
			if !errors.Is(err, api.ErrInconsistent) {
				t.Errorf("%s, and sealed again: %v", name, err)
			}
		}
	}
}

// Entries that contradict earlier ones are refused.
func TestEvidenceOfStepsFoldRefuses(t *testing.T) {
	t.Parallel()
	type draft struct {
		Kind string
		Body any
	}
	due := entry.EvidenceBody{ID: "e-1", Run: "r-1", Step: "keep", Reason: "r"}
	sealed := entry.EvidenceSealedBody{EvidenceBody: due, SHA256: strings.Repeat("0", 64), Size: 1}
	other := sealed
	other.Step = "b"
	done := playbook.Event{Run: "r-1", Step: "keep", Evidence: "e-1"}
	at := time.Now()
	for name, tc := range map[string]struct {
		drafts []draft
		ok     bool
	}{
		"sealed, and done":       {[]draft{{Kind: entry.TypeEvidenceDue, Body: due}, {Kind: entry.TypeEvidenceSealed, Body: sealed}, {Kind: playbook.StepDone, Body: done}}, true},
		"skipped":                {[]draft{{Kind: entry.TypeEvidenceDue, Body: due}, {Kind: playbook.StepSkipped, Body: playbook.Event{Run: "r-1", Step: "keep", Note: "n"}}, {Kind: entry.TypeEvidenceSkipped, Body: due}}, true},
		"missed":                 {[]draft{{Kind: entry.TypeEvidenceDue, Body: due}, {Kind: entry.TypeEvidenceMissed, Body: due}}, true},
		"done by hand, as once":  {[]draft{{Kind: playbook.StepDone, Body: playbook.Event{Run: "r-1", Step: "keep", Note: "n"}}}, true},
		"done before it is":      {[]draft{{Kind: entry.TypeEvidenceDue, Body: due}, {Kind: playbook.StepDone, Body: done}}, false},
		"done with nothing":      {[]draft{{Kind: playbook.StepDone, Body: done}}, false},
		"done with another's":    {[]draft{{Kind: entry.TypeEvidenceSealed, Body: other}, {Kind: playbook.StepDone, Body: done}}, false},
		"a correction's, a task": {[]draft{{Kind: entry.TypeEvidenceDue, Body: due}, {Kind: entry.TypeEvidenceSealed, Body: sealed}, {Kind: playbook.StepDone, Body: playbook.Event{Run: "r-1", Step: "look", Evidence: "e-1"}}}, false},
		"due twice":              {[]draft{{Kind: entry.TypeEvidenceDue, Body: due}, {Kind: entry.TypeEvidenceDue, Body: due}}, false},
		"skipped twice":          {[]draft{{Kind: entry.TypeEvidenceDue, Body: due}, {Kind: entry.TypeEvidenceSkipped, Body: due}, {Kind: entry.TypeEvidenceSkipped, Body: due}}, false},
		"skipped, then sealed":   {[]draft{{Kind: entry.TypeEvidenceDue, Body: due}, {Kind: entry.TypeEvidenceSkipped, Body: due}, {Kind: entry.TypeEvidenceSealed, Body: sealed}}, false},
		"sealed, then missed":    {[]draft{{Kind: entry.TypeEvidenceDue, Body: due}, {Kind: entry.TypeEvidenceSealed, Body: sealed}, {Kind: entry.TypeEvidenceMissed, Body: due}}, false},
	} {
		s := New()
		run := playbook.Opening{ID: "r-1", Playbook: playbook.Playbook{Name: "x", Steps: []playbook.Step{
			{Name: "keep", After: []string{playbook.Start}, Evidence: &playbook.Evidence{}}, {Name: "look", After: []string{playbook.Start}, Task: &playbook.Task{Do: "look"}}}}}
		err := errors.Join()
		for i, d := range append([]draft{{Kind: playbook.Started, Body: run}}, tc.drafts...) {
			e := ledger.Entry{Seq: uint64(i), At: at, Actor: "op-1", Type: d.Kind, Body: encodeBody(t, d.Body)}
			if _, err = s.Fold(e); err != nil && i < len(tc.drafts) {
				t.Fatalf("%s: entry %d: %v", name, i, err)
			}
		}
		if (err == nil) != tc.ok || err != nil && !errors.Is(err, api.ErrInconsistent) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// Entries that contradict earlier ones are refused.
func TestFoldOfListsIsStrict(t *testing.T) {
	t.Parallel()
	ref := order.ListRef{Name: "a", Dimension: "users", Digest: order.Hash{1}, Entries: 1, Bytes: 1}
	of := ref
	of.Dimension = "ips"
	for name, es := range map[string][]ledger.Entry{
		"no digest":         {{Type: entry.TypeListPut, Body: encodeBody(t, entry.ListBody{List: order.ListRef{Name: "a", Dimension: "users", Entries: 1, Bytes: 1}})}},
		"no name":           {{Type: entry.TypeListPut, Body: encodeBody(t, entry.ListBody{List: order.ListRef{Dimension: "users", Digest: order.Hash{1}, Entries: 1, Bytes: 1}})}},
		"another dimension": {{Type: entry.TypeListPut, Body: encodeBody(t, entry.ListBody{List: ref})}, {Type: entry.TypeListPut, Body: encodeBody(t, entry.ListBody{List: of})}},
		"removed twice":     {{Type: entry.TypeListPut, Body: encodeBody(t, entry.ListBody{List: ref})}, {Type: entry.TypeListRemoved, Body: encodeBody(t, entry.ListRemovedBody{Name: "a"})}, {Type: entry.TypeListRemoved, Body: encodeBody(t, entry.ListRemovedBody{Name: "a"})}},
		"unknown member":    {{Type: entry.TypeListPut, Body: []byte(`{"list":{},"x":1}`)}},
	} {
		s := New()
		for i, e := range es {
			e.Seq = uint64(i)
			_, err := s.Fold(e)
			if last := i == len(es)-1; (err != nil) != last {
				t.Errorf("%s: entry %d: %v", name, i, err)
			}
		}
	}
}

func TestWaiversAreFoldedStrictly(t *testing.T) {
	t.Parallel()
	at := time.Date(2026, 11, 26, 12, 0, 0, 0, time.UTC)
	good := entry.WaivedBody{ID: "w-1", Rule: "ANDON-PLAN-801", Subject: "contact/desk", Reason: "r", Until: at.Add(plan.MaxWaiver), By: "op-1"}
	fold := func(s *State, kind string, b any) error {
		_, err := s.Fold(ledger.Entry{Seq: s.Size, At: at, Type: kind, Actor: "op-1", Body: encodeBody(t, b)})
		return err
	}
	s := New()
	for name, change := range map[string]func(*entry.WaivedBody){
		"out of turn": func(b *entry.WaivedBody) { b.ID = "w-2" }, "too long": func(b *entry.WaivedBody) { b.Until = b.Until.Add(time.Second) }, "over": func(b *entry.WaivedBody) { b.Until = at },
	} {
		b := good
		change(&b)
		if err := fold(s, entry.TypeWaived, b); err == nil {
			t.Errorf("%s was folded", name)
		}
	}
	if err := fold(s, entry.TypeUnwaived, entry.UnwaivedBody{ID: "w-1", Reason: "r"}); err == nil {
		t.Error("nothing was withdrawn")
	}
	check(t, fold(s, entry.TypeWaived, good))
	check(t, fold(s, entry.TypeUnwaived, entry.UnwaivedBody{ID: "w-1", Reason: "r"}))
	if err := fold(s, entry.TypeUnwaived, entry.UnwaivedBody{ID: "w-1", Reason: "r"}); err == nil {
		t.Error("withdrawn twice")
	}
	if len(s.Readiness.Waivers) != 1 || s.Readiness.Waiver("w-01") != nil || s.Readiness.Waiver("w-1") == nil {
		t.Errorf("%+v", s.Readiness)
	}
}

// TestOldEntriesFold checks that entries of earlier versions keep their meaning.
func TestOldEntriesFold(t *testing.T) {
	t.Parallel()
	sum := sha256.Sum256([]byte("op_old"))
	next := sha256.Sum256([]byte("op_new"))
	s := New()
	for i, e := range []ledger.Entry{
		{Type: entry.TypeOperator, Body: []byte(`{"id":"op-1","name":"ann","role":"administrator","token_sha256":"` + hex.EncodeToString(sum[:]) + `"}`)},
		{Type: entry.TypeToken, Body: []byte(`{"id":"op-1","token_sha256":"` + hex.EncodeToString(next[:]) + `"}`)},
		{Type: custody.TypeOpRemoved, Body: []byte(`{"id":"op-1","reason":"left"}`)},
	} {
		e.Seq, e.At = uint64(i), time.Unix(int64(i), 0)
		_, err := s.Fold(e)
		check(t, err)
	}
	if op := s.Operators["op-1"]; op.Name != "ann" || op.Active() || len(s.Tokens) != 0 || !op.Tenures.At(time.Unix(1, 0)).Has(authority.Administrator) || op.Tenures.At(time.Unix(2, 0)) != 0 {
		t.Errorf("%+v", op)
	}
}

func encodeBody(t *testing.T, body any) []byte {
	t.Helper()
	data, err := json.Marshal(body)
	check(t, err)
	return data
}
