package app

import (
	"net/http"
	"strconv"
	"strings"
	"testing"

	"andon/api"
	"andon/correction"
	"andon/internal/lib/testx/bubble"
	"andon/plan"
)

// overturned appeals a refused call of a user, and overturns the restriction.
func (in *installation) overturned(user string) (reference string, a api.Appeal) {
	in.t.Helper()
	reference, a = in.sendAppeal(in.callAs(user, 403), "a mistake")
	in.command(in.a.OperatorToken, http.MethodPost, "/appeals/"+a.ID+"/decide", `{"outcome":"overturned","reason":"r"}`, &a)
	return reference, a
}

func (in *installation) pseudonymOf(user string) string {
	in.t.Helper()
	_, a := in.sendAppeal(in.callAs(user, 200), "to learn the pseudonym")
	return a.Call.User
}

func (in *installation) loadUsers(list string, users ...string) string {
	in.t.Helper()
	return in.printed("callers", "lists", "load", list, writeTemp(in.t.(*testing.T), "users.txt", strings.Join(users, "\n")), "--dimension", "users", "--yes", "--reason", "r")
}

func TestARemovalTakesAUserOffAListInEverySpelling(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		const wide = "ｆｒｉｔｚ" // no search finds this spelling; the gateway has refused it
		dora, emil, fritz := in.pseudonymOf("dora"), in.pseudonymOf("emil"), in.pseudonymOf("fritz")
		file := []string{"dora", dora, "DORA", "Emil", "eMIL", emil, wide, "other", "~0000000000000001"}
		in.loadUsers("campaign", file...)
		in.printed("block", "--list", "campaign", "--reason", "r")
		for given, spellings := range map[string][]string{"dora": {"dora", "DORA"}, emil: {"emil", "Emil", "eMIL"}, fritz: {"fritz", wide}} {
			if given == fritz {
				in.callAs(wide, 403)
			}
			in.says(in.printed("callers", "lists", "remove", "campaign", given, "--stay-off", "--reason", "r"), "1 entry removed")
			for _, user := range spellings {
				in.callAs(user, 200)
			}
		}
		in.says(in.printed("callers", "lists", "show", "campaign"), "2 entries")
		in.loadUsers("campaign", file...)
		for _, user := range []string{"DORA", "eMIL", wide} {
			in.callAs(user, 200)
		}
		in.callAs("other", 403)
		in.says(in.printed("callers", "lists", "remove", "campaign", "~0000000000000001", "--reason", "r", "-o", "json"), "still_listed", "andon callers lists remove campaign")
	})
}

