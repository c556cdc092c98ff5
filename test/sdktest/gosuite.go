//go:build gosdk

package sdktest

import "testing"

// Run checks everything that Go clients do when nothing is forbidden.
func Run(t *testing.T, target Target) {
	t.Run("openai", func(t *testing.T) { openaiSuite(t, target) })
	t.Run("azure", func(t *testing.T) { azureSuite(t, target) })
	t.Run("anthropic", func(t *testing.T) { anthropicSuite(t, target) })
	t.Run("gemini", func(t *testing.T) { geminiSuite(t, target) })
}

// What the simulated provider is told to say, in words and in tokens.
const (
	said       = "Quietly, \"the\" tide\ncomes in \u2014 again."
	sayIt      = `sim: text="Quietly, \"the\" tide\ncomes in ` + "\u2014" + ` again."`
	saidTokens = 7
)

// city is the schema of the tool that is offered.
var city = map[string]any{
	"type":       "object",
	"properties": map[string]any{"city": map[string]any{"type": "string", "enum": []string{"Oslo"}}},
	"required":   []string{"city"},
}
