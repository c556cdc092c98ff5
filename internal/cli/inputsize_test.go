package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"andon/internal/lib/testx/bubble"
)

func TestCommands_RefuseAHugeFile(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		huge := filepath.Join(t.TempDir(), "huge")
		if err := os.WriteFile(huge, nil, 0o600); err != nil {
			t.Fatal(err)
		}
		if err := os.Truncate(huge, 2<<30); err != nil { // The file is sparse, so it takes no space.
			t.Fatal(err)
		}
		f := newFake(t)
		for _, command := range []string{
			"emergency send FILE --to http://127.0.0.1:1",
			"evals create i-1 FILE",
			"peers import FILE",
			"plan drills tabletop FILE",
			"corrections custody verify FILE",
			"incidents evidence verify FILE --public-key FILE",
			"corrections legal-orders create --text-file FILE",
			"ledger verify --export FILE --public-key FILE",
		} {
			bubble.Case(t, command, func(t *testing.T) {
				args := strings.Fields(command)
				for i := range args {
					args[i] = strings.ReplaceAll(args[i], "FILE", huge)
				}
				f.run(t, args...).want(t, 1, "is larger than the limit of")
			})
		}
	})
}
