package cli

import (
	"context"
	"fmt"
	"io"
	"runtime/debug"
	"strings"

	"github.com/spf13/cobra"

	"andon/internal/app/config"
	"andon/internal/cli/term"
)

func (c *command) simSinkCmd() *cobra.Command {
	var listen, secret string
	cmd := &cobra.Command{
		Use: "sink", Short: "Start a simulated receiver of webhooks, Slack messages and PagerDuty events", Args: cobra.NoArgs,
		Long:    "Start a simulated webhook receiver (Standard Webhooks 1.0). It verifies signatures and lists the received requests at GET /_sink/requests;\nPOST /_sink/answer {\"status\":429,\"retry_after\":\"2\",\"delay_ms\":0,\"times\":3} makes it fail. It keeps everything in memory only.\nAt /slack it stands in for Slack, at /v2/enqueue for PagerDuty. Without --secret it also accepts notices that it cannot verify.",
		Example: "  andon serve sim sink --listen 127.0.0.1:8085",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if secret == "" {
				secret = c.Getenv("ANDON_SINK_SECRET")
			}
			return c.Daemons.Sink(cmd.Context(), listen, secret, c.Stdout)
		},
	}
	cmd.Flags().StringVar(&listen, "listen", "127.0.0.1:8085", "address")
	cmd.Flags().StringVar(&secret, "secret", "", "whsec_ and 24 to 64 bytes in base64 (ANDON_SINK_SECRET; default: a new one)")
	return cmd
}

// settings are the flags of the commands that read a configuration.
type settings struct {
	file  string
	flags map[string]*string
	set   []string
}

var settingFlags = []struct{ flag, path, help string }{
	{"data", "data", "folder for all persistent data"},
	{"control-listen", "control.listen", "address of the control API"},
	{"gateway-listen", "gateway.listen", "address for callers"},
	{"gateway-admin", "gateway.admin", "address for health, metrics and emergency orders"},
	{"gateway-name", "gateway.name", "name of this gateway"},
	{"sim-listen", "sim.listen", "address of the simulated provider"},
	{"join", "gateway.join", "join token for andon serve gateway, from andon gateways join-tokens create"},
}

func (s *settings) add(cmd *cobra.Command) {
	s.flags = map[string]*string{}
	f := cmd.Flags()
	f.StringVar(&s.file, "config", "", "configuration `file` (default: ./andon.yaml if it exists, ANDON_CONFIG)")
	for _, d := range settingFlags {
		s.flags[d.flag] = f.String(d.flag, "", d.help)
	}
	f.StringArrayVar(&s.set, "set", nil, "set any other configuration value, such as gateway.lease=5s")
	for _, d := range settingFlags { // an empty flag overrides a value in the file
		term.EmptyMeans(cmd, d.flag)
	}
}

func (s *settings) load(c *command, cmd *cobra.Command) (*config.Config, error) {
	o := config.Options{File: s.file, Lookup: c.Lookup, Environ: c.Environ, Flags: map[string]string{}, Names: map[string]string{}}
	for _, d := range settingFlags {
		if cmd.Flags().Changed(d.flag) {
			o.Flags[d.path], o.Names[d.path] = *s.flags[d.flag], "--"+d.flag
		}
	}
	for _, one := range s.set {
		path, value, ok := strings.Cut(one, "=")
		if !ok {
			return nil, term.Usagef("--set gateway.lease=5s", "--set %q is not path=value", one)
		}
		o.Flags[path] = value
		delete(o.Names, path)
	}
	conf, err := config.Load(o)
	if err != nil {
		return nil, term.Usagef("", "%v", err)
	}
	for _, w := range conf.Warnings() {
		fmt.Fprintf(term.Clean(c.Stderr), "warning: %s\n", w)
	}
	return conf, nil
}

type daemon = func(ctx context.Context, c *config.Config, out io.Writer) error

func (c *command) daemonCmd(use, short, example string, check func(*config.Config) error, run daemon) *cobra.Command {
	var s settings
	cmd := &cobra.Command{
		Use: use, Short: short, Example: example, Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			conf, err := s.load(c, cmd)
			if err != nil {
				return err
			}
			if err := check(conf); err != nil {
				return term.Usagef("every value and its source are in: andon config print", "%v", err)
			}
			return run(cmd.Context(), conf, c.Stdout)
		},
	}
	s.add(cmd)
	return cmd
}

