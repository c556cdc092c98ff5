// Package promise has only a test: what a release exported is still exported.
package promise

import (
	"flag"
	"fmt"
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "add today's exports to the list; for a release")

const list = "testdata/released-exports.txt"

var promised = []string{"andon/correction", "andon/ledger", "andon/order", "andon/plan"}

func TestTheReleasedExportsStand(t *testing.T) {
	today := exports(t)
	data, err := os.ReadFile(list)
	if err != nil {
		t.Fatal(err)
	}
	released := strings.FieldsFunc(string(data), func(r rune) bool { return r == '\n' })
	if *update {
		released = slices.Compact(slices.Sorted(slices.Values(append(released, today...))))
		if err := os.WriteFile(list, []byte(strings.Join(released, "\n")+"\n"), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if len(released) < 500 {
		t.Fatalf("%s has only %d exports", list, len(released))
	}
	for _, line := range released {
		if !slices.Contains(today, line) {
			t.Errorf("gone or changed: %s; keep it, and add a new name beside it", line)
		}
	}
}

// exports returns a line for each exported name, field and method of the promised packages.
func exports(t *testing.T) (lines []string) {
	out, err := exec.CommandContext(t.Context(), "go", append([]string{"list", "-export", "-f", "{{.Export}}"}, promised...)...).Output()
	files := strings.Split(strings.TrimSpace(string(out)), "\n")
	if err != nil || len(files) != len(promised) {
		t.Fatalf("go list: %v: %s", err, out)
	}
	from := importer.ForCompiler(token.NewFileSet(), "gc", func(path string) (io.ReadCloser, error) {
		return os.Open(files[slices.Index(promised, path)])
	})
	for _, path := range promised {
		p, err := from.Import(path)
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range p.Scope().Names() {
			if token.IsExported(name) {
				lines = append(lines, describe(p.Name()+"."+name, p.Scope().Lookup(name))...)
			}
		}
	}
	return lines
}

func describe(name string, o types.Object) (lines []string) {
	switch o := o.(type) {
	case *types.Const:
		return []string{fmt.Sprintf("%s const %s = %s", name, text(o.Type()), o.Val().ExactString())}
	case *types.Var, *types.Func:
		return []string{name + " " + text(o.Type())}
	}
	if s, ok := o.Type().Underlying().(*types.Struct); ok {
		lines = append(lines, name+" type struct")
		for f := range s.Fields() {
			if f.Exported() {
				lines = append(lines, name+"."+f.Name()+" field "+text(f.Type()))
			}
		}
	} else if i, ok := o.Type().Underlying().(*types.Interface); ok && !i.IsMethodSet() { // a constraint may gain types
		for term := range strings.SplitSeq(text(i.EmbeddedType(0)), " | ") {
			lines = append(lines, name+" permits "+term)
		}
	} else { // an interface must not gain methods
		lines = append(lines, name+" type "+text(o.Type().Underlying()))
	}
	for receiver, of := range map[string]types.Type{"value": o.Type(), "pointer": types.NewPointer(o.Type())} {
		for m := range types.NewMethodSet(of).Methods() {
			if m.Obj().Exported() {
				lines = append(lines, name+"."+m.Obj().Name()+" on a "+receiver+" "+text(m.Type()))
			}
		}
	}
	return lines
}

// text writes a type without the names of its parameters, which may change.
func text(t types.Type) string {
	if f, ok := t.(*types.Signature); ok {
		all := func(vars *types.Tuple) string {
			var out []string
			for v := range vars.Variables() {
				out = append(out, text(v.Type()))
			}
			return strings.Join(out, ", ")
		}
		return "func(" + all(f.Params()) + map[bool]string{true: "..."}[f.Variadic()] + ") (" + all(f.Results()) + ")"
	}
	return types.TypeString(t, (*types.Package).Name)
}
