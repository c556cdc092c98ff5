// Package apptest runs a whole installation in memory and in virtual time. Only tests import it, and they call Start
// inside bubble.Run.
//
//	caller ─▶ balancer ─▶ gateway-1, gateway-2, … ─▶ providers
//	                          │ joins, and follows the bus
//	operator ─────────────▶ control ─▶ webhook, chat and pager
//
// Each part is a host of the bubble's network, so bubble.Hosts can cut or delay any link. The control plane and the
// gateways are those of andon serve, with every interval and timeout at its default. As in the Helm chart, gateways
// join with a secret, use the bus over TLS, and start with an empty disk and a new name.
//
// There is one control plane, on SQLite. Test standbys on the real clock, because PostgreSQL is another process.
// Commands that look for a local process, such as andon config reload, do not find this installation.
package apptest

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"andon/api"
	"andon/api/client"
	"andon/internal/app"
	"andon/internal/cli"
	"andon/internal/lib/credential"
	"andon/internal/lib/guard/guardtest"
	"andon/internal/lib/testx/bubble"
	"andon/internal/ops"
	"andon/internal/sim"
	"andon/internal/sim/sink"
)

// The hosts of an installation, besides its gateways and bubble.TestHost.
const (
	ControlHost  = "control"
	BalancerHost = "balancer"
	ProviderHost = "provider"
)

// The addresses of an installation.
const (
	ControlURL  = "https://" + ControlHost + ":7070"
	GatewayURL  = "http://" + BalancerHost // Callers send their requests here.
	ProviderURL = "http://" + ProviderHost
)

// DefaultConfig serves two models of the simulated provider.
const DefaultConfig = `
gateway:
  upstreams:
    - {name: sim, wire: all, base_url: "` + ProviderURL + `"}
  models:
    - {name: sim-large, upstream: sim}
    - {name: sim-small, upstream: sim}
`

// Options describe an installation. The zero value has one gateway and DefaultConfig.
type Options struct {
	Gateways int

	// Providers are the hosts of further simulated providers. Config reaches the host east at http://east.
	Providers []string

	// AlertDetails gives the receivers details, such as the arguments of a recommended command.
	AlertDetails bool

	// IdleTimeout makes the balancer end a request whose gateway has sent nothing for this long, as a cloud's load
	// balancer does. By default it waits without a limit.
	IdleTimeout time.Duration

	// Log gets the warnings of all parts, from several goroutines. The default is the test's output.
	Log io.Writer

	// Config is the andon.yaml of the control plane and of all gateways, instead of DefaultConfig. Start sets the
	// folders, names, addresses and TLS modes itself.
	Config string
}

// Installation is a running installation, which stops when its test ends. Its methods fail that test if Andon cannot
// be set up or reached. Only SendRequest and RunCommand may be called from other goroutines.
type Installation struct {
	Operator  *client.Client      // It calls the API as the first administrator.
	Provider  *sim.Sim            // It runs on ProviderHost.
	Providers map[string]*sim.Sim // It has every provider by its host.

	Alerts *sink.Sink // It gets the control plane's alerts as webhooks.
	Chat   *sink.Sink // It gets what Slack gets by default.
	Pager  *sink.Sink // It gets what PagerDuty gets by default. Pager.PagerDuty has the pages.

	t          *testing.T
	log        io.Writer
	configFile string
	token      string // It is that of the first administrator.
	control    *process
	balancer   *balancer
	gateways   []*process // The oldest one is first.
	lastNumber int        // It is in the name of the newest gateway.
}

// Start starts an installation, and returns when the balancer uses all its gateways.
func Start(t *testing.T, options Options) *Installation {
	t.Helper()
	in := &Installation{t: t, log: guardtest.FailOnPanic(t, cmp.Or(options.Log, t.Output())), configFile: filepath.Join(t.TempDir(), "andon.yaml")}
	in.failOnError(os.WriteFile(in.configFile, []byte(cmp.Or(options.Config, DefaultConfig)), 0o600))
	in.Provider = in.startProvider(ProviderHost)
	in.Providers = map[string]*sim.Sim{ProviderHost: in.Provider}
	for _, host := range options.Providers {
		in.Providers[host] = in.startProvider(host)
	}
	in.startControl(options.AlertDetails)
	in.startBalancer(options.IdleTimeout)
	for range cmp.Or(options.Gateways, 1) {
		in.AddGateway()
	}
	return in
}

