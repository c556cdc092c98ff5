package cli

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"andon/internal/cli/term"
	"andon/internal/lib/testx/bubble"
)

// accepted prepares a fake that takes any correction and enforces it at once.
func accepted(t *testing.T) *fake {
	return newFake(t).
		on("POST /corrections", 201, `{"id":"c-1","revision":7,"state":"active"}`).
		on("GET /corrections/c-1", 200, effectOf("synced", "2026-11-20T12:00:00.0032Z"))
}

func TestVerbsSendWhatTheySay(t *testing.T) {
	t.Parallel()
	type m = map[string]any
	type l = []any
	for _, tc := range []struct {
		args []string
		want m
	}{
		{[]string{"stop", "sim-large"}, m{"kind": "stop", "params": m{"level": "L3"}, "scope": m{"models": l{"sim-large"}}}},
		{[]string{"stop", "a", "b", "--level", "2", "--drain", "5m", "--fallback", "none"},
			m{"kind": "stop", "params": m{"level": "L2", "drain": "5m"}, "scope": m{"models": l{"a", "b"}}, "fallback": "none"}},
		{[]string{"stop", "--all", "--level", "L4"}, m{"kind": "stop", "params": m{"level": "L4"}, "scope": m{"all": true}}},
		{[]string{"block", "org=acme,acme-eu", "--model", "x", "--except", "user=u1", "--except", "key=k-1"},
			m{"kind": "access", "params": m{"mode": "block"}, "scope": m{"orgs": l{"acme", "acme-eu"}, "models": l{"x"}}, "except": m{"users": l{"u1"}, "or": l{m{"keys": l{"k-1"}}}}}},
		// Several exceptions are combined with OR, the conditions of one with AND.
		{[]string{"stop", "x", "--except", "org=hospital", "--except", "tier=gold", "--except", "org=clinic", "--yes"},
			m{"kind": "stop", "params": m{"level": "L3"}, "scope": m{"models": l{"x"}}, "except": m{"orgs": l{"hospital", "clinic"}, "or": l{m{"tiers": l{"gold"}}}}}},
		{[]string{"stop", "x", "--except", "attribute=region=eu", "--except", "attribute=device=d1", "--except", "attribute=region=us", "--yes"},
			m{"kind": "stop", "params": m{"level": "L3"}, "scope": m{"models": l{"x"}}, "except": m{"attributes": l{"region=eu", "region=us"}, "or": l{m{"attributes": l{"device=d1"}}}}}},
		{[]string{"stop", "x", "--except", "org=hospital,clinic,tier=gold", "--except", "attribute=region=eu", "--yes"},
			m{"kind": "stop", "params": m{"level": "L3"}, "scope": m{"models": l{"x"}}, "except": m{"orgs": l{"hospital", "clinic"}, "tiers": l{"gold"}, "or": l{m{"attributes": l{"region=eu"}}}}}},
		{[]string{"block", "--attribute", "plan=free", "attribute=region=eu"},
			m{"kind": "access", "params": m{"mode": "block"}, "scope": m{"attributes": l{"plan=free", "region=eu"}}}},
		{[]string{"block", "--ip", "10.0.0.0/8", "--country", "DE", "--tier", "free", "--surface", "api", "--version", "v1", "--tool", "bash", "--use-case", "legal", "--user", "u", "--key", "k", "--when", `model == "x"`},
			m{"kind": "access", "params": m{"mode": "block"}, "scope": m{"ips": l{"10.0.0.0/8"}, "countries": l{"DE"}, "tiers": l{"free"}, "surfaces": l{"api"}, "versions": l{"v1"},
				"tools": l{"bash"}, "use_cases": l{"legal"}, "users": l{"u"}, "keys": l{"k"}, "when": `model == "x"`}}},
		{[]string{"allow-only", "orgs=acme"}, m{"kind": "access", "params": m{"mode": "allow_only"}, "scope": m{"orgs": l{"acme"}}}},
		{[]string{"limit", "--requests", "10/1m", "--per", "key", "--all"},
			m{"kind": "rate", "params": m{"metric": "requests", "limit": 10., "window": "1m", "per": "key"}, "scope": m{"all": true}}},
		{[]string{"limit", "sim-large", "--concurrent", "4", "--on-exceed", "reject"},
			m{"kind": "rate", "params": m{"metric": "concurrent", "limit": 4., "on_exceed": "reject"}, "scope": m{"models": l{"sim-large"}}}},
		{[]string{"disable", "tools,streaming", "org=acme"},
			m{"kind": "capability", "params": m{"disable": l{"tools", "streaming"}}, "scope": m{"orgs": l{"acme"}}}},
		{[]string{"clamp", "sim-large", "--output-tokens", "200"},
			m{"kind": "capability", "params": m{"clamp": m{"output_tokens": 200.}}, "scope": m{"models": l{"sim-large"}}}},
		{[]string{"clamp", "output_tokens=50", "--all"}, m{"kind": "capability", "params": m{"clamp": m{"output_tokens": 50.}}, "scope": m{"all": true}}},
		{[]string{"disable", "Web-Search", "sim-small,sim-large", "tool:shell"},
			m{"kind": "capability", "params": m{"disable": l{"web_search", "tool:shell"}}, "scope": m{"models": l{"sim-small", "sim-large"}}}},
		{[]string{"disable", "web_serch", "shell", "--all"}, m{"kind": "capability", "params": m{"disable": l{"web_serch", "shell"}}, "scope": m{"all": true}}}, // refused with the right name
		{[]string{"disable", "tool:shell", "app=support-bot,reader", "--app", "writer"},
			m{"kind": "capability", "params": m{"disable": l{"tool:shell"}}, "scope": m{"attributes": l{"app=support-bot", "app=reader", "app=writer"}}}},
		{[]string{"stop", "sim-large", "--except", "org=acme,app=reader", "--yes"},
			m{"kind": "stop", "params": m{"level": "L3"}, "scope": m{"models": l{"sim-large"}}, "except": m{"orgs": l{"acme"}, "attributes": l{"app=reader"}}}},
		{[]string{"prohibit", "sim-large", "medical"}, m{"kind": "use", "params": m{"use_case": "medical"}, "scope": m{"models": l{"sim-large"}}}},
		{[]string{"prohibit", "legal/advice", "--all"}, m{"kind": "use", "params": m{"use_case": "legal/advice"}, "scope": m{"all": true}}},
		{[]string{"filter", "--detector", "d", "--action", "cut", "--threshold", "0.5", "--all"},
			m{"kind": "capability", "params": m{"filter": m{"direction": "output", "detector": "d", "threshold": .5, "action": "cut"}}, "scope": m{"all": true}}},
		{[]string{"filter", "sim-large", "--pattern", "forbidden, phrase", "--regexp", "[0-9]{3}", "--exact", "--direction", "both", "--action", "redact"},
			m{"kind": "capability", "params": m{"filter": m{"direction": "both", "detector": "patterns", "patterns": l{"forbidden, phrase"}, "regexps": l{"[0-9]{3}"}, "exact": true, "action": "redact"}}, "scope": m{"models": l{"sim-large"}}}},
		{[]string{"disable", "web_search", "tool:shell", "--org", "acme", "--unknown", "include"},
			m{"kind": "capability", "params": m{"disable": l{"web_search", "tool:shell"}}, "scope": m{"orgs": l{"acme"}, "unknown": "include"}}},
		{[]string{"clamp", "sim-large", "temperature=0.2", "session-steps=4", "org=acme"},
			m{"kind": "capability", "params": m{"clamp": m{"temperature": .2, "session_steps": 4.}}, "scope": m{"models": l{"sim-large"}, "orgs": l{"acme"}}}},
		{[]string{"limit", "--metric", "tool_calls", "--limit", "9", "--window", "1d", "--per", "user", "--all"},
			m{"kind": "rate", "params": m{"metric": "tool_calls", "limit": 9., "window": "1d", "per": "user"}, "scope": m{"all": true}}},
		{[]string{"limit", "--distinct-users", "9/1h", "--per", "key", "--all"},
			m{"kind": "rate", "params": m{"metric": "distinct_users", "limit": 9., "window": "1h", "per": "key"}, "scope": m{"all": true}}},
		{[]string{"block", "user=u-1", "--linked", "org,device"}, m{"kind": "access", "params": m{"mode": "block", "linked": l{"org", "device"}}, "scope": m{"users": l{"u-1"}}}},
		{[]string{"prohibit", "cyber/malware", "--detector", "guard", "--threshold", "0.8", "--all"},
			m{"kind": "use", "params": m{"use_case": "cyber/malware", "basis": "inferred", "detector": "guard", "threshold": .8}, "scope": m{"all": true}}},
		{[]string{"prohibit", "medical", "--acknowledge-by", "72h", "--all"},
			m{"kind": "use", "params": m{"use_case": "medical", "action": "acknowledge"}, "acknowledge_in": "3d", "scope": m{"all": true}}},
		{[]string{"pin", "sim-large", "v1"}, m{"kind": "capability", "params": m{"pin": "v1"}, "scope": m{"models": l{"sim-large"}}}},
		{[]string{"stop", "x", "--for", "2h", "--remind-in", "30m", "--start", "10m", "--share", "0.1", "--shadow", "--incident", "i-1", "--public-reason", "p"},
			m{"kind": "stop", "params": m{"level": "L3"}, "scope": m{"models": l{"x"}}, "start_in": "10m", "for": "2h",
				"review_in": "30m", "share": .1, "mode": "shadow", "incident": "i-1", "public_reason": "p"}},
	} {
		t.Run(strings.Join(tc.args, " "), func(t *testing.T) {
			bubble.Run(t, func(t *testing.T) {
				f := accepted(t)
				f.run(t, append(tc.args, "--reason", "because")...).want(t, 0)
				sent := f.sent("POST /corrections")
				if len(sent) != 1 {
					t.Fatalf("%d corrections were sent", len(sent))
				}
				tc.want["reason"] = "because"
				if d := cmp.Diff(tc.want, sent[0].body); d != "" {
					t.Errorf("(-want +got)\n%s", d)
				}
				if len(sent[0].header.Get("Idempotency-Key")) < 20 {
					t.Error("no idempotency key was made up")
				}
			})
		})
	}
}

