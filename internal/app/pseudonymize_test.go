package app

import (
	"bytes"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"andon/correction"
	"andon/internal/app/config"
	"andon/internal/lib/testx/bubble"
	"andon/plan"
	"andon/playbook"
)

// typedID matches every user ID of these tests.
var typedID = regexp.MustCompile(`(?i)typed-[a-z]+`)

func installPseudonymized(t *testing.T) (in *installation, data string) {
	in = install(t, func(c *config.Config) {
		c.Control.PseudonymizeUsers = true
		data = c.Data
	})
	return in, data
}

// expectNoTypedID searches the data folder and a new backup.
func (in *installation) expectNoTypedID(t *testing.T, data string) {
	t.Helper()
	backups := t.TempDir()
	code, out := (&fleet{t: t, cfg: &config.Config{Data: data}}).andon("backups", "create", filepath.Join(backups, "backup.tar"))
	if code != 0 {
		t.Fatal(out)
	}
	for _, root := range []string{data, backups} {
		hasLedger := false
		err := filepath.WalkDir(root, func(path string, file fs.DirEntry, err error) error {
			if err != nil || !file.Type().IsRegular() {
				return nil // Temporary files come and go.
			}
			content, _ := os.ReadFile(path)
			hasLedger = hasLedger || bytes.Contains(content, []byte("correction.created"))
			for _, id := range typedID.FindAll(content, 3) {
				t.Errorf("%s has the user ID %s", path, id)
			}
			return nil
		})
		if err != nil || !hasLedger {
			t.Errorf("the audit log in %s was not searched: %v", root, err)
		}
	}
}

// keepNames is for tests that read users' names in stored corrections.
func keepNames(c *config.Config) { c.Control.PseudonymizeUsers = false }

func TestPseudonymizeUsers_CorrectionsWorkWithoutIDs(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in, data := installPseudonymized(t)
		ann := in.key(`{"org":"acme","user":"Typed-Ann"}`)
		bob := in.key(`{"org":"acme","user":"typed-bob"}`)
		in.loadUsers("listed", "typed-bob", "typed-other")
		for _, tc := range []struct {
			args     []string
			ann, bob int
		}{
			{[]string{"block", "user=TYPED-BOB"}, 200, 403},
			{[]string{"block", "--list", "listed"}, 200, 403},
			{[]string{"block", "org=acme", "--except", "user=Typed-Ann"}, 200, 403},
			{[]string{"block", "org=acme", "--except", "user=typed-ann"}, 403, 403},
			{[]string{"allow-only", "user=typed-bob"}, 403, 200},
			{[]string{"block", "--when", `user in ["TYPED-ANN", "typed-other"]`}, 403, 200},
			{[]string{"block", "--when", `org == "acme" && user != "typed-bob"`}, 403, 200},
		} {
			id := regexp.MustCompile(`c-\d+`).FindString(in.printed(append(tc.args, "--reason", "r")...))
			in.expect(strings.Join(tc.args, " "), tc.ann, ann, "sim-large")
			in.expect(strings.Join(tc.args, " "), tc.bob, bob, "sim-large")
			in.printed("lift", id, "--reason", "r")
		}

		in.printed("block", "org=acme", "--reason", "r")
		in.omits(in.printed("corrections", "except", "c-8", "user=Typed-Ann", "--reason", "Typed-Ann has appealed"), "exempts nobody")
		in.expect("the exception", 200, ann, "sim-large")
		in.callAs("Typed-Ann", 403) // A claim is not enough.
		in.omits(in.printed("explain", "user=Typed-Ann"), "c-8")
		exact := regexp.MustCompile(`~~[0-9a-f]{16}`).FindString(in.printed("corrections", "c-8"))
		in.expect("an account that is named like the pseudonym", 403, in.key(`{"org":"acme","user":"`+exact+`"}`), "sim-large")
		in.printed("lift", "c-8", "--reason", "not only Typed-Ann")

		in.printed("block", "user=typed-bob,typed-eve,typed-joe", "--reason", "typed-bob is scraping")
		in.printed("corrections", "except", "c-9", "user=typed-eve", "--from-scope", "--reason", "typed-eve was a mistake")
		in.callAs("typed-eve", 200)
		in.sendAppeal(in.callAs("typed-joe", 403), "please look again")
		in.printed("block", "user=typed-kim", "--reason", "r")
		in.printed("lift", "user=typed-kim", "--reason", "typed-kim is fine (user=Typed-Kim's appeal).")
		in.callAs("typed-kim", 200)

		in.printed("stop", "sim-small", "--reason", "r")
		in.command(in.a.OperatorToken, http.MethodPost, "/restorations", `{"corrections":["c-11"],"reason":"r","steps":[
		{"who":{"users":["Typed-Ann"]},"soak":"1h"},{"share":1,"soak":"1h"}]}`, nil)
		in.eventually("the first stage opens", func() bool {
			status, _, _ := in.chat(ann, "sim-small")
			return status == http.StatusOK
		})
		in.expectNoTypedID(t, data)
	})
}

