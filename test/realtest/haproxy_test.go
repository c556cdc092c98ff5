//go:build real

package realtest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/pires/go-proxyproto"
)

// A balancedGateway is one `andon serve gateway` behind HAProxy.
type balancedGateway struct {
	*process
	name, dir, listen, admin string
}

func (g *balancedGateway) start(t *testing.T) {
	t.Helper()
	g.process = startProcess(t, g.dir, nil, andonProgram, "serve", "gateway", "--config", "andon.yaml", "--data", "data",
		"--gateway-name", g.name, "--gateway-admin", g.admin)
	g.awaitReady(t, "http://"+g.admin+"/readyz")
}

// startBalancedGateways runs a control plane, a simulated provider and two gateways with the page's settings.
func startBalancedGateways(t *testing.T) (*installation, [2]*balancedGateway) {
	sim, control, bus := freeAddress(t), freeAddress(t), freeAddress(t)
	startProcess(t, t.TempDir(), nil, andonProgram, "serve", "sim", "--listen", sim).awaitReady(t, "http://"+sim+"/_sim/active")
	const token = "control: {token: secret-of-the-bus}\n"
	models := "  upstreams: [{name: sim, wire: all, base_url: 'http://" + sim + "'}]\n  models: [{name: sim-large, upstream: sim}]\n"

	a := &installation{dir: t.TempDir(), control: "http://" + control}
	writeFile(t, filepath.Join(a.dir, "andon.yaml"), token+"gateway:\n"+models)
	a.process = startProcess(t, a.dir, nil, andonProgram, "serve", "control", "--config", "andon.yaml", "--data", "data",
		"--control-listen", control, "--set", "control.bus_listen="+bus)
	var trust string
	eventually(t, "the control plane prints its key", func() error {
		if trust = regexp.MustCompile(`trust: \[.+\]`).FindString(a.output()); trust == "" {
			return fmt.Errorf("its output is %s", a.output())
		}
		return nil
	})
	operator, err := os.ReadFile(filepath.Join(a.dir, "data", "operator.token"))
	if err != nil {
		t.Fatal(err)
	}
	a.token = strings.TrimSpace(string(operator))
	a.key = a.createKey(t, "acme")

	var gateways [2]*balancedGateway
	for i := range gateways {
		g := &balancedGateway{name: fmt.Sprint("gw-", i+1), dir: t.TempDir(), listen: freeAddress(t), admin: freeAddress(t)}
		fromPage := pageBlock(t, "haproxy.md", "gateway", "10.0.1.1:8080", g.listen, "10.0.0.5", "127.0.0.1")
		writeFile(t, filepath.Join(g.dir, "andon.yaml"), token+fromPage+models+"  bus: nats://"+bus+"\n  "+trust+"\n")
		g.start(t)
		gateways[i] = g
	}
	return a, gateways
}

// chatFrom sends one request from a client, and returns an error unless the whole response arrives.
func chatFrom(client *http.Client, a *installation, prompt string, stream bool) error {
	body := fmt.Sprintf(`{"model":"sim-large","stream":%v,"messages":[{"role":"user","content":%q}]}`, stream, prompt)
	req, _ := http.NewRequest(http.MethodPost, a.gateway+"/v1/chat/completions", strings.NewReader(body))
	req.GetBody = nil // so that the client cannot hide a failure by sending the request again
	req.Header.Set("Authorization", "Bearer "+a.key)
	resp, err := client.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err == nil && (resp.StatusCode != http.StatusOK || stream && !strings.HasSuffix(string(text), "[DONE]\n\n")) {
		err = fmt.Errorf("status %d: %s", resp.StatusCode, lastLines(string(text), 1))
	}
	return err
}

// startRestartLoad runs twelve clients that keep their connections, until stop is called.
func startRestartLoad(t *testing.T, a *installation) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var clients sync.WaitGroup
	var sent, failed atomic.Int64
	for i := range 12 {
		prompt := []string{"hello", "sim: tokens=10 interval=100ms", "sim: tokens=120 interval=100ms"}[i%3]
		clients.Go(func() {
			client := &http.Client{Transport: &http.Transport{}, Timeout: patience}
			defer client.CloseIdleConnections()
			for ; ctx.Err() == nil; time.Sleep(20 * time.Millisecond) {
				sent.Add(1)
				if err := chatFrom(client, a, prompt, i%2 == 0); err != nil {
					failed.Add(1)
					t.Errorf("%q failed: %v", prompt, err)
				}
			}
		})
	}
	stop = sync.OnceFunc(func() {
		cancel()
		clients.Wait()
		t.Logf("%d of %d requests failed", failed.Load(), sent.Load())
	})
	t.Cleanup(stop)
	return stop
}