func TestWrongUsageSaysWhatToAdd(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		args []string
		want string
	}{
		{[]string{"stop", "x"}, `--reason "what happened"`},
		{[]string{"stop", "--reason", "r"}, "has no scope"},
		{[]string{"stop", "x", "--all", "--reason", "r"}, "cannot combine --all"},
		{[]string{"block", "acme", "--reason", "r"}, "org=acme, user=acme"},
		{[]string{"block", "orgg=acme", "--reason", "r"}, "no condition named"},
		{[]string{"block", "org=", "--reason", "r"}, "has no value"},
		{[]string{"block", "org=a", "--except", "acme", "--reason", "r"}, "cannot tell what"},
		{[]string{"block", "org=a,tier=gold", "--reason", "r"}, "two conditions. Separate them"},
		{[]string{"limit", "--all", "--reason", "r"}, "what to limit"},
		{[]string{"limit", "--all", "--requests", "10", "--reason", "r"}, "--requests 10/1m"},
		{[]string{"limit", "--all", "--requests", "10", "--reason", "r"}, "10/1m, 10/1h or 10/1d"},
		{[]string{"limit", "--all", "--requests", "x/1m", "--reason", "r"}, "whole number"},
		{[]string{"limit", "--all", "--requests", "1/soon", "--reason", "r"}, "--requests"},
		{[]string{"limit", "--all", "--concurrent", "1/1m", "--reason", "r"}, "no time window"},
		{[]string{"limit", "--all", "--requests", "1/1m", "--concurrent", "1", "--reason", "r"}, "only one metric"},
		{[]string{"disable", "--all", "--reason", "r"}, "a feature to disable"},
		{[]string{"clamp", "--all", "--reason", "r"}, "output_tokens=200"},
		{[]string{"prohibit", "--all", "--reason", "r"}, "one use case"},
		{[]string{"pin", "x", "--reason", "r"}, "both the model and the version"},
		{[]string{"filter", "--all", "--reason", "r"}, "nothing to match"},
		{[]string{"filter", "--all", "--pattern", "x", "--detector", "d", "--reason", "r"}, "both patterns and a detector"},
		{[]string{"filter", "--all", "--pattern-file", "/dev/null", "--reason", "r"}, "contains no patterns"},
		{[]string{"clamp", "output_token=5", "--all", "--reason", "r"}, "not a value that Andon can cap"},
		{[]string{"clamp", "messages=few", "--all", "--reason", "r"}, "must be a number"},
		{[]string{"clamp", "messages=5", "messages=6", "--all", "--reason", "r"}, "given twice"},
		{[]string{"limit", "--metric", "requests", "--all", "--reason", "r"}, "Add --limit"},
		{[]string{"limit", "--limit", "5", "--all", "--reason", "r"}, "Add --metric"},
		{[]string{"limit", "--requests", "5/", "--all", "--reason", "r"}, "must be a whole number and a time"},
		{[]string{"prohibit", "x", "--acknowledge-by", "soon", "--all", "--reason", "r"}, "--acknowledge-by"},
		{[]string{"stop", "sim-large", "--level", "l6", "--reason", "r"}, "andon corrections custody create"},
		{[]string{"stop", "x", "--reason", "r", "--for", "soon"}, "--for"},
		{[]string{"stop", "x", "--reason", "r", "--wait", "soon"}, "--wait 5s"},
		{[]string{"stop", "x", "--reason", "r", "--nope"}, "Unknown flag: --nope\ntry: andon stop --help"},
		{[]string{"limit", "--all", "--tokens", "9/1m", "--reason", "r"}, "Unknown flag: --tokens\ntry: --input-tokens, or --output-tokens, or --total-tokens"},
		{[]string{"stop", "x", "--reson", "r"}, "try: --reason"},
		{[]string{"lift", "--reason", "r"}, "ID of the correction"},
		{[]string{"corrections", "extend", "c-1", "--reason", "r"}, "--for 2h"},
		{[]string{"stop", "x", "--reason", "r", "--start", "yesterday"}, "is in the past"},
		{[]string{"stop", "x", "--reason", "r", "--for", "0s"}, "must be a duration above zero"},
		{[]string{"stop", "x", "--reason", "r", "--share", "0"}, "--share 0 is out of range"},
		{[]string{"stop", "x", "--reason", "r", "--share", "2"}, "--share 2 is out of range"},
		{[]string{"clamp", "x", "--output-tokens", "many", "--reason", "r"}, "must be a whole number"},
		{[]string{"halt", "x"}, `Unknown command "halt"`},
		{[]string{"stpo", "x", "--reason", "r"}, "try: andon stop"},
		{[]string{"-o", "text", "stpo", "--reason", "r"}, `Unknown command "stpo"`},
		{[]string{"keys", "revok"}, "try: andon keys revoke"},
		{[]string{"explain"}, "request ID...user=NAME"},
		{[]string{"status", "-o", "xml"}, "-o text or -o json"},
		{[]string{"keys", "create"}, "--org acme"},
	} {
		t.Run(strings.Join(tc.args, " "), func(t *testing.T) {
			bubble.Run(t, func(t *testing.T) {
				f := accepted(t)
				f.run(t, tc.args...).want(t, 2, tc.want)
				if len(f.seen) > 0 {
					t.Error("something was sent")
				}
			})
		})
	}
}

