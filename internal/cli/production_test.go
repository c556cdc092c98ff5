package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"andon/internal/cli/term"
	"andon/internal/lib/testx/bubble"
)

// observedWithTwo is an installation with two operators, and nothing else prepared.
const observedWithTwo = `{"at":"2026-11-20T12:00:00Z","gateways":[{"name":"gw-1","state":"synced"}],"models":[{"name":"llama3:8b"}],
	"accounts":[{"name":"first","roles":["administrator"]},{"name":"lead-1","roles":["commander"]}],
	"setup":{"paging":{"has_endpoint":true},"emergency_keys":0}}`

func TestPlanInit_FromInstallation(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		dir := filepath.Join(t.TempDir(), "plan")
		f := newFake(t).on("GET /readiness/observed", 200, observedWithTwo).on("GET /plan", 404, noPlan)
		f.run(t, "plan", "init", "--from-installation", dir, "--example", "company").want(t, 2, "together")
		f.run(t, "plan", "init", "--from-installation", dir, "--org", "acme").want(t, 0, "1 model and 1 gateway", "next: andon plan check")
		f.run(t, "plan", "check", dir).want(t, 0, "The plan for acme is READY", "No emergency key", "no backup", "next: andon plan apply")
		f.run(t, "plan", "init", "--from-installation", dir).want(t, 1, "plan.yaml already exists")
		f.run(t, "plan", "check", dir).want(t, 0, "The plan for acme")
	})
}

func TestPlanApply_WarnsBeforeTheFirstPlan(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const warning = "After this, you cannot lift c-1 without a second operator."
		dir := exampleFolder(t, "company")
		for _, tc := range []struct {
			terminal bool
			answer   string
			output   string
			applied  int
		}{{true, "n\n", "text", 0}, {true, "y\n", "text", 1}, {false, "", "text", 1}, {false, "", "json", 1}} {
			f := newFake(t).on("GET /plan", 404, noPlan).on("POST /plan", 201, `{"version":1}`)
			f.on("POST /plan/preview", 200, `{"restrictions":["`+warning+`"],"corrections":["c-1"]}`)
			args := []string{"plan", "apply", dir, "--reason", "r", "-o", tc.output}
			got := runWith(t, term.Env{Args: args, Lookup: at(f.URL, token), Interactive: tc.terminal, Stdin: strings.NewReader(tc.answer)})
			if !strings.Contains(got.out+got.err, warning) || len(f.sent("POST /plan")) != tc.applied {
				t.Errorf("%+v: %+v", tc, got)
			}
		}
	})
}

func TestConfigCheck(t *testing.T) {
	t.Chdir(t.TempDir())
	inFolder(t, nil, "config", "check").want(t, 2, "no provider is configured")
	inFolder(t, nil, "config", "init").want(t, 0)
	inFolder(t, nil, "config", "check").want(t, 0, "is valid for a control plane with a gateway", "next: andon serve")
	inFolder(t, nil, "config", "check", "-o", "json").want(t, 0, `"valid"`)
	inFolder(t, nil, "config", "check", "--part", "gateway").want(t, 2, "gateway.bus")
	inFolder(t, nil, "config", "check", "--part", "both").want(t, 2, "--part all")
	inFolder(t, nil, "config", "check", "--set", "gateway.emergency_trust=andon-ed25519:x").want(t, 2, "gateway.emergency_trust[0]")
	inFolder(t, nil, "config", "check", "--set", "gateway.tls.cert=none.crt", "--set", "gateway.tls.key=none.key").want(t, 2, "gateway.tls.cert")
	if entries, err := os.ReadDir("."); err != nil || len(entries) != 1 {
		t.Errorf("the check has written files: %v %v", entries, err)
	}
}

func TestConfigCheck_ANewGatewayIsToldToJoin(t *testing.T) {
	t.Chdir(t.TempDir())
	const file = `gateway:
  name: gw-1
  upstreams: [{name: local, wire: openai, base_url: "http://127.0.0.1:9000"}]
  models: [{name: small, upstream: local}]
`
	if err := os.WriteFile("andon.yaml", []byte(file), 0o600); err != nil {
		t.Fatal(err)
	}
	got := inFolder(t, nil, "config", "check")
	got.want(t, 0, "join token")
	if strings.Contains(got.out, "next:") {
		t.Error(got.out)
	}
}