func TestOneUserIsTakenOutOfABlockOfSeveral(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t, keepNames)
		admin := in.a.OperatorToken
		in.command(admin, http.MethodPost, "/incidents", `{"title":"misuse","severity":"SEV-3"}`, nil)
		in.printed("block", "user=ann,Ann,bob,cem,dan,eve,"+in.pseudonymOf("ann"), "--incident", "i-1", "--for", "2h", "--reason", "a campaign")
		in.says(in.printed("corrections", "except", "c-1", "user=eve", "--reason", "r"), "--from-scope")
		in.says(in.printed("corrections", "except", "c-1", "user=eve", "--from-scope", "--preview"), "requests are served again for user eve")
		in.callAs("eve", 403)
		var was, next api.Correction
		in.command(admin, http.MethodGet, "/corrections/c-1", "", &was)
		in.printed("corrections", "except", "c-1", "user=EVE", "--from-scope", "--reason", "a namesake")
		in.callAs("eve", 200)
		in.command(admin, http.MethodGet, "/corrections/c-1", "", &next)
		if next.State != "active" || next.Revision != was.Revision+1 || next.Reason != was.Reason || !next.AppliedAt.Equal(was.AppliedAt) || len(next.Scope.Users) != len(was.Scope.Users)-1 {
			t.Errorf("one order has to change its users, and nothing else: %+v", next)
		}
		in.says(in.printed("corrections", "c-1"), "user eve removed from the scope: a namesake")
		in.says(in.printed("ledger", "openc2"), `"users_out":["eve"]`)
		in.printed("corrections", "revert", "--revision", strconv.FormatUint(was.Revision, 10), "--reason", "r")
		in.callAs("eve", 403)
		in.printed("corrections", "except", "c-1", "user=eve", "--from-scope", "--reason", "r")

		ann, a := in.overturned("ann")
		bob, b := in.overturned("bob")
		tokens := in.team(func(p *plan.Plan) { p.Authority = nil }, map[string]string{})
		ask := func(id, body string, want int) {
			t.Helper()
			if status, _, answer := in.do(http.MethodPost, in.a.ControlURL()+"/api/v1/corrections/"+id+"/except", tokens["lead-1"], `{"from_scope":true,"reason":"r","except":`+body+`}`); status != want {
				t.Fatalf("%s: %d, want %d: %s", body, status, want, answer)
			}
		}
		for _, wrong := range []string{`{"users":["nobody"]}`, `{"users":["ann"],"orgs":["acme"]}`, `{}`, `{"users":["ann","bob","cem","dan"]}`} {
			ask("c-1", wrong, 422)
		}
		in.says(in.printed("status", "--all"), "--from-scope")
		ask("c-1", `{"users":["`+a.Call.User+`"]}`, 202)
		ask("c-1", `{"users":["`+b.Call.User+`"]}`, 202)
		ask("c-1", `{"users":["bob"]}`, 409)
		if out := in.printed("status", "--all"); strings.Contains(out, "--from-scope") {
			t.Errorf("what waits is proposed again: %s", out)
		}
		in.callAs("ann", 403)
		in.command(tokens["lead-2"], http.MethodPost, "/approvals/a-1/approve?wait=30s", `{}`, nil)
		in.callAs("Ann", 200)
		in.callAs("bob", 403)
		if strings.Contains(in.standing(ann), "pending") || !strings.Contains(in.standing(bob), "pending") {
			t.Error(in.standing(ann), in.standing(bob))
		}
		in.command(tokens["lead-2"], http.MethodPost, "/approvals/a-2/approve?wait=30s", `{}`, nil)
		for user, want := range map[string]int{"ann": 200, "bob": 200, "cem": 403, "dan": 403} {
			in.callAs(user, want)
		}

		// Together these would leave no user, and a scope without users reaches all.
		ask("c-1", `{"users":["cem"]}`, 202)
		ask("c-1", `{"users":["dan"]}`, 202)
		in.command(tokens["lead-2"], http.MethodPost, "/approvals/a-3/approve?wait=30s", `{}`, nil)
		in.do(http.MethodPost, in.a.ControlURL()+"/api/v1/approvals/a-4/approve?wait=30s", tokens["lead-2"], `{}`)
		for user, want := range map[string]int{"cem": 200, "dan": 403, "other": 200} {
			in.callAs(user, want)
		}
		in.command(admin, http.MethodPost, "/corrections", `{"kind":"access","params":{"mode":"allow_only"},"scope":{"users":["x","y"]},"reason":"r"}`, &next)
		ask(next.ID, `{"users":["x"]}`, 422)
	})
}

func TestAUserWhoLeftTheScopeIsStillReachedByLinks(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		in.command(in.a.OperatorToken, http.MethodPost, "/keys", `{"org":"globex","user":"ann","attributes":["device=d-1"]}`, nil)
		in.command(in.a.OperatorToken, http.MethodPost, "/corrections", `{"kind":"access","params":{"mode":"block","linked":["device"]},"scope":{"users":["ann","bob"]},"reason":"r"}`, nil)
		in.says(in.printed("corrections", "except", "c-1", "key=k-1", "--preview"), "requests are served again for key k-1")
		in.says(in.printed("corrections", "except", "c-1", "user=ann", "--from-scope", "--preview"), "andon corrections links c-1")
		in.says(in.printed("corrections", "except", "c-1", "user=ann", "--from-scope", "--reason", "r", "-o", "json"), "still_refused", "andon corrections links c-1")
	})
}