func TestActionPrintsEffectAndUndo(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		accepted(t).run(t, "stop", "sim-large", "--reason", "r").wantGolden(t, 0, "Stopped sim-large (c-1)", "1 of 1 gateways in 3.2 ms", "undo: andon lift c-1")
	})
}

func TestWaitsUntilEveryPointEnforces(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t).on("POST /corrections", 201, `{"id":"c-1","revision":7,"state":"active"}`).
			on("GET /corrections/c-1", 200, effectOf("sent", "")).
			on("GET /corrections/c-1", 200, effectOf("sent", "")).
			on("GET /corrections/c-1", 200, effectOf("synced", "2026-11-20T12:00:00.004Z"))
		f.run(t, "stop", "sim-large", "--reason", "r").wantGolden(t, 0)
		if n := len(f.sent("GET /corrections/c-1")); n != 3 {
			t.Errorf("asked %d times, want 3", n)
		}
	})
}

func TestPendingIsExitFourAndNamesThePoint(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t).on("POST /corrections", 201, `{"id":"c-1","revision":7,"state":"active"}`).
			on("GET /corrections/c-1", 200, effectOf("sent", ""))
		f.run(t, "stop", "sim-large", "--reason", "r", "--wait", "20ms").wantGolden(t, 4, "gw-1 (sent)")
		f.run(t, "stop", "sim-large", "--reason", "r", "--wait", "20ms", "-o", "json").want(t, 4, `"pending":["gw-1 (sent)"]`)
		f.run(t, "stop", "sim-large", "--reason", "r", "--wait", "0").wantGolden(t, 0)

		none := newFake(t).on("POST /corrections", 201, `{"id":"c-1"}`).
			on("GET /corrections/c-1", 200, `{"id":"c-1","effect":{"desired":0,"enforcing":0,"points":[]}}`)
		none.run(t, "stop", "sim-large", "--reason", "r", "--wait", "5ms").wantGolden(t, 4)

		stale := newFake(t).on("POST /corrections", 201, `{"id":"c-1"}`).
			on("GET /corrections/c-1", 200, `{"id":"c-1","effect":{"desired":1,"enforcing":0,"stale":1,"points":[{"name":"gw-1","state":"stale"}]}}`)
		stale.run(t, "stop", "sim-large", "--reason", "r", "--wait", "5ms").wantGolden(t, 4)

		// A stale gateway does not delay the result of the others.
		some := newFake(t).on("POST /corrections", 201, `{"id":"c-1"}`).
			on("GET /corrections/c-1", 200, `{"id":"c-1","effect":{"desired":2,"enforcing":1,"stale":1,"points":[{"name":"gw-1","state":"synced"},{"name":"gw-2","state":"stale"}]}}`)
		some.run(t, "stop", "sim-large", "--reason", "r").wantGolden(t, 4, "andon gateways delete gw-2")
		if n := len(some.sent("GET /corrections/c-1")); n != 1 {
			t.Errorf("asked %d times: waiting for a stale point helps nobody", n)
		}
	})
}

