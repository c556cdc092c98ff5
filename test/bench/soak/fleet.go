package soak

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"andon/api"
	"andon/api/client"
	"andon/internal/app/running"
)

const (
	marker = "soak marker"

	// triggerCount triggers fire in turn. Each stays below 21 subjects an hour, from which on it
	// would apply nothing.
	triggerCount = 16
)

var gatewayNames = []string{"gw-1", "gw-2"}

// fleet is the installation under load: a control plane, the gateways that have joined it, an Envoy,
// and the simulated provider.
type fleet struct {
	o   *Options
	dir string // has the data folders

	started  []*process // all, in order
	control  *process
	gateways []*process
	envoy    *process

	envoyProgram                             string
	neighbors                                neighbors
	providerPort, reportsPort, processorPort string

	api     *client.Client
	callers http.Client
	key     string // of the org acme
	blocked string // key that a correction refuses
	limited string // key of an org whose users have a limit
	agent   string // key to which agentCorrections apply
	coder   string // key to which coderCorrections apply

	// measuring is locked while a heap is measured. Reports, pages and list uploads hold its read lock, because they
	// briefly need many megabytes, and more as history grows, which would look like a leak.
	measuring sync.RWMutex

	empty footprint    // of the control plane before the load
	users atomic.Int64 // end users that have been made up
	calls atomic.Int64 // sent to gateways
}

// footprint is the heap of a control plane that has just started, and the size of its ledger.
type footprint struct{ heap, entries float64 }

func (f *fleet) start(program, name string, args ...string) (*process, error) {
	p, err := start(f.o, program, f.dir, name, args...)
	if err == nil {
		f.started = append(f.started, p)
	}
	return p, err
}

// serve starts a control plane or a gateway, and waits until it has described itself in file.
func (f *fleet) serve(ctx context.Context, name, file string, args ...string) (*process, error) {
	config, err := f.writeConfiguration(name)
	if err != nil {
		return nil, err
	}
	p, err := f.start(f.o.Program, name, slices.Concat([]string{"serve"}, args, []string{"--config", config, "--data", name})...)
	if err != nil {
		return nil, err
	}
	return p, p.await(ctx, func() bool {
		p.Process, err = running.Read(filepath.Join(p.data, file))
		return err == nil && p.PID == p.cmd.Process.Pid
	})
}

// setUp starts everything.
func (f *fleet) setUp(ctx context.Context) error {
	f.neighbors.start()
	var errReports, errProcessor error
	f.reportsPort, errReports = findFreePort()
	f.processorPort, errProcessor = findFreePort()
	if err := errors.Join(errReports, errProcessor); err != nil {
		return err
	}
	for _, step := range []func(context.Context) error{f.startProvider, f.startControl, f.prepare, f.applyPlan} {
		if err := step(ctx); err != nil {
			return err
		}
	}
	var err error
	if f.empty, err = f.restart(ctx); err != nil {
		return err
	}
	for _, name := range gatewayNames {
		if err := f.join(ctx, name); err != nil {
			return err
		}
	}
	if !f.o.Envoy {
		return nil
	}
	return f.startEnvoy(ctx)
}

func (f *fleet) startProvider(ctx context.Context) error {
	p, err := f.start(f.o.Program, "provider", "serve", "sim", "--listen", "127.0.0.1:0")
	if err != nil {
		return err
	}
	address := regexp.MustCompile(`http://127\.0\.0\.1:(\d+)`)
	return p.await(ctx, func() bool {
		said, _ := os.ReadFile(p.log)
		if found := address.FindSubmatch(said); found != nil {
			f.providerPort = string(found[1])
		}
		return f.providerPort != ""
	})
}

func (f *fleet) startControl(ctx context.Context) (err error) {
	if f.control, err = f.serve(ctx, "control", "running.json", "control"); err != nil {
		return err
	}
	token, errToken := os.ReadFile(filepath.Join(f.control.data, "operator.token"))
	ca, errCA := os.ReadFile(filepath.Join(f.control.data, "ca.crt"))
	f.api, err = client.New(f.control.Control, strings.TrimSpace(string(token)), nil)
	if err := errors.Join(err, errToken, errCA); err != nil {
		return err
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(ca)
	f.api.HTTP.Transport = &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}, MaxIdleConnsPerHost: 8, IdleConnTimeout: 5 * time.Second}
	f.callers.Transport = &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}, ForceAttemptHTTP2: true, MaxIdleConnsPerHost: 8, DisableCompression: true}
	return nil
}

