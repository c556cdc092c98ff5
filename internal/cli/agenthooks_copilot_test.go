package cli

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"strings"
	"testing"
)

// Copilot CLI sends a prompt although its hook has failed, so the command must print the refusal itself.
func TestConfigHooks_CopilotPrintsARefusalUnlessTheGatewayAnswers(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("curl"); err != nil {
		t.Skip("curl is not installed")
	}
	gateway := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/andon/hooks/copilot-cli" && r.Header.Get("Authorization") == "Bearer good" {
			w.Header().Set("Andon-Hook", "copilot-cli")
		}
		io.WriteString(w, "{}")
	}))
	defer gateway.Close()
	printed := newFake(t).run(t, "config", "hooks", "copilot-cli", "--url", gateway.URL)
	for _, text := range []string{"/etc/github-copilot/policy.d/andon.json", "root owns it", "allowManagedHooksOnly"} {
		if !strings.Contains(printed.err, text) {
			t.Errorf("standard error lacks %q:\n%s", text, printed.err)
		}
	}
	var file struct {
		Hooks map[string][]struct {
			Bash       string
			TimeoutSec int
		}
	}
	if err := json.Unmarshal([]byte(printed.out), &file); err != nil {
		t.Fatal(err)
	}
	for _, event := range []string{"userPromptSubmitted", "preToolUse"} {
		hooks := file.Hooks[event]
		if len(hooks) != 1 || hooks[0].TimeoutSec != 660 {
			t.Fatalf("%s has the hooks %+v", event, hooks)
		}
		for key, wantRefusal := range map[string]bool{"good": false, "other-service": true} {
			shell := exec.Command("sh", "-c", hooks[0].Bash)
			shell.Env = []string{"PATH=" + os.Getenv("PATH"), "ANDON_KEY=" + key}
			out, failure := shell.Output()
			var answer struct{ Decision, PermissionDecision string }
			err := json.Unmarshal(out, &answer)
			isRefusal := answer.Decision == "block" && answer.PermissionDecision == "deny"
			if err != nil || isRefusal != wantRefusal || (failure != nil) != wantRefusal {
				t.Errorf("%s with the key %s: the hook printed %q (%v)", event, key, out, failure)
			}
		}
	}
}
