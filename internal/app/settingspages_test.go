package app

import (
	"bytes"
	"io"
	"mime/multipart"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"andon/api"
	"andon/internal/app/config"
	"andon/internal/lib/testx/bubble"
)

// shownSecret returns the secret that the page shows once.
func (v *visitor) shownSecret() string {
	v.t.Helper()
	for _, code := range elements(v.main(), "code") {
		if attr(code, "id") == "secret" && v.at.RawQuery == "" {
			return textOf(code)
		}
	}
	v.t.Fatalf("%s has a query or shows no secret: %s", v.at, textOf(v.main()))
	return ""
}

func (v *visitor) uploadsPlan(text string) *visitor {
	v.t.Helper()
	var body bytes.Buffer
	w := multipart.NewWriter(&body)
	_ = w.WriteField("reason", "our first plan") // writing to a buffer cannot fail
	file, _ := w.CreateFormFile("files", "plan.yaml")
	_, _ = io.WriteString(file, text)
	_ = w.Close()
	v.send(http.MethodPost, "/plan", w.FormDataContentType(), &body)
	return v
}

func TestSettings_CreateAndRevokeAPIKey(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		v := in.visitor(in.a.control.LocalLink(firstOperator, false)).opens("/settings/keys")
		v.presses("Create API key", "org", "acme", "app", "billing", "tier", "gold", "attributes", "no value").misses("was created").keeps("app", "billing")
		secret := v.presses("Create API key", "attributes", "region=eu").reads("API key k-2 was created").shownSecret()
		var key api.Key
		in.command(in.a.OperatorToken, "GET", "/keys/k-2", "", &key)
		if key.Org != "acme" || key.Tier != "gold" || len(key.Attributes) != 2 || key.ExpiresAt.IsZero() {
			t.Errorf("the stored key differs from the form: %+v", key)
		}
		in.expect("a new key", 200, secret, "sim-large")
		v.opens("/settings/organizations").reads("acme 2 API keys")
		in.colleague("bea", "viewer").opens("/settings/keys").reads("Only an administrator can do this").misses("Revoke API key")
		for range 25 {
			in.key(`{"org":"globex"}`)
		}
		v.opens("/settings/keys").reads("1 to 25 of 27").follows("Next").misses(secret).reads("The billing application of acme sent")
		v.presses("Revoke API key k-2", "reason", "leaked").reads("API key k-2 was revoked")
		in.expect("a revoked key", 401, secret, "sim-large")
		v.opens("/settings/keys?q=billing").reads("Revoked").misses("globex")
	})
}

func TestSettings_InviteEditAndDeleteOperator(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const password = "violet tractor under moonlight"
		in := install(t)
		admin := in.visitor(in.a.control.LocalLink(firstOperator, false)).opens("/settings/operators")
		admin.presses("Add operator", "name", "bea").reads("Select at least one role").keeps("name", "bea")
		code := admin.presses("Add operator", "roles", "responder").reads("Not enrolled").shownSecret()

		bea := in.visitor("/login").follows("Accept an invitation")
		bea.presses("Set password", "code", code, "password", "short", "repeated", "short").reads("too short")
		bea.presses("Set password", "password", password, "repeated", password+"s").reads("do not match")
		bea.presses("Set password", "password", password, "repeated", password).opens("/settings/operators").reads("bea Responder Password Active")
		admin.opens("/invitation").presses("Set password", "code", code, "password", password, "repeated", password).reads("already used")
		admin.presses("Set password", "code", " ", "password", password, "repeated", password).reads("Enter the invitation code")
		bea.follows("Set your password").presses("Save password", "current", "wrong", "password", password+"s", "repeated", password+"s").reads("Current password").misses("was saved")

		admin.opens("/settings/operators").follows("Edit bea").presses("Save roles", "roles", "auditor", "reason", "new job").reads("bea Auditor")
		admin.follows("Edit bea").presses("Delete bea").reads("Operator bea was deleted")
		bea.opens("/settings/keys").reads("Log in to Andon")
	})
}

func TestSettings_EditList(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		v := in.visitor(in.a.control.LocalLink(firstOperator, false)).opens("/settings/lists")
		v.presses("Create list", "name", "testers", "entries", "ann\r\nbea", "reason", "beta").reads("List testers was created", "Users 2")
		v.presses("Create list", "name", "testers", "entries", "cem", "reason", "beta").reads("already exists", "Users 2")
		v.presses("Add", "entries", "bea\ncem", "reason", "joined").reads("added to testers: 1 of 2", "Users 3")
		v.presses("Remove", "entries", "ann", "reason", "left").reads("Users 2")
		v.presses("Check", "entries", "cem").reads("cem On the list").presses("Check", "entries", "ann").reads("Not found")
		v.presses("Delete testers", "reason", "finished").reads("No lists found")
	})
}

