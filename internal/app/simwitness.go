package app

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"time"

	"andon/internal/lib/keyfile"
	"andon/internal/sim/tlogwitness"
)

// RunSimWitness runs a simulated external witness (C2SP tlog-witness) until ctx ends. logs are
// the public keys of the logs that it accepts, or names of files that contain one.
func RunSimWitness(ctx context.Context, listen string, logs []string, out io.Writer) error {
	var keys []string
	for _, l := range logs {
		if data, err := keyfile.Read(l); err == nil {
			l = strings.TrimSpace(string(data))
		}
		keys = append(keys, l)
	}
	w, err := tlogwitness.New("witness.example/sim", time.Now, keys...)
	if err != nil {
		return err
	}
	l, err := (&net.ListenConfig{}).Listen(ctx, "tcp", listen)
	if err != nil {
		return fmt.Errorf("cannot start the simulated witness server, which cosigns the audit log: %w", err)
	}
	fmt.Fprintf(out, "The simulated witness server is running at http://%s\nTo have it cosign the audit log, add this to the control plane's configuration:\n  control:\n    witnesses: [{url: \"http://%s\", key: %q}]\n", l.Addr(), l.Addr(), w.Key())
	srv := &http.Server{Handler: w, ReadHeaderTimeout: 10 * time.Second, ReadTimeout: 30 * time.Second, WriteTimeout: 30 * time.Second}
	return serveUntil(ctx, "witness", srv, l)
}
