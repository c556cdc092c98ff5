package app

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"time"

	"andon/internal/domain/execution/delivery/channel"
	"andon/internal/lib/netx"
	"andon/internal/sim/mailbox"
)

// simMail is a simulated mail server, with a second listener that shows what it has received.
type simMail struct {
	mailbox.Server
	smtp, http net.Listener
}

func listenForMail(ctx context.Context, network netx.Network, smtp, http string) (m *simMail, err error) {
	m = &simMail{}
	if m.smtp, err = network.Listen(ctx, smtp); err != nil {
		return nil, fmt.Errorf("cannot start the simulated mail server: %w", err)
	}
	if m.http, err = network.Listen(ctx, http); err != nil {
		return nil, errors.Join(fmt.Errorf("cannot start the simulated mail server: %w", err), m.smtp.Close())
	}
	return m, nil
}

// mails returns the address of the list of mails.
func (m *simMail) mails() string { return "http://" + m.http.Addr().String() + "/_smtp/mails" }

// serve runs both listeners until ctx ends.
func (m *simMail) serve(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	listed := make(chan error)
	go func() {
		listed <- serveUntil(ctx, "mail server", &http.Server{Handler: m.Handler(), ReadHeaderTimeout: 10 * time.Second}, m.http)
	}()
	err := m.Serve(ctx, m.smtp)
	cancel()
	return errors.Join(err, <-listed)
}

// RunSimSMTP runs a simulated mail server until ctx ends, and prints a line for each mail.
func RunSimSMTP(ctx context.Context, listen, http string, out io.Writer) error {
	m, err := listenForMail(ctx, netx.Network{}, listen, http)
	if err != nil {
		return err
	}
	fmt.Fprintf(out, "The simulated mail server is running at %s\nReceived email is listed at %s\nTo send email there, add this to the control plane's configuration:\n  control:\n    notices: {smtp: {server: \"%[1]s\", from: andon@acme.example}}\n", m.smtp.Addr(), m.mails())
	m.Got = func(x mailbox.Mail) {
		fmt.Fprintf(out, "Received email %d for %q with subject %q.\n", x.Number, x.To, x.Subject)
	}
	return m.serve(ctx)
}

// startSimMail starts the mail server of `make run`, and returns its settings.
func (a *App) startSimMail(ctx context.Context) (*channel.SMTP, error) {
	m, err := listenForMail(ctx, a.Network, "127.0.0.1:0", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	running, cancel := context.WithCancel(context.WithoutCancel(ctx))
	served := make(chan error)
	go func() { served <- m.serve(running) }()
	a.onStop("simulated mail server", func(context.Context) error {
		cancel()
		return <-served
	})
	a.mails = m.mails()
	return &channel.SMTP{Server: m.smtp.Addr().String(), From: "Andon <andon@acme.example>"}, nil
}
