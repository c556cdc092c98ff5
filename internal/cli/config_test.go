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
	inFolder(t, keys, "config", "init").wantGolden(t, 0)
	text, err := os.ReadFile("andon.yaml")
	if err != nil || !strings.Contains(string(text), `key: "${ANTHROPIC_API_KEY}"`) || strings.Contains(string(text), "secret\"") || strings.Contains(string(text), "sk-ant") {
		t.Errorf("%v: %s", err, text)
	}
	inFolder(t, keys, "config", "print").want(t, 0, "https://api.anthropic.com")
	inFolder(t, keys, "config", "init").wantGolden(t, 1)
	inFolder(t, nil, "config", "init", "-f", "-").want(t, 0, "sim-large")
	inFolder(t, nil, "config", "init", "--gateway", "gw-2").wantGolden(t, 2, "--provider openai")
	inFolder(t, nil, "config", "init", "--gateway", "gw-2", "--provider", "gemini", "-f", "gw.yaml").wantGolden(t, 0, "andon join-token add --gateway gw-2")
}
