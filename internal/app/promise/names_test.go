package promise

import (
	"go/types"
	"maps"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

func TestPublic_ListsEveryImportablePackage(t *testing.T) {
	t.Parallel()
	list := exec.CommandContext(t.Context(), "go", "list", "-find", "-f", `{{if ne .Name "main"}}{{.ImportPath}}{{end}}`, "./...")
	list.Dir, list.Stderr = root, t.Output()
	out, err := list.Output()
	if err != nil {
		t.Fatal("go list: ", err)
	}
	importable := slices.DeleteFunc(strings.Fields(string(out)), func(path string) bool {
		return isInternal(path) || strings.HasPrefix(path, "andon/test/")
	})
	if !slices.Equal(importable, public) {
		t.Errorf("other modules can import %s, but the public packages are %s", importable, public)
	}
}

// A program in another module can hold a value of an internal type, but it needs an alias to declare a
// variable of that type, and it needs the type's constants to compare the value.
func TestExposedTypes_CanBeNamedByOtherModules(t *testing.T) {
	t.Parallel()
	packages := loadCurrent(t)
	found := exposure{}
	aliased, constants := map[*types.TypeName]bool{}, map[string]bool{}
	for _, p := range packages {
		for _, o := range exported(p) {
			found.visit(o.Type(), p.Name()+"."+o.Name())
			switch o := o.(type) {
			case *types.TypeName:
				if named, ok := types.Unalias(o.Type()).(*types.Named); ok {
					aliased[named.Obj()] = true
				}
			case *types.Const:
				constants[constantKey(o)] = true
			}
		}
	}
	if len(found) < 500 {
		t.Fatalf("only %d types were found", len(found))
	}
	for _, name := range slices.SortedFunc(maps.Keys(found), func(a, b *types.TypeName) int { return strings.Compare(found[a], found[b]) }) {
		if !isInternal(name.Pkg().Path()) || !name.Exported() {
			continue
		}
		if !aliased[name] {
			t.Errorf("%s exposes %s, which other modules cannot name; add an alias to the public package", found[name], name.Type())
		}
		for _, o := range exported(name.Pkg()) {
			if c, ok := o.(*types.Const); ok && c.Type() == name.Type() && !constants[constantKey(c)] {
				t.Errorf("%s exposes %s, but no public package declares its constant %s", found[name], name.Type(), c.Name())
			}
		}
	}
}

func isInternal(path string) bool { return strings.Contains(path+"/", "/internal/") }

func constantKey(c *types.Const) string {
	return types.Unalias(c.Type()).String() + " " + c.Val().ExactString()
}

// exposure maps each of Andon's types that a public package exposes to one declaration that exposes it.
type exposure map[*types.TypeName]string

// visit records the types that a program can reach from a value of type t, through exported fields and methods.
func (e exposure) visit(t types.Type, from string) {
	switch t := types.Unalias(t).(type) {
	case *types.Named:
		for arg := range t.TypeArgs().Types() {
			e.visit(arg, from)
		}
		name := t.Obj()
		if name.Pkg() == nil || !isOwn(name.Pkg().Path()) || e[name] != "" {
			return
		}
		e[name] = from
		from = name.Pkg().Name() + "." + name.Name()
		e.visit(t.Underlying(), from)
		for m := range t.Methods() {
			if m.Exported() {
				e.visit(m.Type(), from+"."+m.Name())
			}
		}
	case *types.Struct:
		for f := range t.Fields() {
			if f.Exported() || f.Embedded() {
				e.visit(f.Type(), from+"."+f.Name())
			}
		}
	case *types.Interface:
		for m := range t.Methods() {
			if m.Exported() {
				e.visit(m.Type(), from+"."+m.Name())
			}
		}
	case *types.Signature:
		e.visit(t.Params(), from)
		e.visit(t.Results(), from)
	case *types.Tuple:
		for v := range t.Variables() {
			e.visit(v.Type(), from)
		}
	case *types.Map:
		e.visit(t.Key(), from)
		e.visit(t.Elem(), from)
	case interface{ Elem() types.Type }: // a pointer, slice, array or channel
		e.visit(t.Elem(), from)
	}
}