func TestSettings_SendTestToChannels(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		var broken atomic.Bool
		endpoint := bubble.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			if broken.Load() {
				w.WriteHeader(http.StatusServiceUnavailable)
			}
		}))
		defer endpoint.Close()
		in := install(t, func(c *config.Config) {
			c.Control.Alerts = []config.Alert{{Name: "pager", URL: endpoint.URL, Secret: "whsec_" + strings.Repeat("k", 32)}}
		})
		v := in.visitor(in.a.control.LocalLink(firstOperator, false)).opens("/settings/channels").reads("Untested").misses("Delete")
		v.presses("Send test to pager").reads("pager accepted the test")
		broken.Store(true)
		v.presses("Send test to pager").reads("pager did not accept", "503")
		v.uploadsPlan(smallestPlan + "contacts: [{name: desk, audience: staff, channels: [{kind: webhook, address: '" + endpoint.URL + "'}]}]").presses("Apply plan").reads("The plan was applied")
		if v.opens("/settings/channels").presses("Send test to desk"); v.at.Path != "/notices/n-1" {
			t.Errorf("the test of a contact led to %s: %s", v.at, textOf(v.main()))
		}
	})
}

const smallestPlan = `andon: 1
org: acme
owner: operations
review_by: 2099-01-31
teams: [{name: operations, members: [first]}]
surfaces: [{name: api, route: gateway, gateways: [gw-1], owner: operations}]
models: [{name: sim-large, surfaces: [api], owner: operations}]
`

func TestSetup_CompletesInTheBrowser(t *testing.T) {
	bubble.Run(t, func(t *testing.T) {
		const password = "violet tractor under moonlight"
		in := install(t)
		v := in.visitor(in.a.control.LocalLink(firstOperator, false)).reads("2 of 9 complete")
		for _, path := range []string{"/settings/organizations", "/settings/models", "/settings/lists", "/settings/channels", "/plan/playbooks", "/plan/on-call", "/triggers", "/drills"} {
			if v.opens(path).misses("Healthy"); v.status != http.StatusOK {
				t.Errorf("%s has status %d on a new installation", path, v.status)
			}
		}
		in.expect("the first request", 200, v.opens("/").presses("Create API key", "org", "acme").shownSecret(), "sim-large")
		v.follows("Set password").presses("Save password", "password", password, "repeated", password).reads("Your password was saved", "5 of 9")
		v.follows("Add operator").presses("Add operator", "name", "bea", "roles", "commander")
		in.command(in.a.OperatorToken, "POST", "/corrections", `{"kind":"access","mode":"shadow","params":{"mode":"block"},"scope":{"orgs":["acme"]},"reason":"trial"}`, nil)
		v.opens("/").reads("Finish setup")
		v.uploadsPlan("unknown: 1").reads("The plan was not applied", "plan.yaml").keeps("reason", "our first plan")
		in.command(in.a.OperatorToken, "POST", "/corrections", `{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["globex"]},"reason":"abuse"}`, nil)
		v.uploadsPlan(smallestPlan).reads("After this, you cannot lift c-2 without a second operator", "ask bea to enroll").misses("The plan was applied")
		v.opens("/plan").reads("No active plan")
		v.uploadsPlan(smallestPlan).presses("Apply plan").reads("The plan was applied")
		v.uploadsPlan(strings.Replace(smallestPlan, "acme", "globex", 1)).misses("The plan was applied").reads("Version 1")
		in.visitor("/login").presses("Log in", "name", firstOperator, "password", password).misses("Finish setup").opens("/setup").reads("8 of 8 complete")
		v.runs(in)
	})
}

func TestSettings_AddAndDeleteADestination(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		chat := bubble.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path != "/private-path" {
				http.Error(w, "channel_not_found", http.StatusNotFound)
				return
			}
			_, _ = w.Write([]byte("ok"))
		}))
		defer chat.Close()
		in := install(t)
		v := in.visitor(in.a.control.LocalLink(firstOperator, false)).reads("No destination gets alerts").follows("Set up alerts")
		v.presses("Test and add", "name", "chat", "slack_url", chat.URL+"/private-typo")
		v.reads("channel_not_found", "No alert destinations").misses("private-typo").keeps("name", "chat").keeps("slack_url", "")
		v.presses("Test and add", "slack_url", chat.URL+"/private-path").reads("Added chat", "Accepts alerts").misses("private-path")
		v.opens("/setup").reads("Alerts go to chat", "3 of 9 complete")
		if status := in.printed("status"); strings.Contains(status, "Setup checklist") {
			t.Errorf("the status still has the checklist:\n%s", status)
		}
		v.follows("Set up alerts").presses("Delete destination").reads("Deleted chat", "No alert destinations")
		if status := in.printed("status"); !strings.Contains(status, "No destination gets alerts") || !strings.Contains(status, "transcripts") {
			t.Errorf("the status lacks the checklist:\n%s", status)
		}
	})
}
