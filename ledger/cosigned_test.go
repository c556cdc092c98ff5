package ledger_test

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"golang.org/x/mod/sumdb/note"

	"andon/ledger"
	"andon/ledger/ledgertest"
)

// TestVerifyWitnesses checks which cosignatures count, and for how many entries.
func TestVerifyWitnesses(t *testing.T) {
	s := makeSmall(t)
	s1, v1 := keys(t, "example.com/w1")
	s2, v2 := keys(t, "example.com/w2")
	_, v3 := keys(t, "example.com/w3")
	_, fake1 := keys(t, "example.com/w1")
	l := must(ledger.OpenSQLite(s.db(), s.s))(t)
	cp20 := must(l.Checkpoint(t.Context()))(t)
	fill(t, l, 5)
	cp25 := must(l.Checkpoint(t.Context()))(t)
	fill(t, l, 5)
	for _, signed := range [][]byte{with(t, cp20, s1), with(t, cp20, s2), with(t, cp25, s1)} {
		if err := l.Cosigned(t.Context(), signed); err != nil {
			t.Fatal(err)
		}
	}
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	dump := exported(t, s)
	if n := bytes.Count(dump, []byte("\n{\"cosigned\":")); n != 2 {
		t.Fatalf("%d cosigned checkpoints were exported", n)
	}
	for name, c := range map[string]struct {
		o        ledger.VerifyOptions
		cosigned uint64
		by       string
		fault    string
	}{
		"no witnesses": {ledger.VerifyOptions{}, 0, "[]", ""},
		"one of two":   {ledger.VerifyOptions{Witnesses: []note.Verifier{v1, v2}}, 25, "[example.com/w1]", ""},
		"both":         {ledger.VerifyOptions{Witnesses: []note.Verifier{v1, v2}, Quorum: 2}, 20, "[example.com/w1 example.com/w2]", ""},
		"a stranger":   {ledger.VerifyOptions{Witnesses: []note.Verifier{v3}}, 0, "[]", "by 1 of the 1 witness servers that you named, but at most 0"},
		"an impostor":  {ledger.VerifyOptions{Witnesses: []note.Verifier{fake1}}, 0, "[]", "none of that server's keys"},
		"too many":     {ledger.VerifyOptions{Witnesses: []note.Verifier{v1, v2, v3}, Quorum: 3}, 0, "[]", "by 3 of the 3 witness servers that you named, but at most 2"},
		"kept outside": {ledger.VerifyOptions{Witnesses: []note.Verifier{v2}, Trusted: with(t, cp25, s2)}, 25, "[example.com/w2]", ""},
	} {
		r, err := ledger.Verify(t.Context(), s.db(), s.v, c.o)
		rx, errx := ledger.VerifyExport(t.Context(), bytes.NewReader(dump), s.v, c.o)
		for _, got := range []struct {
			r   ledger.Report
			err error
		}{{r, err}, {rx, errx}} {
			var f *ledger.Fault
			if errors.As(got.err, &f) != (c.fault != "") || f != nil && (f.Kind != ledger.FaultWitness || !strings.Contains(f.Detail, c.fault)) {
				t.Errorf("%s: %v", name, got.err)
			}
			if got.r.Cosigned != c.cosigned || fmt.Sprint(got.r.CosignedBy) != c.by {
				t.Errorf("%s: %d by %v", name, got.r.Cosigned, got.r.CosignedBy)
			}
		}
	}
	for name, o := range map[string]ledger.VerifyOptions{"twice": {Witnesses: []note.Verifier{v1, v1}}, "a quorum of none": {Quorum: 1}, "below zero": {Witnesses: []note.Verifier{v1}, Quorum: -1}} {
		if _, err := ledger.Verify(t.Context(), s.db(), s.v, o); err == nil {
			t.Errorf("%s was taken", name)
		}
	}
	// An attacker with the ledger's key rewrites entries that were cosigned.
	other := sample{dir: t.TempDir(), s: s.s, v: s.v}
	l = must(ledger.OpenSQLite(other.db(), s.s))(t)
	for i := range 30 {
		must(l.Append(t.Context(), uint64(i), forged(i)))(t)
	}
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	other.sql(t, "INSERT INTO cosigned VALUES (20, "+hexBlob(with(t, cp20, s1))+")")
	var f *ledger.Fault
	if _, err := ledger.Verify(t.Context(), other.db(), s.v, ledger.VerifyOptions{}); !errors.As(err, &f) || f.Kind != ledger.FaultRolledBack || !strings.Contains(f.Detail, "cosigned checkpoint of size 20") {
		t.Errorf("rewritten: %v", err)
	}
	forgedDump := exported(t, other)
	if _, err := ledger.VerifyExport(t.Context(), bytes.NewReader(forgedDump), s.v, ledger.VerifyOptions{}); !errors.As(err, &f) || f.Kind != ledger.FaultRolledBack {
		t.Errorf("rewritten, export: %v", err)
	}
}

func TestCosigned_Refuses(t *testing.T) {
	t.Parallel()
	l := makeVaried(t)
	other := ledgertest.Open(t, l.s)
	fill(t, other, 3)
	expectError(t, l.log.Cosigned(t.Context(), must(other.Checkpoint(t.Context()))(t)), "conflicting version")
	fill(t, other, variedSize)
	expectErrorIs(t, l.log.Cosigned(t.Context(), must(other.Checkpoint(t.Context()))(t)), ledger.ErrNotFound)
	expectError(t, l.log.Cosigned(t.Context(), []byte("text\n")), "must consist of text")
	expectError(t, l.log.Cosigned(t.Context(), slices.Concat(l.cosigned, []byte("— example.com/w2 !!!!!!!!\n"))), "malformed")
}

func TestCosigned_LimitsTheSignatures(t *testing.T) {
	t.Parallel()
	l := makeVaried(t)
	signed := must(l.log.Checkpoint(t.Context()))(t)
	for n := range 70 {
		signed = fmt.Appendf(signed, "— example.com/w%d AAAAAAAA\n", n)
	}
	ok(t, l.log.Cosigned(t.Context(), signed))
	newest := must(l.log.Cosignatures(t.Context()))(t)[0]
	if n := bytes.Count(newest, []byte("— ")); n != 64 {
		t.Errorf("%d signatures are kept", n)
	}
}

func TestVerify_ChecksTheCosignaturesOfASuppliedCheckpoint(t *testing.T) {
	t.Parallel()
	signer, verifier := keys(t, "example.com/log")
	witness, witnessKey := keys(t, "example.com/witness")
	l := ledgertest.Open(t, signer)
	empty := must(l.Checkpoint(t.Context()))(t)
	cosigned := with(t, empty, witness)
	fill(t, l, 2)
	verify := func(trusted []byte) (ledger.Report, error) {
		options := ledger.VerifyOptions{Witnesses: []note.Verifier{witnessKey}, Trusted: trusted}
		return ledger.VerifyExport(t.Context(), bytes.NewReader(exportLog(t, l)), verifier, options)
	}

	report := must(verify(cosigned))(t)
	if report.Cosigned != 0 || len(report.CosignedBy) != 1 || len(report.Notes) != 1 {
		t.Errorf("the report is %+v", report)
	}

	current := must(l.Checkpoint(t.Context()))(t)
	if report := must(verify(with(t, current, witness)))(t); report.Cosigned != 2 || len(report.Notes) != 0 {
		t.Errorf("the report is %+v", report)
	}
	expectError(t, errorOf(verify(slices.Concat(current, cosigned[len(empty):]))), "does not verify")
}
