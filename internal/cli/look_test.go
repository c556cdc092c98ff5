package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"andon/internal/cli/term"
	"andon/internal/lib/testx/bubble"
)

const points = `{"revision":7,"points":[{"name":"gw-1","state":"synced","revision":7,"lease":"2026-11-20T12:00:12Z","live":3},
	{"name":"gw-2","state":"stale","revision":5,"lease":"2026-11-20T11:59:00Z","live":0,"error":"hash mismatch"}]}`

const corrections = `{"revision":7,"corrections":[
	{"id":"c-1","state":"active","revision":7,"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"]},"except":{"orgs":["clinic"]},"reason":"leak\u001b[31m","expires_at":"2026-11-20T13:00:00Z","effect":{"desired":2,"enforcing":1}},
	{"id":"c-0","state":"lifted","revision":3,"kind":"access","params":{"mode":"block"},"scope":{"orgs":["acme"]},"reason":"old","expires_at":"2026-11-20T13:00:00Z","lifted_at":"2026-11-20T11:50:00Z"}]}`

func TestStatusShowsDesiredAgainstObserved(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t).on("GET /points", 200, points).on("GET /corrections", 200, corrections)
		r := f.run(t, "status", "--all")
		r.wantGolden(t, 0, "gw-2     stale        7         5", "60s ago", "1/2", "in 60m")
		if strings.Contains(r.out, "c-0") {
			t.Error("a lifted correction is shown as in force")
		}
		if strings.Contains(r.out, "\x1b") {
			t.Error("a reason can steer the terminal")
		}
		f.run(t, "status", "-o", "json").want(t, 0, `"points":[{`, `"revision":7`)
		f.run(t, "corrections", "--all").wantGolden(t, 0, "c-0", "c-1")
		f.run(t, "gateways").want(t, 0, "gw-1")
		f.on("GET /corrections/c-1", 200, effectOf("synced", "2026-11-20T12:00:01Z"))
		f.run(t, "corrections", "c-1").wantGolden(t, 0)
		g := newFake(t).on("GET /operators", 200, `{"operators":[{"id":"op-2","name":"ann"}]}`).on("GET /corrections/c-1", 200, `{"id":"c-1","state":"active","kind":"stop","params":{"level":"L3"},"scope":{"all":true},"reason":"r","created_by":"op-2",
		"history":[{"at":"2026-11-20T11:00:00Z","by":"op-2","action":"created","reason":"r"}],"ratification":{"state":"pending","approvals":1,"approvers":["approver"],"by":[],"until":"2026-11-20T13:00:00Z","then":"stay"}}`)
		g.run(t, "corrections", "c-1").wantGolden(t, 0)
	})
}

// If the overview has only a part of the corrections, status loads the others.
func TestStatusShowsAllOfManyCorrections(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		one := func(id string) string {
			return `"corrections":[{"id":"` + id + `","state":"active","kind":"stop","params":{"level":"L3"},"scope":{"all":true},"reason":"r"}]`
		}
		f := newFake(t).on("GET /overview", 200, `{"revision":7,"points":[],"waiting":[],"on_call":[],"next":"c-1",`+one("c-1")+`}`).on("GET /corrections", 200, `{`+one("c-2")+`}`)
		f.run(t, "status").want(t, 0, "c-1  active", "c-2  active")
		if q := f.sent("GET /corrections")[0].query; q.Get("after") != "c-1" || len(q["state"]) != 2 {
			t.Errorf("asked for %v", q)
		}
	})
}

func TestStatusWithNothing(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t).on("GET /points", 200, `{"revision":0,"points":[]}`).on("GET /corrections", 200, `{"corrections":[]}`)
		f.run(t, "status").wantGolden(t, 0)
	})
}

// A full disk is shown before everything that waits.
func TestStatusLeadsWithWhatKeepsCommandsFromBeingTaken(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t).on("GET /points", 200, `{"revision":0,"points":[{"name":"gw-1","state":"refused","error":"hash mismatch"}],"trouble":"the disk of the control plane is nearly full: 12 MB are free"}`).
			on("GET /corrections", 200, `{"corrections":[]}`).on("GET /ledger/witnesses", 200, `{"forks":[{"says":"two histories","said_by":["gw-1"]}]}`)
		if r := f.run(t, "status"); !strings.HasPrefix(r.out, "Needs your attention\n! the disk of the control plane is nearly full: 12 MB are free\n! two histories\n! Gateway gw-1 reports an error: hash mismatch") ||
			!strings.HasSuffix(r.out, "next: andon ledger witnesses\n") {
			t.Error(r.out)
		}
		f.run(t, "status", "-o", "json").want(t, 0, `"kind":"control"`, `"trouble":"the disk`)
	})
}

