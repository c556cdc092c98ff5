package repository

import (
	"go/ast"
	"go/constant"
	"go/token"
	"go/types"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// messageFields are the names of the string fields and methods that hold text for people.
var messageFields = []string{
	"Again", "Details", "Detail", "Do", "Effect", "Error", "Hint", "How", "Message", "NextCommand", "NextStep", "Note",
	"Or", "Reason", "Says", "Summary", "Text", "Trouble", "Undo", "Usage", "Warning", "Whom", "Why",
}

// foreignTextFolders have the packages whose fields hold the texts of providers, models and agents.
var foreignTextFolders = []string{"internal/wire", "internal/sim", "internal/app/demo"}

// searchFunctions are the functions of packages strings and bytes that look for their second argument in their first.
var searchFunctions = []string{
	"Contains", "Count", "Cut", "CutPrefix", "CutSuffix", "HasPrefix", "HasSuffix", "Index", "LastIndex",
	"Replace", "ReplaceAll", "Split", "SplitN", "SplitSeq", "TrimPrefix", "TrimSuffix",
}

// phrase matches a word next to a space, which sets prose apart from paths, prefixes of IDs and separators.
var phrase = regexp.MustCompile(`\pL{2}[,:;.]? | \pL{2}`)

// messageSearch is a place where code depends on the wording of a message.
type messageSearch struct {
	owner    string // the file, and the function or variable in it: "api/problem.go fromField"
	position token.Position
	code     string
}

// findMessageSearches returns the places in a package that search, cut or compare a message. Files named
// legacy*.go are left out, because they read text that earlier releases stored or send.
func findMessageSearches(dir string, p typedPackage) (found []messageSearch) {
	for _, file := range p.files {
		name := filepath.Base(fset.Position(file.Pos()).Filename)
		if strings.HasPrefix(name, "legacy") {
			continue
		}
		for _, decl := range file.Decls {
			scan := messageScanner{info: p.info, variables: map[types.Object]bool{}, rejoined: map[ast.Expr]bool{}}
			owner := ""
			add := func(e ast.Expr) {
				found = append(found, messageSearch{dir + "/" + name + " " + owner, fset.Position(e.Pos()), types.ExprString(e)})
			}
			ast.Inspect(decl, func(n ast.Node) bool {
				switch n := n.(type) {
				case *ast.FuncDecl:
					owner = n.Name.Name
				case *ast.ValueSpec:
					if _, global := decl.(*ast.GenDecl); global {
						owner = n.Names[0].Name
					}
				case *ast.AssignStmt:
					scan.trackAssignment(n)
				case *ast.SwitchStmt:
					if scan.switchesOnWording(n) {
						add(n.Tag)
					}
				case ast.Expr:
					if scan.dependsOnWording(n) {
						add(n)
					}
				}
				return true
			})
		}
	}
	return found
}

// messageScanner examines one declaration.
type messageScanner struct {
	info      *types.Info
	variables map[types.Object]bool // the local variables to which a message was assigned
	rejoined  map[ast.Expr]bool     // the first arguments of strings.Join
}

func (s *messageScanner) trackAssignment(a *ast.AssignStmt) {
	for i, left := range a.Lhs {
		if name, ok := left.(*ast.Ident); ok && len(a.Lhs) == len(a.Rhs) && s.isMessage(a.Rhs[i]) {
			s.variables[s.info.ObjectOf(name)] = true
		}
	}
}

// dependsOnWording reports whether an expression gives another result after a message is reworded.
func (s *messageScanner) dependsOnWording(e ast.Expr) bool {
	switch e := e.(type) {
	case *ast.BinaryExpr:
		return (e.Op == token.EQL || e.Op == token.NEQ) && (s.comparesWording(e.X, e.Y) || s.comparesWording(e.Y, e.X))
	case *ast.CallExpr:
		pkg, name := s.callee(e)
		switch {
		case pkg == "regexp":
			return slices.ContainsFunc(e.Args, s.isMessage)
		case pkg != "strings" && pkg != "bytes":
			return false
		case name == "Join": // of Fields, it only collapses white space
			s.rejoined[e.Args[0]] = true
		case name == "Fields" || name == "FieldsSeq":
			return s.isMessage(e.Args[0]) && !s.rejoined[e]
		case slices.Contains(searchFunctions, name) && len(e.Args) > 1: // with one argument, it is a method of a Replacer
			return s.isMessage(e.Args[0]) && !s.isLayout(name, e.Args[1])
		}
	}
	return false
}

// comparesWording reports whether a message is compared with a phrase.
func (s *messageScanner) comparesWording(text, with ast.Expr) bool {
	return s.isMessage(text) && s.isPhrase(with)
}

func (s *messageScanner) switchesOnWording(statement *ast.SwitchStmt) bool {
	hasPhrase := func(clause ast.Stmt) bool { return slices.ContainsFunc(clause.(*ast.CaseClause).List, s.isPhrase) }
	return statement.Tag != nil && s.isMessage(statement.Tag) && slices.ContainsFunc(statement.Body.List, hasPhrase)
}

func (s *messageScanner) isPhrase(e ast.Expr) bool { return phrase.MatchString(s.constantText(e)) }

// isLayout reports whether a search only arranges text: it handles line breaks, spells a code with spaces, or trims
// punctuation at one end.
func (s *messageScanner) isLayout(function string, needle ast.Expr) bool {
	if s.info.Types[needle].Value == nil {
		return false
	}
	text := s.constantText(needle)
	return strings.Trim(text, "\r\n") == "" || function == "ReplaceAll" && text == "_" ||
		strings.HasPrefix(function, "Trim") && strings.Trim(text, " .,:;") == ""
}

// isMessage reports whether an expression is a message, or is built from one.
func (s *messageScanner) isMessage(e ast.Expr) bool {
	if !types.Identical(s.info.TypeOf(e), types.Typ[types.String]) {
		return false
	}
	switch e := ast.Unparen(e).(type) {
	case *ast.Ident:
		return s.variables[s.info.ObjectOf(e)]
	case *ast.SelectorExpr:
		return s.info.Selections[e] != nil && s.isMessageMember(e)
	case *ast.BinaryExpr:
		return s.isMessage(e.X) || s.isMessage(e.Y)
	case *ast.SliceExpr:
		return s.isMessage(e.X)
	case *ast.CallExpr:
		pkg, _ := s.callee(e)
		if pkg == "strings" || pkg == "cmp" || pkg == "fmt" {
			return slices.ContainsFunc(e.Args, s.isMessage)
		}
		method, isSelector := e.Fun.(*ast.SelectorExpr)
		return isSelector && s.isMessageMember(method)
	}
	return false
}

// isMessageMember reports whether a field or a method holds a text that Andon may have written for people.
func (s *messageScanner) isMessageMember(member *ast.SelectorExpr) bool {
	if !slices.Contains(messageFields, member.Sel.Name) {
		return false
	}
	owner := s.info.Uses[member.Sel].Pkg()
	return owner == nil || !isUnder(strings.TrimPrefix(owner.Path(), "andon/"), foreignTextFolders...)
}

// callee returns the package and the name of the function or method that a selector calls.
func (s *messageScanner) callee(call *ast.CallExpr) (pkg, name string) {
	selector, ok := call.Fun.(*ast.SelectorExpr)
	if !ok {
		return "", ""
	}
	if object := s.info.Uses[selector.Sel]; object != nil && object.Pkg() != nil {
		pkg = object.Pkg().Path()
	}
	return pkg, selector.Sel.Name
}

// constantText returns the constant parts of a concatenation.
func (s *messageScanner) constantText(e ast.Expr) string {
	if value := s.info.Types[e].Value; value != nil && value.Kind() == constant.String {
		return constant.StringVal(value)
	}
	switch e := ast.Unparen(e).(type) {
	case *ast.BinaryExpr:
		return s.constantText(e.X) + s.constantText(e.Y)
	case *ast.CallExpr:
		if s.info.Types[e.Fun].IsType() { // a conversion, such as []byte("…")
			return s.constantText(e.Args[0])
		}
	}
	return ""
}