// startProvider runs a simulated provider on a host until the test ends.
func (in *Installation) startProvider(host string) *sim.Sim {
	provider, err := sim.New(sim.Config{Network: bubble.Hosts(in.t).Host(host), Listen: ":80"})
	in.failOnError(err)
	in.failOnError(provider.Start(in.t.Context()))
	in.t.Cleanup(func() { in.failOnError(provider.Stop(context.Background())) })
	return provider
}

func (in *Installation) startControl(alertDetails bool) {
	in.t.Helper()
	const busPort = 4222
	bubble.Hosts(in.t).ExemptHandshakes(busPort) // The NATS client holds a mutex while it connects.
	cfg := in.loadConfig(map[string]string{
		"control.listen":       ControlHost + ":7070",
		"control.bus_listen":   fmt.Sprint(ControlHost, ":", busPort),
		"control.tls.mode":     "auto",
		"control.bus_tls.mode": "auto",
	})
	if cfg.Control.Bus != "embedded" {
		cfg.Control.BusListen = ""
		cfg.Control.BusTLS.Mode = ""
	}
	cfg.Control.Alerts = append(cfg.Control.Alerts, in.startReceivers(alertDetails)...)
	in.failOnError(cfg.CheckControl())
	in.control = in.startProcess(ControlHost, cfg, app.Control)

	authorities, err := credential.ReadPool(in.locateCA())
	in.failOnError(err)
	trusted := &credential.Trusted{CA: authorities}
	in.token = unwrapApp(in.control).OperatorToken
	in.Operator, err = client.NewWithDialer(ControlURL, in.token, trusted, bubble.Network(in.t).DialContext)
	in.failOnError(err)
}

func (in *Installation) locateCA() string { return in.control.cfg.Layout().CA() + ".crt" }

// CreateKey returns a new API key of an organization. Gateways accept it at once, unless they are cut off or delayed.
func (in *Installation) CreateKey(org string) string {
	in.t.Helper()
	key, err := ops.Do(in.t.Context(), in.Operator, ops.Send(ops.CreateKey, api.NewKey{Org: org}))
	in.failOnError(err)
	synctest.Wait()
	return key.Secret
}

// RunCommand runs andon with these arguments as the first administrator. The output includes the error messages.
func (in *Installation) RunCommand(args ...string) (output string, exitCode int) {
	return in.RunCommandAs(in.token, args...)
}

// RunCommandAs is RunCommand for the operator who has a token.
func (in *Installation) RunCommandAs(token string, args ...string) (output string, exitCode int) {
	variables := map[string]string{
		"ANDON_SERVER": ControlURL,
		"ANDON_TOKEN":  token,
		"ANDON_CA":     in.locateCA(),
	}
	var printed textBuffer
	exitCode = cli.Main(in.t.Context(), cli.Env{
		Args:    args,
		Stdin:   strings.NewReader(""),
		Stdout:  &printed,
		Stderr:  &printed,
		Now:     time.Now,
		Network: bubble.Network(in.t),
		Lookup: func(name string) (string, bool) {
			value, ok := variables[name]
			return value, ok
		},
	})
	return printed.String(), exitCode
}

// SendRequest posts a caller's JSON to a path such as /v1/chat/completions, through the balancer.
func (in *Installation) SendRequest(ctx context.Context, apiKey, path, body string) (*http.Response, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, GatewayURL+path, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	request.Header.Set("Authorization", "Bearer "+apiKey)
	request.Header.Set("Content-Type", "application/json")
	return bubble.Client(in.t).Do(request)
}

func (in *Installation) failOnError(err error) {
	in.t.Helper()
	if err != nil {
		in.t.Fatal(err)
	}
}
