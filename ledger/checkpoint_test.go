package ledger

import (
	"io"
	"strings"
	"testing"

	"golang.org/x/mod/sumdb/note"
	"golang.org/x/mod/sumdb/tlog"

	"andon/internal/lib/witness"
)

func TestParseCheckpoint(t *testing.T) {
	t.Parallel()
	root := tlog.Hash{}.String()
	for text, want := range map[string]string{
		"log\n0\n" + root + "\n":       "",
		"log\n0\n" + root + "\nmore":   "three lines",
		"log\n0\n" + root + "\nmore\n": "three lines",
		"\n0\n" + root + "\n":          "three lines",
		"log\n-1\n" + root + "\n":      "invalid size",
		"log\n01\n" + root + "\n":      "invalid size",
		"log\n0\n" + root + "\r\n":     "invalid root",
		"log\n0\n" + root[:43] + "A\n": "invalid root",
	} {
		ExpectError(t, errorOf(parseCheckpoint(text)), want)
	}
}

func TestSignatureLines(t *testing.T) {
	t.Parallel()
	const end = "\n\n— log AAAAAA\n"
	for name, c := range map[string]struct {
		signed string
		valid  bool
	}{
		"the largest note": {strings.Repeat("t", maxNoteBytes-len(end)) + end, true},
		"a larger note":    {strings.Repeat("t", maxNoteBytes-len(end)+1) + end, false},
		"no empty line":    {"text\n", false},
		"no line end":      {"text" + strings.TrimSuffix(end, "\n"), false},
	} {
		if _, _, err := signatureLines([]byte(c.signed)); (err == nil) != c.valid {
			t.Errorf("%s: %v", name, err)
		}
	}
	for line, want := range map[string]string{"— log ABCDE\n": "log ABCDE", "— log ABCD\n": "", "— log\n": ""} {
		if got := signerOf(line); got != want {
			t.Errorf("the signer of %q is %q", line, got)
		}
	}
}

func TestLineage_ChecksEverySignatureInTheNameOfTheLog(t *testing.T) {
	t.Parallel()
	const name = "example.com/log"
	former := newKeyPair(t, name)
	current := newKeyPair(t, name)
	keys := lineage{last: current.verifier, all: []note.Verifier{former.verifier, current.verifier}}
	cp := Checkpoint{Origin: name}
	signLine := func(cp Checkpoint, key keyPair) string {
		signed, err := cp.sign(key.signer)
		mustSucceed(t, err)
		return string(signed[len(cp.text())+1:])
	}
	witness := newKeyPair(t, "example.com/witness")
	later := Checkpoint{Origin: name, Size: 1}
	for name, c := range map[string]struct {
		lines string
		valid bool
	}{
		"the former key":              {signLine(cp, former), true},
		"a witness":                   {signLine(cp, witness), true},
		"the same line twice":         {signLine(cp, current), false},
		"two signatures of a key":     {signLine(cp, witness) + signLine(later, witness), false},
		"an unknown key of the log":   {signLine(cp, newKeyPair(t, cp.Origin)), false},
		"an invalid former one":       {signLine(later, former), false},
		"a signature with spare bits": {"— example.com/witness AAAAAAB=\n", false},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := keys.head([]byte(cp.text() + "\n" + signLine(cp, current) + c.lines))
			if c.valid {
				mustSucceed(t, err)
			} else {
				ExpectFault(t, err, FaultCheckpoint, -1)
			}
		})
	}
}

func TestKeyHistory_Take(t *testing.T) {
	t.Parallel()
	rotation := &Entry{Seq: 3, Type: TypeRekeyed, Body: []byte(`{}`)}
	h := keyHistory{at: make([]uint64, maxRekeyings-1)}
	mustSucceed(t, h.take(rotation))
	ExpectFault(t, h.take(rotation), FaultKey, 3)

	cosigner, err := witness.NewCosigner("example.com/witness")
	mustSucceed(t, err)
	key := `{"key":"` + cosigner.Verifier() + `"`
	for _, c := range []struct {
		entryType, body string
		keys            int
	}{
		{TypeWitnessKnown, key + `}`, 1},
		{TypeWitnessKnown, key + `,"key":""}`, 0},
		{TypeWitnessKnown, `{"key":"junk"}`, 0},
		{"test.made", key + `}`, 0},
	} {
		var h keyHistory
		mustSucceed(t, h.take(&Entry{Type: c.entryType, Body: []byte(c.body)}))
		if len(h.named) != c.keys {
			t.Errorf("%s %s names %d keys", c.entryType, c.body, len(h.named))
		}
	}
}

func TestRekey_Refuses(t *testing.T) {
	t.Parallel()
	from := newKeyPair(t, "example.com/log")
	to := newKeyPair(t, "example.com/log")
	other := newKeyPair(t, "example.com/other")
	unavailable := remoteSigner{to.verifier, func([]byte) ([]byte, error) { return nil, io.ErrClosedPipe }}
	ExpectError(t, errorOf(Rekey(from.signer, to.signer, "junk", to.public)), "malformed verifier")
	ExpectError(t, errorOf(Rekey(from.signer, to.signer, from.public, "junk")), "malformed verifier")
	ExpectError(t, errorOf(Rekey(from.signer, other.signer, from.public, other.public)), "both the old and the new key")
	ExpectErrorIs(t, errorOf(Rekey(from.signer, unavailable, from.public, to.public)), io.ErrClosedPipe)
	ExpectError(t, errorOf((&RekeyedBody{From: "junk"}).formerVerifier(to.verifier)), "malformed verifier")
}

func TestParseProof_LimitsThePath(t *testing.T) {
	t.Parallel()
	for hashes, want := range map[int]string{64: "", 65: "limit of 64"} {
		path := strings.Repeat(tlog.Hash{}.String()+"\n", hashes)
		_, _, _, err := parseProof([]byte(proofHeader + "index 0\n" + path + "\ncheckpoint"))
		ExpectError(t, err, want)
	}
}
