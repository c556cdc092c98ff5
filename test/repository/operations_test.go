package repository

import (
	"go/ast"
	"go/constant"
	"go/types"
	"slices"
	"strconv"
	"strings"
	"testing"

	"andon/internal/ops"
)

const opsFolder = "internal/ops"

// otherAPIs are the packages that name another product's API, whose paths begin like Andon's.
var otherAPIs = map[string]string{
	"internal/app/setup":                        "OpenRouter",
	"internal/domain/execution/actuator/driver": "Kubernetes",
}

// pathArguments has the functions of api/client that take a path, with the position of that argument.
var pathArguments = map[string]int{"Call": 3, "Do": 2, "Send": 2, "Pages": 1}

func TestOperations_NoPathIsSpelledOutsideOps(t *testing.T) {
	t.Parallel()
	for dir, p := range typedPackages(t) {
		if dir == opsFolder || dir == "api/client" {
			continue
		}
		for _, file := range p.files {
			ast.Inspect(file, func(node ast.Node) bool {
				switch node := node.(type) {
				case *ast.BasicLit:
					if strings.Contains(node.Value, ops.Prefix) && otherAPIs[dir] == "" {
						t.Errorf("%s: take this path from the operation in %s", fset.Position(node.Pos()), opsFolder)
					}
				case *ast.CallExpr:
					if passesOwnPath(p.info, node) {
						t.Errorf("%s: call the API with a request from %s, not with a path", fset.Position(node.Pos()), opsFolder)
					}
				}
				return true
			})
		}
	}
}

// passesOwnPath reports whether a call gives api/client a path that does not come from ops.Message.Target.
func passesOwnPath(info *types.Info, call *ast.CallExpr) bool {
	position, takesPath := pathArguments[findName(info, call.Fun, "api/client")]
	if !takesPath {
		return false
	}
	source, isCall := call.Args[position].(*ast.CallExpr)
	return !isCall || findName(info, source.Fun, opsFolder) != "Target"
}

// findName returns the name that an expression has in one of Andon's packages, or "" if it is declared elsewhere.
func findName(info *types.Info, expr ast.Expr, dir string) string {
	switch expr := expr.(type) {
	case *ast.IndexExpr:
		return findName(info, expr.X, dir)
	case *ast.SelectorExpr:
		object := info.Uses[expr.Sel]
		if object != nil && object.Pkg() != nil && object.Pkg().Path() == "andon/"+dir {
			return object.Name()
		}
	}
	return ""
}

// The compiler checks the bodies of a request. This test checks its parameters, wherever it names the operation.
func TestOperations_RequestsMatchTheirParameters(t *testing.T) {
	t.Parallel()
	specs := readDeclarations(t)
	checked := 0
	for _, p := range typedPackages(t) {
		reader := requestReader{p.info, specs}
		for _, file := range p.files {
			ast.Inspect(file, func(node ast.Node) bool {
				call, ok := node.(*ast.CallExpr)
				if !ok {
					return true
				}
				if spec, values := reader.findPathValues(call); spec != nil && !call.Ellipsis.IsValid() {
					checked++
					if want := strings.Count(spec.Route, "{"); len(values) != want {
						t.Errorf("%s: the path of %s needs %d values, not %d", fset.Position(call.Pos()), spec.ID, want, len(values))
					}
				}
				if spec, name := reader.findQueryParameter(call); spec != nil && !acceptsQuery(spec, name) {
					t.Errorf("%s: %s has no query parameter %q", fset.Position(call.Pos()), spec.ID, name)
				}
				return true
			})
		}
	}
	if checked < 300 {
		t.Errorf("only %d requests were found, so the test no longer recognizes them", checked)
	}
}

func acceptsQuery(spec *ops.Spec, name string) bool {
	if name == "wait" && spec.AcceptsWait {
		return true
	}
	return slices.ContainsFunc(spec.Params, func(p ops.Param) bool { return p.In == "query" && p.Name == name })
}

// requestReader finds out which operation an expression refers to.
type requestReader struct {
	info  *types.Info
	specs map[string]*ops.Spec // by the names of their variables
}

// findSpec returns the operation that ops.X or ops.X.Spec names, or nil.
func (r requestReader) findSpec(expr ast.Expr) *ops.Spec {
	name := findName(r.info, expr, opsFolder)
	if name == "Spec" {
		return r.findSpec(expr.(*ast.SelectorExpr).X)
	}
	return r.specs[name]
}

// findPathValues returns the operation whose path a call fills in, and the values.
func (r requestReader) findPathValues(call *ast.CallExpr) (*ops.Spec, []ast.Expr) {
	function, ok := call.Fun.(*ast.SelectorExpr)
	if !ok {
		return nil, nil
	}
	if findName(r.info, function, "internal/control/core") == "SetLocation" {
		return r.findSpec(call.Args[0]), call.Args[1:]
	}
	if findName(r.info, function, "internal/cli/term") == "SendSparse" {
		return r.findSpec(call.Args[0]), call.Args[2:]
	}
	switch findName(r.info, function, opsFolder) {
	case "Call":
		return r.findSpec(call.Args[0]), call.Args[1:]
	case "Send", "SendJSON", "Upload":
		return r.findSpec(call.Args[0]), call.Args[2:]
	case "URL", "RequestLine":
		return r.findSpec(function.X), call.Args
	}
	return nil, nil
}

// findQueryParameter returns the operation to whose request a call adds a query parameter, and that parameter.
func (r requestReader) findQueryParameter(call *ast.CallExpr) (*ops.Spec, string) {
	function := findName(r.info, call.Fun, opsFolder)
	if function != "With" && function != "WithFlag" {
		return nil, ""
	}
	name := r.info.Types[call.Args[0]].Value
	if name == nil {
		return nil, ""
	}
	return r.findChainStart(call), constant.StringVal(name)
}

// findChainStart returns the operation of a chain such as ops.Call(ops.X).With(…).With(…), or nil.
func (r requestReader) findChainStart(call *ast.CallExpr) *ops.Spec {
	if spec, _ := r.findPathValues(call); spec != nil {
		return spec
	}
	if !strings.HasPrefix(findName(r.info, call.Fun, opsFolder), "With") {
		return nil
	}
	receiver, ok := call.Fun.(*ast.SelectorExpr).X.(*ast.CallExpr)
	if !ok {
		return nil
	}
	return r.findChainStart(receiver)
}

// readDeclarations returns the operations by the names of their variables.
func readDeclarations(t *testing.T) map[string]*ops.Spec {
	t.Helper()
	specs := map[string]*ops.Spec{}
	for _, file := range packages(t)[opsFolder] {
		variable := ""
		ast.Inspect(file, func(node ast.Node) bool {
			switch node := node.(type) {
			case *ast.FuncDecl:
				return false
			case *ast.ValueSpec:
				variable = node.Names[0].Name
			case *ast.KeyValueExpr:
				if types.ExprString(node.Key) == "ID" {
					id, _ := strconv.Unquote(types.ExprString(node.Value))
					specs[variable] = ops.Find(id)
				}
			}
			return true
		})
	}
	if len(specs) != len(ops.All()) {
		t.Fatalf("the source declares %d operations, but the package has %d", len(specs), len(ops.All()))
	}
	return specs
}
