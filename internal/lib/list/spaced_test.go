package list

import (
	"errors"
	"slices"
	"strings"
	"testing"
)

// loadEntries returns the entries that a text yields, in their order.
func loadEntries(dimension, text string, format Format) (entries []string, r *Report, err error) {
	collect := func(entry string) (string, error) {
		entries = append(entries, entry)
		return entry, nil
	}
	_, r, err = Load(dimension, strings.NewReader(text), Options{Format: format, Entry: collect})
	return entries, r, err
}

func TestLoad_RefusesAnIDWithOtherText(t *testing.T) {
	t.Parallel()
	for text, line := range map[string]int{
		"u-1 spam\nu-2 scraping\nu-3 spam\n":       1,
		"u-1 spam\n":                               1,
		"u-1\u00a0spam\nu-2\u00a0spam\n":           1,
		"u-1\nu-2\nu-3 spam\n":                     3,
		"ann\nbob\nu-3 spam\n":                     3,
		"u1 spam\nu2 spam\n":                       1,
		"1001 spam\n1002 spam\n":                   1,
		"1001 spam\n":                              1,
		"spam u-1\nscraping u-2\n":                 1,
		"     12 ann\n      3 bob\n":               1,
		"ann 12\nbob 3\n":                          1,
		"2026-01-05 u-1\n2026-01-06 u-2\n":         1,
		"Ann Lee <ann@acme.example>\n":             1,
		"u-1 (spam)\nu-2 - spam\n":                 1,
		"u-1: spam\n":                              1,
		"u-1|spam\nu-2|scraping\n":                 1,
		"ann    spam\nbob    scraping\n":           1,
		"1. u-1\n2. u-2\n":                         1,
		"• u-1\n• u-2\n":                           1,
		"u-1\nu-2 // spam\n":                       2,
		"- u-1 spam\n- u-2 spam\n":                 1,
		"user_id\nu-1 spam\nu-2 spam\n":            2,
		"# abusers\n\nu-1 spam\nu-2 spam\n":        3,
		strings.Repeat("u-1\n", 50) + "u-2 spam\n": 51,
	} {
		entries, _, err := loadEntries("users", text, Format{Strict: true})
		if at, ok := errors.AsType[*LineError](err); !ok || at.Line != line || !at.Table {
			t.Errorf("%.50q: loaded %q, %v; want a refusal of line %d", text, entries, err, line)
		}
	}
}

func TestLoad_SplitsColumnsAtSpaces(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ dimension, column, text, want string }{
		{"users", "1", "u-1 spam\nu-2 bulk scraping\nu-3\n", "u-1|u-2|u-3"},
		{"users", "1", "u-1 spam, twice\nu-2 \"spam\nu-3 spam\n", "u-1|u-2|u-3"},
		{"users", "1", "# abusers\r\nu-1: spam\r\n\r\nu-2 - spam # again\r\n", "u-1|u-2"},
		{"users", "1", "u-1|spam\nu-2|scraping\n", "u-1|u-2"},
		{"users", "1", "- u-1 spam\n- u-2 spam\n", "u-1|u-2"},
		{"users", "1", "user reason\nann spam\nbob spam\n", "ann|bob"},
		{"users", "2", "     12 ann\n      3 bob\n", "ann|bob"},
		{"users", "2", "spam ann\nscraping bob\n", "ann|bob"},
		{"users", "3", "Ann Lee <ann@acme.example>\n", "ann@acme.example"},
		{"users", "who", "who why\nu-1 spam\nu-2 spam\n", "u-1|u-2"},
		{"users", "all", "u-1 u-2\nu-3 u-4\n", "u-1|u-2|u-3|u-4"},
		{"users", "", "user_id reason\nu-1 spam\nu-2 bulk scraping\n", "u-1|u-2"},
		{"users", "", "| user | why |\n|---|---|\n| u-1 | spam |\n| u-2 | spam |\n", "u-1|u-2"},
		{"orgs", "1", "acme support   spam\nglobex         spam\n", "acme support|globex"},
		{"ips", "1", "192.0.2.1 12\n192.0.2.2 3\n", "192.0.2.1|192.0.2.2"},
	} {
		entries, _, err := loadEntries(c.dimension, c.text, Format{Strict: true, Column: c.column})
		if err != nil || strings.Join(entries, "|") != c.want {
			t.Errorf("column %q of %q: %q, %v", c.column, c.text, entries, err)
		}
	}
	for column, text := range map[string]string{
		"3":   "Ann Lee u-1\nBob Ray u-2\nEve van Dyke u-3\n",
		"4":   "u-1 spam\nu-2 spam\n",
		"who": "u-1 spam\nu-2 spam\n",
	} {
		if entries, _, err := loadEntries("users", text, Format{Strict: true, Column: column}); err == nil {
			t.Errorf("column %s of %q: loaded %q", column, text, entries)
		}
	}
}

