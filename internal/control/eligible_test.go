package control

import (
	"maps"
	"slices"
	"testing"
	"time"

	"andon/api"
	"andon/authority"
	"andon/internal/lib/testx/bubble"
	"andon/plan"
)

// signoffRules let auditors approve and ratify, although no auditor may use the route that ratifies.
func signoffRules(approvals int) []authority.Rule {
	roles := []authority.Role{authority.Commander, authority.Administrator}
	approvers := []authority.Role{authority.Commander, authority.Approver, authority.Auditor}
	return []authority.Rule{
		{Name: "both", Acts: []authority.Act{authority.Tighten, authority.Loosen}, Roles: roles, Approvals: approvals, Approvers: approvers, Within: anHour},
		{Name: "plan", Acts: []authority.Act{authority.ApplyPlan}, Roles: []authority.Role{authority.Administrator}},
	}
}

// signoffWorld has a hard stop c-1 by com with its review v-1, and com's request a-1 to lift it. None of
// them can get enough approvals. tokens has a caller for each reason to refuse an operator.
func signoffWorld(t *testing.T) (w *world, tokens map[string]string) {
	w = clocked(t)
	tokens = w.rules(signoffRules(6), func(p *plan.Plan) {
		p.Teams = append(p.Teams, plan.Team{Name: "others", Members: []string{"ap1", "ap2", "ap3"}, Roles: []authority.Role{authority.Approver}})
	})
	var unenrolled api.NamedOperator
	w.good(w.token, "POST", "/operators", `{"name":"new","role":"approver"}`, &unenrolled)
	tokens["new"] = unenrolled.Token
	const scopes = `"approval.read","correction.read","review.read","point.read"`
	var narrow, foreign struct {
		Token string `json:"token"`
	}
	w.good(tokens["ap2"], "POST", "/tokens", `{"name":"narrow","roles":["approver"],"expires_in":"1d","scopes":[`+scopes+`]}`, &narrow)
	w.good(w.token, "POST", "/tokens", `{"name":"foreign","roles":["approver"],"expires_in":"1d","operator":"`+w.operatorID("ap3")+
		`","scopes":[`+scopes+`,"approval.give","correction.ratify","review.conclude"]}`, &foreign)
	tokens["ap2 with few scopes"], tokens["ap3 with a token by ann"] = narrow.Token, foreign.Token

	w.good(tokens["com"], "POST", "/corrections", stopLarge, nil)
	w.asked(tokens["com"], "/corrections/c-1/lift", `{"reason":"fixed"}`)
	w.clock.advance(time.Minute)
	tokens["late"] = w.member("late", "approver")
	w.good(w.token, "POST", "/operators/"+w.operatorID("res")+"/roles", `{"roles":["approver"],"reason":"promoted"}`, nil)
	return w, tokens
}

// offers reports whether the overview tells a caller that an item is theirs.
func (w *world) offers(token, kind, id string) bool {
	var o api.Overview
	w.good(token, "GET", "/overview", "", &o)
	return slices.ContainsFunc(o.Waiting, func(x api.WaitingItem) bool { return x.Kind == kind && x.ID == id && x.Yours })
}

func TestEligible_HintsMatchCommands(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		kind, id, command string
		accepted          []string
		// hints returns the operators that the API names, and whether it invites the caller.
		hints func(w *world, token string) (named []string, invited bool)
	}{
		{"approval", "a-1", "/approvals/a-1/approve", []string{"ap1", "ap2", "ap3", "aud", "co2"}, func(w *world, token string) ([]string, bool) {
			var v api.PendingAct
			_, p, _ := w.send(token, "GET", "/approvals/a-1", "", &v)
			return v.CanAnswer, p == nil && v.YourWord == ""
		}},
		{"ratification", "c-1", "/corrections/c-1/ratify", []string{"ap1", "ap2", "ap3", "co2"}, func(w *world, token string) ([]string, bool) {
			var v api.Correction
			w.good(token, "GET", "/corrections/c-1", "", &v)
			return v.Ratification.CanAnswer, v.Ratification.YourWord == ""
		}},
	} {
		t.Run(tc.kind, func(t *testing.T) {
			t.Parallel()
			bubble.Run(t, func(t *testing.T) {
				w, tokens := signoffWorld(t)
				named, _ := tc.hints(w, w.token)
				if slices.Sort(named); !slices.Equal(named, tc.accepted) {
					t.Errorf("the hint names %v, want %v", named, tc.accepted)
				}
				// Callers with a weak token go before their operator. In the second round, all have answered.
				callers := slices.Sorted(maps.Keys(tokens))
				slices.Reverse(callers)
				for round, who := range slices.Concat(callers, callers) {
					want := round < len(callers) && slices.Contains(tc.accepted, who)
					_, invited := tc.hints(w, tokens[who])
					offered := w.offers(tokens[who], tc.kind, tc.id)
					_, p, _ := w.by(tokens[who], "POST", tc.command, `{"reason":"looked"}`)
					if invited != want || offered != want || (p == nil) != want {
						t.Errorf("%s: invited %v, offered %v, refusal %v; eligible: %v", who, invited, offered, p, want)
					}
				}
			})
		})
	}
}

func TestEligible_ReviewHintsMatchCommand(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w, tokens := signoffWorld(t)
		// A review can be concluded only once, so the one who may do it goes last.
		for _, who := range []string{"com", "vie", "new", "late", "ap2 with few scopes", "ap3 with a token by ann", "aud"} {
			var list api.ReviewList
			w.good(tokens[who], "GET", "/reviews", "", &list)
			want, invited := who == "aud", list.Reviews[0].YourWord == ""
			offered := w.offers(tokens[who], "review", "v-1")
			_, p, _ := w.by(tokens[who], "POST", "/reviews/v-1", `{"finding":"justified"}`)
			if invited != want || offered != want || (p == nil) != want {
				t.Errorf("%s: invited %v, offered %v, refusal %v; eligible: %v", who, invited, offered, p, want)
			}
		}
	})
}

func TestEligible_PreviewsNameTheApproversOfTheCommand(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := clocked(t)
		tokens := w.rules(signoffRules(1), nil)
		w.good(w.token, "POST", "/operators", `{"name":"new","role":"approver"}`, nil)
		check := func(act string, previewed, actual []string) {
			var rules api.AuthorityAnswer
			w.good(tokens["com"], "POST", "/authority/ask", `{"act":"`+act+`"}`, &rules)
			if len(actual) == 0 || !slices.Equal(previewed, actual) || !slices.Equal(rules.Others, actual) {
				t.Errorf("%s: the preview names %v, the rules %v, and the command %v", act, previewed, rules.Others, actual)
			}
		}

		var preview api.Preview
		var applied api.Correction
		w.good(tokens["com"], "POST", "/corrections/preview", stopLarge, &preview)
		w.good(tokens["com"], "POST", "/corrections", stopLarge, &applied)
		check("tighten", preview.Command.CanAnswer, applied.Ratification.CanAnswer)

		var lift api.ChangePreview
		w.good(tokens["com"], "POST", "/corrections/c-1/preview", `{"do":"lift"}`, &lift)
		check("loosen", lift.Command.CanAnswer, w.asked(tokens["com"], "/corrections/c-1/lift", `{"reason":"fixed"}`).CanAnswer)
	})
}
