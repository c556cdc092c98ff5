package cli

import (
	"fmt"
	"io"
	"path"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"andon/internal/app/setup/agenthooks"
	"andon/internal/cli/term"
	"andon/internal/lib/words"
	"andon/internal/wire/hook"
)

type agentHooksFlags struct {
	url, caFile, extension string
}

func (c *command) agentHooksCmd() *cobra.Command {
	var flags agentHooksFlags
	cmd := &cobra.Command{
		Use: "hooks AGENT --url GATEWAY", Short: "Print the settings that make a coding agent ask Andon before each tool call",
		Args: term.Exactly(1), ValidArgs: listHookAgents(),
		Long: `Print the settings that make a coding agent ask a gateway before each prompt and tool call. AGENT is
one of ` + strings.Join(listHookAgents(), ", ") + `. This command contacts no server.

Install the output as the agent's managed settings, so that users cannot remove the hooks. The agent
reads its API key from ` + agenthooks.KeyVariable + `, and the gateway needs the setting gateway.hooks.agents.

With these settings, the agent refuses prompts and tool calls while it cannot reach the gateway.
The hooks need sh and curl, so the settings are for Linux and macOS. They use the outgoing proxy in
the agent's HTTPS_PROXY, unless NO_PROXY names the gateway.

In an untrusted folder, Gemini CLI runs only the hooks of extensions, so give its users the one that
--extension writes.`,
		Example: "  andon config hooks claude-code --url https://andon.acme.example > managed-settings.json\n" +
			"  andon config hooks codex --url https://andon.acme.example --gateway-ca /etc/ssl/acme-ca.pem > requirements.toml\n" +
			"  andon config hooks gemini-cli --url https://andon.acme.example --extension andon-extension > settings.json",
		RunE: func(cmd *cobra.Command, args []string) error { return c.printAgentHooks(cmd, args[0], flags) },
	}
	cmd.Flags().StringVar(&flags.url, "url", "", "address at which the agent reaches a gateway (required)")
	cmd.Flags().StringVar(&flags.caFile, "gateway-ca", "", "`file` on the agents' machines with the private CA of the gateway's certificate")
	cmd.Flags().StringVar(&flags.extension, "extension", "", "also write Gemini CLI's extension for untrusted folders into this `folder`")
	return cmd
}

func listHookAgents() (names []string) {
	for _, agent := range agenthooks.Agents {
		names = append(names, string(agent.Name))
	}
	return names
}

func (c *command) printAgentHooks(cmd *cobra.Command, name string, flags agentHooksFlags) error {
	index := slices.Index(listHookAgents(), name)
	switch {
	case name == string(hook.Anthropic):
		return term.Usagef("Set gateway.hooks.anthropic, and give Anthropic the gateway's route /andon/hooks/anthropic.",
			"Anthropic's Inference Hooks have no settings file.")
	case index < 0:
		return term.Misusef(cmd, "Andon has no hooks for the agent %q. Use one of these: %s.", name, strings.Join(listHookAgents(), ", "))
	case flags.url == "":
		return term.Misusef(cmd, "--url is required. Give the address at which the agent reaches a gateway.")
	case flags.extension != "" && name != string(hook.GeminiCLI):
		return term.Misusef(cmd, "--extension is only for gemini-cli. The other agents need no extension.")
	}
	gateway, err := parseHookGateway(cmd, flags)
	if err != nil {
		return err
	}
	if flags.extension != "" {
		if err := agenthooks.WriteGeminiExtension(flags.extension, gateway); err != nil {
			return fmt.Errorf("could not write the extension: %w. Give --extension a folder that you can write to", err)
		}
	}
	agent := agenthooks.Agents[index]
	if err := c.writeHookSettings(agent, gateway); err != nil {
		return err
	}
	if cmd.Flags().Changed("ca") && flags.caFile == "" {
		c.Eprintf("%s --ca is for the control plane, and does not change these settings. For the gateway's CA, use --gateway-ca.\n", term.Warning)
	}
	if gateway.IsUnencrypted {
		c.Eprintf("%s This URL is not encrypted, so others on the network can read API keys and prompts, and let refused tools run. Use https.\n", term.Warning)
	}
	c.printHookSteps(agent, flags)
	return nil
}

func parseHookGateway(cmd *cobra.Command, flags agentHooksFlags) (agenthooks.Gateway, error) {
	gateway, err := agenthooks.ParseGateway(flags.url)
	if err != nil {
		return gateway, term.Misusef(cmd, "--url is invalid: %v.", err)
	}
	if flags.caFile == "" {
		return gateway, nil
	}
	gateway, err = gateway.WithCA(flags.caFile)
	if err != nil {
		return gateway, term.Misusef(cmd, "--gateway-ca is invalid: %v.", err)
	}
	return gateway, nil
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
func (c *command) printHookSteps(agent agenthooks.Agent, flags agentHooksFlags) {
	c.Eprintf("To put %s under Andon:\n", agent.Title)
	c.Eprintf("1. Save these settings as %s, or merge them into that file if it exists.\n", agent.LinuxFile)
	if agent.MacFile != agent.LinuxFile {
		c.Eprintf("   On macOS, the file is %s.\n", agent.MacFile)
	}
	if flags.caFile != "" {
		c.Eprintf("   Put the CA's certificate in %s on the same machines, readable for all users.\n", flags.caFile)
	}
	if flags.extension != "" {
		c.Eprintf("   Copy or link the folder %s to %s for each user.\n", flags.extension, agenthooks.GeminiExtensionFolder)
	} else if agent.Name == hook.GeminiCLI {
		c.Eprintf("   To cover untrusted folders too, run this command again with --extension FOLDER.\n")
	}
	c.Eprintf("2. Set gateway.hooks.agents to true on every gateway, and restart them. If all your agents also use the proxy, set gateway.hooks.precheck too.\n")
	c.Eprintf("   With that setting, filters and pauses do not apply to an agent that bypasses the proxy.\n")
	c.Eprintf("3. Start %s with an API key in %s. To create one, run: %s\n", agent.Title, agenthooks.KeyVariable, words.CreateKey.With("--org", "acme"))
	if agent.Limit != "" {
		c.Eprintf("%s\n", agent.Limit)
	}
}
