package control

import (
	"testing"

	"andon/api"
	"andon/authority"
	"andon/internal/lib/testx/bubble"
	"andon/plan"
)

// TestAnAdministratorsTokenForLess checks that an administrator can give a token the role
// of a responder, and that the token can do no more than that role and no more than its
// owner.
func TestAnAdministratorsTokenForLess(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		ann := w.token
		var v api.Token
		w.ok(201, "POST", "/tokens", `{"name":"pager","roles":["responder"],"scopes":["correction.*","key.create","authority.read"],"expires_in":"30d"}`, &v)
		w.bad(422, "invalid_field", "POST", "/tokens", `{"name":"x","roles":["approver"],"scopes":["correction.*"],"expires_in":"30d"}`)
		w.token = v.Token
		w.create(stopLarge)
		w.bad(403, "forbidden", "POST", "/keys", `{"org":"acme"}`)
		w.bad(403, "not_authorised", "POST", "/corrections/c-1/lift", `{"reason":"r"}`)
		w.restart()
		w.create(stopLarge)
		w.token = ann
		w.rules([]authority.Rule{{Name: "on call", Acts: []authority.Act{authority.Tighten}, Roles: []authority.Role{authority.Responder}}, house[4]}, func(p *plan.Plan) {})
		w.token = v.Token
		w.bad(403, "not_authorised", "POST", "/corrections", stopLarge) // neither may ann
		var a api.AuthorityAnswer
		w.ok(200, "POST", "/authority/ask", `{"act":"tighten","kind":"stop"}`, &a)
		if a.You {
			t.Errorf("%s", jsonText(a))
		}
	})
}