const blockUsersPlaybook = `
name: by-user
vars: [{name: who, list: true}]
steps:
  - name: block
    correction: {kind: access, params: {mode: block}, scope: {users: ["__who__:value"]}, reason: "abuse"}
exit: [quiet]
`

func TestPseudonymizeUsers_RecordsHaveNoIDs(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in, data := installPseudonymized(t)
		op := in.a.OperatorToken
		in.command(op, http.MethodPost, "/signals", `{"type":"abuse","source":"monitor","title":"typed-ann is scraping","severity":"SEV-4",
		"dedup_key":"abuse/typed-ann","group":"typed-ann","subject":{"users":["typed-ann"]},"data":{"seen":[{"account":"typed-ann"}]}}`, nil)
		in.command(op, http.MethodPost, "/signals", `{"signals":[{"type":"abuse","source":"monitor","title":"t","data":{"user":"typed-bob"}}]}`, nil)
		in.says(in.fetch("/signals?user=typed-ann"), "is scraping")
		in.printed("incidents", "create", "typed-eve leaks data", "--user", "typed-eve")
		in.exitsWith(2, "block", "--when", `users.exists(u, u == "typed-refused")`, "--reason", "r")
		in.printed("playbooks", "run", "--file", writeTemp(t, "playbook.yaml", blockUsersPlaybook), "--var", "who=typed-joe,typed-kim", "--reason", "r")
		in.eventually("the playbook applies its block", func() bool { return len(in.inOrder()) == 1 })
		in.callAs("typed-kim", 403)
		in.command(op, http.MethodPost, "/legal-orders", `{"issuer":"court","basis":"law","text":"Block the account typed-sued.",
		"deadline":"2099-01-01T00:00:00Z","scope":{"users":["typed-sued"]}}`, nil)
		in.loadUsers("listed", "typed-one", "typed-two")
		in.printed("block", "--list", "listed", "--reason", "r")

		in.team(func(p *plan.Plan) {
			block := correction.Correction{Kind: correction.Access, Params: correction.Params{Mode: "block"}, Reason: "r",
				Scope: correction.Scope{Users: []string{"typed-planned", "__who__:value"}}}
			p.Playbooks = append(p.Playbooks, playbook.Playbook{Name: "by-user", Owner: p.Teams[0].Name, Exit: []string{"quiet"},
				Vars: []playbook.Var{{Name: "who", Default: "typed-default"}}, Steps: []playbook.Step{{Name: "block", Correction: &block}}})
		}, map[string]string{"ben": "commander"})
		in.requestApproval("/lists/listed/remove", `{"entries":["typed-one"],"reason":"r"}`)
		in.requestApproval("/corrections/c-2/except", `{"except":{"users":["typed-two"]},"reason":"r"}`)
		in.expectNoTypedID(t, data)
	})
}

func TestPseudonyms_AGatewayWithTheSharedTokenGetsThePermanentKey(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFleet(t, "gw-1")
		f.correct(`{"kind":"access","params":{"mode":"block"},"scope":{"users":["user-8"]},"reason":"r"}`)
		f.stopGateway("gw-1")
		f.stopControl()
		f.cfg.Control.Token = "another-bus-secret"
		f.startControl()
		f.folders["gw-2"] = t.TempDir()
		f.startGateway("gw-2")
		f.startGateway("gw-1")
		f.settled()
		for name, gateway := range f.gateways {
			const body = `{"model":"sim-small","user":"user-8","messages":[{"role":"user","content":"hello"}]}`
			status, _, text := (&installation{t: t}).do(http.MethodPost, gateway.GatewayURL()+"/v1/chat/completions", f.key, body)
			if status != http.StatusForbidden {
				t.Errorf("at %s, the blocked user got %d %s", name, status, text)
			}
		}
	})
}
