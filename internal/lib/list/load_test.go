package list

import (
	"errors"
	"fmt"
	"strings"
	"testing"
)

var users = []string{"user-1", "user-2", "user-3"}

// A list has the same entries however people and spreadsheets save it, or is refused with the
// line and a remedy.
func TestATextIsReadAsItIsMeant(t *testing.T) {
	strict := Format{Strict: true}
	column := func(c string) Format { return Format{Strict: true, Column: c} }
	for name, c := range map[string]struct {
		text   string
		format Format
		column string // column in the report
		says   string // expected in the error
	}{
		"one a line":                {"user-1\nuser-2\nuser-3\n", strict, "", ""},
		"blanks and Windows":        {"\ufeff user-1\t\r\n\r\nuser-2\u00a0\r\nuser-3", strict, "", ""},
		"one old line end":          {"u-0\n# banned\ru-1\nu-2\n", strict, "", "line 2: the line ends with a carriage return alone"},
		"old line ends":             {"user-1\ruser-2\ruser-3\r", strict, "", "carriage return alone"},
		"a header":                  {"user_id,email,note\nuser-1,a@x,\nuser-2,b@x,spam\nuser-3,,\"a, b\"\n", strict, "user_id", ""},
		"a header, not strict":      {"user_id,email,note\nuser-1,a@x,\nuser-2,b@x,spam\nuser-3,,\"a, b\"\n", Format{}, "user_id", ""},
		"semicolons":                {"email;User ID\na@x;user-1\nb@x;user-2\n;user-3\n;\n", strict, "User ID", ""},
		"tabs":                      {"email\tuser\na@x\tuser-1\nb@x\tuser-2\nc@x\tuser-3\n", strict, "user", ""},
		"a title above":             {"Spammers of May\n\nnote,user\nx,user-1\nx,user-2\nx,user-3\n", strict, "user", ""},
		"sep=":                      {"sep=;\nnote;user\nx;user-1\nx;user-2\nx;user-3\n", strict, "user", ""},
		"one column with its name":  {"user_id\nuser-1\nuser-2\nuser-3\n", strict, "user_id", ""},
		"quotes":                    {"\"user-1\"\n\"user-2\"\n\"user-3\"\n", strict, "1", ""},
		"semicolons at the end":     {"user-1;\nuser-2;\nuser-3;\n", strict, "1", ""},
		"an id and a name":          {"id,user_name,user_id\n7,Ann,user-1\n8,Bob,user-2\n9,Eve,user-3\n", strict, "user_id", ""},
		"a column by name":          {"a,b\nx,user-1\nx,user-2\nx,user-3\n", column("B"), "b", ""},
		"a column by number":        {"x,user-1\nx,user-2\nx,user-3\n", column("2"), "2", ""},
		"a number beside a header":  {"user_id,b\nuser-1,x\nuser-2,x\nuser-3,x\n", column("1"), "1", ""},
		"a known header, sep=":      {"sep=;\nx;user_id\nx;user-1\nx;user-2\nx;user-3\n", column("2"), "2", ""},
		"every value":               {"user-1,user-2\nuser-3", column(AllColumns), AllColumns, ""},
		"every word":                {"user-1 user-2 user-3", column(AllColumns), AllColumns, ""},
		"no header":                 {"user-1,spam\nuser-2,spam\n", strict, "", "line 1: the row \"user-1,spam\" has 2 values"},
		"a row further down":        {strings.Repeat("user-1\n", 30) + "user-2,spam\n", strict, "", "line 31"},
		"all on one line":           {"user-1,user-2,user-3", strict, "", `"all"`},
		"all on one line, blanks":   {"user-1 user-2 user-3", strict, "", `"all"`},
		"no such column":            {"a,b\nx,user-1\n", column("c"), "", "there is no column"},
		"a number that is a value":  {"2,user-1\n3,user-2\n4,user-3\n", column("2"), "2", ""},
		"a number that is a name":   {"0,1,2\nx,user-1,x\nx,user-2,x\nx,user-3,x\n", column("1"), "1", ""},
		"a number too large":        {"Nr,b\n3,user-1\n4,user-2\n", column("3"), "", "a number from 1 to 2"},
		"a name that is a value":    {"a,b\nuser,user-1\nx,user-2\n", column("user"), "", "there is no column"},
		"a value called user":       {"user-1,x\nuser,spam\n", strict, "", "line 1"},
		"by number below a title":   {"Spammers of May\nnote,user\nx,user-1\nx,user-2\nx,user-3\n", column("2"), "2", ""},
		"the name as it is written": {"userid,user_id\nx,user-1\nx,user-2\nx,user-3\n", column("user_id"), "user_id", ""},
		"a name of two columns":     {"userid,user-id\nx,user-1\n", column("user_id"), "", "several columns"},
		"an id beside a customer":   {"id,customer,reason\n7,user-1,x\n9,user-2,x\n", strict, "", `line 1: the list entries could be in either column "id" or "customer"`},
		"an account and a name":     {"Account ID,User name\nu-220,Anna Lee\n", strict, "", `"User name" or "Account ID"`},
		"an id and a user name":     {"ID,User name\nu-220,anna\n", strict, "", `"User name" or "ID"`},
		"an address and a name":     {"Email,User name\na@x,Anna\n", strict, "", `"User name" or "Email"`},
		"an account and a user":     {"Account,User\nu-220,Anna\n", strict, "", `"User" or "Account"`},
		"users with blanks":         {"ID,User\nu-220,Anna Lee\n", strict, "", `"User" or "ID"`},
		"a user name and a note":    {"User name,note\nuser-1,x\nuser-2,x\nuser-3,x\n", strict, "User name", ""},
		"ids that number the rows":  {"id,name\n1,user-1\n2,user-2\n", strict, "", `line 1: the column "id" seems to contain row numbers`},
		"an id beside other names":  {"id,name\nuser-1,Ann\nuser-2,Bob\nuser-3,Eve\n", strict, "id", ""},
		"a stray quote":             {"user_id,note\nuser-1,ok\nuser-2,\"5\" screen\nuser-3,a\n", strict, "", "line 3: a quotation mark is not closed"},
		"a note of two lines":       {"user_id,note\nuser-1,\"he said \"\"hi\"\"\nand left\"\nuser-2,\nuser-3,x\n", strict, "user_id", ""},
		"a comma too many":          {"note,user_id\nx, y,user-1\nz,user-3\n", strict, "", `line 2: the row "x, y,user-1" has 3 values, but the header has 2`},
		"commas at the end":         {"user_id,note\nuser-1,x,,\nuser-2,x,,\nuser-3,x,,\n", strict, "user_id", ""},
		"one column of addresses":   {"E-Mail\nuser-1\nuser-2\nuser-3\n", strict, "E-Mail", ""},
		"an open quote":             {"user-1\n\"user-2\nuser-3\n", strict, "", "line 2"},
		"a web page":                {"\n<!DOCTYPE html>\n<p>502</p>\n", Format{}, "", "web page"},
		"JSON":                      {`{"error":"not found"}`, strict, "", "JSON"},
		"a spreadsheet":             {"PK\x03\x04\x14\x00\x00", strict, "", "CSV UTF-8"},
		"Windows-1252":              {"user-1\nM\xfcller\n", strict, "", "line 2: the file is not in UTF-8"},
		"each line, as it is asked": {"user-1\nuser-2\nuser-3", Format{Lines: true}, "", ""},
	} {
		s, r, err := Load("users", strings.NewReader(c.text), Options{Format: c.format})
		if c.says != "" {
			if err == nil || !strings.Contains(err.Error(), c.says) {
				t.Errorf("%s: %v; want %q", name, err, c.says)
			}
			continue
		}
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		for _, u := range users {
			if !s.Has(u) {
				t.Errorf("%s: %s is missing", name, u)
			}
		}
		if s.Len() != 3 || r.Column != c.column || r.First != "user-1" || r.Last != "user-3" {
			t.Errorf("%s: %d entries, %+v", name, s.Len(), r)
		}
	}
}

