package app

import (
	"path/filepath"
	"strings"
	"testing"

	"andon/api"
	"andon/internal/app/config"
	"andon/internal/domain/preparation/drill"
	"andon/internal/lib/testx/bubble"
)

// installOnlyHooks starts an installation whose gateway answers all hooks, and has neither upstreams nor models.
func installOnlyHooks(t *testing.T) *installation {
	t.Helper()
	return install(t, func(c *config.Config) {
		c.Gateway.Upstreams = nil
		c.Gateway.Models = nil
		c.Gateway.Hooks.Agents = true
		c.Gateway.Hooks.Anthropic.Secrets = []string{"whsec_" + strings.Repeat("QUJD", 8)}
		c.Gateway.Hooks.Anthropic.Org = "acme"
	})
}

func TestOnlyHooks_ProbesVerifyACorrection(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := installOnlyHooks(t)
		op := in.a.OperatorToken
		in.command(op, "POST", "/corrections", `{"kind":"capability","params":{"disable":["shell"]},"scope":{"all":true},"reason":"r"}`, nil)
		in.eventually("the correction to be verified", func() bool {
			var c api.Correction
			in.command(op, "POST", "/corrections/c-1/probe", "", nil)
			in.command(op, "GET", "/corrections/c-1", "", &c)
			return c.Assessment.IsVerified()
		})
		in.says(in.printed("corrections", "probe", "c-1"), "hooks/claude-code", "hooks/codex", "hooks/gemini-cli", "hooks/copilot-cli", "hooks/anthropic", "a call to Bash: refused")
	})
}

func TestOnlyHooks_AreNoLimitForThePlan(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := installOnlyHooks(t)
		folder := filepath.Join(t.TempDir(), "plan")
		in.printed("plan", "init", "--from-installation", folder)
		_, printed := in.runForExitCode("plan", "check", "--all", folder)
		in.says(printed, "Findings")
		in.omits(printed, "not fully protected", "no gateway serves it")
	})
}

func TestOnlyHooks_Drills(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := installOnlyHooks(t)
		in.command(in.a.OperatorToken, "POST", "/drills", `{}`, nil)
		v := in.drillWhen("dr-1", drillEnded)
		const routes, kinds = 5, 2
		if v.State != drill.Passed || len(v.Gateways[0].Rows) != routes*kinds {
			t.Errorf("%+v", v)
		}
		in.refuses("POST", "/conformance-checks", `{"url":"http://localhost:4000/v1"}`, "only answer hooks")
		in.refuses("POST", "/conformance-checks", `{"url":"http://localhost:4000/andon/hooks/codex"}`, "This URL is a hook")
	})
}
