package config

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"andon/internal/gateway/settings"
	"andon/internal/lib/golden"
	"andon/internal/lib/yamlfile"
)

// TestReference_Configuration generates the configuration reference from the introduction in testdata and from the
// configuration types, with their comments and defaults.
func TestReference_Configuration(t *testing.T) {
	intro, err := os.ReadFile("testdata/introduction.txt")
	if err != nil {
		t.Fatal(err)
	}
	p := &page{comments: comments(t, ".", "../../gateway/settings", "../../domain/execution/actuator/driver")}
	p.section("Top level", "", reflect.ValueOf(*Default()))
	p.section("TLS", "", reflect.ValueOf(settings.TLS{}))
	for _, key := range p.missing {
		t.Errorf("%s has no comment, so the configuration reference cannot describe it", key)
	}
	golden.File(t, "../../../docs/reference/configuration.md", string(intro)+p.text.String())
}

// comments returns the comment of each type, and of each field as Type.Field, on one line.
func comments(t *testing.T, dirs ...string) map[string]string {
	t.Helper()
	all := map[string]string{}
	for _, dir := range dirs {
		files, err := filepath.Glob(filepath.Join(dir, "*.go"))
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range files {
			f, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.ParseComments|parser.SkipObjectResolution)
			if err != nil {
				t.Fatal(err)
			}
			ast.Inspect(f, func(n ast.Node) bool {
				d, ok := n.(*ast.GenDecl)
				if !ok || d.Tok != token.TYPE {
					return true
				}
				spec := d.Specs[0].(*ast.TypeSpec)
				all[spec.Name.Name] = oneLine(d.Doc)
				if s, ok := spec.Type.(*ast.StructType); ok {
					for _, field := range s.Fields.List {
						for _, name := range field.Names {
							all[spec.Name.Name+"."+name.Name] = oneLine(field.Doc)
						}
					}
				}
				return false
			})
		}
	}
	return all
}

func oneLine(c *ast.CommentGroup) string { return strings.Join(strings.Fields(c.Text()), " ") }

// page writes the reference: a table for each section of the file.
type page struct {
	comments map[string]string
	text     strings.Builder
	missing  []string
}

// section writes the table of a struct, then those of its sections.
func (p *page) section(title, path string, v reflect.Value) {
	type inner struct {
		path string
		v    reflect.Value
	}
	var below []inner
	fmt.Fprintf(&p.text, "\n## %s\n\n", title)
	if v.Type() == reflect.TypeFor[settings.TLS]() {
		p.text.WriteString("Every listener has its own TLS section. If other machines can reach the listener, you must set `mode`, or `cert` and `key`.\n\n")
	}
	p.text.WriteString("| Setting | Type | Default | Description |\n|---|---|---|---|\n")
	for _, f := range yamlfile.ListFields(v, "yaml") {
		key := f.Name
		at, kind, set := yamlfile.Join(path, key), "", ""
		switch x := f.Value.Interface().(type) {
		case settings.TLS:
			kind = "[section](#tls)"
		case string:
			kind = "string"
		case []string:
			kind = "list of strings"
		case time.Duration:
			kind = "duration"
		case settings.Size:
			kind = "size"
		case int, settings.Amount, settings.Fraction:
			kind = "number"
		case bool:
			kind, set = "Boolean", "`false`"
		case *bool:
			kind, set = "Boolean", "`true`"
		case map[string]string:
			kind = "map of strings"
		case map[string]settings.Amount:
			kind = "map of numbers"
		case RoleMap, map[string][]string:
			kind = "map of lists"
		default:
			kind = "[section](#" + anchor(at) + ")"
			value := reflect.ValueOf(x)
			if value.Kind() == reflect.Slice {
				kind, value = "list of [sections](#"+anchor(at)+")", reflect.Zero(value.Type().Elem())
			}
			below = append(below, inner{at, value})
		}
		if !f.Value.IsZero() && !strings.Contains(kind, "section") {
			set = "`" + fmt.Sprint(shown(at, f.Value)) + "`"
		}
		text := p.comments[f.Owner.Name()+"."+f.GoName]
		if text == "" {
			p.missing = append(p.missing, at)
		}
		fmt.Fprintf(&p.text, "| `%s` | %s | %s | %s |\n", key, kind, set, strings.ReplaceAll(text, "|", `\|`))
	}
	for _, s := range below {
		p.section(s.path, s.path, s.v)
	}
}

// anchor returns the link target of a heading.
func anchor(heading string) string { return strings.ReplaceAll(heading, ".", "") }
