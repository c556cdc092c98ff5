package promise

import (
	"go/types"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/txtar"
)

// sampleModule has two public packages, which expose types of an internal one.
const sampleModule = `
-- ledger/ledger.go --
package ledger

import "andon/internal/kinds"

const Format = 18
const MaxType = 64

type Kind = kinds.Kind
type Count int32
type Entry struct{ Seq int }
type Note struct{ Text string }
type Log interface{ Size() int }
type Message interface{ Entry | Note }

func (e Entry) Describe(verbose bool) string
func Open(path string) (*Entry, error)
func List() kinds.Page[Entry]
func Sign[T Message](message T) {}
func Keep[T any](value T) {}
-- order/order.go --
package order

import "andon/ledger"

type Order struct{ Cause ledger.Note }
-- internal/kinds/kinds.go --
package kinds

type Kind struct{ Name string; Owner *Owner }
type Owner struct{ Team string }
type Page[T any] struct{ Items []T }
type Unused struct{ ID int }
`

func TestFindBreaks_Examples(t *testing.T) {
	t.Parallel()
	tests := []struct {
		name     string
		old, new string // The example replaces this text in sampleModule.
		want     string // The start of one of the breaks, or empty if there must be none.
	}{
		{"a slice in a comparable struct", "Seq int", "Seq int; Tags []string", "ledger.Entry: old is comparable, new is not"},
		{"an unexported slice", "Seq int", "Seq int; tags []string", "ledger.Entry: old is comparable, new is not"},
		{"a slice in a field's struct", "Text string", "Text string; Tags []string", "order.Order: old is comparable, new is not"},
		{"a slice behind an alias", "Name string", "Name string; Tags []string", "internal/kinds.Kind: old is comparable, new is not"},
		{"a field of an exposed internal type", "Team string", "Group string", "internal/kinds.Owner.Team: removed"},
		{"a removed function", "func Open", "func open", "ledger.Open: removed"},
		{"a removed package", "-- order/", "-- internal/order/", "order.Order: removed"},
		{"a new parameter", "path string", "path string, options ...int", "ledger.Open: changed from"},
		{"a field's type", "Seq int", "Seq uint", "ledger.Entry.Seq: changed from int to uint"},
		{"a wider number", "Count int32", "Count int64", "ledger.Count: changed from int32 to int64"},
		{"a pointer receiver", "(e Entry)", "(e *Entry)", "ledger.Entry.Describe: removed"},
		{"a new method in an interface", "Size() int", "Size() int; Close()", "ledger.Log.Close: added"},
		{"a narrower constraint", "Entry | Note", "Entry", "ledger.Message permits ledger.Note: removed"},
		{"another constraint", "Keep[T any]", "Keep[T comparable]", "ledger.Keep type parameter 1: changed from"},
		{"another type argument", "Page[Entry]", "Page[Note]", "internal/kinds.Page[ledger.Entry].Items: changed from"},
		{"a constant's value", "MaxType = 64", "MaxType = 65", "ledger.MaxType: value changed from 64 to 65"},
		{"a lower format", "Format = 18", "Format = 17", "ledger.Format: value changed from 18 to 17"},

		{"a higher format", "Format = 18", "Format = 19", ""},
		{"a comparable field", "Seq int", "Seq int; Actor string", ""},
		{"a new function", "func List", "func Close()\nfunc List", ""},
		{"a parameter's name", "verbose bool", "long bool", ""},
		{"a wider constraint", "Entry | Note", "Entry | Note | Count", ""},
		{"an internal type that is not exposed", "ID int", "IDs []int", ""},
		{"a moved internal package", "internal/kinds", "internal/lib/kinds", ""},
	}
	released := loadSample(t, sampleModule)
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if !strings.Contains(sampleModule, tt.old) {
				t.Fatalf("the sample lacks %q", tt.old)
			}
			breaks := findBreaks(released, loadSample(t, strings.ReplaceAll(sampleModule, tt.old, tt.new)))
			if tt.want == "" && len(breaks) > 0 {
				t.Errorf("got the breaks %q, want none", breaks)
			}
			if tt.want != "" && !slices.ContainsFunc(breaks, func(b string) bool { return strings.HasPrefix(b, tt.want) }) {
				t.Errorf("got the breaks %q, want %q", breaks, tt.want)
			}
		})
	}
}

// loadSample returns the public packages of a module in the txtar format.
func loadSample(t *testing.T, source string) []*types.Package {
	t.Helper()
	dir := t.TempDir()
	for _, file := range txtar.Parse([]byte(source)).Files {
		path := filepath.Join(dir, file.Name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, file.Data, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	packages, err := loadPublic(dir)
	if err != nil {
		t.Fatal(err)
	}
	return packages
}
