package app

import (
	"bytes"
	"encoding/json/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/cli"
	"andon/internal/lib/testx/bubble"
	"andon/plan"
)

// callAs calls a model for an end user whom only the request names, and returns the request's id.
func (in *installation) callAs(user string, want int) string {
	in.t.Helper()
	status, h, text := in.do(http.MethodPost, in.a.GatewayURL()+"/v1/chat/completions", in.d.CallerKey,
		`{"model":"sim-small","user":"`+user+`","messages":[{"role":"user","content":"hello"}]}`)
	if status != want {
		in.t.Fatalf("%s: %d, want %d: %s", user, status, want, text)
	}
	return h.Get("Andon-Request-Id")
}

// offline runs a command without a control plane.
func offline(t *testing.T, args ...string) (code int, printed string) {
	var out bytes.Buffer
	code = cli.Main(bounded(t), cli.Env{Network: bubble.Network(t), Args: args, Stdin: strings.NewReader(""), Stdout: &out, Stderr: &out, Now: time.Now, Lookup: func(string) (string, bool) { return "", false }})
	return code, out.String()
}

func writeTemp(t *testing.T, name, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestAnAppealTakesOneUserOffAListOfNames(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		token := in.a.OperatorToken
		file := writeTemp(t, "campaign.csv", "\ufeffNr;User ID;Notes\r\n1;U-1;\"a; b\"\r\n2;U-2;\r\n3;u-3;\r\n4;u-4;\r\n")
		load := []string{"callers", "lists", "load", "campaign", file, "--dimension", "users", "--reason", "a campaign"}
		in.printed(load...)
		in.printed("block", "--list", "campaign", "--reason", "a campaign")
		overturn := func(user string) (reference string, a api.Appeal) {
			reference, a = in.sendAppeal(in.callAs(user, 403), "a mistake")
			in.eventually("the gateway has the name", func() bool {
				var v api.ListAnswer
				in.command(token, http.MethodPost, "/lists/campaign/has", `{"entries":["`+a.Call.User+`"]}`, &v)
				return v.Entries[0].Listed
			})
			in.command(token, http.MethodPost, "/appeals/"+a.ID+"/decide", `{"outcome":"overturned","reason":"r"}`, &a)
			in.says(in.standing(reference), `"pending":true`)
			return reference, a
		}
		settled := func(reference, id string) {
			t.Helper()
			standing := in.standing(reference)
			status := in.printed("status", "--all")
			if strings.Contains(standing, "pending") || strings.Contains(standing+status, id) {
				t.Error(standing, status)
			}
		}

		reference, a := overturn("U-1")
		command, _, _ := strings.Cut(strings.ReplaceAll(a.Remedies[0].Command, "'", ""), " --reason")
		if out := in.printed(append(strings.Fields(command)[1:], "--reason", "r")...); strings.Contains(strings.ToLower(out), "u-1") {
			t.Errorf("the name is revealed: %s", out)
		}
		in.callAs("U-1", 200)
		in.callAs("u-3", 403)
		settled(reference, a.ID)
		in.printed(load...)
		in.callAs("U-1", 200)
		settled(reference, a.ID)

		// A removal by name is noticed, too, also in another spelling than the file's. So is a return.
		reference, a = overturn("U-2")
		in.printed("callers", "lists", "remove", "campaign", "u-2", "--reason", "r")
		in.callAs("U-2", 200)
		settled(reference, a.ID)
		in.printed(load...)
		in.callAs("U-2", 403)
		in.says(in.standing(reference), `"pending":true`)

		var v api.List
		in.command(token, http.MethodPost, "/lists/campaign/remove", `{"entries":["u-9","~0000000000000001"],"reason":"r"}`, &v)
		if *v.Changed != 0 || len(v.Warnings) != 2 || v.Entries != 3 {
			t.Errorf("entries that the list lacks: %+v", v)
		}
	})
}

