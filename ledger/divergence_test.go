package ledger_test

import (
	"slices"
	"strings"
	"testing"

	"andon/ledger"
)

func TestAnEditedExportIsAlteredBetweenTwoCheckpoints(t *testing.T) {
	s := makeSmall(t)
	witness, _ := keys(t, "example.com/w1")
	l := must(ledger.OpenSQLite(s.db(), s.s))(t)
	for range 2 { // at 20 and at 25 entries, of 30
		if err := l.Cosigned(t.Context(), with(t, must(l.Checkpoint(t.Context()))(t), witness)); err != nil {
			t.Fatal(err)
		}
		fill(t, l, 5)
	}
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	dump := string(exported(t, s))
	edited := func(seq string) string {
		lines := strings.SplitAfter(dump, "\n")
		for i, line := range lines {
			if strings.Contains(line, `"seq":`+seq+`,`) {
				lines[i] = strings.Replace(line, `"actor":"`, `"actor":"x`, 1)
			}
		}
		return strings.Join(lines, "")
	}
	for seq, among := range map[string]string{"3": "0 to 19", "20": "20 to 24", "29": "25 to 29"} {
		r, _ := ledger.VerifyExport(t.Context(), strings.NewReader(edited(seq)), s.v, ledger.VerifyOptions{})
		if r.Fault == nil || r.Fault.Kind != ledger.FaultAltered || !strings.HasSuffix(r.Fault.Detail, among) {
			t.Errorf("entry %s: %v", seq, r.Fault)
		}
	}
	// A cosigned checkpoint is the first line to show these two mistakes, so its fault must explain them.
	_, otherLog := keys(t, "example.com/other")
	if r, _ := ledger.VerifyExport(t.Context(), strings.NewReader(dump), otherLog, ledger.VerifyOptions{}); r.Fault == nil || !strings.Contains(r.Fault.Detail, "right public key") {
		t.Errorf("the key of another log: %v", r.Fault)
	}
	shortened := strings.Join(slices.Delete(strings.SplitAfter(dump, "\n"), 19, 20), "")
	if r, _ := ledger.VerifyExport(t.Context(), strings.NewReader(shortened), s.v, ledger.VerifyOptions{}); r.Fault == nil || !strings.Contains(r.Fault.Detail, "deleted from the export") {
		t.Errorf("the last entry before a checkpoint is missing: %v", r.Fault)
	}
	// To cut the file short does not hide the edit.
	if r, _ := ledger.VerifyExport(t.Context(), strings.NewReader(edited("3")[:len(dump)-10]), s.v, ledger.VerifyOptions{}); r.Fault == nil || r.Fault.Kind == ledger.FaultTruncated {
		t.Errorf("edited and cut: %v", r.Fault)
	}
}
