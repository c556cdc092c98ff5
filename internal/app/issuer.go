package app

import (
	"context"
	"fmt"
	"io"
	"log/slog"

	"andon/internal/sim/issuer"
)

// RunIssuer runs a simulated OpenID Connect issuer until ctx ends.
func RunIssuer(ctx context.Context, listen string, out io.Writer) error {
	i, err := issuer.New(issuer.Config{Listen: listen, Logger: logger(slog.LevelWarn)})
	if err != nil {
		return err
	}
	if err := i.Start(ctx); err != nil {
		return err
	}
	client, secret := i.Client()
	fmt.Fprintf(out, `The simulated OpenID Connect provider is running at %s
To let operators log in with it, add this to the control plane's configuration:
  control:
    oidc:
      issuer: %q
      client_id: %s
      client_secret: %s
      roles: {andon-administrators: [administrator], andon-commanders: [commander], andon-approvers: [approver], andon-responders: [responder], andon-viewers: [viewer]}
To simulate invalid tokens or a wrong clock, use %s/_sim/mode
`, i.URL(), i.URL(), client, secret, i.URL())
	<-ctx.Done()
	stopping, cancel := context.WithTimeout(context.WithoutCancel(ctx), StopTimeout)
	defer cancel()
	return i.Stop(stopping)
}