func TestRefusalsKeepTheirMeaning(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		for _, tc := range []struct {
			status int
			body   string
			code   int
			want   []string
		}{
			{403, `{"title":"Forbidden","detail":"your role may not stop a model","status":403}`, 3, []string{"error: Your role may not stop a model"}},
			{400, `{"detail":"is not known","param":"params.filter","allowed":["disable","clamp"],"status":400}`, 2, []string{"error: params.filter is not known", "allowed: disable, clamp"}},
			{422, `{"detail":"in the past","field":"expires_at","status":422}`, 2, []string{"field: expires_at"}},
			{409, `{"detail":"who asked for it does not decide it","status":409,"code":"not_independent"}`, 3, []string{"who asked for it"}},
			{507, `{"detail":"the disk is full; nothing was applied","status":507}`, 1, []string{"disk is full"}},
			{502, `<html>bad gateway</html>`, 1, []string{"bad gateway"}},
			{500, ``, 1, []string{"500 Internal Server Error"}},
		} {
			f := newFake(t).on("POST /corrections", tc.status, tc.body)
			f.run(t, "filter", "--detector", "d", "--all", "--reason", "r").want(t, tc.code, tc.want...)
		}
		f := newFake(t)
		runWith(t, term.Env{Args: []string{"status", "--server", f.URL, "--token", "wrong"}}).wantGolden(t, 1, "Check...--token")
		f.on("POST /corrections", 403, `{"detail":"no","status":403,"code":"forbidden"}`)
		f.run(t, "stop", "x", "--reason", "r", "-o", "json").want(t, 3, `"code":"forbidden"`, `"exit":3`)
	})
}