// restart starts the control plane again, without its signal log. Its heap is then what it computes
// from the ledger, without anything that it has collected by running.
func (f *fleet) restart(ctx context.Context) (footprint, error) {
	f.api.HTTP.CloseIdleConnections()
	f.control.stop()
	if err := os.RemoveAll(filepath.Join(f.control.data, "signals")); err != nil {
		return footprint{}, err
	}
	if err := f.startControl(ctx); err != nil {
		return footprint{}, err
	}
	entries, err := f.entries(ctx)
	if err != nil {
		return footprint{}, err
	}
	var u running.Usage
	for range 2 { // the second collection empties the pools
		if u, err = f.control.Usage(ctx); err != nil {
			return footprint{}, err
		}
	}
	return footprint{float64(u.Heap), entries}, nil
}

func (f *fleet) entries(ctx context.Context) (float64, error) {
	l, err := client.Call[api.Ledger](ctx, f.api, http.MethodGet, "/ledger", nil)
	return float64(l.Entries), err
}

// prepare makes what lasts for the whole run: keys, a limit for each user of one org, a filter, a
// blocked list, a cap on sessions, and the agents' corrections.
func (f *fleet) prepare(ctx context.Context) error {
	key, err := post[api.Key](ctx, f, "/keys", `{"org":"acme"}`)
	if err != nil {
		return err
	}
	limited, err := post[api.Key](ctx, f, "/keys", `{"org":"initech"}`)
	if err != nil {
		return err
	}
	blocked, err := post[api.Key](ctx, f, "/keys", `{"org":"acme"}`)
	if err != nil {
		return err
	}
	agent, err := post[api.Key](ctx, f, "/keys", `{"org":"acme"}`)
	if err != nil {
		return err
	}
	coder, err := post[api.Key](ctx, f, "/keys", `{"org":%q}`, codingOrg)
	if err != nil {
		return err
	}
	f.coder = coder.Secret
	f.key, f.limited, f.blocked, f.agent = key.Secret, limited.Secret, blocked.Secret, agent.Secret
	if err := f.loadList(ctx, "first"); err != nil {
		return err
	}
	lasting := []string{
		`"kind":"rate","params":{"metric":"requests","limit":100000,"window":"1m","per":"user"},"scope":{"orgs":["initech"]}`,
		`"kind":"capability","params":{"filter":{"direction":"input","detector":"patterns","patterns":["` + marker + `"],"action":"block"}},"scope":{"models":["` + model + `"]}`,
		`"kind":"access","params":{"mode":"block"},"scope":{"lists":["banned"]}`,
		`"kind":"access","params":{"mode":"block"},"scope":{"keys":["` + blocked.ID + `"]}`,
		`"kind":"capability","params":{"clamp":{"session_steps":1000}},"scope":{"keys":["` + key.ID + `"]}`,
	}
	for _, c := range agentCorrections {
		lasting = append(lasting, c+`,"scope":{"keys":["`+agent.ID+`"]}`)
	}
	for _, c := range coderCorrections {
		lasting = append(lasting, c+`,"scope":{"keys":["`+coder.ID+`"]}`)
	}
	for _, c := range lasting {
		if _, err := post[struct{}](ctx, f, "/corrections", `{%s,"reason":"soak test"}`, c); err != nil { // there is no gateway to wait for
			return err
		}
	}
	return nil
}