// Several callers of one correction wait for approval at the same time. Each is served once its
// request is approved, in any order, and all others stay blocked.
func TestAppealsOfOneCorrectionWaitSideBySide(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		admin := in.a.OperatorToken
		users, pseudonyms := []string{"u-1", "u-2", "u-3", "u-4"}, []string{}
		for _, user := range users {
			_, a := in.sendAppeal(in.callAs(user, 200), "to learn the pseudonym")
			pseudonyms = append(pseudonyms, a.Call.User)
		}
		in.printed("callers", "lists", "load", "campaign", writeTemp(t, "users.txt", strings.Join(pseudonyms, "\n")), "--dimension", "users", "--reason", "r")
		in.printed("block", "--list", "campaign", "--reason", "r")
		tokens := in.team(func(p *plan.Plan) { p.Authority = nil }, map[string]string{"safety-1": "responder"})
		ask := func(who, path, body string, want int) (answer string) {
			t.Helper()
			status, _, answer := in.do(http.MethodPost, in.a.ControlURL()+"/api/v1"+path, tokens[who], body)
			if status != want {
				t.Fatalf("%s %s: %d, want %d: %s", path, body, status, want, answer)
			}
			return answer
		}
		remove := func(who string, user, want int) string {
			t.Helper()
			return ask(who, "/lists/campaign/remove", `{"entries":["`+pseudonyms[user]+`"],"reason":"r","stay_off":true}`, want)
		}
		approve := func(id string, statuses ...int) {
			t.Helper()
			var v api.PendingAct
			if in.command(tokens["lead-2"], http.MethodPost, "/approvals/"+id+"/approve?wait=30s", `{}`, &v); v.State != "carried" {
				t.Fatalf("%+v", v)
			}
			for i, status := range statuses {
				in.callAs(users[i], status)
			}
		}

		if answer := remove("safety-1", 0, 403); strings.Contains(answer, "--break-glass") {
			t.Errorf("a flag is suggested that the command lacks: %s", answer)
		}
		for user := range 3 {
			remove("lead-1", user, 202)
		}
		remove("lead-1", 1, 409)
		approve("a-2", 403, 200, 403, 403)
		approve("a-3", 403, 200, 200, 403)
		approve("a-1", 200, 200, 200, 403)
		var list api.List
		if in.command(admin, http.MethodGet, "/lists/campaign", "", &list); list.Entries != 1 {
			t.Errorf("%+v", list)
		}

		keys := map[string]string{}
		for _, org := range []string{"acme", "globex", "initech"} {
			keys[org] = in.key(`{"org":"` + org + `"}`)
		}
		in.command(admin, http.MethodPost, "/corrections", `{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["acme","globex","initech"]},"reason":"r"}`, nil)
		spare := func(org string, want int) {
			t.Helper()
			ask("lead-1", "/corrections/c-2/except", `{"except":{"orgs":["`+org+`"]},"reason":"r"}`, want)
		}
		spare("acme", 202)
		spare("globex", 202)
		spare("acme", 409)
		approve("a-5")
		approve("a-4")
		for org, want := range map[string]int{"acme": 200, "globex": 200, "initech": 403} {
			in.expect(org, want, keys[org], "sim-small")
		}
	})
}

func TestAnAuditorFollowsADecisionInAnExport(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		token := in.a.OperatorToken
		in.command(token, http.MethodPost, "/signals", `{"type":"safety.alert","source":"abuse-watch","title":"paid reviews"}`, nil)
		in.command(token, http.MethodPost, "/signals", `{"type":"safety.alert","source":"elsewhere","title":"unrelated"}`, nil)
		in.command(token, http.MethodPost, "/incidents", `{"title":"misuse","cases":["t-1"],"severity":"SEV-3"}`, nil)
		in.printed("callers", "lists", "load", "campaign", writeTemp(t, "users.txt", "u-1\nu-2\n"), "--dimension", "users", "--reason", "a campaign")
		options := writeTemp(t, "options.json", `[{"title":"block","apply":[{"kind":"access","params":{"mode":"block"},"scope":{"lists":["campaign"]},"reason":"r"}]}]`)
		in.printed("incidents", "decisions", "create", "block them?", "--incident", "i-1", "--options", options, "--known", "they share a tool")
		in.printed("incidents", "decisions", "do", "d-1", "2", "--reason", "one phrase in all")
		in.printed("auth", "tokens", "create", "unrelated", "--roles", "responder", "--scopes", "signal.send", "--expires", "1h") // t-1, as the case is
		in.printed("block", "org=globex", "--incident", "i-1", "--reason", "unrelated")
		in.printed("block", "key=k-1", "--reason", "an unrelated key")
		_, _, whole := in.do(http.MethodGet, in.a.ControlURL()+"/api/v1/ledger/export", token, "")
		read := func(text string, more ...string) (int, string) {
			return offline(t, append([]string{"ledger", "read", writeTemp(t, "export.jsonl", text), "--public-key", in.a.cfg.Layout().LedgerKey() + ".pub"}, more...)...)
		}

		for _, id := range []string{"d-1", "c-1"} {
			_, out := read(whole, "--about", id, "-o", "json")
			var log api.Log
			if err := json.Unmarshal([]byte(out), &log); err != nil || strings.Contains(out, "unrelated") {
				t.Fatalf("%s: %v: %s", id, err, out)
			}
			in.says(out, "known: they share a tool")
			var got []string
			for _, e := range log.Entries {
				if e.Name == firstOperator {
					got = append(got, e.Type)
				}
			}
			if want := []string{"signal.received", "incident.opened", "list.put", "decision.opened", "correction.created", "decision.made"}; !slices.Equal(got, want) {
				t.Errorf("%s: %q, want %q", id, got, want)
			}
		}
		if code, out := read(in.printed("incidents", "export", "i-1")); code != 0 || !strings.Contains(out, "paid reviews") || strings.Contains(out, "elsewhere") {
			t.Errorf("the export of the incident: %d: %s", code, out)
		}
		for what, text := range map[string]string{"edited": strings.Replace(whole, "one phrase", "two phrase", 1), "cut": whole[:len(whole)-10], "converted": strings.ReplaceAll(whole, "\n", "\r\n")} {
			if code, out := read(text); code != 1 || strings.Contains(out, "paid reviews") {
				t.Errorf("%s: %d: %s", what, code, out)
			}
		}
		if _, out := read(whole, "--about", "k-1"); !strings.Contains(out, "an unrelated key") {
			t.Errorf("a key: %s", out)
		}
		if code, out := read(whole, "--about", "d-9"); code != 1 {
			t.Errorf("an unknown id: %d: %s", code, out)
		}
	})
}
