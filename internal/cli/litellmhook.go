package cli

import (
	"github.com/spf13/cobra"

	"andon/internal/app/setup/litellmhook"
)

func (c *command) liteLLMHookCmd() *cobra.Command {
	return &cobra.Command{
		Use: "litellm-hook", Short: "Print the hook that makes LiteLLM ask Andon before every call", Args: cobra.NoArgs,
		Long: `Print the Python file that makes LiteLLM ask Andon before every call to a deployment. Without it,
LiteLLM skips its guardrail for transcriptions, other requests without text, and its own fallbacks.

Save the file next to LiteLLM's config.yaml. In that configuration, replace generic_guardrail_api
with andon_guardrail.Andon, and then restart LiteLLM. Upgrade your gateways first, because LiteLLM
refuses every request if a gateway does not know the hook.

A gateway stops reporting the gap once only the hook has asked it for 10 minutes.`,
		Example: "  andon config litellm-hook > " + litellmhook.FileName,
		RunE: func(*cobra.Command, []string) error {
			if c.Output == "json" {
				return c.JSON(map[string]string{"file": litellmhook.FileName, "source": litellmhook.Source})
			}
			_, err := c.Stdout.Write([]byte(litellmhook.Source))
			return err
		},
	}
}