func TestAnOverturnedAppealIsFollowedUntilItsCallerIsServed(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		admin := in.a.OperatorToken
		for _, list := range []string{"first", "second"} {
			in.loadUsers(list, "dora", "emil", "other")
		}
		in.loadUsers("unrelated", "x", "y")
		in.printed("block", "--list", "first", "--reason", "r")
		reference, a := in.sendAppeal(in.callAs("dora", 403), "a mistake")
		in.printed("block", "--list", "second", "--reason", "r")
		in.printed("block", "--list", "unrelated", "--reason", "r")
		in.command(admin, http.MethodPost, "/appeals/"+a.ID+"/decide", `{"outcome":"overturned","reason":"r"}`, &a)
		if len(a.Remedies) != 2 || a.Remedies[1].List != "second" {
			t.Fatalf("%+v", a.Remedies)
		}
		in.visitor(in.a.control.LocalLink(firstOperator, false)).opens("/appeals").presses("Remove the caller from first")
		in.callAs("dora", 403)
		in.says(in.standing(reference), `"pending":true`)

		in.says(in.loadUsers("third", "Dora", "x"), "warning:", a.ID, "andon callers lists remove third")
		if out := in.loadUsers("third", "Dora", "x", "y"); strings.Contains(out, a.ID) {
			t.Errorf("the list had the user before: %s", out)
		}
		in.says(in.printed("callers", "lists", "add", "unrelated", a.Call.User, "--reason", "r"), a.ID)
		in.printed("callers", "lists", "remove", "unrelated", a.Call.User, "--reason", "r")

		tokens := in.team(func(p *plan.Plan) { p.Authority = nil }, map[string]string{})
		in.says(in.printed("status", "--all"), "andon callers lists remove second")
		in.do(http.MethodPost, in.a.ControlURL()+"/api/v1/lists/second/remove", tokens["lead-1"], `{"entries":["dora"],"reason":"appeal `+a.ID+`"}`)
		if out := in.printed("status", "--all"); strings.Contains(out, "andon callers lists remove") {
			t.Errorf("what waits is proposed again: %s", out)
		}
		in.says(in.printed("callers", "appeals", "show", a.ID), "andon approvals show a-1")
		in.says(in.standing(reference), `"pending":true`)
		in.command(tokens["lead-2"], http.MethodPost, "/approvals/a-1/approve?wait=30s", `{}`, nil)
		if got := in.standing(reference); strings.Contains(got, "pending") {
			t.Error(got)
		}

		_, _, whole := in.do(http.MethodGet, in.a.ControlURL()+"/api/v1/ledger/export", admin, "")
		_, out := offline(t, "ledger", "read", writeTemp(t, "export.jsonl", whole), "--public-key", in.a.cfg.Layout().LedgerKey()+".pub", "--about", a.ID, "-o", "json")
		if in.says(out, "list first had 1 entry removed", "list second had 1 entry removed", "approval.given"); strings.Contains(out, "unrelated") {
			t.Error(out)
		}
	})
}