// A number selects a column, and is not searched for among the values of a table that numbers
// its rows.
func TestAColumnIsTakenByItsNumber(t *testing.T) {
	for _, header := range []string{"Nr;Benutzer;Kommentar\n", ""} {
		text := header
		for i := range 300 {
			text += fmt.Sprintf("%d;abuser-%03d;c\n", i+1, i)
		}
		s, _, err := Load("users", strings.NewReader(text+"301;57;c\n"), Options{Format: Format{Strict: true, Column: "2"}})
		if err != nil {
			t.Fatal(err)
		}
		for i := range 300 {
			if !s.Has(fmt.Sprintf("abuser-%03d", i)) {
				t.Errorf("abuser-%03d is missing", i)
			}
		}
		if s.Has("58") || !s.Has("57") {
			t.Error("another column was taken")
		}
	}
	// Without Strict the text is accepted with a warning.
	if _, r, err := Load("users", strings.NewReader("id,customer\n1,a\n2,b\n"), Options{}); err != nil || r.Column != "id" || r.Unclear == "" {
		t.Error(r, err)
	}
}

func TestOtherDimensionsAreRead(t *testing.T) {
	for _, c := range []struct{ dimension, text, has string }{
		{"orgs", "Company,Country\nacme,DE\n", "acme"},
		{"attributes", "dept=sales, eu\ndept=support\n", "dept=sales, eu"},
		{"keys", "key,org\nk-1,acme\n", "k-1"},
	} {
		s, _, err := Load(c.dimension, strings.NewReader(c.text), Options{Format: Format{Strict: true}})
		if err != nil || !s.Has(c.has) {
			t.Errorf("%s: %v", c.dimension, err)
		}
	}
	s, r, err := Load("ips", strings.NewReader("ip;seen\n192.0.2.1;x\n"), Options{Format: Format{Strict: true}})
	if err != nil || s.Len() != 1 || r.Column != "ip" {
		t.Error(err, r)
	}
	var at *LineError
	if _, _, err = Load("ips", strings.NewReader("ip;seen\n192.0.2.1;x\nnone;x\n"), Options{Format: Format{Strict: true}}); !errors.As(err, &at) || at.Line != 3 {
		t.Error(err)
	}
}

