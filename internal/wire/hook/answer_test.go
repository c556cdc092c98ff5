package hook_test

import (
	"testing"

	"andon/internal/wire/hook"
)

func TestRefuseCheck_GeminiRouteDeniesUnreadableChecks(t *testing.T) {
	t.Parallel()
	checks := map[string]hook.Check{"an oversized check": {}} // The gateway reads nothing of such a check.
	for _, body := range []string{"", "{", "[]", "null", "{}", `{"tool_name":"a"}`, `{"hook_event_name":"BeforeNewPrompt"}`} {
		check, err := hook.GeminiCLI.Read([]byte(body))
		if err == nil {
			t.Fatalf("the check %q is readable", body)
		}
		checks[body] = check
	}
	for name, check := range checks {
		answer := hook.GeminiCLI.RefuseCheck(&check, "no", false)
		endsRun := answer.Continue != nil && !*answer.Continue
		if answer.Decision != "deny" || !endsRun {
			t.Errorf("%q: got %s, want the decision deny and the end of the run", name, answer.Encode())
		}
	}
}
