package outside

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/url"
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
)

func (c *command) statusPageCmd() *cobra.Command {
	var listen, dir, data, file, cert, key string
	cmd := &cobra.Command{
		Use: "status-page", Short: "Serve the files of the status page, as a process of its own", Args: cobra.NoArgs,
		Long: `Serve the files that the control plane writes for the status page. This process needs no token
and no control plane, and only reads that folder. What is published is in: andon notices pages`,
		Example: "  andon serve status-page\n  andon serve status-page --dir /srv/status --listen 0.0.0.0:8443 --cert status.crt --key status.key",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if (cert == "") != (key == "") {
				return term.Usagef("--cert status.crt --key status.key", "--cert and --key belong together")
			}
			if dir == "" {
				conf, err := c.Installation(file, data)
				if err != nil {
					return err
				}
				dir = conf.StatusPageDir()
			}
			return c.serve(cmd.Context(), dir, listen, cert, key)
		},
	}
	f := cmd.Flags()
	f.StringVar(&listen, "listen", config.StatusPageListen, "address")
	f.StringVar(&dir, "dir", "", "`folder` of the files (default: as configured for the control plane on this machine)")
	f.StringVar(&data, "data", "", term.DataHelp)
	f.StringVar(&file, "config", "", "configuration `file` (default: ./andon.yaml if it exists, ANDON_CONFIG)")
	f.StringVar(&cert, "cert", "", "`file` of the certificate for HTTPS (default: plain HTTP, for use behind a proxy)")
	f.StringVar(&key, "key", "", "`file` of its private key")
	return cmd
}

// serve serves a folder until ctx ends.
func (c *command) serve(ctx context.Context, dir, listen, cert, key string) error {
	l, err := (&net.ListenConfig{}).Listen(ctx, "tcp", listen)
	if err != nil {
		return term.WithHint(fmt.Errorf("serve status page: %w", err), "--listen names another address")
	}
	defer l.Close()
	scheme := "http"
	if cert != "" {
		pair, err := credential.ReadKeyPair(cert, key)
		if err != nil {
			return fmt.Errorf("read --cert and --key: %w", err)
		}
		scheme, l = "https", tls.NewListener(l, &tls.Config{Certificates: []tls.Certificate{pair}, MinVersion: tls.VersionTLS12})
	}
	if _, err := os.Stat(filepath.Join(dir, "index.html")); err != nil {
		fmt.Fprintf(term.Clean(c.Stderr), "warning: %v; a control plane writes the page when it starts\n", err)
	}
	c.Printf("status page  %s://%s/  from %s\n", scheme, l.Addr(), dir)
	server := &http.Server{Handler: statuspage.Handler(dir, c.Now), MaxHeaderBytes: 16 << 10, ErrorLog: slog.NewLogLogger(slog.DiscardHandler, slog.LevelWarn),
		ReadHeaderTimeout: 5 * time.Second, ReadTimeout: 10 * time.Second, WriteTimeout: 30 * time.Second, IdleTimeout: 10 * time.Second}
	defer context.AfterFunc(ctx, func() { server.Close() })()
	if err := server.Serve(l); !errors.Is(err, http.ErrServerClosed) {
		return fmt.Errorf("serve status page: %w", err)
	}
	return nil
}

func (c *command) statusPagesCmd() *cobra.Command {
	cmd := term.Group("status-pages", "What the status page publishes, and the addresses of customers' pages", c.pageListCmd(), c.pageShowCmd())
	cmd.Long = "What the status page publishes. It has only messages that were released: see andon notices.\nandon serve status-page serves it."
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
		Use: "ls", Aliases: []string{"list"}, Short: "List the incidents that have a page, newest first", Args: cobra.NoArgs,
		Example: "  andon notices pages list",
		RunE: func(cmd *cobra.Command, _ []string) error {
			return term.Show(c.Command, cmd, "/status-pages", func(v *api.StatusPages) error {
				c.Printf("%s, written %s\n", cmp.Or(v.URL, "no address in control.status_page.url"), cmp.Or(c.when(v.WrittenAt), "never"))
				if v.Trouble != "" {
					c.Printf("! %s\n", v.Trouble)
				}
				rows := [][]string{{"INCIDENT", "STATE", "UPDATED", "CUSTOMERS", "PUBLIC PAGE"}}
				for i := range v.Pages {
					p := &v.Pages[i]
					rows = append(rows, []string{p.Incident, pageState(p), term.Until(p.UpdatedAt, c.Now()), strconv.Itoa(p.Customers), term.Dash(p.URL)})
				}
				if len(rows) == 1 {
					c.Printf("nothing was released to the public or to customers\n")
				} else {
					term.Table(c.Stdout, rows)
				}
				return nil
			})
		},
	}
}

func (c *command) pageShowCmd() *cobra.Command {
	var org string
	cmd := &cobra.Command{
		Use: "show ID", Short: "Show the addresses of an incident's pages", Args: term.Exactly(1),
		Example: "  andon notices pages show i-7 --org acme",
		RunE: func(cmd *cobra.Command, args []string) error {
			path := "/status-pages/" + url.PathEscape(args[0])
			if org != "" {
				path += "?org=" + url.QueryEscape(org)
			}
			return term.Show(c.Command, cmd, path, func(p *api.StatusPage) error {
				c.Printf("%s  %s  updated %s\n", p.Incident, pageState(p), c.when(p.UpdatedAt))
				c.row("next update", c.when(p.NextUpdate))
				c.row("public", cmp.Or(p.URL, "nothing was released to the public"))
				c.Printf("%s with a page; give each address only to its customer\n", term.Plural(int64(p.Customers), "customer"))
				for _, link := range p.Links {
					c.row(link.Org, link.URL)
				}
				return nil
			})
		},
	}
	cmd.Flags().StringVar(&org, "org", "", "only the page of this customer")
	return cmd
}
