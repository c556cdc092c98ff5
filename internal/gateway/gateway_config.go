package gateway

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"

	"andon/internal/domain/record"
	"andon/internal/gateway/budget"
	"andon/internal/gateway/follow"
	"andon/internal/gateway/pricetable"
	"andon/internal/gateway/settings"
	"andon/internal/gateway/telemetry"
	"andon/internal/gateway/upstream"
	"andon/internal/lib/memlimit"
	"andon/internal/lib/netx"
	"andon/order"
)

// Config is what New needs: the gateway's section of andon.yaml, and what the process has loaded
// from the files and addresses named in it. Begin with settings.Default.
//
// TLS, AdminTLS, Bus and Trust replace the settings of the same names, which the gateway itself
// does not read.
type Config struct {
	settings.Gateway

	Data       string      // folder for everything that the gateway stores; required
	TLS        *tls.Config // of the callers' listener; nil: plaintext
	AdminTLS   *tls.Config // of the admin listener; nil: plaintext
	ExtProcTLS *tls.Config // of the listener for Envoy; nil: plaintext
	Balanced   bool        // Drain assumes a load balancer, even if none has checked /readyz

	Network netx.Network // for all listeners and connections; by default the operating system's

	Simulator string // The address of the simulated provider, which has no routes of self-hosted servers. It may be empty.

	Authorities  map[string]*x509.CertPool       // by upstream: the CAs trusted there; without an entry, those of the system
	Credentials  map[string]upstream.Credentials // by upstream, for each one that has the auth setting
	Keys         map[string]string               // by upstream, for each one that has a key_file
	Prices       *pricetable.Table               // of PricesFile; nil: models have only their own prices
	SharedSecret string                          // for pseudonyms if PseudonymKey is empty; if both are, the gateway creates a secret
	Pseudonyms   *record.Pseudonyms              // as the control plane handed them to a gateway that joined; nil: they are made from a secret

	Trust   order.Trust     // keys that may sign orders and emergency orders
	Bus     Bus             // nil: no control plane; the last stored order and emergency orders apply
	Cluster *follow.Cluster // the known control planes; nil: they are read from Data
	Logger  *slog.Logger

	IsNewPod      bool                 // It has just joined, although a full disk may not say so.
	ControlPlanes follow.ControlPlanes // their APIs, for when heartbeats fail; nil: the gateway has only the bus

	Telemetry telemetry.Outputs // replaces Tracing and AccessLog; its owner closes the sinks after Stop
}

// Bus is the part of *bus.Bus that a gateway uses.
type Bus = follow.Bus

// findBudget returns the size of the budget for buffered bytes, which is always enough for one request of max_body.
func (c *Config) findBudget() int64 {
	least := budget.LimitFor(int64(c.MaxBody))
	if c.ExtProc.Listen != "" || c.Guardrail.Key != "" || c.Hooks.Agents || c.Hooks.Anthropic.On() {
		least = max(least, 5*int64(c.MaxBody)) // These endpoints keep the message in which a request has arrived.
	}
	most := memlimit.Find() / 2 // Garbage and everything else need the other half.
	size := max(min(c.BufferLimit(), most), least)
	if size < c.BufferLimit() {
		c.Logger.Warn("gateway.max_buffered exceeds half of the memory that this process may use, so it was lowered; give the gateway more memory", "max_buffered", size)
	}
	return size
}

func (c *Config) check() error {
	var errs []error
	if c.Data == "" {
		errs = append(errs, errors.New("no data folder is configured"))
	}
	for _, f := range c.Gateway.Check() {
		errs = append(errs, &f)
	}
	if len(errs) > 0 {
		return fmt.Errorf("the gateway configuration is invalid: %w", errors.Join(errs...))
	}
	return nil
}
