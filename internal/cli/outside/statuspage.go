package outside

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/app/config"
	"andon/internal/cli/term"
	"andon/internal/domain/execution/statuspage"
	"andon/internal/lib/credential"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

// serveOptions are the flags of andon serve status-page.
type serveOptions struct {
	listen     string
	dir        string
	data       string
	configFile string
	cert       string
	key        string
}

func (c *command) statusPageCmd() *cobra.Command {
	var o serveOptions
	cmd := &cobra.Command{
		Use: "status-page", Short: "Serve the public status page as a separate process", Args: cobra.NoArgs,
		Long: `Serve the status page from the folder that the control plane writes it to. This process only reads
that folder, so it needs no token and keeps working while the control plane is down.

To see what is published, run "andon notices pages".`,
		Example: "  andon serve status-page\n  andon serve status-page --dir /srv/status --listen 0.0.0.0:8443 --cert status.crt --key status.key",
		RunE:    func(cmd *cobra.Command, _ []string) error { return c.serveStatusPage(cmd.Context(), o) },
	}
	f := cmd.Flags()
	f.StringVar(&o.listen, "listen", config.StatusPageListen, "address to listen on")
	f.StringVar(&o.dir, "dir", "", "`folder` with the status page files (default: the local control plane's folder)")
	f.StringVar(&o.data, "data", "", term.DataHelp)
	f.StringVar(&o.configFile, "config", "", "configuration `file` (default: ./andon.yaml if it exists, ANDON_CONFIG)")
	f.StringVar(&o.cert, "cert", "", "TLS certificate `file` (default: plain HTTP, for use behind a proxy)")
	f.StringVar(&o.key, "key", "", "TLS private key `file`")
	return cmd
}

func (c *command) serveStatusPage(ctx context.Context, o serveOptions) error {
	if (o.cert == "") != (o.key == "") {
		return term.Usagef("Use both flags, as in --cert status.crt --key status.key.", "Serving HTTPS requires both --cert and --key.")
	}
	if o.dir == "" {
		conf, err := c.Installation(o.configFile, o.data)
		if err != nil {
			return err
		}
		o.dir = conf.StatusPageDir()
	}
	return c.serve(ctx, o.dir, o.listen, o.cert, o.key)
}

// serve serves a folder until ctx ends.
func (c *command) serve(ctx context.Context, dir, listen, cert, key string) error {
	l, err := c.Network.Listen(ctx, listen)
	if err != nil {
		return term.WithHint(fmt.Errorf("cannot serve the status page: %w", err), "Choose another address with --listen.")
	}
	defer l.Close()
	scheme := "http"
	if cert != "" {
		pair, err := credential.ReadKeyPair(cert, key)
		if err != nil {
			return fmt.Errorf("cannot load the TLS certificate and private key from --cert and --key: %w", err)
		}
		scheme, l = "https", tls.NewListener(l, &tls.Config{Certificates: []tls.Certificate{pair}, MinVersion: tls.VersionTLS12})
	}
	if _, err := os.Stat(filepath.Join(dir, "index.html")); err != nil {
		c.Eprintf("%s There is no status page to serve yet (%v). The control plane writes the page when it starts.\n", term.Warning, err)
	}
	c.Printf("Serving the status page at %s://%s/ from %s.\n", scheme, l.Addr(), dir)
	server := &http.Server{Handler: statuspage.Handler(dir, c.Now), MaxHeaderBytes: 16 << 10, ErrorLog: slog.NewLogLogger(slog.DiscardHandler, slog.LevelWarn),
		ReadHeaderTimeout: 5 * time.Second, ReadTimeout: 10 * time.Second, WriteTimeout: 30 * time.Second, IdleTimeout: 10 * time.Second}
	defer context.AfterFunc(ctx, func() { server.Close() })()
	if err := server.Serve(l); !errors.Is(err, http.ErrServerClosed) {
		return fmt.Errorf("cannot serve the status page: %w", err)
	}
	return nil
}

func (c *command) statusPagesCmd() *cobra.Command {
	cmd := term.Noun(nil, "pages", "List the public and per-customer status pages", c.pageListCmd(), c.pageShowCmd())
	cmd.Long = "See which incidents are on the status page, and get the private link for each affected customer.\nThe pages show only approved notices. To serve them, run \"andon serve status-page\"."
	term.RequireFullIDs(cmd)
	return cmd
}

func pageState(p *api.StatusPage) string {
	if p.Over {
		return "over"
	}
	return "ongoing"
}

func (c *command) pageListCmd() *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: "List the incidents that have a status page, newest first", Args: cobra.NoArgs,
		Example: "  andon notices pages list",
		RunE: func(cmd *cobra.Command, _ []string) error {
			return term.Run(c.Command, cmd, ops.Call(ops.ListStatusPages), c.printPages)
		},
	}
}

func (c *command) printPages(v *api.StatusPages) error {
	c.Printf("Status page: %s (last written: %s)\n", cmp.Or(v.URL, "control.status_page.url is not set"), cmp.Or(c.when(v.WrittenAt), "never"))
	if v.Trouble != "" {
		c.Printf("! %s\n", term.Prose(v.Trouble))
	}
	if len(v.Pages) == 0 {
		c.Printf("No notices have been published to the public or to customers.\n")
		return nil
	}
	rows := [][]string{{"INCIDENT", "STATE", "UPDATED", "CUSTOMERS", "PUBLIC PAGE"}}
	for i := range v.Pages {
		p := &v.Pages[i]
		rows = append(rows, []string{p.Incident, pageState(p), words.Until(p.UpdatedAt, c.Now()), strconv.Itoa(p.Customers), term.Dash(p.URL)})
	}
	term.Table(c.Stdout, rows)
	return nil
}

func (c *command) pageShowCmd() *cobra.Command {
	var org string
	cmd := &cobra.Command{
		Use: "show ID", Short: "Show the URLs of an incident's status pages", Args: term.Exactly(1),
		Example: "  andon notices pages show i-7 --org acme",
		RunE: func(cmd *cobra.Command, args []string) error {
			return term.Run(c.Command, cmd, ops.Call(ops.GetStatusPage, args[0]).With("org", org), c.printPage)
		},
	}
	cmd.Flags().StringVar(&org, "org", "", "show only the page for this organization")
	return cmd
}

func (c *command) printPage(p *api.StatusPage) error {
	c.Printf("%s  %s  updated %s\n", p.Incident, pageState(p), c.when(p.UpdatedAt))
	c.row("Next update", c.when(p.NextUpdate))
	c.row("Public page", cmp.Or(p.URL, "None, because no public notice was approved"))
	c.Printf("Private pages exist for %s. Share each link only with that customer.\n", words.Plural(int64(p.Customers), "customer"))
	for _, link := range p.Links {
		c.row(link.Org, link.URL)
	}
	return nil
}
