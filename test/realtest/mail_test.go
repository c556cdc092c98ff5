//go:build real

package realtest

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"

	"andon/api"
)

const mailConfig = `
gateway:
  upstreams: [{name: sim, wire: all, base_url: "http://127.0.0.1:1"}]
  models: [{name: sim-large, upstream: sim}]
control:
  notices:
    smtp:
      server: %s
      from: Andon <andon@acme.example>
      oauth: {token_url: %q, client_id: andon, client_secret: "${SMTP_CLIENT_SECRET}"}
`

const mailPlan = `
andon: 1
org: acme
owner: operations
review_by: 2099-01-01
teams: [{name: operations, members: [first]}]
surfaces: [{name: api, route: gateway, gateways: [gw-1], owner: operations}]
models: [{name: sim-large, surfaces: [api], owner: operations}]
contacts:
  - {name: desk, channels: [{kind: email, address: desk@globex.example}, {kind: email, address: full@globex.example}]}
`

func TestMail_OAuthAndASlowFinalReply(t *testing.T) {
	token, address := strings.Repeat("t", 600), freeAddress(t)
	python := filepath.Join(pythonEnvironment(t, "aiosmtpd", "aiosmtpd"), "python")
	server := startProcess(t, "testdata", nil, python, "slow_smtp.py", strings.TrimPrefix(address, "127.0.0.1:"), token)
	eventually(t, "aiosmtpd listens", func() error {
		if !strings.Contains(server.output(), "listening") {
			return errors.New(server.output())
		}
		return nil
	})
	issuer := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprintf(w, `{"access_token":%q,"token_type":"Bearer","expires_in":3600}`, token)
	}))
	defer issuer.Close()
	a := startAndon(t, fmt.Sprintf(mailConfig, address, issuer.URL), "SMTP_CLIENT_SECRET=secret")
	plan := t.TempDir()
	writeFile(t, filepath.Join(plan, "plan.yaml"), mailPlan)
	a.run(t, "plan", "apply", plan, "--reason", "a test of mail")
	a.tryRun("plan", "contacts", "test", "desk") // It reports the full mailbox as a failure.

	eventually(t, "one mail is sent and the other has failed", func() error {
		n := runJSON[api.Notice](t, a, "notices", "show", "n-1")
		if d := n.Deliveries; len(d) != 2 || d[0].State != "sent" || d[0].Tries != 0 || d[1].State != "failed" {
			return fmt.Errorf("the deliveries are %+v", d)
		}
		return nil
	})
	if n := strings.Count(server.output(), "received a mail"); n != 1 {
		t.Errorf("The server received %d copies.", n)
	}
	if out := a.run(t, "notices", "show", "n-1"); !strings.Contains(out, "“5.2.2 The mailbox is full”") {
		t.Errorf("The server's reason is not shown:\n%s", out)
	}
}