func TestHAProxy(t *testing.T) {
	program := debianProgram(t, "haproxy", "haproxy")
	a, gateways := startBalancedGateways(t)
	address, dir := freeAddress(t), t.TempDir()
	a.gateway = "http://" + address
	writeFile(t, filepath.Join(dir, "haproxy.cfg"), "global\n    maxconn 200\n"+pageBlock(t, "haproxy.md", "haproxy",
		"bind :8080", "bind "+address, "10.0.1.1:8080", gateways[0].listen, "10.0.1.2:8080", gateways[1].listen))
	haproxy := startProcess(t, dir, nil, program, "-db", "-f", "haproxy.cfg")
	haproxy.awaitReady(t, a.gateway+"/readyz")

	t.Run("block by address", func(t *testing.T) {
		dialer := &net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 9)}}
		blocked := &http.Client{Transport: &http.Transport{DialContext: dialer.DialContext, DisableKeepAlives: true}}
		defer a.lift(t, a.correct(t, "block", "ip=127.0.0.9"))
		for range gateways {
			if err := chatFrom(blocked, a, "hello", false); err == nil || !strings.HasPrefix(err.Error(), "status 403") {
				t.Errorf("The blocked address got: %v", err)
			}
		}
		if err := chatFrom(client, a, "hello", false); err != nil {
			t.Errorf("Another address got: %v", err)
		}
	})

	stopLoad := startRestartLoad(t, a)
	endless := make(chan error, 1)
	go func() { endless <- chatFrom(client, a, "sim: stall=1", true) }()
	time.Sleep(3 * time.Second) // The load builds up.
	for _, g := range gateways {
		began := time.Now()
		g.stop(t)
		t.Logf("%s exited after %s", g.name, time.Since(began).Round(100*time.Millisecond))
		g.start(t)
		eventually(t, "HAProxy uses "+g.name+" again", func() error {
			if !strings.Contains(haproxy.output(), "andon/"+g.name+" is UP") {
				return fmt.Errorf("its output is %s", haproxy.output())
			}
			return nil
		})
	}
	stopLoad()
	if err := <-endless; err == nil || !strings.Contains(err.Error(), `"code":"andon_shutting_down"`) {
		t.Errorf("The stream that outlasted the drain ended with: %v", err)
	}
}

func TestHAProxy_TellsTheGatewayThatACallerHasLeft(t *testing.T) {
	program := debianProgram(t, "haproxy", "haproxy")
	request, leave := context.WithCancel(t.Context())
	defer leave()
	noticed := make(chan struct{})
	hold := func(_ http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodPost {
			return
		}
		_, _ = io.Copy(io.Discard, r.Body)
		leave()
		<-r.Context().Done()
		close(noticed)
	}
	gateway := httptest.NewUnstartedServer(http.HandlerFunc(hold))
	gateway.Listener = &proxyproto.Listener{Listener: gateway.Listener}
	gateway.Start()
	t.Cleanup(gateway.Close)
	backend := gateway.Listener.Addr().String()
	address := freeAddress(t)
	dir := t.TempDir()
	writeFile(t, filepath.Join(dir, "haproxy.cfg"), "global\n    maxconn 200\n"+pageBlock(t, "haproxy.md", "haproxy",
		"bind :8080", "bind "+address, "10.0.1.1:8080", backend, "10.0.1.2:8080", backend))
	startProcess(t, dir, nil, program, "-db", "-f", "haproxy.cfg").awaitReady(t, "http://"+address+"/readyz")

	held, err := http.NewRequestWithContext(request, http.MethodPost, "http://"+address+"/v1/chat/completions", strings.NewReader("{}"))
	failOn(t, err)
	if _, err := client.Do(held); !errors.Is(err, context.Canceled) {
		t.Fatalf("The request was not held until its caller left: %v", err)
	}
	select {
	case <-noticed:
	case <-time.After(patience):
		t.Error("HAProxy has kept the abandoned request open at the gateway.")
	}
}
