package app

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"time"

	"golang.org/x/net/netutil"

	"andon/internal/console/reportform"
	"andon/internal/lib/credential"
	"andon/internal/lib/netx"
)

// maxReporters bounds the connections to the report form, which shares the process and its file
// descriptors with the control plane.
const maxReporters = 512

// startReports serves the public forms for reports and appeals and the inbox for peers, if they have an address.
func (a *App) startReports(ctx context.Context) error {
	if a.cfg.Control.Reports.Listen == "" {
		return nil
	}
	form, err := a.newReportForm()
	if err != nil {
		return err
	}
	defer a.configureStatusPage() // the address for appeals may be that of the forms
	return a.serveReports(ctx, form)
}

func (a *App) newReportForm() (http.Handler, error) {
	c := &a.cfg.Control.Reports
	form, err := reportform.New(reportform.Config{Desk: a.control.Reports(), Appeals: a.control.Appeals(), Name: c.Name, Notice: c.Notice, Source: a.control.Source, Now: time.Now, Log: a.log})
	peers := a.control.Peers()
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost && r.URL.Path == "/peers/inbox" {
			peers.ServeInbox(w, r)
		} else {
			form.ServeHTTP(w, r)
		}
	}), err
}

// listenPreferring listens on the preferred address if there is one and it is free, and otherwise on the other.
func listenPreferring(ctx context.Context, network netx.Network, preferred, other string) (net.Listener, error) {
	if preferred != "" {
		listener, err := network.Listen(ctx, preferred)
		if err == nil {
			return listener, nil
		}
	}
	return network.Listen(ctx, other)
}

func (a *App) serveReports(ctx context.Context, form http.Handler) error {
	c := &a.cfg.Control.Reports
	protected, err := a.serverTLS("control.reports.tls", &c.TLS, c.Listen, credential.Identity{Role: credential.RoleControl})
	if err != nil {
		return err
	}
	if protected != nil {
		credential.Older(protected) // Many load balancers connect to their targets with TLS 1.2.
	}
	l, err := listenPreferring(ctx, a.Network, a.preferredReports, c.Listen)
	if err != nil {
		return fmt.Errorf("cannot start the public report form: %w", err)
	}
	server := &http.Server{Handler: form, TLSConfig: protected, MaxHeaderBytes: 16 << 10,
		ReadHeaderTimeout: 5 * time.Second, ReadTimeout: 20 * time.Second, WriteTimeout: 30 * time.Second, IdleTimeout: 5 * time.Second,
		ErrorLog: slog.NewLogLogger(slog.DiscardHandler, slog.LevelWarn)} // its messages have the addresses of reporters
	served := make(chan struct{})
	go func() {
		defer close(served)
		serve := server.Serve
		if protected != nil {
			serve = func(l net.Listener) error { return server.ServeTLS(l, "", "") }
		}
		if err := serve(netutil.LimitListener(l, maxReporters)); !errors.Is(err, http.ErrServerClosed) {
			a.log.Error("the server of the public report form stopped unexpectedly; restart Andon to accept reports again", "error", err)
		}
	}()
	a.reports = url(protected != nil, l.Addr().String())
	a.onStop("report form", func(ctx context.Context) error {
		// A reporter's open connection must not delay the stop of the control plane.
		ctx, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		if server.Shutdown(ctx) != nil {
			server.Close()
		}
		<-served
		return nil
	})
	return nil
}

// ReportsURL is the address of the public report form; "" if this process has none.
func (a *App) ReportsURL() string { return a.reports }