func TestAListOfRelatedCallersWarnsOfOverturnedAppeals(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		in.printed("block", "user=dora,emil", "--reason", "r")
		_, a := in.overturned("dora")
		in.printed("lift", "c-1", "--reason", "r")
		key := in.d.CallerKey
		call := func(user string) string {
			_, h, _ := in.do(http.MethodPost, in.a.GatewayURL()+"/v1/chat/completions", key,
				`{"model":"sim-small","user":"`+user+`","tools":[{"type":"function","function":{"name":"post_review"}}],"messages":[{"role":"user","content":"hello"}]}`)
			return h.Get("Andon-Request-Id")
		}
		call("dora")
		like := []string{"requests", "related", call("fritz"), "--by", "tools", "--common"}
		in.recorded("model=sim-small", 3)
		in.says(in.printed(append(like, "--make-list", "again", "--reason", "r")...), a.ID, "organization acme", "andon callers lists remove again")

		// The user of that name in another org has not appealed.
		var globex struct {
			Secret string `json:"secret"`
		}
		in.command(in.a.OperatorToken, http.MethodPost, "/keys", `{"org":"globex"}`, &globex)
		key = globex.Secret
		call("dora")
		in.recorded("model=sim-small", 4)
		made := in.printed(append(like, "--org", "globex", "--make-list", "theirs", "--reason", "r")...)
		in.loadUsers("loaded", "fritz")
		in.printed("block", "--list", "loaded", "org=globex", "--reason", "r")
		for _, out := range []string{made, in.printed("callers", "lists", "add", "loaded", "dora", "--reason", "r", "-o", "json")} {
			if strings.Contains(out, a.ID) {
				t.Errorf("a list for globex warns of an appeal in acme: %s", out)
			}
		}
	})
}

func TestTheSubjectOfAnIncidentIsItsListAndNotTheWholeOrg(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		for _, user := range []string{"dora", "emil", "fritz"} {
			in.do(http.MethodPost, in.a.GatewayURL()+"/v1/chat/completions", in.d.CallerKey, `{"model":"sim-small","user":"`+user+`","messages":[{"role":"user","content":"hello"}]}`)
		}
		in.recorded("model=sim-small", 3)
		in.printed("incidents", "create", "a campaign", "--severity", "SEV-4")
		in.loadUsers("campaign", "dora")
		in.printed("block", "--list", "campaign", "org=acme", "--incident", "i-1", "--reason", "r")
		if out := in.printed("requests", "related", "i-1"); strings.Count(out, "(start of the search)") != 1 {
			t.Error(out)
		}

		// After a lift, gateways no longer know whom a block has reached.
		in.printed("block", "user=emil", "org=acme", "--reason", "r")
		in.printed("lift", "c-1", "c-2", "--reason", "r")
		if out := in.printed("requests", "related", "c-2"); strings.Count(out, "(start of the search)") != 1 {
			t.Error(out)
		}
		in.says(in.fetch("/requests?like=c-1"), "not_found", "--correction c-1 --callers")

		// The record has those whom it refused, even if they were served since.
		in.printed("block", "--list", "campaign", "--reason", "r")
		call := func(want int) {
			if status, _, _ := in.do(http.MethodPost, in.a.GatewayURL()+"/v1/chat/completions", in.d.CallerKey, `{"model":"sim-small","user":"dora","messages":[{"role":"user","content":"hello"}]}`); status != want {
				t.Fatalf("%d, want %d", status, want)
			}
		}
		call(403)
		in.printed("lift", "c-3", "--reason", "r")
		call(200)
		in.recorded("model=sim-small", 5)
		if out := in.printed("requests", "related", "c-3"); strings.Count(out, "(start of the search)") != 1 {
			t.Error(out)
		}
	})
}

// An entry of a list matches its name in every org, and an appeal is about one.
func TestARemovalAfterAnAppealSaysWhomItIsAbout(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const others = "in organizations other than acme"
		in := install(t)
		for _, list := range []string{"own", "all"} {
			in.loadUsers(list, "dora", "emil", "other")
		}
		in.printed("block", "--list", "own", "org=acme", "--reason", "r")
		in.printed("block", "--list", "all", "--reason", "r")
		_, a := in.overturned("dora")
		if len(a.Remedies) != 2 {
			t.Fatalf("%+v", a.Remedies)
		}
		for _, r := range a.Remedies {
			if strings.Contains(r.Says, others) != (r.List == "all") {
				t.Errorf("%+v", r)
			}
		}
		in.says(in.printed("callers", "appeals", "show", a.ID), others)
		in.says(in.printed("status", "--all"), others)
		in.visitor(in.a.control.LocalLink(firstOperator, false)).opens("/appeals").reads(others)
		for _, args := range [][2]string{{"own", "dora"}, {"all", "emil"}} {
			if out := in.printed("callers", "lists", "remove", args[0], args[1], "--reason", "r", "-o", "json"); strings.Contains(out, "other_orgs") {
				t.Errorf("%s: %s", args, out)
			}
		}

		tokens := in.team(func(p *plan.Plan) { p.Authority = nil }, map[string]string{})
		_, _, answer := in.do(http.MethodPost, in.a.ControlURL()+"/api/v1/lists/all/remove", tokens["lead-1"], `{"entries":["`+a.Call.User+`"],"reason":"r"}`)
		in.says(answer, "other_orgs")
		in.says(in.printed("approvals", "show", "a-1"), a.Call.User, "appeal "+a.ID+", organization acme, API key "+a.Call.Key, "andon requests", others)
	})
}

