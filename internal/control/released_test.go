package control

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"andon/internal/lib/golden"
	"andon/internal/lib/releases"
)

// released compares the API of an earlier release with today's.
type released struct {
	t     *testing.T
	types map[string]string // of the release: the rest of each type's line
	doc   map[string]any
	seen  map[string]bool
}

// TestTheReleasedAPIStands checks that the requests of programs for the latest release are still accepted, and that
// the fields that they read still exist with the same type. With -update, it writes a missing list from today's API.
func TestTheReleasedAPIStands(t *testing.T) {
	t.Parallel()
	path := "testdata/api-" + releases.Latest().Commit + ".txt"
	list, err := os.ReadFile(path)
	if err != nil && golden.Updating() {
		header := "# The operations and types of release " + releases.Latest().Name + ". Remove one only with an upgrade step in CHANGELOG.md.\n"
		golden.File(t, path, header+listAPI(document(t)))
		return
	}
	must(t, err)
	checkAPI(t, string(list))
}

func checkAPI(t *testing.T, list string) {
	r := &released{t, map[string]string{}, document(t), map[string]bool{}}
	var operations []string
	for line := range strings.Lines(list) {
		line = strings.TrimSpace(line)
		if def, ok := strings.CutPrefix(line, "type "); ok {
			name, rest, _ := strings.Cut(def, " ")
			r.types[name] = rest
		} else if def, ok := strings.CutPrefix(line, "enum "); ok {
			r.enum(def)
		} else if line != "" && line[0] != '#' {
			operations = append(operations, line)
		}
	}
	for _, line := range operations {
		r.operation(strings.Fields(line))
	}
	if len(operations) < 200 || len(r.seen) < 300 {
		t.Errorf("only %d operations and %d types were compared", len(operations), len(r.seen))
	}
}

// enum checks that a member still has each of its values, such as the codes of errors. def has the form
// "Problem code forbidden,internal".
func (r *released) enum(def string) {
	words := strings.SplitN(def, " ", 3)
	member := at(r.doc, "components", "schemas", words[0], "properties", words[1])
	today, isClosed := at(member, "enum").([]any)
	if member != nil && !isClosed { // It now allows any value.
		return
	}
	for value := range strings.SplitSeq(words[2], ",") {
		if !slices.Contains(today, any(value)) {
			r.t.Errorf("%s.%s: the value %q is gone", words[0], words[1], value)
		}
	}
}

func (r *released) operation(words []string) {
	name := words[0] + " " + words[1]
	op := at(r.doc, "paths", words[1], strings.ToLower(words[0]))
	if op == nil || at(op, "operationId") != words[2] {
		r.t.Errorf("%s: operation %s is gone", name, words[2])
		return
	}
	params, _ := at(op, "parameters").([]any)
	for _, w := range words[3:] {
		if p, ok := strings.CutPrefix(w, "?"); ok {
			if !slices.ContainsFunc(params, func(q any) bool { return at(q, "name") == p }) {
				r.t.Errorf("%s: parameter %s is gone", name, p)
			}
			continue
		}
		what, rest, _ := strings.Cut(w, ":")
		content := at(op, "responses", what)
		if what == "takes" {
			content = at(op, "requestBody")
		}
		if content == nil {
			r.t.Errorf("%s: %s is gone", name, what)
			continue
		}
		if media, typ, ok := strings.Cut(rest, ":"); ok {
			r.same(name+" "+what, typ, at(content, "content", media, "schema"))
		}
	}
}

// same reports fields of a type of the release that a schema no longer has. Each pair is
// compared once.
func (r *released) same(where, typ string, schema any) {
	if ref, ok := at(schema, "$ref").(string); ok {
		name := strings.TrimPrefix(ref, "#/components/schemas/")
		if r.seen[typ+"="+name] {
			return
		}
		r.seen[typ+"="+name] = true
		schema = at(r.doc, "components", "schemas", name)
	}
	if schema == nil {
		r.t.Errorf("%s: it had %s", where, typ)
		return
	}
	kind := fmt.Sprint(at(schema, "type")) // nil: any JSON value
	inner := strings.Trim(typ, "[]{}")
	switch {
	case typ == "any" || kind == "<nil>":
	case typ[0] == '[':
		if kind != "array" {
			r.t.Errorf("%s: it was a list, and is %s", where, kind)
			return
		}
		r.same(where+"[]", typ[1:len(typ)-1], at(schema, "items"))
	case typ[0] == '{':
		if kind != "object" {
			r.t.Errorf("%s: it was an object, and is %s", where, kind)
			return
		}
		if values := at(schema, "additionalProperties"); values != nil {
			r.same(where+"{}", typ[1:len(typ)-1], values)
		}
	case r.types[inner] == "":
		if typ != kind {
			r.t.Errorf("%s: it was %s, and is %s", where, typ, kind)
		}
	default:
		if as, ok := strings.CutPrefix(r.types[typ], "= "); ok {
			r.same(where, as, schema)
			return
		}
		for _, member := range strings.Fields(r.types[typ]) {
			name, of, _ := strings.Cut(member, ":")
			if m := at(schema, "properties", name); m == nil {
				r.t.Errorf("%s: %s has no %s any more", where, typ, name)
			} else {
				r.same(where+"."+name, of, m)
			}
		}
	}
}
