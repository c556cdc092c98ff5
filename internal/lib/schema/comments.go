package schema

import (
	"go/ast"
	"go/parser"
	"go/token"
	"reflect"
	"strings"
)

// Text describes a type.
type Text struct {
	Name   string         // name in the document; "": the Go name
	Text   string         // description of the type
	As     map[string]any // its schema, if it does not follow from the fields
	Fields map[string]Field
}

// Field describes a member of a type.
type Field struct {
	Text string
	One  []string // the allowed values
}

func (t *Text) field(name string) Field {
	if t == nil {
		return Field{}
	}
	return t.Fields[name]
}

func (f *Field) complete(v map[string]any) {
	if f.One != nil {
		allow(v, f.One)
	}
	if f.Text != "" {
		v["description"] = f.Text
	}
}

// ReadComments adds the descriptions of the types in a Go file to texts, from their comments.
// Descriptions that texts already has stay. The file must be valid.
func ReadComments(texts map[string]*Text, source string) {
	file, err := parser.ParseFile(token.NewFileSet(), "", source, parser.ParseComments|parser.SkipObjectResolution)
	if err != nil {
		panic("schema: " + err.Error())
	}
	for _, d := range file.Decls {
		types, ok := d.(*ast.GenDecl)
		if !ok || types.Tok != token.TYPE {
			continue
		}
		for _, s := range types.Specs {
			spec := s.(*ast.TypeSpec)
			st, ok := spec.Type.(*ast.StructType)
			if !ok {
				continue
			}
			name := file.Name.Name + "." + spec.Name.Name
			if texts[name] == nil {
				texts[name] = &Text{Fields: map[string]Field{}}
			}
			t := texts[name]
			if doc := spec.Doc; t.Text == "" {
				if doc == nil {
					doc = types.Doc
				}
				t.Text = prose(doc)
			}
			t.readFields(st)
		}
	}
}

func (t *Text) readFields(st *ast.StructType) {
	for _, f := range st.Fields.List {
		if f.Tag == nil {
			continue
		}
		name, _, _ := strings.Cut(reflect.StructTag(strings.Trim(f.Tag.Value, "`")).Get("json"), ",")
		if said := t.Fields[name]; said.Text == "" {
			said.Text = strings.TrimSpace(prose(f.Doc) + " " + prose(f.Comment))
			t.Fields[name] = said
		}
	}
}

func prose(c *ast.CommentGroup) string { return strings.Join(strings.Fields(c.Text()), " ") }
