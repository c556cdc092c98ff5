package cli

import (
	"io"
	"path"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"andon/internal/app/setup/agenthooks"
	"andon/internal/cli/term"
	"andon/internal/wire/hook"
)

func (c *command) agentHooksCmd() *cobra.Command {
	var url string
	cmd := &cobra.Command{
		Use: "hooks AGENT --url GATEWAY", Short: "Print the settings that make a coding agent ask Andon before each tool call",
		Args: term.Exactly(1), ValidArgs: listHookAgents(),
		Long: `Print the settings that make a coding agent ask a gateway before each prompt and tool call. AGENT is
one of ` + strings.Join(listHookAgents(), ", ") + `. This command contacts no server.

Install the output as the agent's managed settings, so that users cannot remove the hooks. The agent
reads its API key from ` + agenthooks.KeyVariable + `, and the gateway needs the setting gateway.hooks.agents.

With these settings, the agent refuses prompts and tool calls while it cannot reach the gateway.
Codex and Gemini CLI need sh and curl, so their settings are for Linux and macOS.`,
		Example: "  andon config hooks claude-code --url https://andon.acme.example > managed-settings.json\n" +
			"  andon config hooks codex --url http://127.0.0.1:8080 > requirements.toml",
		RunE: func(cmd *cobra.Command, args []string) error { return c.printAgentHooks(cmd, args[0], url) },
	}
	cmd.Flags().StringVar(&url, "url", "", "address at which the agent reaches a gateway (required)")
	return cmd
}

func listHookAgents() (names []string) {
	for _, agent := range agenthooks.Agents {
		names = append(names, string(agent.Name))
	}
	return names
}

func (c *command) printAgentHooks(cmd *cobra.Command, name, url string) error {
	index := slices.Index(listHookAgents(), name)
	switch {
	case name == string(hook.Anthropic):
		return term.Usagef("Set gateway.hooks.anthropic, and give Anthropic the gateway's route /andon/hooks/anthropic.",
			"Anthropic's Inference Hooks have no settings file.")
	case index < 0:
		return term.Misusef(cmd, "Andon has no hooks for the agent %q. Use one of these: %s.", name, strings.Join(listHookAgents(), ", "))
	case url == "":
		return term.Misusef(cmd, "--url is required. Give the address at which the agent reaches a gateway.")
	}
	gateway, err := agenthooks.ParseGateway(url)
	if err != nil {
		return term.Misusef(cmd, "--url is invalid: %v.", err)
	}
	agent := agenthooks.Agents[index]
	if err := c.writeHookSettings(agent, gateway); err != nil {
		return err
	}
	if gateway.IsUnencrypted {
		c.Eprintf("%s This URL is not encrypted, so others on the network can read API keys and prompts, and let refused tools run. Use https.\n", term.Warning)
	}
	c.printHookSteps(agent)
	return nil
}

// writeHookSettings prints the settings file. Only TOML needs a wrapper for -o json.
func (c *command) writeHookSettings(agent agenthooks.Agent, gateway agenthooks.Gateway) error {
	source := agent.FormatSettings(gateway)
	if c.Output == "json" && path.Ext(agent.LinuxFile) != ".json" {
		return c.JSON(map[string]string{"file": path.Base(agent.LinuxFile), "source": source})
	}
	_, err := io.WriteString(c.Stdout, source)
	return err
}

// printHookSteps writes to standard error, so that standard output can go straight into the file.
func (c *command) printHookSteps(agent agenthooks.Agent) {
	c.Eprintf("To put %s under Andon:\n", agent.Title)
	c.Eprintf("1. Save these settings as %s, or merge them into that file if it exists.\n", agent.LinuxFile)
	if agent.MacFile != agent.LinuxFile {
		c.Eprintf("   On macOS, the file is %s.\n", agent.MacFile)
	}
	c.Eprintf("2. Set gateway.hooks.agents to true, and restart the gateway. If all your agents also use the proxy, set gateway.hooks.precheck too.\n")
	c.Eprintf("   With that setting, filters and pauses do not apply to an agent that bypasses the proxy.\n")
	c.Eprintf("3. Start %s with an API key in %s. To create one, run: %s\n", agent.Title, agenthooks.KeyVariable, term.CreateKey.With("--org", "acme"))
}