func TestLoad_KeepsNamesWithSpaces(t *testing.T) {
	t.Parallel()
	for _, names := range [][]string{
		{"acme support"},
		{"acme support", "globex sales", "initech"},
		{"u-1", "u-2", "acme support"},
		{"team 1", "team 2", "team 3"},
		{"u-1", "u-2", "Team 7"},
		{"acme B2B sales", "globex", "initech labs"},
		{"auth0|17", "google-oauth2|18", "google-oauth2|19"},
	} {
		for _, column := range []string{"", "1"} {
			entries, r, err := loadEntries("users", strings.Join(names, "\n"), Format{Strict: true, Column: column})
			if err != nil || !slices.Equal(entries, names) || r.Spaced.Count > 0 {
				t.Errorf("column %q of %q: %q, %v", column, names, entries, err)
			}
		}
	}
}

// Where a text says that the whole value is meant, it is loaded with a warning.
func TestLoad_ReportsAnIDWithOtherTextThatWasMeant(t *testing.T) {
	t.Parallel()
	for text, format := range map[string]Format{
		"u-1 spam\n":                 {Lines: true},
		`["u-1 spam"]`:               {Strict: true},
		"user,note\nu-1 spam,x\n":    {Strict: true},
		"\"u-1 spam\"\n\"u-2\"\n":    {Strict: true},
		"u-1 spam\nu-2 scraping\n\n": {},
	} {
		if _, r, err := loadEntries("users", text, format); err != nil || r.SpacedFirst != "u-1 spam" {
			t.Errorf("%q: %+v, %v", text, r, err)
		}
	}
	if _, r, err := loadEntries("users", "ann spam\nbob spam\n", Format{Strict: true, Column: "1"}); err != nil || !r.Unsplit {
		t.Errorf("column 1 was not split, without a warning: %+v, %v", r, err)
	}
}

// An ID with other text, which would match nobody, is refused or reported, and the list has each entry that was read.
func FuzzLoadColumns(f *testing.F) {
	for _, text := range []string{"u-1 spam\nu-2 spam\n", "user  reason\nu-1   spam\n", "| u-1 | spam |\n", "- u-1\n- u-2\n", `[{"user":"u-1"}]`} {
		f.Add(text, "")
		f.Add(text, "1")
	}
	f.Fuzz(func(t *testing.T, text, column string) {
		format := Format{Strict: true, Column: column}
		entries, report, err := loadEntries("users", text, format)
		if err != nil {
			return
		}
		set, _, err := Load("users", strings.NewReader(text), Options{Format: format})
		if err != nil {
			t.Fatal(err)
		}
		for _, entry := range entries {
			if !set.Has(entry) {
				t.Fatalf("the list lacks %q", entry)
			}
			if column == "" && report.Column == "" && HasIDWithText("users", entry) && report.SpacedFirst == "" {
				t.Fatalf("%q was accepted without a warning", entry)
			}
		}
	})
}
