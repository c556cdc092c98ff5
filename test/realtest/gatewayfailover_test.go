//go:build real

package realtest

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"andon/internal/lib/postgres/pgtest"
)

// A controlPair is two control planes on one database. Commands name both.
type controlPair struct {
	installation
	nodes [2]*process // the first is the leader
}

func startControlPair(t *testing.T, config func() string, env ...string) *controlPair {
	c := &controlPair{dir: t.TempDir()}
	env = append(env, "ANDON_CONTROL_STORE="+pgtest.Start(t).URL(t), "ANDON_CONTROL_STORE_KEY="+strings.Repeat("k", 32), "ANDON_CONTROL_TLS_MODE=auto")
	var urls []string
	for i := range c.nodes {
		name, listen := fmt.Sprint("control-", i), freeAddress(t)
		writeFile(t, filepath.Join(c.dir, name+".yaml"), config())
		c.nodes[i] = startProcess(t, c.dir, append(env, "ANDON_CONTROL_LISTEN="+listen), andonProgram, "serve", "control", "--config", name+".yaml", "--data", name)
		c.control = "https://" + listen
		urls = append(urls, c.control)
		t.Setenv("ANDON_CA", filepath.Join(c.dir, "control-0", "ca.crt"))
		eventually(t, name+" accepts commands", func() error {
			token, _ := os.ReadFile(filepath.Join(c.dir, "control-0", "operator.token"))
			c.token = strings.TrimSpace(string(token))
			_, err := c.tryRun("corrections")
			return err
		})
	}
	c.control = strings.Join(urls, ",")
	return c
}

// startGateway runs gw-2, and waits until it has a lease and knows both control planes.
func (c *controlPair) startGateway(t *testing.T, config string, env ...string) *process {
	writeFile(t, c.dir+"/gateway.yaml", config+fmt.Sprintf("  name: gw-2\n  listen: %s\n  admin: %s\n  upstreams: [{name: sim, wire: openai, base_url: 'http://%s'}]\n  models: [{name: sim-large, upstream: sim}]\n",
		freeAddress(t), freeAddress(t), freeAddress(t)))
	p := startProcess(t, c.dir, env, andonProgram, "serve", "gateway", "--config", "gateway.yaml", "--data", "gw")
	awaitOutput(t, p, "lease renewed")
	c.awaitStored(t, `(?s)"api".*"api"`)
	return p
}

// awaitStored waits until what the gateway has learned from its leases matches a pattern.
func (c *controlPair) awaitStored(t *testing.T, pattern string) {
	awaitOutput(t, &process{name: "cluster.json", log: filepath.Join(c.dir, "gw", "gateway", "gw-2", "cluster.json")}, pattern)
}

// freezeLeaders freezes and thaws each control plane while it leads, and then kills the first.
func (c *controlPair) freezeLeaders(t *testing.T, gateway *process) {
	for i, signal := range []syscall.Signal{syscall.SIGSTOP, syscall.SIGSTOP, syscall.SIGKILL} {
		time.Sleep(4500 * time.Millisecond) // The worst moment is just before the next heartbeat.
		leader, began := c.nodes[i%2].cmd.Process, time.Now()
		leader.Signal(signal)
		c.correct(t, "block", fmt.Sprint("org=acme-", i), "--wait", "30s")
		c.awaitStored(t, fmt.Sprintf(`"term": ?%d`, i+2))
		t.Logf("The leader was %s. After %s, the gateway had a new correction and a new lease.", signal, time.Since(began))
		leader.Signal(syscall.SIGCONT)
	}
	awaitOutput(t, gateway, `corrections"?[=:]3`)
	if strings.Contains(gateway.output(), "for longer than the lease") {
		t.Error("The gateway's lease expired.")
	}
}

func TestGatewayFailover_EmbeddedBus(t *testing.T) {
	c := startControlPair(t, func() string { return "control: {bus_listen: '" + freeAddress(t) + "', bus_tls: {mode: auto}}" })
	token := runJSON[struct{ Token string }](t, &c.installation, "gateways", "join-tokens", "create", "--gateway", "gw-2").Token
	gateway := c.startGateway(t, "gateway:\n", "ANDON_GATEWAY_JOIN="+token)
	c.freezeLeaders(t, gateway)

	// The gateway restarts and renews its certificate without the control plane that it joined.
	gateway.kill()
	c.run(t, "gateways", "ca", "rotate", "--issues-in", "0s")
	awaitOutput(t, c.startGateway(t, "gateway:\n"), "renewed this gateway's certificate")
}

func TestGatewayFailover_NATS(t *testing.T) {
	_, config, env := startNATSCluster(t, t.TempDir())
	c := startControlPair(t, func() string { return config }, env...)
	c.freezeLeaders(t, c.startGateway(t, config+readTrustSetting(t, c.nodes[0]), env...))
}
