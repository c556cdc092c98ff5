package control

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"andon/api"
	"andon/authority"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/state"
	"andon/internal/lib/golden"
	"andon/internal/lib/testx/bubble"
	"andon/internal/ops"
)

// unread is a request body that must not be read.
type unread struct{ read bool }

func (u *unread) Read([]byte) (int, error) { u.read = true; return 0, errors.New("read too early") }

// TestWhatEachRoleMayDo compares every route with testdata/roles.txt, which people can
// review: the action of each route, and the roles that may take it. Each route
// authenticates the caller before it reads the body.
func TestWhatEachRoleMayDo(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		var got strings.Builder
		got.WriteString("# route · action · roles (an administrator may do everything). Written by make golden\n")
		table := core.Table(w.c.modules)
		slices.SortFunc(table, func(a, b core.Route) int {
			return cmp.Or(cmp.Compare(a.Path(), b.Path()), cmp.Compare(a.Method(), b.Method()))
		})
		for i := range table {
			rt := &table[i]
			if rt.Open {
				fmt.Fprintf(&got, "%s %s · open\n", rt.Method(), rt.Path())
				continue
			}
			if rt.Path() == "/api/v1/whoami" {
				fmt.Fprintf(&got, "%s %s · everybody\n", rt.Method(), rt.Path())
				continue
			}
			// A token without scopes: the refusal names the first action that is needed.
			op := &state.Operator{ID: "op-1", Name: "ann", Roles: authority.All}
			op.Via = &state.Caller{Late: w.c.operators.LatestNow, Cred: state.Credential{ID: "t-1", Kind: entry.KindAPI, Owner: "op-1", By: "op-1"}, Self: op}
			body := &unread{}
			req, err := http.NewRequest(rt.Method(), "http://x"+rt.Path()+"?nonsense=1", body)
			must(t, err)
			p := api.AsProblem(rt.Serve(&core.Call{W: &recorder{header: http.Header{}}, R: req, Op: op}))
			action, _, ok := strings.Cut(strings.TrimPrefix(p.Detail, "The action "), " is outside the scopes")
			if p.Code != "forbidden" || !ok || body.read {
				t.Errorf("%s %s does not ask first who may: %s: %s (body read: %v)", rt.Method(), rt.Path(), p.Code, p.Detail, body.read)
				continue
			}
			roles := ops.FindPermission(action).Roles.String()
			if ops.FindPermission(action).Roles == authority.All {
				roles = "everybody"
			}
			fmt.Fprintf(&got, "%s %s · %s · %s\n", rt.Method(), rt.Path(), action, strings.ReplaceAll(roles, "no role", "-"))
		}
		golden.File(t, "testdata/roles.txt", got.String())
	})
}
