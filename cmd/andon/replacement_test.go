//go:build slow

package main

import (
	"cmp"
	"encoding/json/v2"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"
)

// podFleet is a control plane and gateways that join with its secret. Each gateway has a new name and an empty disk.
type podFleet struct {
	testing.TB
	dir     string
	api     string // the control plane's URL
	env     []string
	control *exec.Cmd
	store   []string
	program string // of the servers that start next; "" means today's
	key     string // of the caller

	cents     atomic.Int64 // that the provider has billed
	withdrawn atomic.Bool  // the provider no longer has the model big

	mu      sync.Mutex
	pods    []*runningPod // that the load balancer uses
	started int
}

type runningPod struct {
	cmd *exec.Cmd
	url string
}

// Each response has 100 output tokens, which cost 10 cents.
const podFleetConfig = `
control:
  listen: %[1]s
  bus_listen: %[2]s
  tls: {mode: auto}
  bus_tls: {mode: auto}
  join_secret: ssssssssssssssssssssssssssssssss
  initial_token: op_tttttttttttttttttttttttttttttttt
gateway:
  shutdown_delay: 0s
  upstreams:
    - {name: provider, wire: openai, base_url: "%[3]s", key: of-the-gateway}
  models:
    - {name: big, upstream: provider, fallback: small, on_withdrawn: fallback, price: {input_per_m: 0, output_per_m: 1000}}
    - {name: small, upstream: provider}
`

// startPodFleet starts three gateways. store has the variables that make control planes use a database.
func startPodFleet(t testing.TB, store ...string) *podFleet {
	f := newPodFleet(t, store)
	f.start()
	return f
}