func TestModels(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t).on("GET /models", 200, `{"models":[{"name":"big","version":"big-2","fallback":"small","on_stale":"refuse","aliases":["best"],"versions":{"big-1":"big-1","big-2":"big-2","b1":"big-1"}},{"name":"big-med","base":"big"}]}`).
			on("GET /models", 200, `{"models":[]}`)
		f.run(t, "models").wantGolden(t, 0, "big-med  -        -               -         big   -")
		f.run(t, "models").wantGolden(t, 0)
	})
}

func TestExplain(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t).on("GET /requests/r-1", 200, `{"request_id":"r-1","decisions":[{"request_id":"r-1","gateway":"gw-1","at":"2026-11-20T11:00:00Z","revision":6,"api":"openai.chat","model":"sim-large","org":"acme","action":"refused","status":503,"corrections":["c-1"]}],
		"corrections":[{"id":"c-1","state":"active","kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"]},"reason":"leak"}]}`)
		f.run(t, "explain", "r-1").wantGolden(t, 0, "leak")
		f.on("GET /requests/r-5", 200, `{"request_id":"r-5","decisions":[{"request_id":"r-5","action":"clamped","status":200,"model":"sim-large","corrections":["c-2"]}]}`)
		f.run(t, "explain", "r-5").want(t, 0, "r-5  changed") // it may have been a pin
		f.run(t, "explain", "r-2").wantGolden(t, 1)
		f.on("GET /requests/r-4", 200, `{"request_id":"r-4","decisions":[{"request_id":"r-4","gateway":"gw-1","at":"2026-11-20T11:00:00Z","revision":6,"action":"fallback","status":200,"model":"sim-large","served_by":"sim-small","corrections":["c-1"]}]}`)
		f.run(t, "explain", "r-4").wantGolden(t, 0)
		f.on("GET /requests/r-3", 200, `{"request_id":"r-3","decisions":[{"request_id":"r-3","gateway":"gw-1","at":"2026-11-20T11:00:00Z","revision":6,"action":"served","model":"sim-large"}],"corrections":[],"silent":["gw-2","gw-3"]}`)
		f.run(t, "explain", "r-3").wantGolden(t, 0)
	})
}

func TestKindsListsTheWholeCatalogue(t *testing.T) {
	t.Parallel()
	env := term.Env{Args: []string{"corrections", "kinds"}}
	runWith(t, env).wantGolden(t, 0, "prohibit  ", "limit  ", "block | allow_only", "streaming", "output_tokens", "L4", "never")
	env.Args = append(env.Args, "-o", "json")
	runWith(t, env).want(t, 0, `"kind":"rate"`, `"on_exceed"`, `"$schema":"https://json-schema.org/draft/2020-12/schema"`, `"wires":["openai","gemini"]`)
}

