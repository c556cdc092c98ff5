package record

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/mod/sumdb/note"

	"andon/api"
	"andon/internal/cli/term"
)

// After a restore a witness can have cosigned more entries than the ledger has.
func TestAWitnessThatIsAhead(t *testing.T) {
	var out bytes.Buffer
	c := &command{&term.Command{}}
	c.Stdout, c.Now = &out, time.Now
	err := c.printWitnesses(&api.Witnesses{Size: 10, Witnesses: []api.LedgerWitness{{Name: "gw-1", Size: 14}, {Name: "gw-2", Size: 10}}})
	if err != nil || !strings.Contains(out.String(), "4 ahead") || strings.Count(out.String(), "ahead") != 1 {
		t.Error(err, out.String())
	}
}

func TestCheckpointFile_SavedInAnEditor(t *testing.T) {
	t.Parallel()
	private, _, err := note.GenerateKey(bytes.NewReader(make([]byte, 32)), "acme")
	if err != nil {
		t.Fatal(err)
	}
	signer, err := note.NewSigner(private)
	if err != nil {
		t.Fatal(err)
	}
	signed, err := note.Sign(&note.Note{Text: "acme\n46\nAAAA\n"}, signer)
	if err != nil {
		t.Fatal(err)
	}
	checkpoint := string(signed)
	for name, c := range map[string]struct{ saved, want string }{
		"unchanged":          {checkpoint, checkpoint},
		"no final line feed": {strings.TrimSpace(checkpoint), checkpoint},
		"extra blank lines":  {"\n" + checkpoint + "\n", checkpoint},
		"BOM and CRLF":       {"\ufeff" + strings.ReplaceAll(checkpoint, "\n", "\r\n"), checkpoint},
		"empty":              {"", ""},
		"no signature":       {"acme\n46\nAAAA\n", ""},
	} {
		a := assurance{checkpoint: filepath.Join(t.TempDir(), "checkpoint.txt")}
		if err := os.WriteFile(a.checkpoint, []byte(c.saved), 0o600); err != nil {
			t.Fatal(err)
		}
		o, err := (&command{&term.Command{}}).readVerifyOptions(&a)
		if (err != nil) != (c.want == "") || err == nil && string(o.Trusted) != c.want {
			t.Errorf("%s: got %q and the error %v, want %q", name, o.Trusted, err, c.want)
		}
	}
}