// applyPlan applies a plan whose triggers block a key that hits the filter twice.
func (f *fleet) applyPlan(ctx context.Context) error {
	own, err := client.Call[api.PeerList](ctx, f.api, http.MethodGet, "/peers", nil)
	if err != nil {
		return err
	}
	var triggers []string
	for i := range triggerCount {
		triggers = append(triggers, fmt.Sprintf(`{"name":"t-%d","signal":"filter.matched","where":{"org":"org-%[1]d"},"count":2,"window":"1m","per":"key",
			"playbook":"block","stop_gap":true,"owner":"ops"}`, i))
	}
	_, err = post[struct{}](ctx, f, "/plan", `{"replaces":0,"reason":"soak test","plan":{"andon":1,"org":"acme","review_by":"2199-01-01","owner":"ops",
		"models":[{"name":%q,"surfaces":["api"],"owner":"ops"},{"name":%q,"surfaces":["api"],"owner":"ops"}],
		"surfaces":[{"name":"api","route":"gateway","gateways":["%s"],"owner":"ops"}],
		"authority":[{"name":"alone","acts":["tighten","loosen","disclose","transcripts"],"roles":["administrator"],"approvals":0}],
		"regimes":[{"name":"eu-gdpr","owner":"ops"}],"peers":[{"name":"globex","key":%q,"url":"http://127.0.0.1:%s/peers/inbox"}],
		"teams":[{"name":"ops","members":["first"],"roles":["administrator"]}],"triggers":[%s],"playbooks":[{"name":"block","owner":"ops","vars":[{"name":"key"}],
		"stop_gap":{"for":"1h","corrections":[{"kind":"access","params":{"mode":"block"},"scope":{"keys":["__key__:value"]},"reason":"soak test"}]}}]}}`,
		model, stoppedModel, strings.Join(gatewayNames, `","`), own.Key, f.reportsPort, strings.Join(triggers, ","))
	return err
}

// join starts a gateway, and waits until it serves.
func (f *fleet) join(ctx context.Context, name string) error {
	token, err := post[api.JoinToken](ctx, f, "/join-tokens", `{"gateway":%q,"hosts":["127.0.0.1"]}`, name)
	if err != nil {
		return err
	}
	g, err := f.serve(ctx, name, filepath.Join("gateway", name, "running.json"), "gateway", "--join", token.Token)
	if err != nil {
		return err
	}
	f.gateways = append(f.gateways, g)
	return f.awaitServing(ctx, g)
}

func (f *fleet) awaitServing(ctx context.Context, p *process) error {
	var last error
	err := p.await(ctx, func() bool {
		err := f.expect(ctx, call{gateway: p, text: "Hello"}, http.StatusOK)
		if ctx.Err() == nil {
			last = err
		}
		return err == nil
	})
	return errors.Join(err, last)
}

// measured returns the processes whose use of resources is judged.
func (f *fleet) measured() []*process { return append([]*process{f.control}, f.gateways...) }

// stop ends all processes, the last started first.
func (f *fleet) stop() {
	f.callers.CloseIdleConnections()
	if f.api != nil {
		f.api.HTTP.CloseIdleConnections()
	}
	for _, p := range slices.Backward(f.started) {
		p.stop()
	}
	f.neighbors.Close()
}

// post sends formatted JSON to the API.
func post[T any](ctx context.Context, f *fleet, path, format string, args ...any) (T, error) {
	out, err := client.Call[T](ctx, f.api, http.MethodPost, path, jsontext.Value(fmt.Sprintf(format, args...)))
	if err != nil {
		err = fmt.Errorf("POST %s: %w", path, err)
	}
	return out, err
}

// correct makes a correction of these JSON members, and waits until the gateways enforce it.
func (f *fleet) correct(ctx context.Context, members string) (api.Correction, error) {
	// One gateway has a guardrail, which refuses the requests that some of the corrections change.
	return post[api.Correction](ctx, f, "/corrections?wait=30s", `{%s,"reason":"soak test","accept_older":true}`, members)
}

// lift lifts a correction, and waits until the gateways know.
func (f *fleet) lift(ctx context.Context, id string) error {
	_, err := post[struct{}](ctx, f, "/corrections/"+id+"/lift?wait=30s", `{"reason":"soak test"}`)
	return err
}

// listSize is how many users the list has.
const listSize = 5000

// loadList replaces all entries of the list by users whose names are prefix and a number.
func (f *fleet) loadList(ctx context.Context, prefix string) error {
	f.measuring.RLock()
	defer f.measuring.RUnlock()
	var text strings.Builder
	for i := range listSize {
		fmt.Fprintf(&text, "%s-%d\n", prefix, i)
	}
	return f.api.Do(ctx, http.MethodPut, "/lists/banned?dimension=users&reason=soak+test&confirm=true", nil, client.Upload{Body: strings.NewReader(text.String()), Size: int64(text.Len())}, nil)
}
