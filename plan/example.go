package plan

import (
	"embed"
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strconv"
	"time"

	"andon/internal/lib/words"
)

//go:embed example
var examples embed.FS

// Examples lists the names of the examples: a small company that buys models, and a developer
// of frontier models.
var Examples = []string{"company", "frontier"}

// Example returns the files of a complete example plan by name, with the schema for editors.
// Its dates are relative to today, so that the example is never out of date. It declares no
// tests, and is not ready until its addresses are replaced and its contacts and fallbacks are tested.
func Example(name string, today time.Time) (map[string][]byte, error) {
	if !slices.Contains(Examples, name) {
		return nil, fmt.Errorf("there is no example plan named %s; use company or frontier", words.QuoteInput(name))
	}
	out := map[string][]byte{SchemaFile: Schema()}
	err := fs.WalkDir(examples, "example/"+name, func(file string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		data, err := examples.ReadFile(file)
		out[path.Base(file)] = exampleDay.ReplaceAllFunc(data, func(m []byte) []byte {
			n, _ := strconv.Atoi(string(m[3:])) // the pattern allows only digits
			return []byte(today.UTC().AddDate(0, 0, n).Format(dateForm))
		})
		return err
	})
	return out, err
}

// exampleDay matches the dates in the examples: "DAY-10" is ten days ago.
var exampleDay = regexp.MustCompile(`\bDAY[+-][0-9]{1,4}\b`)
