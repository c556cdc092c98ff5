package tokens

import (
	"encoding/pem"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/app/apptest"
	"andon/internal/gateway/issuers/issuertest"
	"andon/internal/lib/testx/bubble"
	"andon/internal/ops"
)

// issuerHost is a name in the certificate of package httptest. It exists only in the test's network.
const issuerHost = "example.com"

const identityConfig = `  identity:
    jwt:
      - name: corp
        issuer: https://` + issuerHost + `
        ca: %q
        audience: andon
        require: {roles: [andon.use]}
        org: acme
        claims: {tier: plan, attributes: {team: department, device: device}}
`

type claims = issuertest.Claims

// company is an installation with an identity provider. Another organization has an API key there, so the control plane
// cannot assume that a proxy names all callers.
type company struct {
	*apptest.Installation
	t   *testing.T
	idp *issuertest.Issuer
	key issuertest.Key
}

func runCompany(t *testing.T, test func(*company)) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		c := &company{t: t, idp: &issuertest.Issuer{URL: "https://" + issuerHost}, key: issuertest.NewKey("first")}
		c.idp.Publish(c.key)
		listener, err := bubble.Hosts(t).Host(issuerHost).Listen(t.Context(), ":443")
		if err != nil {
			t.Fatal(err)
		}
		server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: c.idp, ErrorLog: log.New(io.Discard, "", 0)}}
		server.StartTLS()
		t.Cleanup(server.Close)
		ca := filepath.Join(t.TempDir(), "ca.pem")
		if err := os.WriteFile(ca, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0o600); err != nil {
			t.Fatal(err)
		}
		c.Installation = apptest.Start(t, apptest.Options{Gateways: 2, Config: apptest.DefaultConfig + fmt.Sprintf(identityConfig, ca)})
		c.CreateKey("globex")
		test(c)
	})
}

// expect sends a request with a new token, and checks its status.
func (c *company) expect(status int, changes claims) {
	c.t.Helper()
	const body = `{"model":"sim-large","messages":[{"role":"user","content":"hello"}]}`
	response, err := c.SendRequest(c.t.Context(), c.idp.Issue(c.key, changes), "/v1/chat/completions", body)
	if err != nil {
		c.t.Fatal(err)
	}
	defer response.Body.Close()
	answer, _ := io.ReadAll(response.Body)
	if response.StatusCode != status {
		c.t.Errorf("a token with %v gets %s, want %d: %s", changes, response.Status, status, answer)
	}
}

// run runs a command, and checks that its output has some texts. A text that begins with ! must be missing.
func (c *company) run(line string, texts ...string) string {
	c.t.Helper()
	output, _ := c.RunCommand(strings.Fields(line)...)
	c.t.Logf("$ andon %s\n%s", line, output)
	unwrapped := strings.Join(strings.Fields(output), " ")
	for _, text := range texts {
		if unwanted, isNegated := strings.CutPrefix(text, "!"); strings.Contains(unwrapped, unwanted) == isNegated {
			c.t.Errorf("the output of %q does not fit %q", line, text)
		}
	}
	return output
}

// verifyIdentity lets the operator run commands that need a password.
func (c *company) verifyIdentity() {
	const password = "correct horse battery staple"
	_, err := ops.Do(c.t.Context(), c.Operator, ops.Send(ops.SetPassword, api.NewPassword{Password: password}))
	if err == nil {
		_, err = ops.Do(c.t.Context(), c.Operator, ops.Send(ops.StepUp, api.StepUp{Password: password}))
	}
	if err != nil {
		c.t.Fatal(err)
	}
}

func TestCorrections_OnTheValuesOfTokensRaiseNoFalseDoubt(t *testing.T) {
	runCompany(t, func(c *company) {
		meant := claims{"azp": "batch", "sub": "user-2", "plan": "free", "department": "data"}
		c.expect(200, meant)
		for i, condition := range []string{"key=corp:batch", "key=corp:batch org=acme", "tier=free", "attribute=team=data", "user=user-2 org=acme"} {
			id := fmt.Sprint("c-", i+1)
			c.run("block "+condition+" --reason test --yes", id, "!o API key", "!can identify")
			time.Sleep(time.Minute)
			c.run("corrections show "+id+" -o json", `"effective"`, "!doubtful")
			c.expect(403, meant)
			c.expect(200, nil)
			c.run("lift " + id + " --reason test --yes")
		}
		c.run("block org=acme --except user=user-2 --reason test --yes", "c-6", "!exempts nobody", "!can identify", "!o API key")
		c.expect(200, meant)
		c.expect(403, nil)
		c.run("explain key=corp:chat user=user-1", "c-6", "acme")
	})
}

