package config

import (
	"errors"
	"fmt"
	"strings"
	"testing"
)

func TestWarnings_UnknownGuardCategory(t *testing.T) {
	const file = `
gateway:
  detectors: [{name: guard, type: chat, model: g, url: "https://a.example/v1", format: %s, category: %s}]
`
	for _, c := range []struct {
		format, category string
		warns            bool
	}{
		{"llama-guard", "S99", true},
		{"llama-guard", "S0", true},
		{"llama-guard", "s14", false},
		{"llama-guard", "O3", false},
		{"granite-guardian", "jailbrake", true},
		{"granite-guardian", "jailbreak", false},
		{"granite-guardian", "groundedness", false},
	} {
		config := Default()
		err := decode(config, "andon.yaml", fmt.Appendf(nil, file, c.format, c.category), func(string) (string, bool) { return "", false })
		if err := errors.Join(err, config.Check()); err != nil {
			t.Errorf("%s does not start: %v", c.category, err)
		}
		warnings := fmt.Sprint(config.Warnings())
		if strings.Contains(warnings, "has no category") != c.warns {
			t.Errorf("%s: the warnings are %s", c.category, warnings)
		}
	}
}