func TestKeys(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		points := func(state string) string {
			return `{"revision":7,"points":[{"name":"gw-1","state":"` + state + `","revision":7}]}`
		}
		at := func(state string) string {
			return `{"id":"k-1","org":"acme","revision":7,"effect":{"desired":1,"points":[{"name":"gw-1","state":"` + state + `","revision":7}]}}`
		}
		f := newFake(t).on("POST /keys", 201, `{"id":"k-1","org":"acme","secret":"andon-abc"}`).
			on("GET /keys/k-1", 200, at("sent")).on("GET /keys/k-1", 200, at("synced")).
			on("GET /keys", 200, `{"keys":[{"id":"k-1","org":"acme","attributes":["a=b"]}]}`).on("DELETE /keys/k-1", 200, at("sent"))
		f.run(t, "keys", "create", "--org", "acme", "--attribute", "a=b", "--for", "1d").wantGolden(t, 0)
		f.run(t, "keys", "create", "--org", "acme", "--use-case", "legal/advise", "--use-case", "medical").wantGolden(t, 0)
		f.on("GET /points", 200, points("sent")).on("GET /points", 200, points("synced")).on("PUT /apps/reader", 200, `{"name":"reader","use_cases":["medical","meddical"],"keys":1}`)
		r := f.run(t, "callers", "apps", "create", "reader", "--use-case", "medical,meddical", "--reason", "r")
		if r.wantGolden(t, 0, "applies to 1 API key."); strings.Contains(r.out, `"medical"`) {
			t.Error(r.out)
		}
		if got := len(f.sent("GET /points")); got != 2 {
			t.Errorf("gateways were asked %d times whether they know the application", got)
		}
		f.on("DELETE /apps/reader", 204, "").on("POST /corrections/c-5/acknowledge", 201, `{"id":"ack-1","correction":"c-5","org":"acme","entry":9}`)
		f.run(t, "callers", "apps", "delete", "reader", "--reason", "r").wantGolden(t, 0)
		f.run(t, "corrections", "acknowledgements", "create", "c-5", "--org", "acme", "--reason", "letter").wantGolden(t, 0)
		late := newFake(t).on("GET /points", 200, points("sent")).on("DELETE /apps/reader", 204, "").on("PUT /apps/reader", 200, `{"name":"reader","use_cases":["medical"]}`)
		late.run(t, "callers", "apps", "delete", "reader", "--reason", "r", "--wait", "20ms").wantGolden(t, 4)
		late.run(t, "callers", "apps", "create", "reader", "--use-case", "medical", "--reason", "r", "--wait", "20ms", "-o", "json").want(t, 4, `"pending":["gw-1 (sent)"]`)
		late.run(t, "callers", "apps", "delete", "reader", "--reason", "r", "--wait", "0").wantGolden(t, 0)
		if got := f.sent("POST /keys")[0].body["for"]; got != "1d" {
			t.Errorf("expiry sent: %v", got)
		}
		f.run(t, "keys", "list").wantGolden(t, 0, "k-1  acme")
		f.run(t, "keys", "revoke", "k-1", "--reason", "leaked").wantGolden(t, 0)
		f = newFake(t).on("POST /keys", 201, `{"id":"k-1","org":"acme","secret":"andon-abc"}`).
			on("GET /keys/k-1", 200, at("sent")).on("DELETE /keys/k-1", 200, at("sent"))
		f.run(t, "keys", "revoke", "k-1", "--wait", "30ms").wantGolden(t, 4)
		f.run(t, "keys", "revoke", "k-1", "--wait", "0").wantGolden(t, 0)
		f.run(t, "keys", "create", "--org", "acme", "--wait", "20ms").wantGolden(t, 0, "andon-abc\n")
		f.on("DELETE /keys/k-2", 404, `{"code":"not_found","detail":"there is no key \"k-2\""}`)
		f.run(t, "keys", "revoke", "k-1", "k-2", "k-3", "--wait", "0").wantGolden(t, 1, "Revoked API key k-1.", "andon keys revoke k-3")
	})
}

func TestWatchPrintsLinesAndGoesOnWhereItWas(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t).
			on("GET /events", 200, "id: 1\nevent: correction.created\ndata: {\"at\":\"2026-11-20T12:00:00Z\",\"id\":\"c-1\"}\n\n: ping\n\n").
			on("GET /events", 200, "id: 2\nevent: point\ndata: {\"name\":\"gw-1\",\"revision\":7,\ndata: \"state\":\"stale\"}\n\n").
			on("GET /events", 200, "id: 3\nevent: correction.created\ndata: {\"seq\":3,\"at\":\"2026-11-20T12:00:00Z\",\"type\":\"correction.created\",\"actor\":\"op-1\",\"text\":\"c-2 in force: stop L3 of everything: leak\",\"body\":{}}\n\n").
			on("GET /events", 403, `{"detail":"token was taken back","status":403}`)
		r := f.run(t, "status", "--watch")
		r.wantGolden(t, 3, "correction.created\n")
		seen := f.sent("GET /events")
		if len(seen) != 4 || seen[1].header.Get("Last-Event-Id") != "1" || seen[2].header.Get("Last-Event-Id") != "2" {
			t.Errorf("did not go on where it was: %v", seen)
		}
	})
}

func TestStatusWatch_MatchesWatch(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		run := func(args ...string) result {
			return newFake(t).
				on("GET /events", 200, "id: 1\nevent: point\ndata: {\"name\":\"gw-1\",\"revision\":7,\"state\":\"stale\"}\n\n").
				on("GET /events", 403, `{"detail":"The token was revoked.","status":403}`).run(t, args...)
		}
		for _, format := range []string{"text", "json"} {
			got, want := run("status", "--watch", "-o", format), run("status", "--watch", "-o", format)
			got.want(t, 3, "gw-1...stale", "The token was revoked.")
			if got.out != want.out {
				t.Errorf("status --watch printed %q, but watch printed %q", got.out, want.out)
			}
		}
	})
}

