package control

import (
	"slices"
	"strings"
	"testing"

	"andon/api"
	"andon/authority"
	"andon/correction"
	"andon/internal/control/state"
	"andon/internal/lib/testx/bubble"
	"andon/plan"
)

func TestApprovalRoutes_RefuseBadRequests(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		w.create(stopLarge)
		const reason = `{"reason":"checked"}`
		longest := strings.Repeat("r", api.MaxReason)
		for _, tc := range []struct{ line, body, want string }{
			{"GET /approvals/a-9", "", "not_found"},
			{"POST /approvals/a-9/approve", reason, "not_found"},
			{"POST /approvals/a-9/decline", reason, "not_found"},
			{"POST /approvals/a-9/withdraw", reason, "not_found"},
			{"POST /approvals/a-9/approve", jsonText(api.Approve{Reason: longest + "r"}), "invalid_field reason"},
			{"POST /approvals/a-9/decline", "{}", "invalid_field reason"},
			{"POST /approvals/a-9/withdraw", "{}", "invalid_field reason"},
			{"POST /authority/ask", `{"act":"loosen","kind":"ban"}`, "invalid_field kind"},
			{"POST /authority/ask", `{"act":"loosen","severity":-1}`, "invalid_field severity"},
			{"POST /authority/ask", `{"act":"loosen","severity":4}`, "ok"},
			{"POST /authority/ask", `{"act":"loosen","severity":5}`, "invalid_field severity"},
			{"POST /reviews/v-1", `{"finding":"fine"}`, "invalid_field finding"},
			{"POST /reviews/v-9", jsonText(api.Conclusion{Finding: "justified", Statement: longest}), "not_found"},
			{"POST /reviews/v-1", jsonText(api.Conclusion{Finding: "justified", Statement: longest + "r"}), "invalid_field statement"},
		} {
			w.expectOutcome(api.Short(tc.body), tc.want, nil, tc.line, tc.body)
		}
		p := w.bad(409, "not_independent", "POST", "/reviews/v-1", `{"finding":"justified"}`)
		if !strings.Contains(p.Detail, "No other operator is eligible") {
			t.Errorf("the only operator is told %q", p.Detail)
		}
	})
}

func TestReviews_NameANarrowedScopeAndRespectTheLimit(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		w.create(stopLarge)
		for _, narrowing := range []string{`"share":1`, `"share":0.5`, `"except":{"orgs":["acme"]}`} {
			w.create(strings.Replace(stopLarge, "{", "{"+narrowing+",", 1))
		}
		var list api.ReviewList
		w.ok(200, "GET", "/reviews?limit=3", "", &list)
		var narrowed []bool
		for _, review := range list.Reviews {
			narrowed = append(narrowed, strings.Contains(review.Says, "current scope"))
		}
		if !slices.Equal(narrowed, []bool{true, true, false}) {
			t.Errorf("got %+v", list.Reviews)
		}
	})
}

func TestAskAuthority_NamesActiveOperatorsAndReachedLimits(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		ask := func(act authority.Act, kind string) (answer api.AuthorityAnswer) {
			t.Helper()
			w.ok(200, "POST", "/authority/ask", jsonText(api.AuthorityQuestion{Act: act, Kind: kind}), &answer)
			return answer
		}
		w.ok(201, "POST", "/operators", `{"name":"removed","role":"commander"}`, nil)
		w.ok(200, "DELETE", "/operators/removed", "", nil)
		for i := range state.MaxNamed {
			w.ok(201, "POST", "/operators", jsonText(api.NewOperator{Name: strings.Repeat("c", i+1), Role: "commander"}), nil)
		}
		if got := ask(authority.Loosen, ""); len(got.People) != state.MaxNamed || slices.Contains(got.People, "removed") {
			t.Errorf("got the operators %q", got.People)
		}

		w.rules(house, func(p *plan.Plan) {
			p.Limits = []authority.Limit{{Name: "one", Count: 1, Per: anHour}}
			p.UndoAlone = anHour / 12
		})
		w.create(stopLarge)
		for _, tc := range []struct {
			act       authority.Act
			kind      string
			allowed   bool
			undoAlone correction.Duration
		}{
			{authority.Tighten, "access", false, 0},
			{authority.Instruct, "capability", false, 0},
			{authority.Tighten, authority.KindActuator, true, 0},
			{authority.Loosen, "access", true, anHour / 12},
		} {
			if got := ask(tc.act, tc.kind); got.You != tc.allowed || got.UndoAlone != tc.undoAlone {
				t.Errorf("%+v: got %+v", tc, got)
			}
		}
	})
}

func TestApprovals_HiddenRequestLooksLikeNoneEvenAfterItsEnd(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		tokens := w.rules(house, nil)
		insider := tokens["com"]
		outsider := tokens["co2"]
		marking := `{"need_to_know":{"operators":["` + w.operatorOf(insider) + `"]}}`
		w.good(insider, "POST", "/incidents", `{"title":"leak","marking":`+marking+`}`, nil)
		w.good(insider, "POST", "/corrections", strings.Replace(stopLarge, "{", `{"incident":"i-1",`, 1), nil)
		w.good(insider, "POST", "/decisions", asking(`,"incident":"i-1"`, liftIt), nil)
		hidden := w.asked(insider, "/decisions/d-1/decide", `{"option":2,"rationale":"fixed"}`).ID
		w.good(insider, "POST", "/approvals/"+hidden+"/withdraw", `{"reason":"too early"}`, nil)
		for _, verb := range []string{"approve", "decline", "withdraw"} {
			w.fails("not_found", outsider, "POST", "/approvals/"+hidden+"/"+verb, `{"reason":"checked"}`)
		}

		// Everyone sees that a lift is requested, but not for which incident.
		lift := w.asked(insider, "/corrections/c-1/lift", `{"reason":"fixed"}`).ID
		for token, want := range map[string][]string{insider: {"i-1"}, outsider: nil} {
			var request api.PendingAct
			w.good(token, "GET", "/approvals/"+lift, "", &request)
			if !slices.Equal(request.Incidents, want) {
				t.Errorf("got the incidents %q, want %q", request.Incidents, want)
			}
		}
	})
}