func TestCorrections_OnMistypedClientsAreDoubted(t *testing.T) {
	runCompany(t, func(c *company) {
		c.expect(200, nil)
		c.run("block key=crop:chat --reason test --yes", `there is no API key "crop:chat"`)
		c.run("block key=corp:chta --reason test --yes")
		c.run("block key=corp:chat org=globex --reason test --yes", "belongs to the organization")
		time.Sleep(time.Minute)
		c.run("corrections show c-2", "never seen a caller")
		c.run("keys revoke corp:chat --reason test", "client of a token issuer", "andon block key=corp:chat")
		c.expect(200, nil)
	})
}

func TestLinkedBlock_LearnsTheAttributesOfTokens(t *testing.T) {
	runCompany(t, func(c *company) {
		c.run("block user=user-1 org=acme --linked device --reason test --yes", "!o API key")
		c.expect(403, claims{"device": "laptop-1"})
		time.Sleep(10 * time.Second)
		c.expect(403, claims{"sub": "user-2", "device": "laptop-1"})
		c.expect(200, claims{"sub": "user-3", "device": "laptop-3"})
	})
}

func TestErasure_LeavesNoNameOfTheUserInAKeyID(t *testing.T) {
	runCompany(t, func(c *company) {
		c.expect(200, claims{"azp": nil})
		c.expect(200, nil)
		time.Sleep(time.Minute)
		c.run("requests list --key corp:chat", "corp:chat", "!corp:~")
		listed := c.run("requests list user-1 -o json", "corp:~", "corp:chat")
		pseudonym := regexp.MustCompile(`"~([0-9a-f]{16})"`).FindStringSubmatch(listed)
		if pseudonym == nil {
			c.t.Fatal("the requests have no pseudonym")
		}
		c.verifyIdentity()
		c.run("ledger retention erase-user user-1 --reason test")
		time.Sleep(time.Minute)
		c.run("requests list -o json", "corp:chat", "!"+pseudonym[1], "!user-1")
		c.run("callers usage --model sim-large --org acme -o json", "corp:chat", "corp:~", "!"+pseudonym[1])
	})
}

func TestRefusedTokens_OpenACaseOnlyIfTheirIssuerHasSignedThem(t *testing.T) {
	runCompany(t, func(c *company) {
		sendForAMinute := func(changes claims) {
			for range 60 {
				c.expect(401, changes)
				time.Sleep(time.Second)
			}
		}
		c.expect(200, nil)
		published := c.key
		c.key = issuertest.NewKey("second")
		sendForAMinute(nil)
		c.run("cases list", "!Andon is refusing requests")

		c.key = published
		sendForAMinute(claims{"aud": "andon-prod"})
		c.run("status", "tokens have a valid signature, but fail another check")
		c.run("requests list --key corp:chat", "401")
	})
}

func TestUnreachableIssuer_IsReported(t *testing.T) {
	runCompany(t, func(c *company) {
		hasAlert := func(text string) bool {
			for _, alert := range c.Alerts.Taken() {
				if strings.Contains(string(alert.Payload), text) {
					return true
				}
			}
			return false
		}
		c.idp.SetDown(true)
		for _, name := range slices.Clone(c.ListGateways()) {
			c.RestartGateway(name)
		}
		time.Sleep(time.Minute)
		c.expect(200, nil)
		c.run("status", "cannot get the keys of the token issuer corp")
		if hasAlert("token issuer") {
			c.t.Error("a short outage has raised an alert")
		}
		time.Sleep(5 * time.Minute)
		if !hasAlert("token issuer") {
			c.t.Error("a long outage has raised no alert")
		}

		for _, name := range slices.Clone(c.ListGateways()) { // New gateways have no stored keys.
			c.ReplaceGateway(name)
		}
		for range 60 {
			c.expect(503, nil)
			time.Sleep(time.Second)
		}
		c.run("cases list", "Andon is refusing requests")
		c.idp.SetDown(false)
		time.Sleep(time.Minute)
		c.expect(200, nil)
		c.run("status", "!cannot get the keys of the token issuer")
	})
}