func TestFindsTheControlPlane(t *testing.T) {
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t).on("GET /points", 200, points)
		dir := t.TempDir()
		t.Chdir(dir)
		env := func(pairs ...string) func(string) (string, bool) {
			return func(n string) (string, bool) {
				for i := 0; i < len(pairs); i += 2 {
					if pairs[i] == n {
						return pairs[i+1], true
					}
				}
				return "", false
			}
		}
		run := func(e func(string) (string, bool), args ...string) result {
			return runWith(t, term.Env{Args: append([]string{"gateways"}, args...), Lookup: e})
		}
		run(env()).wantGolden(t, 2, "ANDON_SERVER")
		run(env("ANDON_SERVER", f.URL)).wantGolden(t, 2)
		run(env("ANDON_SERVER", f.URL, "ANDON_TOKEN", token)).want(t, 0, "gw-1")
		run(env("ANDON_SERVER", "ftp://x", "ANDON_TOKEN", token)).wantGolden(t, 2)
		run(env("ANDON_SERVER", "127.0.0.1:1", "ANDON_TOKEN", token)).wantGolden(t, 1)

		for _, d := range []string{"andon-data", "other"} {
			if err := os.Mkdir(d, 0o755); err != nil {
				t.Fatal(err)
			}
			body := `{"control":"` + f.URL + `","operator_token":"` + token + `"}`
			if err := os.WriteFile(filepath.Join(d, "dev.json"), []byte(body), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		run(env()).want(t, 0, "gw-1")
		run(env(), "--dev", "other").want(t, 0, "gw-1")
		run(env("ANDON_SERVER", "http://127.0.0.1:1", "ANDON_TOKEN", "x"), "--dev", "other").want(t, 0, "gw-1")
		run(env(), "--dev", "missing").want(t, 1, "missing/dev.json")
		// The token of dev.json is used only for the address in dev.json.
		run(env("ANDON_SERVER", "http://127.0.0.1:1")).wantGolden(t, 2)
	})
}

// A control plane with a new data folder says that gateways may enforce more than it knows.
func TestStatusSaysWhatGatewaysEnforceBesides(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t).on("GET /corrections", 200, `{"corrections":[]}`).
			on("GET /points", 200, `{"revision":0,"points":[{"name":"gw-1","state":"refused","revision":7,"foreign_orders":true,"error":"ahead"}]}`)
		f.run(t, "status").wantGolden(t, 0, "andon backups restore")
		f.run(t, "corrections").wantGolden(t, 0)
	})
}

// Pending reviews come last, in one line.
func TestStatusSumsUpReviews(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t).on("GET /corrections", 200, `{"corrections":[]}`).on("GET /points", 200, points).on("GET /whoami", 200, `{"id":"op-1","roles":["auditor"]}`).
			on("GET /reviews", 200, `{"reviews":[{"id":"v-1","says":"stop L3 of a","by":"op-2","due":"2026-11-01T12:00:00Z"},{"id":"v-2","says":"stop L3 of b","by":"op-2","due":"2026-11-23T12:00:00Z"}]}`).
			on("GET /decisions", 200, `{"decisions":[{"id":"d-1","state":"open","question":"back to users?"}]}`)
		r := f.runOnTerminal(t, "status")
		r.wantGolden(t, 0)
		if strings.Contains(r.out, "v-1") || strings.Index(r.out, "d-1") > strings.Index(r.out, "2 chores: reviews") {
			t.Errorf("reviews do not come last, in one line:\n%s", r.out)
		}
		f.runOnTerminal(t, "status", "--chores").want(t, 0, "v-1", "v-2")
	})
}

func TestRedirectsAreNotFollowed(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		other := newFake(t).on("GET /points", 200, points)
		f := newFake(t)
		f.on("GET /points", 302, `{"detail":"moved","status":302}`)
		f.run(t, "gateways").want(t, 1, "moved")
		if len(other.seen) != 0 {
			t.Error("the token went elsewhere")
		}
	})
}

// The patterns of a filter are shown, up to a limit.
func TestACorrectionShowsItsPatterns(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		texts := `"top secret"`
		for i := range 30 {
			texts += fmt.Sprintf(`,"text %d"`, i)
		}
		f := newFake(t).on("GET /corrections/c-1", 200, `{"id":"c-1","kind":"capability","params":{"filter":{"direction":"output","detector":"patterns","patterns":[`+texts+`],"regexps":["[0-9]{3}"],"action":"cut"}},
		"scope":{"all":true},"reason":"r","state":"active","revision":7}`)
		r := f.run(t, "corrections", "c-1")
		r.wantGolden(t, 0, `"text 18"`, "and 11 more", `Regexp         "[0-9]{3}"`)
		if strings.Contains(r.out, "text 19") {
			t.Error("all are shown")
		}
	})
}

func TestUsersOfSeveralGatewaysAreAnUpperBound(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		for gateways, want := range map[string]string{"1": "from about 20 end users", "2": "from up to about 20 end users"} {
			newFake(t).on("GET /corrections/c-1", 200, `{"id":"c-1","kind":"access","state":"active","hits":{"calls":20,"users":20},"effect":{"desired":`+gateways+`}}`).
				run(t, "corrections", "c-1").want(t, 0, want)
		}
	})
}
