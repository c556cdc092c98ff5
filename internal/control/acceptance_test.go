package control

import (
	"strings"
	"testing"

	"andon/api"
	"andon/internal/lib/mention"
	"andon/internal/lib/testx/bubble"
	"andon/plan"
)

func (w *world) readTermsAs(secret string) (policy api.CorrectionPolicy) {
	w.t.Helper()
	w.good(secret, "GET", "/correction-policy", "", &policy)
	return policy
}

func TestTerms_Acceptance(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const path, rule = "/correction-policy/accept", "ANDON-PLAN-903"
		accept := func(version string) string { return `{"version":"` + version + `"}` }
		w := newWorld(t, nil)
		globex, acme := w.secretOf(`{"org":"globex"}`), w.secretOf(`{"org":"acme"}`)
		w.fails("no_plan", globex, "POST", path, accept("1"))
		w.rules(house, nil)
		first, standard := w.readTermsAs(globex).TermsVersion, w.readTermsAs(acme).TermsVersion
		if first == standard || w.readinessFinding(rule, "org/globex") == nil {
			t.Fatalf("want two versions and a warning, got %q and %q", first, standard)
		}
		w.fails("terms_changed", globex, "POST", path, accept(standard))
		w.fails("invalid_field", globex, "POST", path, accept(""))
		w.fails("unknown_caller", w.token, "POST", path, accept(first))
		for range 2 {
			w.good(globex, "POST", path, accept(first), nil)
		}
		w.good(acme, "POST", path, accept(standard), nil)
		w.restart()
		if entries := w.entriesOf("terms."); len(entries) != 2 || w.readinessFinding(rule, "org/globex") != nil {
			t.Fatalf("want one entry for each customer and no warning, got %q", entries)
		}

		w.applyPlan(examplePlan(t, func(p *plan.Plan) {
			p.Authority, p.Limits = house, nil
			p.Terms[0].Default = plan.Forbidden
		}), 1)
		w.fails("terms_changed", globex, "POST", path, accept(first))
		var list api.CustomerTermsList
		w.ok(200, "GET", "/customer-terms", "", &list)
		if c := list.Customers; len(c) != 2 || c[0].State != api.TermsAccepted || c[1].State != api.TermsOutdated || w.readinessFinding(rule, "org/globex") == nil {
			t.Errorf("only globex should have to accept again: %s", jsonText(list))
		}
		second := w.readTermsAs(globex).TermsVersion
		w.ok(200, "DELETE", "/keys/k-1", "", nil)
		w.fails("unknown_caller", globex, "POST", path, accept(second))
		w.bad(404, "not_found", "GET", "/customer-terms/policy?org=globx", "")
	})
}

func TestTerms_Draft(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		w.rules(house, func(p *plan.Plan) {
			p.Terms[0].Name, p.Terms[0].Orgs = "initech-and-others", []string{"globex", "initech"}
			p.Terms[0].Clauses[0].Section = "7 | <b>x</b> [y](https://z.example)"
			p.Dependants[0].Orgs = []string{"globex", "initech"}
		})
		policy := w.readTermsAs(w.secretOf(`{"org":"globex"}`))
		for _, want := range []string{"not legal advice", "and globex (the", "Permitted with advance notice of at least", "is sim-small.", "## 5. Appeal",
			`| 7 \| \<b\>x\</b\> \[y\](https\://z.example) |`} {
			if !strings.Contains(policy.Draft, want) {
				t.Errorf("the draft lacks %q:\n%s", want, policy.Draft)
			}
		}
		if found := mention.FindInternal(policy.Draft, "initech", "ann"); len(found) > 0 {
			t.Errorf("the draft names %q", found)
		}
		if strings.Contains(policy.Draft, "\n|  |") || strings.Count(policy.Draft, "\n| ") != len(policy.Kinds)+1 {
			t.Errorf("want a named row for each kind of correction:\n%s", policy.Draft)
		}
		var standard api.CorrectionPolicy
		w.anyone("GET", "/correction-policy", "", &standard)
		if standard.Draft == "" || strings.Contains(jsonText(standard), "globex") {
			t.Errorf("the standard terms are missing, or name a customer:\n%s", standard.Draft)
		}
	})
}
