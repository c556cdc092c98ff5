package repository

import (
	"go/ast"
	"go/types"
	"path/filepath"
	"slices"
	"testing"
)

// usesRealSockets lists the files and folders that bypass package netx. Their tests run on the real clock.
var usesRealSockets = []string{
	"internal/lib/netx",
	"internal/lib/testx",

	// These talk to other processes.
	"internal/app/running",
	"internal/lib/clickhouse/clickhousetest",
	"internal/lib/keyring",
	"internal/lib/postgres",

	// These are commands that serve a person or another program.
	"internal/app/demo",
	"internal/app/simsink.go",
	"internal/app/simwitness.go",

	// These download something for a command, or get tokens with a cloud's own library.
	"internal/app/setup",
	"internal/gateway/cloudauth",
}

// directNetworkUses are the names that open or resolve something on the operating system's network.
var directNetworkUses = []string{
	"net.Listen", "net.ListenConfig", "net.Dial", "net.DialTimeout", "net.DefaultResolver", "tls.Listen", "tls.Dial",
	"http.DefaultClient", "http.DefaultTransport", "http.Get", "http.Post",
}

// networkFields has the field without which a value of each type uses the operating system's network.
var networkFields = map[string]string{"http.Transport": "DialContext", "http.Client": "Transport", "egress.Policy": "Network"}

// A real socket in a bubble does not fail. It stops the clock, and the test hangs.
func TestNetwork_ComesFromTheConfiguration(t *testing.T) {
	t.Parallel()
	excused := 0
	for dir, files := range packages(t) {
		for _, f := range files {
			name := dir + "/" + filepath.Base(fset.Position(f.Pos()).Filename)
			for node := range ast.Preorder(f) {
				switch {
				case !isUnder(dir, "internal") || !bypassesNetx(node):
				case isUnder(name, usesRealSockets...):
					excused++
				default:
					t.Errorf("%s uses the system's network directly; use the netx.Network of its configuration", fset.Position(node.Pos()))
				}
			}
		}
	}
	if excused == 0 {
		t.Error("not even package netx seems to use the network, so this test finds nothing")
	}
}

func bypassesNetx(node ast.Node) bool {
	switch node := node.(type) {
	case *ast.SelectorExpr:
		return slices.Contains(directNetworkUses, types.ExprString(node))
	case *ast.CompositeLit:
		if node.Type == nil {
			return false
		}
		field, isNeeded := networkFields[types.ExprString(node.Type)]
		return isNeeded && !slices.ContainsFunc(node.Elts, func(element ast.Expr) bool {
			pair, ok := element.(*ast.KeyValueExpr)
			return ok && types.ExprString(pair.Key) == field
		})
	}
	return false
}