func TestWhatIsLeftOutIsCounted(t *testing.T) {
	s, r, err := Load("users", strings.NewReader("#17\n# note\nuser-2\n"), Options{})
	if err != nil || r.Comments != 2 || s.Has("#17") {
		t.Error(r, err)
	}
	s, r, err = Load("users", strings.NewReader("#17\nuser-2\n"), Options{Format: Format{Lines: true}})
	if err != nil || r.Comments != 0 || !s.Has("#17") {
		t.Error(r, err)
	}
	if _, _, err = Load("users", strings.NewReader("#17\n#18\n"), Options{}); !errors.Is(err, ErrEmpty) || !strings.Contains(err.Error(), "2 lines start with #") {
		t.Error(err)
	}
	if _, r, err = Load("users", strings.NewReader("bob,spam\neve,spam\n"), Options{}); err != nil || r.Tabular != 1 || r.First != "bob,spam" {
		t.Error(r, err)
	}
}

func TestVersionsAreCompared(t *testing.T) {
	load := func(o Options, entries ...string) (*Set, *Report) {
		s, r, err := Load("users", strings.NewReader(strings.Join(entries, "\n")), o)
		if err != nil {
			t.Fatal(err)
		}
		return s, r
	}
	old, _ := load(Options{}, "a", "b", "c")
	next, _ := load(Options{Like: old}, "b", "c", "d", "e", "f")
	if added, removed := next.Since(old); added != 3 || removed != 1 {
		t.Errorf("+%d −%d", added, removed)
	}
	all, err := old.Both(next, false)
	if err != nil || all.Len() != 6 || !all.Has("a") || !all.Has("f") {
		t.Error(err, all)
	}
	both, err := old.Both(next, true)
	if err != nil || both.Len() != 2 || !both.Has("b") || both.Has("a") || both.Has("d") {
		t.Error(err, both)
	}
	// The same change on what the list has become: a goes, d to f come, and x stays.
	later, _ := load(Options{Like: old}, "a", "b", "c", "x")
	changed, err := later.Changed(old, next)
	if err != nil || changed.Len() != 6 || !changed.Has("b") || !changed.Has("f") || !changed.Has("x") || changed.Has("a") {
		t.Error(err, changed)
	}
	if none, err := old.Changed(next, old); err != nil || none.Len() != 3 {
		t.Error(err, none)
	}
	if other, _ := load(Options{}, "a"); other.Comparable(old) {
		t.Error("two lists have one key by chance")
	}
	// An entry that was removed by hand is reported or left out if a text has it again, in any
	// spelling.
	hashes, err := old.Hashes("Alice")
	if err != nil {
		t.Fatal(err)
	}
	cleared := map[uint64]bool{}
	for _, h := range hashes {
		cleared[h] = false
	}
	back, r := load(Options{Like: old, Cleared: cleared}, "ALICE", "bob")
	if fmt.Sprint(r.Back) != "[ALICE]" || !back.Has("ALICE") {
		t.Error(r)
	}
	kept, r := load(Options{Like: old, Cleared: cleared, Keep: true}, "ALICE", "bob")
	if r.BackCount != 1 || kept.Has("ALICE") || kept.Has("alice") || !kept.Has("bob") {
		t.Error(r)
	}
}