// newPodFleet writes the configuration, and starts only the provider.
func newPodFleet(t testing.TB, store []string) *podFleet {
	f := &podFleet{TB: t, dir: t.TempDir(), store: store}
	provider := httptest.NewServer(http.HandlerFunc(f.serveCompletion))
	t.Cleanup(provider.Close)
	api := f.findFreeAddress()
	config := fmt.Sprintf(podFleetConfig, api, f.findFreeAddress(), provider.URL)
	if err := os.WriteFile(filepath.Join(f.dir, "andon.yaml"), []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	f.api = "https://" + api
	f.env = append(os.Environ(), "ANDON_SERVER="+f.api, "ANDON_CA=control/ca.crt", "ANDON_TOKEN=op_"+strings.Repeat("t", 32))
	return f
}

// start starts the control plane and three gateways, and creates the caller's key.
func (f *podFleet) start() {
	f.startControl()
	f.startPods(3)
	var key struct {
		Secret string `json:"secret"`
	}
	if err := json.Unmarshal([]byte(f.mustRun("keys", "create", "--org", "acme", "-o", "json")), &key); err != nil {
		f.Fatal(err)
	}
	f.key = key.Secret
}

func (f *podFleet) serveCompletion(w http.ResponseWriter, r *http.Request) {
	var request struct {
		Model    string `json:"model"`
		Previous string `json:"previous_response_id"`
	}
	json.UnmarshalRead(r.Body, &request)
	w.Header().Set("Content-Type", "application/json")
	if strings.HasSuffix(r.URL.Path, "/responses") {
		if request.Previous != "" && !providersID.MatchString(request.Previous) {
			w.WriteHeader(http.StatusNotFound)
		}
		fmt.Fprintf(w, `{"id":"resp_%d","model":%q,"output":[]}`, time.Now().UnixNano(), request.Model)
		return
	}
	if request.Model == "big" && f.withdrawn.Load() {
		w.WriteHeader(http.StatusNotFound)
		io.WriteString(w, `{"error":{"message":"The model big does not exist.","type":"invalid_request_error","code":"model_not_found"}}`)
		return
	}
	f.cents.Add(10)
	time.Sleep(20 * time.Millisecond)
	fmt.Fprintf(w, `{"model":%q,"choices":[],"usage":{"prompt_tokens":1,"completion_tokens":100}}`, request.Model)
}

// findFreeAddress chooses a port as cmdPorts does.
func (f *podFleet) findFreeAddress() (address string) {
	f.await("a free port", func() bool {
		port := 20_000 + rand.IntN(10_000)
		if _, taken := given.LoadOrStore(port, true); taken {
			return false
		}
		address = fmt.Sprint("127.0.0.1:", port)
		l, err := net.Listen("tcp", address)
		return err == nil && l.Close() == nil
	})
	return address
}

func (f *podFleet) await(what string, done func() bool) {
	f.Helper()
	for deadline := time.Now().Add(3 * time.Minute); !done(); time.Sleep(20 * time.Millisecond) {
		if time.Now().After(deadline) {
			f.Fatalf("waited in vain for %s; the provider has billed %d cents", what, f.cents.Load())
		}
	}
}

func (f *podFleet) command(args ...string) *exec.Cmd {
	cmd := exec.Command("andon", args...)
	cmd.Dir, cmd.Env = f.dir, f.env
	return cmd
}

func (f *podFleet) mustRun(args ...string) string {
	f.Helper()
	cmd := f.command(args...)
	var problems strings.Builder
	cmd.Stderr = &problems
	out, err := cmd.Output()
	if err != nil {
		f.Fatalf("andon %v: %v\n%s%s", args, err, out, problems.String())
	}
	return string(out)
}

// startServer starts a process that ends with the test, and whose log is printed if the test fails.
func (f *podFleet) startServer(name string, args ...string) *exec.Cmd {
	cmd := f.command(append(args, "--config", "andon.yaml", "--data", name)...)
	if !strings.HasPrefix(name, "pod-") {
		cmd.Env = slices.Concat(cmd.Env, f.store)
	}
	cmd.Path = cmp.Or(f.program, cmd.Path)
	var log strings.Builder
	cmd.Stdout, cmd.Stderr = &log, &log
	if err := cmd.Start(); err != nil {
		f.Fatal(err)
	}
	f.Cleanup(func() {
		stopProcesses(syscall.SIGKILL, cmd)
		if f.Failed() {
			f.Logf("%s:\n%s", name, log.String())
		}
	})
	return cmd
}

// stopProcesses signals all processes at once, and waits for them. Some may have ended already.
func stopProcesses(signal syscall.Signal, all ...*exec.Cmd) {
	for _, cmd := range all {
		_ = cmd.Process.Signal(signal)
	}
	for _, cmd := range all {
		_ = cmd.Wait()
	}
}

func (f *podFleet) startControl() {
	args := []string{"serve", "control"}
	if f.store != nil {
		args = append(args, "--set", "control.advertise="+f.api)
	}
	f.control = f.startServer("control", args...)
	f.await("the control plane", func() bool { return f.command("gateways").Run() == nil })
}

// startPods starts gateways at once, and sends requests to each as soon as it is ready.
func (f *podFleet) startPods(n int) {
	waiting := map[string]*runningPod{} // by the URL of its readiness check
	for range n {
		f.started++
		name, listen, admin := fmt.Sprint("pod-", f.started), f.findFreeAddress(), f.findFreeAddress()
		cmd := f.startServer(name, "serve", "gateway", "--gateway-name", name, "--gateway-listen", listen, "--gateway-admin", admin, "--set", "gateway.join_url="+f.api)
		waiting["http://"+admin+"/readyz"] = &runningPod{cmd, "http://" + listen}
	}
	f.await("the new gateways", func() bool {
		for url, pod := range waiting {
			if status(http.MethodGet, url, http.StatusOK) == nil {
				delete(waiting, url)
				f.mu.Lock()
				f.pods = append(f.pods, pod)
				f.mu.Unlock()
			}
		}
		return len(waiting) == 0
	})
}

// stopPods ends the oldest gateways at once, while they get requests.
func (f *podFleet) stopPods(n int, signal syscall.Signal) {
	var oldest []*exec.Cmd
	for _, pod := range f.pods[:n] {
		oldest = append(oldest, pod.cmd)
	}
	stopProcesses(signal, oldest...)
	f.mu.Lock()
	defer f.mu.Unlock()
	f.pods = slices.Delete(f.pods, 0, n)
}

// send sends a request to any gateway. Its status is 0 if there is no response.
func (f *podFleet) send() (status int, body string) {
	f.mu.Lock()
	pods := slices.Clone(f.pods)
	f.mu.Unlock()
	if len(pods) == 0 {
		return 0, ""
	}
	return sendChat(pods[rand.IntN(len(pods))].url, f.key, "big")
}

// sendChat sends one request to a gateway. Its status is 0 if there is no response.
func sendChat(gateway, key, model string) (status int, body string) {
	request := fmt.Sprintf(`{"model":%q,"max_tokens":100,"messages":[{"role":"user","content":"hello"}]}`, model)
	return sendJSON(gateway+"/v1/chat/completions", key, request)
}

func sendJSON(url, key, request string) (status int, body string) {
	r, _ := http.NewRequest(http.MethodPost, url, strings.NewReader(request))
	r.Header.Set("Content-Type", "application/json")
	r.Header.Set("Authorization", "Bearer "+key)
	resp, err := (&http.Client{Timeout: 30 * time.Second}).Do(r)
	if err != nil {
		return 0, ""
	}
	defer resp.Body.Close()
	text, _ := io.ReadAll(resp.Body)
	return resp.StatusCode, string(text)
}

// startLoad sends about 30 requests a second until the test ends. It returns how many in a row a limit has refused.
func (f *podFleet) startLoad() (refused *atomic.Int64) {
	refused = new(atomic.Int64)
	var callers sync.WaitGroup
	for range 4 {
		callers.Go(func() {
			for f.Context().Err() == nil {
				switch status, _ := f.send(); status {
				case http.StatusOK:
					refused.Store(0)
				case http.StatusTooManyRequests:
					refused.Add(1)
				}
				time.Sleep(100 * time.Millisecond)
			}
		})
	}
	f.Cleanup(callers.Wait)
	return refused
}

// checkBill waits until the limit refuses everything, and compares the provider's bill with it.
func (f *podFleet) checkBill(after string, refused *atomic.Int64, limit int64) {
	f.Helper()
	refused.Store(0)
	f.await("the limit to be used up", func() bool { return refused.Load() >= 150 || f.cents.Load() > 2*limit })
	bill := f.cents.Load()
	f.Logf("after %s, the provider has billed $%.2f under a limit of $%d", after, float64(bill)/100, limit/100)
	if bill > limit*11/10 || bill < limit*9/10 {
		f.Errorf("after %s, the bill differs from the limit by more than 10%%", after)
	}
}

func TestReplacement_SpendLimitHoldsThroughRollingUpdates(t *testing.T) {
	const limit = 6000 // cents
	f := startPodFleet(t)
	f.mustRun("limit", "--spend", "60/30d", "--per", "key", "--all", "--reason", "stolen key")
	refused := f.startLoad()
	for i, signal := range []syscall.Signal{syscall.SIGTERM, syscall.SIGKILL, syscall.SIGTERM, syscall.SIGKILL, syscall.SIGTERM} {
		for j := range 3 {
			f.await("more spend", func() bool { return f.cents.Load() >= int64(3*i+j+1)*limit/20 || refused.Load() >= 150 })
			f.startPods(1)
			f.stopPods(1, signal)
		}
		f.Logf("update %d (%s): $%.2f", i+1, signal, float64(f.cents.Load())/100)
	}
	f.checkBill("five rolling updates", refused, limit)
}

func TestReplacement_SpendLimitHoldsWhenAllAreReplaced(t *testing.T) {
	const limit = 4000 // cents
	f := startPodFleet(t)
	f.mustRun("limit", "--spend", "40/30d", "--per", "key", "--all", "--reason", "stolen key")
	refused := f.startLoad()
	f.await("a third of the limit", func() bool { return f.cents.Load() >= limit/3 })
	f.stopPods(3, syscall.SIGKILL)
	f.startPods(3)
	f.await("two thirds of the limit", func() bool { return f.cents.Load() >= limit*2/3 })
	f.stopPods(3, syscall.SIGTERM)
	stopProcesses(syscall.SIGKILL, f.control)
	f.startControl()
	f.startPods(3)
	f.checkBill("killing all gateways, and then ending all and killing the control plane", refused, limit)

	f.stopPods(3, syscall.SIGKILL)
	f.startPods(3)
	f.checkBill("killing all gateways once more", refused, limit)
}

func TestReplacement_NewGatewaysKnowAWithdrawal(t *testing.T) {
	f := startPodFleet(t)
	isServedBy := func(model string) bool {
		status, body := f.send()
		return status == http.StatusOK && strings.Contains(body, `"model":"`+model+`"`)
	}
	f.stopPods(2, syscall.SIGTERM)
	f.await("a response of the model", func() bool { return isServedBy("big") })
	f.withdrawn.Store(true)
	f.await("the failover", func() bool { return isServedBy("small") && strings.Contains(f.mustRun("status", "--all"), "withdrawn") })
	f.stopPods(1, syscall.SIGTERM)
	stopProcesses(syscall.SIGKILL, f.control)
	f.startControl()
	f.startPods(2)
	for range 10 {
		if !isServedBy("small") {
			t.Fatal("a new gateway has not sent a request to the fallback")
		}
	}
}

func TestReplacement_LostCountsAreADoubt(t *testing.T) {
	f := startPodFleet(t)
	f.mustRun("limit", "--spend", "10/30d", "--per", "key", "--all", "--reason", "stolen key")
	f.await("the stored counts", func() bool {
		f.send()
		stored, _ := os.ReadFile(filepath.Join(f.dir, "control", "limit-counts.jsonl"))
		return strings.Contains(string(stored), `"records"`)
	})
	hasDoubt := func() bool { return strings.Contains(f.mustRun("corrections", "-o", "json"), "counts_lost") }
	if hasDoubt() {
		t.Error("the doubt is there before anything was lost")
	}
	stopProcesses(syscall.SIGKILL, f.control)
	f.stopPods(1, syscall.SIGKILL)
	f.startControl()
	f.await("the doubt", func() bool {
		time.Sleep(time.Second)
		return hasDoubt()
	})
	if doubts := f.mustRun("corrections", "-o", "json"); !strings.Contains(doubts, "pod-") || strings.Count(doubts, "counts_lost") != 1 {
		t.Errorf("only the killed gateway should be missed: %s", doubts)
	}
}

// providersID matches the IDs of the responses that the provider of a podFleet stores.
var providersID = regexp.MustCompile(`^resp_[0-9]+$`)
