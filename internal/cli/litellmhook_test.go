package cli

import (
	"testing"

	"andon/internal/lib/testx/bubble"
)

func TestConfigPrintsTheLiteLLMHook(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t)
		f.run(t, "config", "litellm-hook").want(t, 0, "\nclass Andon(CustomGuardrail):\n")
		f.run(t, "config", "litellm-hook", "-o", "json").want(t, 0, `"andon_guardrail.py"`, "class Andon(")
	})
}