func TestAListOfSeveralOrgsHasPairs(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		var globex struct {
			Secret string `json:"secret"`
		}
		in.command(in.a.OperatorToken, http.MethodPost, "/keys", `{"org":"globex"}`, &globex)
		call := func(key string) string {
			_, h, _ := in.do(http.MethodPost, in.a.GatewayURL()+"/v1/chat/completions", key,
				`{"model":"sim-small","user":"dora","tools":[{"type":"function","function":{"name":"post_review"}}],"messages":[{"role":"user","content":"hello"}]}`)
			return h.Get("Andon-Request-Id")
		}
		call(globex.Secret)
		like := call(in.d.CallerKey)
		in.recorded("model=sim-small", 2)
		in.says(in.printed("requests", "related", like, "--by", "tools", "--common", "--make-list", "found", "--reason", "r"), "2 users")
		in.says(in.printed("callers", "lists", "has", "found", correction.JoinPair("globex", in.pseudonymOf("dora"))), "is on")
	})
}

func TestANewCorrectionWarnsOfOverturnedAppeals(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		in.loadUsers("found", "dora", "emil")
		in.loadUsers("other", "emil", "fritz")
		in.printed("block", "user=dora,emil", "--reason", "r")
		_, a := in.overturned("dora")
		in.printed("lift", "c-1", "--reason", "r")
		for scope, want := range map[string]bool{`"lists":["found"],"orgs":["acme"]`: true, `"users":["Dora"]`: true, `"keys":["` + a.Call.Key + `"]`: true,
			`"lists":["found"],"orgs":["globex"]`: false, `"lists":["other"]`: false, `"users":["emil"]`: false, `"orgs":["acme"]`: false} {
			status, _, answer := in.do(http.MethodPost, in.a.ControlURL()+"/api/v1/corrections/preview", in.a.OperatorToken, `{"kind":"access","params":{"mode":"block"},"scope":{`+scope+`},"reason":"r"}`)
			if status != 200 || strings.Contains(answer, "appeal_overturned") != want {
				t.Errorf("%s: %d %s", scope, status, answer)
			}
		}
		in.says(in.printed("block", "--list", "found", "org=acme", "--reason", "r"), a.ID, "andon callers lists remove found")
		in.says(in.printed("block", "user=dora,fritz", "--reason", "r"), a.ID, "andon corrections except c-3")
	})
}

func TestAnAppealOfAListedKeyDoesNotSpareItsListedUsers(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		for keys, want := range map[string]string{"k-1\nk-2": "remove key k-1 from the list keys", "k-1": "without the list keys"} {
			in := install(t)
			in.loadUsers("users", "dora", "emil")
			in.printed("callers", "lists", "load", "keys", writeTemp(t, "keys.txt", keys), "--dimension", "keys", "--reason", "r")
			in.printed("block", "--list", "users", "--list", "keys", "--reason", "r")
			for _, user := range []string{"", "innocent"} {
				if _, a := in.overturned(user); len(a.Remedies) != 1 || !strings.Contains(a.Remedies[0].Says, want) {
					t.Errorf("%q with the keys %q: %+v", user, keys, a.Remedies)
				}
			}
		}
	})
}
