package restrict

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestReadPatterns_LinesThatAreNotPatterns(t *testing.T) {
	t.Parallel()
	name := filepath.Join(t.TempDir(), "words.txt")
	for text, want := range map[string]struct{ refused, warned string }{
		"a b, c d, e f\n":             {refused: `line 1 ("a b, c d, e f")`},
		"Leaks\n- a b\n- c d\n":       {refused: `line 2 ("- a b")`},
		"1. a b\n2. c d\n":            {refused: `line 1 ("1. a b")`},
		"a b\n\n#\nc d\n":             {refused: `line 3 ("#")`},
		"[\na b\nc d\n]\n":            {refused: `line 1 ("[")`},
		"a b, c d\n":                  {warned: `"a b, c d"`},
		"x y\na b, c d, e f\n":        {warned: `"a b, c d, e f"`},
		"# phrases\na b\n":            {warned: `"# phrases"`},
		"a b\nc d\n- e f\n":           {warned: `"- e f"`},
		"\"- a b\"\n\"#\"\n":          {warned: `"- a b"`},
		"yes, and no\n-rf\nC# code\n": {},
	} {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		patterns, err := readPatterns(name)
		if (err != nil) != (want.refused != "") || err != nil && !strings.Contains(err.Error(), want.refused) {
			t.Errorf("%q: %v, want %s", text, err, want.refused)
		}
		warned := strings.Join(patternWarnings(name, patterns), "\n")
		if err == nil && ((warned != "") != (want.warned != "") || !strings.Contains(warned, want.warned)) {
			t.Errorf("%q: the warnings are %q, want %s", text, warned, want.warned)
		}
	}
}
