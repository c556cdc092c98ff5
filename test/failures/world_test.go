package failures

import (
	"context"
	"encoding/json/v2"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"andon/internal/cli"
	"andon/internal/lib/testx"
	"andon/internal/lib/testx/bubble"
	"andon/internal/sim/sink"
)

// The models of every installation.
const (
	heldModel     = "held"     // It has the default on_stale.
	strictModel   = "strict"   // It has on_stale: refuse.
	backedModel   = "backed"   // It has on_stale: fallback, to heldModel.
	filteredModel = "filtered" // Only the row about the classifier gives it a filter.
	earlierModel  = "earlier"  // It is stopped before the failure.
	targetModel   = "target"   // It is stopped during the failure.
	laterModel    = "later"    // It is stopped after the repair.
)

// installation has one control plane and two gateways that join with the join secret, as the Helm chart's pods do.
type installation interface {
	// RunCommand runs andon as an administrator.
	RunCommand(args ...string) (output string, exitCode int)

	// listGateways returns the gateways, oldest first.
	listGateways() []gateway

	// These return without waiting until the gateways are ready.
	restartGateways()
	launchGateway() gateway
}

// gateway has the URLs of a gateway's two ports.
type gateway struct{ requests, admin string }

// world is an installation with its callers, its operator and the receivers of its alerts.
type world struct {
	installation
	t *testing.T

	lease        time.Duration
	quietPeriod  time.Duration // If something has not happened after this long, the checks take it that it never will.
	webhook      *sink.Sink
	pager        *sink.Sink
	heartbeats   atomic.Int64
	emergencyKey string // the file
	apiKeys      []string
	stopped      []string // the models that no ready gateway may serve

	revoked        gateway // listGateways leaves it out
	restartRevoked func()  // while it cannot reach the control plane
}

// describeGateways creates the emergency key, and returns the section gateway of andon.yaml.
func (w *world) describeGateways(providerURL string) string {
	w.emergencyKey = filepath.Join(w.t.TempDir(), "emergency.key")
	output, _ := runCommand(w.t, nil, "emergency", "keygen", "-f", w.emergencyKey)
	publicKey := regexp.MustCompile(`andon-ed25519:[\w+/=-]+`).FindString(output)
	return fmt.Sprintf(`
gateway:
  lease: %s
  emergency_trust: [%q]
  upstreams:
    - {name: sim, wire: all, base_url: %q}
  models:
    - {name: held, upstream: sim}
    - {name: strict, upstream: sim, on_stale: refuse}
    - {name: backed, upstream: sim, on_stale: fallback, fallback: held}
    - {name: filtered, upstream: sim}
    - {name: earlier, upstream: sim}
    - {name: target, upstream: sim}
    - {name: later, upstream: sim}
`, w.lease, publicKey, providerURL)
}

// countHeartbeat is the outside monitor.
func (w *world) countHeartbeat(http.ResponseWriter, *http.Request) { w.heartbeats.Add(1) }

// prepare creates API keys and a stop, and shows that everything works before the failure.
func (w *world) prepare() {
	for _, org := range []string{"acme", "globex", "initech"} {
		var key struct {
			Secret string `json:"secret"`
		}
		output := w.expectExit(0, "keys", "create", "--org", org, "-o", "json")
		failOnError(w.t, json.Unmarshal([]byte(output), &key))
		w.apiKeys = append(w.apiKeys, key.Secret)
	}
	w.stop(earlierModel, 0)
	for _, g := range w.listGateways() {
		w.awaitResult(g, strictModel, served)
		for _, model := range []string{heldModel, backedModel, filteredModel, targetModel, laterModel} {
			w.expectResult(g, model, served)
		}
	}
	testx.WaitFor(w.t, "a heartbeat arrives", func() bool { return w.heartbeats.Load() > 0 })
}

// runCommand runs andon in this process, with only these environment variables.
func runCommand(t *testing.T, variables map[string]string, args ...string) (output string, exitCode int) {
	var printed textBuffer
	exitCode = cli.Main(t.Context(), cli.Env{
		Args:    args,
		Stdin:   strings.NewReader(""),
		Stdout:  &printed,
		Stderr:  &printed,
		Now:     time.Now,
		Network: bubble.Network(t),
		Lookup: func(name string) (string, bool) {
			value, ok := variables[name]
			return value, ok
		},
	})
	return printed.String(), exitCode
}

