package cli

import (
	"os"
	"strings"
	"testing"

	"andon/internal/cli/term"
)

// inFolder runs a command in a new working folder, with these environment variables.
func inFolder(t *testing.T, variables map[string]string, args ...string) result {
	t.Helper()
	return runWith(t, term.Env{Args: args, Lookup: func(name string) (string, bool) { v, ok := variables[name]; return v, ok }})
}

func TestConfigInitWritesOnlyNamesOfKeys(t *testing.T) {
	t.Chdir(t.TempDir())
	keys := map[string]string{"ANTHROPIC_API_KEY": "sk-ant-secret"}
	inFolder(t, keys, "config", "init").want(t, 0, "andon.yaml has anthropic", "next: check its models, then andon serve\n")
	text, err := os.ReadFile("andon.yaml")
	if err != nil || !strings.Contains(string(text), `key: "${ANTHROPIC_API_KEY}"`) || strings.Contains(string(text), "secret\"") || strings.Contains(string(text), "sk-ant") {
		t.Errorf("%v: %s", err, text)
	}
	inFolder(t, keys, "config", "print").want(t, 0, "https://api.anthropic.com")
	inFolder(t, keys, "config", "init").want(t, 1, "andon.yaml exists already")
	inFolder(t, nil, "config", "init", "-f", "-").want(t, 0, "sim-large")
	inFolder(t, nil, "config", "init", "--gateway", "gw-2").want(t, 2, "no provider's key is in the environment", "--provider openai")
	inFolder(t, nil, "config", "init", "--gateway", "gw-2", "--provider", "gemini", "-f", "gw.yaml").want(t, 0, "set GEMINI_API_KEY before the start", "andon join-token add --gateway gw-2")
}
