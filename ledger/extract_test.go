package ledger_test

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/ledger"
)

// TestExtract checks that an extract is verified with the public key alone, and that no line of it
// can be changed, moved or lost.
func TestExtract(t *testing.T) {
	signer, v := keys(t, "example.com/part")
	l := open(t, filepath.Join(t.TempDir(), "ledger.db"), signer)
	for i, text := range []string{"one", "two", strings.Repeat("long ", 20_000), "four"} {
		if _, err := l.Append(t.Context(), uint64(i), ledger.Entry{At: time.Now(), Type: "test", Actor: "op-1", Body: []byte(`{"text":"` + text + `"}`)}); err != nil {
			t.Fatal(err)
		}
	}
	var whole, part bytes.Buffer
	if err := errors.Join(ledger.ExportLog(t.Context(), l, &whole), ledger.Extract(t.Context(), l, "i-1", []uint64{2, 0, 2, 3}, &part)); err != nil {
		t.Fatal(err)
	}
	if r, err := ledger.VerifyExport(t.Context(), &whole, v, ledger.VerifyOptions{}); err != nil || r.Size != 4 {
		t.Errorf("%+v %v", r, err)
	}
	x, err := ledger.VerifyExtract(t.Context(), strings.NewReader(part.String()), v)
	if err != nil || x != (ledger.Extracted{About: "i-1", Entries: 3, Size: 4}) {
		t.Errorf("%+v %v", x, err)
	}
	lines := strings.SplitAfter(part.String(), "\n")
	_, other := keys(t, "example.com/part")
	for name, tc := range map[string]struct {
		data string
		kind ledger.FaultKind
	}{
		"a changed text":      {strings.Replace(part.String(), `"one"`, `"ten"`, 1), ledger.FaultAltered},
		"a changed long text": {strings.Replace(part.String(), "long long", "long song", 1), ledger.FaultAltered},
		"another's proof":     {lines[0] + lines[1] + lines[4], ledger.FaultAltered},
		"no proof":            {lines[0] + lines[1], ledger.FaultTruncated},
		"cut off":             {part.String()[:part.Len()-9], ledger.FaultTruncated},
		"in another order":    {lines[0] + lines[3] + lines[4] + lines[1] + lines[2], ledger.FaultMoved},
		"twice":               {lines[0] + lines[1] + lines[2] + lines[1] + lines[2], ledger.FaultMoved},
		"without a head":      {lines[1] + lines[2], ledger.FaultAltered},
		"nothing":             {"", ledger.FaultTruncated},
	} {
		var f *ledger.Fault
		if _, err := ledger.VerifyExtract(t.Context(), strings.NewReader(tc.data), v); !errors.As(err, &f) || f.Kind != tc.kind {
			t.Errorf("%s: %v", name, err)
		}
	}
	var f *ledger.Fault
	if _, err := ledger.VerifyExtract(t.Context(), strings.NewReader(part.String()), other); !errors.As(err, &f) || f.Kind != ledger.FaultKey {
		t.Errorf("another key: %v", err)
	}
}

// extractLines returns the lines of an extract of entries 0 and 4: the header, and each entry with its proof.
func extractLines(t *testing.T, l varied) []string {
	t.Helper()
	var out strings.Builder
	ok(t, ledger.Extract(t.Context(), l.log, "i-1", []uint64{0, 4}, &out))
	return slices.Collect(strings.Lines(out.String()))
}

func TestVerifyExtract_NamesTheFault(t *testing.T) {
	t.Parallel()
	l := makeVaried(t)
	lines := extractLines(t, l)
	header, first, proof := lines[0], lines[1], lines[2]
	for name, c := range map[string]struct {
		text  string
		kind  ledger.FaultKind
		entry int64
		want  string
	}{
		"a cut header":           {header[:12], ledger.FaultTruncated, -1, "first line"},
		"another header":         {`{"EXTRACT":"i-1"}` + "\n", ledger.FaultAltered, -1, "valid header"},
		"a malformed header":     {`{"extract":1}` + "\n", ledger.FaultAltered, -1, "valid header"},
		"a short header":         {"x\n", ledger.FaultAltered, -1, "valid header"},
		"an empty line as proof": {header + first + "\n", ledger.FaultAltered, 0, "proof in the export is malformed"},
		"only a header":          {header, ledger.FaultTruncated, -1, "no entry"},
		"a cut entry":            {header + first[:20], ledger.FaultTruncated, -1, "cannot be read"},
		"a proof without entry":  {header + proof, ledger.FaultMissing, -1, "without its entry"},
		"an invalid entry":       {header + "x\n", ledger.FaultAltered, -1, "is invalid"},
		"an entry twice":         {header + first + proof + first + proof, ledger.FaultMoved, 0, "out of order"},
		"no proof":               {header + first, ledger.FaultTruncated, 0, "proof is missing"},
		"a malformed proof":      {header + first + `{"proof":1}` + "\n", ledger.FaultAltered, 0, "proof in the export is malformed"},
		"another proof":          {header + first + lines[4], ledger.FaultAltered, 0, "not for entry 0"},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := ledger.VerifyExtract(t.Context(), strings.NewReader(c.text), l.v)
			expectFault(t, err, c.kind, c.entry)
			expectError(t, err, c.want)
		})
	}

	canceled, cancel := context.WithCancel(t.Context())
	cancel()
	expectErrorIs(t, errorOf(ledger.VerifyExtract(canceled, strings.NewReader(header+first+proof), l.v)), context.Canceled)
}

func TestIsExtract(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]bool{`{"extract":"i-1"}`: true, `{"actor":"op-1"}`: false, `{`: false} {
		if got := ledger.IsExtract(bufio.NewReader(strings.NewReader(text))); got != want {
			t.Errorf("%s: got %t", text, got)
		}
	}
}