func (w *world) expectExit(want int, args ...string) string {
	w.t.Helper()
	output, code := w.RunCommand(args...)
	if code != want {
		w.t.Fatalf("andon %s exited with %d, want %d:\n%s", strings.Join(args, " "), code, want, output)
	}
	return output
}

func formatStop(model string, wait time.Duration) []string {
	return []string{"stop", model, "--reason", "a test", "--yes", "--wait", wait.String()}
}

// stop runs andon stop, and checks that all gateways refuse the model.
func (w *world) stop(model string, exitCode int) {
	w.t.Helper()
	wait := time.Minute
	if exitCode != 0 {
		wait = time.Second
	}
	w.expectExit(exitCode, formatStop(model, wait)...)
	w.stopped = append(w.stopped, model)
	for _, g := range w.listGateways() {
		if exitCode != 0 { // The command has not waited for every gateway.
			w.awaitResult(g, model, stopped)
		}
		w.expectStops(g)
	}
}

// result is what a caller gets.
type result struct {
	status       int // 0 without a response
	code         string
	fallbackFrom string
}

var (
	served           = result{status: 200}
	servedByFallback = result{status: 200, fallbackFrom: backedModel}
	stopped          = result{status: 503, code: "andon_correction"}
	stale            = result{status: 503, code: "andon_stale"}
)

func (w *world) sendRequest(g gateway, model, apiKey string) result {
	body := fmt.Sprintf(`{"model":%q,"max_tokens":1,"messages":[{"role":"user","content":"hello"}]}`, model)
	status, header, data := w.call(http.MethodPost, g.requests+"/v1/chat/completions", apiKey, body)
	var response struct {
		Error struct {
			Code string `json:"code"`
		} `json:"error"`
	}
	_ = json.Unmarshal(data, &response) // Another body has no code.
	return result{status: status, code: response.Error.Code, fallbackFrom: header.Get("Andon-Fallback-From")}
}

// call returns the status 0 if no response arrives.
func (w *world) call(method, url, apiKey, body string) (int, http.Header, []byte) {
	ctx, cancel := context.WithTimeout(w.t.Context(), testx.Patience)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, method, url, strings.NewReader(body))
	failOnError(w.t, err)
	request.Header.Set("Authorization", "Bearer "+apiKey)
	request.Header.Set("Content-Type", "application/json")
	response, err := bubble.Client(w.t).Do(request)
	if err != nil {
		return 0, nil, nil
	}
	defer response.Body.Close()
	data, err := io.ReadAll(response.Body)
	if err != nil {
		return 0, nil, nil
	}
	return response.StatusCode, response.Header, data
}

func (w *world) checkHealth(g gateway, path string) int {
	status, _, _ := w.call(http.MethodGet, g.admin+path, "", "")
	return status
}

func (w *world) awaitReady(g gateway) {
	w.t.Helper()
	testx.WaitFor(w.t, g.admin+" is ready", func() bool { return w.checkHealth(g, "/readyz") == http.StatusOK })
}

func (w *world) expectResult(g gateway, model string, want result) {
	w.t.Helper()
	if got := w.sendRequest(g, model, w.apiKeys[0]); got != want {
		w.t.Errorf("a request for %s at %s got %+v, want %+v", model, g.requests, got, want)
	}
}

// awaitResult waits until a request has a result. It asks seldom, so that its own requests open no case.
func (w *world) awaitResult(g gateway, model string, want result) {
	w.t.Helper()
	deadline := time.Now().Add(testx.Patience)
	for wait := 50 * time.Millisecond; ; wait *= 2 {
		got := w.sendRequest(g, model, w.apiKeys[0])
		if got == want {
			return
		}
		if time.Now().After(deadline) {
			w.t.Fatalf("requests for %s at %s keep getting %+v, want %+v", model, g.requests, got, want)
		}
		time.Sleep(wait)
	}
}

// expectStops checks that a gateway is in service, and enforces every stop so far.
func (w *world) expectStops(g gateway) {
	w.t.Helper()
	for _, model := range w.stopped {
		w.expectResult(g, model, stopped)
	}
	w.expectResult(g, heldModel, served)
	if status := w.checkHealth(g, "/readyz"); status != http.StatusOK {
		w.t.Errorf("%s/readyz has the status %d", g.admin, status)
	}
}

// textBuffer collects text from several goroutines.
type textBuffer struct {
	mu   sync.Mutex
	text strings.Builder
}

func (b *textBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.Write(p)
}

func (b *textBuffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.String()
}