// After an entry was removed, no spelling of it matches.
func TestWhoIsRemovedIsGoneUnderEverySpelling(t *testing.T) {
	s, err := read("users", strings.NewReader("Alice\nbob"))
	if err != nil {
		t.Fatal(err)
	}
	if s, _, err = s.Remove("Alice"); err != nil || s.Has("Alice") || s.Has("alice") || s.Len() != 1 {
		t.Error(err, s.Len())
	}
}

// A user in two spellings is one entry, and each spelling matches as it is written.
func TestAUserInTwoSpellingsIsOneEntry(t *testing.T) {
	s, r, err := Load("users", strings.NewReader("Mallory\nmallory\nMALLORY\nbob\n"), Options{})
	if err != nil || r.Entries != 2 || r.Added != 2 {
		t.Fatalf("%+v, %v", r, err)
	}
	for name, want := range map[string]bool{"Mallory": true, "mallory": true, "MALLORY": true, "mALLORY": false, "bob": true} {
		if s.Has(name) != want {
			t.Errorf("%q: %v", name, !want)
		}
	}
	if _, r, err = Load("users", strings.NewReader("MALLORY\nCarol\n"), Options{Like: s}); err != nil || r.Entries != 2 || r.Added != 1 {
		t.Errorf("%+v, %v", r, err)
	}
	if _, r, err = Load("orgs", strings.NewReader("Acme\nacme\n"), Options{}); err != nil || r.Entries != 2 {
		t.Errorf("orgs: %+v, %v", r, err)
	}
}

// If a column is given by number, the header above it may be an entry: it is included and
// reported.
func TestAHeaderAboveANumberedColumnIsSaid(t *testing.T) {
	for text, want := range map[string]string{
		"a,b\nx,u-1\nx,u-2\n":        "b",
		"sep=;\na;b\nx;u-1\nx;u-2\n": "b",
		"x,u-1\nx,u-2\n":             "",
		"user,user id\nx,u-1\n":      "", // the header is left out
		"x,user_id\nx,u-1\n":         "", // the header is left out
		"x,ann\n":                    "", // a single row
	} {
		s, r, err := Load("users", strings.NewReader(text), Options{Format: Format{Strict: true, Column: "2"}})
		if err != nil || r.Heading != want || want != "" && !s.Has(want) {
			t.Errorf("%q: %+v %v, want %q", text, r, err, want)
		}
	}
}