func (c *command) serveCmd() *cobra.Command {
	return c.daemonCmd("serve", "Start everything in one process: control plane, ledger, bus, gateway",
		"  andon serve --config andon.yaml", (*config.Config).CheckServe, c.Daemons.Serve)
}

func (c *command) controlCmd() *cobra.Command {
	return c.daemonCmd("control", "Start only the control plane", "  andon serve control --config andon.yaml",
		(*config.Config).CheckControl, c.Daemons.Control)
}

func (c *command) gatewayCmd() *cobra.Command {
	return c.daemonCmd("gateway", "Start only a gateway", "  andon serve gateway --config andon.yaml --gateway-name gw-2",
		(*config.Config).CheckGateway, c.Daemons.Gateway)
}

func (c *command) devCmd() *cobra.Command {
	return c.daemonCmd("dev", "Start everything in one process, with a simulated provider (make run)", "",
		(*config.Config).Check, c.Daemons.Dev)
}

func (c *command) simCmd() *cobra.Command {
	var listen string
	cmd := &cobra.Command{
		Use: "sim", Short: "Start only the simulated provider, with all APIs, streams, tools and errors",
		Example: "  andon serve sim --listen 127.0.0.1:8082", Args: term.NoneBelow,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if !cmd.Flags().Changed("listen") {
				if v := c.Getenv("ANDON_SIM_LISTEN"); v != "" {
					listen = v
				}
			}
			return c.Daemons.Sim(cmd.Context(), listen, c.Stdout)
		},
	}
	cmd.Flags().StringVar(&listen, "listen", "127.0.0.1:8082", "address (ANDON_SIM_LISTEN)")
	cmd.AddCommand(c.simIssuerCmd(), c.simWitnessCmd(), c.simSinkCmd(), c.simSMTPCmd())
	return cmd
}

func (c *command) versionCmd() *cobra.Command {
	return &cobra.Command{
		Use: "version", Short: "Print the version of this program", Args: cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			if c.Output == "json" {
				return c.JSON(map[string]string{"version": c.Version, "commit": c.commit()})
			}
			c.Printf("%s", term.Lines(c.version()))
			return nil
		},
	}
}

// version is what andon --version and andon --version print.
func (c *command) version() string {
	return strings.TrimSpace("andon "+c.Version+" "+c.commit()) + "\n"
}

// commit returns the commit that this program was built from, if the build recorded it.
func (c *command) commit() string {
	if c.Commit != "" {
		return c.Commit
	}
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return ""
	}
	for _, s := range info.Settings {
		if s.Key == "vcs.revision" {
			return s.Value
		}
	}
	return ""
}

func (c *command) simIssuerCmd() *cobra.Command {
	var listen string
	cmd := &cobra.Command{
		Use: "issuer", Short: "Start a simulated OpenID Connect issuer; anyone can log in as any user", Args: cobra.NoArgs,
		Example: "  andon serve sim issuer --listen 127.0.0.1:8083",
		RunE: func(cmd *cobra.Command, _ []string) error {
			return c.Daemons.Issuer(cmd.Context(), listen, c.Stdout)
		},
	}
	cmd.Flags().StringVar(&listen, "listen", "127.0.0.1:8083", "address")
	return cmd
}

func (c *command) simWitnessCmd() *cobra.Command {
	var listen string
	cmd := &cobra.Command{
		Use: "witness KEY...", Short: "Start a simulated external witness of ledgers (C2SP tlog-witness)", Args: cobra.MinimumNArgs(1),
		Long:    "Start a simulated external witness (C2SP tlog-witness) for the ledgers with these public keys, or files with keys. It keeps everything in memory only.",
		Example: "  andon serve sim witness andon-data/ledger.pub --listen 127.0.0.1:8084",
		RunE: func(cmd *cobra.Command, args []string) error {
			return c.Daemons.Witness(cmd.Context(), listen, args, c.Stdout)
		},
	}
	cmd.Flags().StringVar(&listen, "listen", "127.0.0.1:8084", "address")
	return cmd
}