// TestWhatWasAcceptedIsNotRefused checks that an error after a command was accepted does not look like
// a refusal.
func TestWhatWasAcceptedIsNotRefused(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t).on("POST /corrections", 201, `{"id":"c-1","revision":2,"state":"active"}`).on("GET /corrections/c-1", 403, `{"detail":"correction.read is outside the scopes of the token","status":403,"code":"forbidden"}`)
		f.run(t, "stop", "x", "--reason", "r").wantGolden(t, 4, "accepted...c-1")
		r := f.run(t, "stop", "x", "--reason", "r", "-o", "json")
		r.want(t, 4, `"exit":4`)
		if r.out != "" {
			t.Errorf("no JSON: %s", r.out)
		}
	})
}

func TestAsksBeforeAStopOnATerminal(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		for _, tc := range []struct {
			args   []string
			answer string
			sent   int
			code   int
		}{
			{[]string{"stop", "sim-large"}, "y\n", 1, 0},
			{[]string{"stop", "sim-large"}, "n\n", 0, 1},
			{[]string{"stop", "sim-large"}, "", 0, 1},
			{[]string{"stop", "sim-large", "--yes"}, "", 1, 0},
			{[]string{"stop", "sim-large", "--shadow"}, "", 1, 0},
			{[]string{"block", "--all"}, "n\n", 0, 1},
			{[]string{"block", "org=acme"}, "", 1, 0},
			{[]string{"allow-only", "org=acme"}, "n\n", 0, 1},
			{[]string{"pin", "sim-large", "v1"}, "n\n", 0, 1},
		} {
			f := accepted(t).on("POST /corrections/preview", 200, `{"live_streams":12,"warnings":[{"code":"unknown_version","detail":"nobody has it"}]}`).
				on("GET /models", 200, `{"models":[{"name":"sim-large","fallback":"sim-small"},{"name":"sim-small"}]}`)
			r := runWith(t, term.Env{Args: append(tc.args, "--reason", "r", "--server", f.URL, "--token", token), Stdin: strings.NewReader(tc.answer), Interactive: true})
			r.want(t, tc.code)
			if n := len(f.sent("POST /corrections")); n != tc.sent {
				t.Errorf("%v with answer %q: %d corrections sent, want %d", tc.args, tc.answer, n, tc.sent)
			}
			want := "warning: nobody has it\nThis would end 12 running requests. Continue? [y/N]"
			if tc.args[0] == "stop" {
				want = "end 12 running requests. Callers of sim-large get sim-small instead. Continue? [y/N]"
			}
			if tc.answer != "" && !strings.Contains(r.err, want) {
				t.Errorf("the consequence is not shown: %q", r.err)
			}
		}
	})
}

