package integration

import (
	"context"
	"encoding/base64"
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/mod/sumdb/note"

	"andon/api"
	"andon/internal/control"
	"andon/internal/control/core"
	"andon/internal/gateway"
	"andon/internal/gateway/settings"
	"andon/internal/lib/bus"
	"andon/internal/lib/bus/embedded"
	"andon/internal/lib/store"
	"andon/internal/lib/testx/bubble"
	"andon/internal/sim"
	"andon/ledger"
	"andon/order"
)

// pairLease is the lease of a pair's gateways.
const pairLease = 30 * time.Second

// pair is a control plane with the gateways gw-1 and gw-2. Each has served one request of the session run-1, and the
// incident i-1 is open. Unlike with apptest, a test can change what gw-2 hears and says, and can reuse its name and disk.
type pair struct {
	t       *testing.T
	server  *embedded.Server
	config  core.Config
	control *control.Control
	token   string
	first   *pairMember
	second  *pairMember
}

// pairMember is a running gateway, and its connection to the bus.
type pairMember struct {
	*bus.Bus
	data     string // its folder
	address  string
	request  string // the ID of the request that it has served
	stop     func()
	isFrozen atomic.Bool // It hears nothing, but keeps its lease.
}

// Subscribe drops the messages of a frozen gateway.
func (m *pairMember) Subscribe(subject string, handle func(bus.Msg)) (func(), error) {
	return m.Bus.Subscribe(subject, func(msg bus.Msg) {
		if !m.isFrozen.Load() {
			handle(msg)
		}
	})
}

// startPair starts a pair inside a bubble.
func startPair(t *testing.T) *pair {
	provider := require(sim.New(sim.Config{Network: bubble.Hosts(t).Host("provider"), Listen: ":80"}))
	require(0, provider.Start(t.Context()))
	t.Cleanup(func() { provider.Stop(context.Background()) })
	p := &pair{t: t, server: require(embedded.Start(embedded.Options{}))}
	t.Cleanup(p.server.Close)
	secret, public, err := ledger.NewSigner("example.com/andon")
	signer := require(note.NewSigner(require(secret, err)))
	log := require(ledger.OpenSQLite(filepath.Join(t.TempDir(), "ledger.db"), signer))
	t.Cleanup(func() { log.Close() })
	p.config = core.Config{Network: bubble.Network(t), Listen: "127.0.0.1:0", Log: log, Signer: require(order.GenerateSigner()),
		LedgerKey: public, Lease: pairLease, Evidence: true, Store: store.Dir(t.TempDir())}
	p.startControl()
	token, _, err := p.control.EnsureOperator("admin")
	p.token = require(token, err)

	key := require(api.Read[api.Key]([]byte(p.run(`POST /keys {"org":"acme"}`))))
	p.first = p.startGateway("gw-1", t.TempDir())
	p.second = p.startGateway("gw-2", t.TempDir())
	for _, m := range []*pairMember{p.first, p.second} {
		body := `{"model":"sim-large","user":"user-1","messages":[{"role":"user","content":"hello to ` + m.address + `"}]}`
		response, text := p.send("POST", m.address+"/v1/chat/completions", key.Secret, body)
		if response.StatusCode != http.StatusOK {
			t.Fatal(text)
		}
		m.request = response.Header.Get("Andon-Request-Id")
	}
	time.Sleep(15 * time.Second)
	p.run(`POST /incidents {"title":"wrong answers","severity":"SEV-3"}`)
	return p
}

// startControl starts a control plane with the pair's data.
func (p *pair) startControl() {
	p.config.Bus = require(p.server.Connect("control"))
	p.t.Cleanup(p.config.Bus.Close)
	c := require(control.New(p.config))
	require(0, c.Start(context.Background()))
	p.t.Cleanup(func() { c.Stop(context.Background()) })
	p.control = c
}

// startGateway starts a gateway that records transcripts, and waits until the ledger has it.
func (p *pair) startGateway(name, data string) *pairMember {
	m := &pairMember{Bus: require(p.server.Connect(name)), data: data}
	cfg := gateway.Config{Network: bubble.Network(p.t), Gateway: settings.Default(), Data: data, Bus: m,
		Trust: order.Trust{Control: []order.PublicKey{p.config.Signer.Public()}}}
	cfg.Name = name
	cfg.Listen = "127.0.0.1:0"
	cfg.Admin = "127.0.0.1:0"
	cfg.Lease = pairLease
	cfg.Record.Transcripts.Key = base64.StdEncoding.EncodeToString([]byte(strings.Repeat("a", 32)))
	cfg.Upstreams = []settings.Upstream{{Name: "sim", Wire: "all", BaseURL: "http://provider"}}
	cfg.Models = []settings.Model{{Name: "sim-large", Upstream: "sim"}}
	g := require(gateway.New(cfg))
	require(0, g.Start(context.Background()))
	m.address = g.Addr()
	m.stop = sync.OnceFunc(func() {
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		defer cancel()
		g.Stop(ctx)
		m.Close()
	})
	p.t.Cleanup(m.stop)
	time.Sleep(5 * time.Second)
	return m
}

// disconnectSecond stops gw-2, and waits until its lease has ended.
func (p *pair) disconnectSecond() {
	p.second.stop()
	time.Sleep(2 * pairLease)
}

// removeSecond stops and deletes gw-2.
func (p *pair) removeSecond() {
	p.disconnectSecond()
	p.run("DELETE /points/gw-2")
}

// send returns the response to a request, and its body.
func (p *pair) send(method, address, token, body string) (*http.Response, string) {
	request := require(http.NewRequestWithContext(p.t.Context(), method, "http://"+address, strings.NewReader(body)))
	request.Header.Set("Authorization", "Bearer "+token)
	request.Header.Set("Content-Type", "application/json")
	request.Header.Set("X-Claude-Code-Session-Id", "run-1")
	response := require(bubble.Client(p.t).Do(request))
	defer response.Body.Close()
	return response, string(require(io.ReadAll(response.Body)))
}

// try makes a call such as `POST /keys {"org":"acme"}` as the administrator.
func (p *pair) try(call string) (*http.Response, string) {
	method, rest, _ := strings.Cut(call, " ")
	path, body, _ := strings.Cut(rest, " ")
	return p.send(method, p.control.Addr()+"/api/v1"+path, p.token, body)
}

// run is try for a call that must succeed.
func (p *pair) run(call string) string {
	p.t.Helper()
	response, body := p.try(call)
	if response.StatusCode >= 300 {
		p.t.Fatalf("%s: %s", call, body)
	}
	return body
}
