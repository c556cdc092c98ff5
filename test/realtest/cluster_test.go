//go:build real

package realtest

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/api"
	apiclient "andon/api/client"
	"andon/internal/lib/credential"
	"andon/internal/lib/postgres/pgtest"
)

// A cluster is the manual's setup, two machines with `andon serve`, and a third machine with only a gateway.
type cluster struct {
	installation
	machines [3]*machine
	nats     []*natsServer     // nil with the embedded bus
	api      *apiclient.Client // has the addresses of both control planes
}

type machine struct {
	*process
	name, gateway, control string // the gateway's name, and the hosts and ports
}

// startCluster returns a healthy cluster. Each control plane has its own URL of the same database.
func startCluster(t testing.TB, externalBus bool, stores ...string) *cluster {
	c := &cluster{dir: t.TempDir()}
	config, sim := "gateway:\n", freeAddress(t)
	var shared []string
	if externalBus {
		c.nats, config, shared = startNATSCluster(t, t.TempDir())
	}
	startProcess(t, c.dir, nil, andonProgram, "serve", "sim", "--listen", sim)
	config += "  upstreams: [{name: sim, wire: openai, base_url: 'http://" + sim + "'}]\n  models: [{name: sim-large, upstream: sim}]\n"
	start := func(i int, env []string, command ...string) {
		m, admin := c.machines[i], freeAddress(t)
		writeFile(t, filepath.Join(c.dir, m.name+".yaml"), fmt.Sprintf("%s  name: %s\n  listen: %s\n  admin: %s\n", config, m.name, m.gateway, admin))
		m.process = startProcess(t, c.dir, append(env, shared...), andonProgram, append(command, "--config", m.name+".yaml", "--data", m.name)...)
		m.awaitReady(t, "http://"+admin+"/readyz")
	}
	for i := range c.machines {
		c.machines[i] = &machine{name: fmt.Sprint("gw-", i), gateway: freeAddress(t), control: freeAddress(t)}
	}
	for i, store := range stores {
		env := []string{"ANDON_CONTROL_STORE=" + store, "ANDON_CONTROL_STORE_KEY=" + pgtest.Key, "ANDON_CONTROL_TLS_MODE=auto", "ANDON_CONTROL_LISTEN=" + c.machines[i].control}
		if !externalBus {
			env = append(env, "ANDON_CONTROL_BUS_TLS_MODE=auto", "ANDON_CONTROL_BUS_LISTEN="+freeAddress(t))
		}
		start(i, env, "serve", "--sim-listen", freeAddress(t))
	}
	c.connect(t)
	var env []string
	if externalBus {
		config += readTrustSetting(t, c.machines[0].process)
	} else {
		env = []string{"ANDON_GATEWAY_JOIN=" + runJSON[struct{ Token string }](t, &c.installation, "gateways", "join-tokens", "create", "--gateway", "gw-2").Token}
	}
	start(2, env, "serve", "gateway")
	awaitOutput(t, &process{name: "cluster.json", log: filepath.Join(c.dir, "gw-2", "gateway", "gw-2", "cluster.json")}, `(?s)"api".*"api"`)
	c.key = c.createKey(t, "acme")
	c.awaitStatus(t, c.key, "anyone", http.StatusOK)
	return c
}

// connect gives the CLI and the API client what an operator would copy from the first machine.
func (c *cluster) connect(t testing.TB) {
	token, err := os.ReadFile(filepath.Join(c.dir, "gw-0", "operator.token"))
	failOn(t, err)
	ca := filepath.Join(c.dir, "gw-0", "ca.crt")
	pool, err := credential.ReadPool(ca)
	failOn(t, err)
	c.token, c.env = strings.TrimSpace(string(token)), []string{"ANDON_CA=" + ca}
	c.control = "https://" + c.machines[0].control + ",https://" + c.machines[1].control
	c.api, err = apiclient.New(c.control, c.token, &credential.Trusted{CA: pool})
	failOn(t, err)
}

// fetch reads from the API, and outlasts a failover.
func fetch[T any](t testing.TB, c *cluster, path string) (value T) {
	t.Helper()
	eventually(t, path+" can be read", func() error { return c.api.Do(t.Context(), "GET", path, nil, nil, &value) })
	return value
}

// findLeader waits until there are a leader and a standby, and returns the index of the leader's machine.
func (c *cluster) findLeader(t testing.TB) (leader int) {
	t.Helper()
	eventually(t, "there are a leader and a standby", func() error {
		nodes := fetch[api.Cluster](t, c, "/cluster").Nodes
		if len(nodes) != 2 {
			return fmt.Errorf("the nodes are %v", nodes)
		}
		name := nodes[slices.IndexFunc(nodes, func(n api.ClusterNode) bool { return n.Role == "leader" })].Name
		leader = slices.IndexFunc(c.machines[:], func(m *machine) bool { return m.control == name })
		return nil
	})
	return leader
}

// blockUser blocks a user of acme. The user's name is also the reason and the idempotency key.
func (c *cluster) blockUser(ctx context.Context, user, wait string) (created api.Correction, err error) {
	body := map[string]any{"kind": "access", "params": map[string]string{"mode": "block"}, "reason": user,
		"scope": map[string][]string{"orgs": {"acme"}, "users": {user}}}
	err = c.api.Do(ctx, "POST", "/corrections?wait="+wait, apiclient.Once(user), body, &created)
	return created, err
}

// callModel returns the status of a caller's request, or 0 if the gateway does not answer.
func (m *machine) callModel(key, user string) int {
	r, _ := trySend("POST", "http://"+m.gateway+"/v1/chat/completions",
		fmt.Sprintf(`{"model":"sim-large","user":%q,"max_tokens":1,"messages":[{"role":"user","content":"hi"}]}`, user), bearer(key))
	return r.status
}

// awaitStatus waits until every gateway answers a caller with a status.
func (c *cluster) awaitStatus(t testing.TB, key, user string, want int) {
	t.Helper()
	for _, m := range c.machines {
		m.awaitStatus(t, key, user, want)
	}
}

func (m *machine) awaitStatus(t testing.TB, key, user string, want int) {
	t.Helper()
	eventually(t, fmt.Sprintf("%s answers %s with %d", m.name, user, want), func() error {
		if got := m.callModel(key, user); got != want {
			return fmt.Errorf("it answers with %d", got)
		}
		return nil
	})
}

// awaitRecovery waits until all gateways enforce a new block, and there is a standby.
func (c *cluster) awaitRecovery(t testing.TB) {
	t.Helper()
	user := fmt.Sprint("probe-", time.Now().UnixNano())
	eventually(t, "a command is accepted", func() error {
		_, err := c.blockUser(t.Context(), user, "0s")
		return err
	})
	c.awaitStatus(t, c.key, user, http.StatusForbidden)
	c.findLeader(t)
}

// countLogged counts a text in everything that the machines have printed.
func (c *cluster) countLogged(text string) (count int) {
	for _, m := range c.machines {
		count += strings.Count(m.output(), text)
	}
	return count
}

const leaseExpired = "for longer than the lease"

// checkOneHistory fails if a control plane or a gateway has seen entries that the ledger lacks.
func (c *cluster) checkOneHistory(t testing.TB) {
	if r := fetch[api.RecoveredList](t, c, "/recovered"); r.Restored != "" || len(r.Recovered)+len(r.Kept) > 0 {
		t.Errorf("Andon believes that the database has lost entries: %+v", r)
	}
	c.run(t, "ledger", "witnesses")
}