func TestLiftAndExtend(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t).
			on("POST /corrections/c-1/lift", 200, effectOf("synced", "2026-11-20T12:00:01Z")).
			on("POST /corrections/c-1/extend", 200, effectOf("synced", "2026-11-20T12:00:01Z")).
			on("GET /corrections/c-1", 200, effectOf("synced", "2026-11-20T12:00:01Z"))
		f.run(t, "lift", "c-1", "--reason", "patched").wantGolden(t, 0, "c-1")
		if got := f.sent("POST /corrections/c-1/lift")[0].body["reason"]; got != "patched" {
			t.Errorf("reason sent: %v", got)
		}
		f.run(t, "corrections", "extend", "c-1", "--for", "4h", "--reason", "r").want(t, 0)
		if got := f.sent("POST /corrections/c-1/extend")[0].body["for"]; got != "4h" {
			t.Errorf("expiry sent: %v", got)
		}
		f.run(t, "lift", "c-9", "--reason", "r").wantGolden(t, 1)
		f.on("POST /corrections/c-1/share", 200, effectOf("synced", "2026-11-20T12:00:01Z"))
		f.run(t, "corrections", "share", "c-1", "0.6", "--reason", "r").wantGolden(t, 0)
		if got := f.sent("POST /corrections/c-1/share")[0].body["share"]; got != 0.6 {
			t.Errorf("share sent: %v", got)
		}
		f.run(t, "corrections", "share", "c-1", "60", "--reason", "r").wantGolden(t, 2, "andon lift c-1")
		// It is not an error if the correction has already ended.
		f.on("POST /corrections/c-5/lift", 409, `{"code":"not_in_force","status":409,"title":"t","detail":"c-5 was lifted at noon"}`).on("GET /corrections/c-5", 200, `{"id":"c-5","state":"lifted"}`)
		f.run(t, "lift", "c-5", "c-1", "--reason", "r").wantGolden(t, 0)
		f.run(t, "lift", "c-5", "--reason", "r", "-o", "json").want(t, 0, `"state":"lifted"`)
		if n := len(f.sent("POST /corrections/c-1/lift")); n != 2 {
			t.Errorf("c-1 was lifted %d times, not twice", n)
		}
		// After an error the remaining corrections stay in force, and the error lists them.
		f.run(t, "lift", "c-9", "c-1", "c-8", "--reason", "r").wantGolden(t, 1, `andon lift c-1 c-8`)
		if n := len(f.sent("POST /corrections/c-1/lift")); n != 2 {
			t.Errorf("c-1 was lifted %d times", n)
		}
	})
}

