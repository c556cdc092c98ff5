package yamlfile

import (
	"errors"
	"reflect"
	"strings"
	"testing"

	"andon/internal/lib/words/wordstest"
)

type shelf struct {
	Name  string              `yaml:"name"`
	Count int                 `yaml:"count"`
	Books []shelf             `yaml:"books"`
	Tags  map[string][]string `yaml:"tags"`
}

func faults(r *Reader) string {
	var lines []string
	for i := range r.Faults {
		lines = append(lines, r.Faults[i].Error())
	}
	return strings.Join(lines, "\n")
}

func TestFaultsNamePlaceAndWhatWasMeant(t *testing.T) {
	for text, want := range map[string]string{
		"name: a\ncont: 1\n":                   `f:2:1: cont: unknown field "cont"; did you mean "count"? Allowed: name, count, books, tags`,
		"name: 7\ncount: x\n":                  "f:1:7: name: expected text, but found the number \"7\"; write \"7\" in quotes\nf:2:8: count: expected a plain whole number, but found the text \"x\"",
		"name:\n":                              "f:1:7: name: this field is empty...",
		"name: a\nname: b\n":                   "f:2:1: name: this field occurs twice; it is already set on line 1",
		"books:\n  - name: &a x\n    <<: *a\n": "f:3:5: books[0]: ...merge keys (<<)...",
		"name: *a\n":                           "f:1:7: name: ...alias *a...anchor &a...",
		"count: 1\n\u00a0name: a\n":            "f:2:1: ...\\u00a0name...did you mean...",
		"books:\n\t- name: a\n":                "f:2:1: ...tab...spaces...",
		"books:\n  - name: a\n  \tcount: 1\n":  "f:3:3: ...tab...spaces...",
		"name: a\n\tcount: 1\n":                "f:2:1: ...tab...spaces...",
		"[" + strings.Repeat("[", maxDepth):    "f:1:33: ...32 levels...",
		"count: 1\n\xff":                       "f:2: the file is not in UTF-8 or UTF-16; save the file as UTF-8...",
	} {
		r := &Reader{Tag: "yaml", MaxWords: 1000}
		r.Read("f", []byte(text), &shelf{})
		if got := faults(r); !wordstest.Match(got, want) {
			t.Errorf("%q:\n got %s\nwant %s", text, got, want)
		}
	}
}

func TestSingleValuesAsTheyWereWritten(t *testing.T) {
	var s shelf
	r := &Reader{Tag: "yaml", MaxWords: 1000, Single: func(path, written string, into reflect.Value) error {
		if into.Kind() != reflect.String {
			return errors.New("is " + written)
		}
		into.SetString(written)
		return nil
	}}
	r.Read("f", []byte("name: 007\ncount: 3\nbooks:\ntags:\n  1: [true, 2027-01-31, ]\n"), &s)
	if got := faults(r); got != "f:2:8: count: is 3" || r.Lost {
		t.Errorf("%s, lost %v", got, r.Lost)
	}
	if want := (shelf{Name: "007", Tags: map[string][]string{"1": {"true", "2027-01-31"}}}); !reflect.DeepEqual(s, want) {
		t.Errorf("%+v", s)
	}
	if at := r.Places["tags"]; at.Line != 4 || at.Value.Line != 5 {
		t.Errorf("tags: %+v", at)
	}
}

func TestListsOfSeveralFilesAreOne(t *testing.T) {
	var s shelf
	r := &Reader{Tag: "yaml", MaxWords: 1000}
	r.Read("a", []byte("name: x\nbooks: [{name: b}]\n"), &s)
	r.Read("b", []byte("name: y\nbooks: [{name: c}]\n"), &s)
	if len(s.Books) != 2 || r.Places["books[1].name"].File != "b" {
		t.Errorf("%+v %+v", s, r.Places)
	}
	if got := faults(r); got != "b:1:1: name: this field is already set in another file, at a:1:7; remove one of the two" {
		t.Error(got)
	}
}
