package notice

import (
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"text/template"
	"text/template/parse"

	"andon/internal/lib/words"
)

// Fields is what a template can read. A field that is not known is empty. None but Title can hold
// text that a caller or a model wrote.
type Fields struct {
	Model       List   // the models
	What        List   // what is restricted, in the reader's words
	Changes     List   // in an update, what has changed that What does not show, such as a restriction that has ended
	Since       string // when that began, or will begin
	Until       string // when it ends by itself; in a last message, when it ended
	Instead     List   // the models that answer instead
	Differences string // how they differ
	Reason      string // the public reason
	NextUpdate  string // when the next message is promised
	Page        string // address of a page with the details
	Appeal      string // address for appeals
	You         string // the recipient's name
	Incident    string // id of the incident, or of the correction if it has none
	Exercise    bool
	WhatChanged List // what an operator announced with a lift or a restoration, such as a new version

	// These describe the incident. Only staff, authorities, peers and partners get them.
	Title    string
	Severity string
	Harms    List // the known and suspected harms
}

// List is a field with several values. A template prints it as a whole, or ranges over it.
type List []string

func (l List) String() string { return strings.Join(l, ", ") }

// FieldNames lists the fields of a template.
var FieldNames = func() (out []string) {
	for _, f := range reflect.VisibleFields(reflect.TypeFor[Fields]()) {
		out = append(out, f.Name)
	}
	return out
}()

// Without returns the fields with the named ones empty. It ignores unknown names.
func (f Fields) Without(names ...string) Fields {
	for _, name := range names {
		if v := reflect.ValueOf(&f).Elem().FieldByName(name); v.IsValid() {
			v.SetZero()
		}
	}
	return f
}

// sample has a value in every field.
var sample = Fields{Model: List{"a"}, What: List{"b", "c"}, Since: "d", Until: "e", Instead: List{"f"}, Differences: "g", Reason: "h", NextUpdate: "i",
	Page: "j", Appeal: "k", You: "l", Incident: "m", Exercise: true, Changes: List{"n"}, WhatChanged: List{"o"},
	Title: "p", Severity: "q", Harms: List{"r"}}

// TemplateError is a fault of a template.
type TemplateError struct {
	Line    int // in the template, from 1
	Detail  string
	Unknown string // the name of an unknown field, if that is the fault
}

func (e *TemplateError) Error() string { return fmt.Sprintf("line %d: %s", e.Line, e.Detail) }

// CheckTemplate returns the first fault of a template, or nil. It also runs the template with
// every field known, and with none.
func CheckTemplate(text string) *TemplateError {
	for _, f := range []Fields{sample, {}} {
		if _, err := render(text, &f); err != nil {
			return err
		}
	}
	return nil
}

// Render runs a template. Empty lines are reduced to one. The error is a *TemplateError.
func Render(text string, f *Fields) (string, error) {
	out, err := render(text, f)
	if err != nil {
		return "", err
	}
	return out, nil
}

var (
	emptyLines = regexp.MustCompile(`\n\s*\n`)
	errorLine  = regexp.MustCompile(`(?s)^template: notice:(\d+):(?:\d+:)? (.*)$`)
)

func render(text string, f *Fields) (string, *TemplateError) {
	t, err := template.New("notice").Parse(text)
	if err != nil {
		return "", located(err)
	}
	if len(t.Templates()) > 1 {
		return "", &TemplateError{Line: 1, Detail: "a notice template cannot use define or block"}
	}
	if t.Tree == nil {
		return "", nil
	}
	if fault := (scope{text: text}).walk(t.Root); fault != nil {
		return "", fault
	}
	var b strings.Builder
	if err := t.Execute(&b, f); err != nil {
		return "", located(err)
	}
	return strings.TrimSpace(emptyLines.ReplaceAllString(b.String(), "\n\n")), nil
}

func located(err error) *TemplateError {
	m := errorLine.FindStringSubmatch(err.Error())
	if m == nil {
		return &TemplateError{Line: 1, Detail: err.Error()}
	}
	line, _ := strconv.Atoi(m[1]) // the pattern has only digits there
	return &TemplateError{Line: line, Detail: m[2]}
}

// scope is a place in a template.
type scope struct {
	text    string
	inside  bool // of with or range, where the dot is a field's value
	ranging bool
}

func (s scope) fault(n parse.Node, detail string) *TemplateError {
	return &TemplateError{Line: 1 + strings.Count(s.text[:n.Position()], "\n"), Detail: detail}
}

// walk checks all branches, including those that the samples do not reach.
func (s scope) walk(node parse.Node) *TemplateError {
	switch n := node.(type) {
	case *parse.TextNode, *parse.CommentNode:
		return nil
	case *parse.ListNode:
		for i := 0; n != nil && i < len(n.Nodes); i++ {
			if fault := s.walk(n.Nodes[i]); fault != nil {
				return fault
			}
		}
		return nil
	case *parse.ActionNode:
		return s.value(n.Pipe)
	case *parse.IfNode:
		return s.branch(&n.BranchNode, s)
	case *parse.WithNode:
		return s.branch(&n.BranchNode, scope{s.text, true, s.ranging})
	case *parse.RangeNode:
		if s.ranging {
			return s.fault(n, "a notice template cannot nest one range inside another")
		}
		return s.branch(&n.BranchNode, scope{s.text, true, true})
	}
	return s.fault(node, "a notice template can use only fields, if, with and range")
}

func (s scope) branch(n *parse.BranchNode, body scope) *TemplateError {
	if fault := s.value(n.Pipe); fault != nil {
		return fault
	}
	if fault := body.walk(n.List); fault != nil {
		return fault
	}
	return s.walk(n.ElseList)
}

// value checks that a pipeline is one field, or the dot.
func (s scope) value(p *parse.PipeNode) *TemplateError {
	const oneField = "write one field, such as {{.Model}}, because notice templates cannot use function calls, pipes, constants or variables"
	if len(p.Decl) > 0 || len(p.Cmds) != 1 || len(p.Cmds[0].Args) != 1 {
		return s.fault(p, oneField)
	}
	var path []string
	switch n := p.Cmds[0].Args[0].(type) {
	case *parse.DotNode:
		if s.inside {
			return nil
		}
	case *parse.VariableNode:
		path = n.Ident[1:]
	case *parse.FieldNode:
		if path = n.Ident; s.inside && slices.Contains(FieldNames, path[0]) {
			return s.fault(p, "inside a with or range block, write the field as $."+path[0])
		}
	}
	switch name := strings.Join(path, "."); {
	case name == "":
		return s.fault(p, oneField)
	case !slices.Contains(FieldNames, name):
		fault := s.fault(p, words.QuoteInput("."+name)+" is not a field of notice templates")
		fault.Unknown = name
		return fault
	}
	return nil
}
