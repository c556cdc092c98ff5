package cli

import (
	"errors"

	"github.com/spf13/cobra"

	"andon/internal/app/config"
	"andon/internal/cli/term"
	"andon/internal/lib/slicesx"
)

// serveMode is a way to start Andon, and what it requires of the configuration.
type serveMode struct {
	args  []string // after andon serve
	title string
	check func(*config.Config) error
}

var serveModes = map[string]serveMode{
	"all":     {nil, "a control plane with a gateway", (*config.Config).CheckServe},
	"control": {[]string{"control"}, "a control plane without a gateway", (*config.Config).CheckControl},
	"gateway": {[]string{"gateway"}, "a separate gateway", (*config.Config).CheckGateway},
}

func (c *command) configCheckCmd() *cobra.Command {
	var s settings
	var part string
	cmd := &cobra.Command{
		Use: "check", Short: "Check the configuration without starting anything", Args: cobra.NoArgs,
		Long: `Check andon.yaml, the environment variables and the certificates that they name, as "andon serve"
would. This command opens no port, writes no file and contacts no provider or database.

Andon infers from the settings whether the configuration is for a control plane, a separate gateway or
both. If several machines share one file, choose with --part. The exit code is 2 if there are errors,
and 0 if there are only warnings.`,
		Example: "  andon config check\n  andon config check --config andon.yaml --part all",
		RunE:    func(cmd *cobra.Command, _ []string) error { return c.checkConfig(cmd, &s, part) },
	}
	s.add(cmd)
	cmd.Flags().StringVar(&part, "part", "", "what the configuration is for: control, gateway or all (default: inferred)")
	return cmd
}

func (c *command) checkConfig(cmd *cobra.Command, s *settings, part string) error {
	if _, isKnown := serveModes[part]; !isKnown && part != "" {
		return term.Usagef("Use --part control, --part gateway or --part all.", "Andon has no part named %q.", part)
	}
	conf, err := s.load(c, cmd)
	if err != nil {
		return err
	}
	mayNeedToJoin := false // as with a new file from config init --gateway
	if part == "" {
		part = inferPart(conf)
		mayNeedToJoin = part == "all" && conf.Given("gateway.name") && !conf.Given("control.listen") && !conf.Layout().HasLedger()
	}
	mode := serveModes[part]
	if err := errors.Join(mode.check(conf), conf.CheckKeysAndFiles(part != "gateway", part != "control")); err != nil {
		return term.Usagef("", "%v", err)
	}
	warnings := conf.Warnings() // load has printed these.
	for _, path := range conf.Unset() {
		warning := conf.Fault(path, "this API key is empty, so the gateway sends no credential to that server")
		c.Eprintf("%s %s\n", term.Warning, warning)
		warnings = append(warnings, warning)
	}
	if c.Output == "json" {
		return c.JSON(map[string]any{"valid": true, "part": part, "warnings": slicesx.Map(warnings, error.Error)})
	}
	c.Printf("The configuration is valid for %s.\n", mode.title)
	start := serve.With(mode.args...)
	if s.file != "" {
		start = serve.With(append(mode.args, "--config", s.file)...)
	}
	switch {
	case len(conf.Layout().AllRunning()) > 0:
		c.Printf("If you have changed it, restart Andon. For providers, models, prices, detectors and certificates, a reload is enough.\n")
	case mayNeedToJoin:
		c.Printf("If this file is for a separate gateway, start it with the command that comes with its join token.\n")
		c.PrintHint("To start a new control plane with this gateway instead: %s", start)
	default:
		c.PrintNext(start)
	}
	return nil
}

// inferPart returns the key in serveModes for which a configuration was probably written.
func inferPart(conf *config.Config) string {
	gateway := &conf.Gateway
	acceptsGateways := conf.Control.BusListen != "" || conf.Control.Bus != "embedded"
	switch {
	case gateway.Bus != "", gateway.Join != "", gateway.Ephemeral(), conf.JoinedAs() != "":
		return "gateway"
	case acceptsGateways && len(gateway.Upstreams) == 0:
		return "control"
	}
	return "all"
}