// Hints show what the user probably meant; valid arguments are accepted in any order.
func TestHintsSayWhatWasMeant(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := accepted(t)
		f.run(t, "pin", "sim-large", "previous", "org=acme", "--reason", "r").want(t, 0)
		f.run(t, "pin", "model=sim-large", "previous", "--reason", "r").want(t, 0)
		for _, sent := range f.sent("POST /corrections") {
			if pin := sent.body["params"].(map[string]any)["pin"]; pin != "previous" || sent.body["scope"].(map[string]any)["models"].([]any)[0] != "sim-large" {
				t.Errorf("%v", sent.body)
			}
		}
		f.run(t, "pin", "sim-large", "org=acme", "--reason", "r").want(t, 2, "both the model and the version")
		for given, want := range map[string]string{"temperature=0,5": "temperature=0.5", "temperature=low": "temperature=0.5", "output_tokens=1,000": "output_tokens=1000", "output_tokens=few": "output_tokens=200"} {
			f.run(t, "clamp", "sim-large", given, "--reason", "r").want(t, 2, "try: "+want+"\n")
		}
		f.on("POST /corrections/preview", 200, `{"coverage":{},"warnings":[{"code":"refused_as_it_is","detail":"Andon would refuse this correction. Add --unknown-version."}],"unknown":[]}`)
		r := f.run(t, "pin", "sim-large", "v9", "--preview")
		if r.want(t, 0, "warning: Andon would refuse", "--unknown-version"); strings.Contains(r.out, "next:") {
			t.Errorf("the preview suggests a command that would be refused:\n%s", r.out)
		}
	})
}

// A rate is sent as the control plane of any release reads it.
func TestRatesInTheWordsOfPeople(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		for text, want := range map[string]string{"100/hour": "1h", "1000/day": "1d", "10/min": "1m", "10/s": "1s", "5/week": "7d", "10/1m": "1m"} {
			f := accepted(t)
			f.run(t, "limit", "--all", "--requests", text, "--for", "1day", "--reason", "r").want(t, 0)
			b := f.sent("POST /corrections")[0].body
			if p := b["params"].(map[string]any); p["window"] != want || b["for"] != "1d" {
				t.Errorf("%s was sent as %v", text, b)
			}
		}
	})
}
