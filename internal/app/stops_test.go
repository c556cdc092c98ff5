package app

import (
	"bytes"
	"crypto/tls"
	"encoding/json/v2"
	"fmt"
	"log/slog"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"andon/api"
	"andon/internal/app/config"
	"andon/internal/cli"
	"andon/internal/lib/credential"
	"andon/internal/lib/postgres/pgtest"
	"andon/internal/lib/testx/bubble"
)

var podSecret = strings.Repeat("s", 32)

// plane is a control plane with TLS that pods can join. It keeps its addresses when it restarts.
type plane struct {
	*installation
	cfg   config.Config
	parts Parts
	log   loud
	hold  chan struct{} // see App.holdRebuild
}

// newPlane returns a control plane without models of its own. database is "" for SQLite.
func newPlane(t *testing.T, database string) *plane {
	p := &plane{installation: &installation{t: t}, cfg: *config.Default(), parts: Control}
	c := &p.cfg.Control
	p.cfg.Data, p.cfg.Gateway.Lease = t.TempDir(), 10*time.Minute // No regular heartbeat helps.
	c.Listen, c.BusListen = free(t), free(t)
	c.TLS.Mode, c.BusTLS.Mode = "auto", "auto"
	c.JoinSecret, c.InitialToken = podSecret, "op_"+podSecret
	if database != "" {
		c.Store, c.StoreKey = database, pgtest.Key
	}
	t.Cleanup(func() {
		if p.stop(); t.Failed() {
			t.Log(c.Listen, "\n", p.log.b.String())
		}
	})
	return p
}

func (p *plane) check(err error) {
	p.t.Helper()
	if err != nil {
		p.t.Fatal(err)
	}
}

// begin starts the control plane, and returns a channel for the result.
func (p *plane) begin() <-chan error {
	p.a, _ = newApp(p.t, new(p.cfg), p.parts, slog.New(slog.NewTextHandler(&p.log, nil)))
	p.a.holdRebuild, p.a.patience = p.hold, 200*time.Millisecond
	started := make(chan error, 1)
	go func() { started <- p.a.Start(p.t.Context()) }()
	return started
}

// beginRebuild starts the control plane with a rebuild that lasts until finish is called.
func (p *plane) beginRebuild() (finish func() error) {
	p.hold = make(chan struct{})
	started := p.begin()
	return sync.OnceValue(func() error {
		close(p.hold)
		return <-started
	})
}

// addGateway puts a gateway into the control plane's process.
func (p *plane) addGateway() {
	p.parts = Control | Gateway | Sim
	p.cfg.Sim.Listen = "127.0.0.1:0"
	p.cfg.Gateway = local(p.t).Gateway
}

func (p *plane) start() *plane {
	p.t.Helper()
	p.check(<-p.begin())
	return p
}

func (p *plane) stop() {
	if p.a != nil {
		p.check(p.a.Stop(bounded(p.t)))
	}
}

func (p *plane) url() string { return "https://" + p.cfg.Control.Listen }

// andon playbooks runs a command as the first operator, unless it has --token.
func (p *plane) andon(args ...string) (code int, printed string) {
	var out bytes.Buffer
	env := map[string]string{"ANDON_SERVER": p.url(), "ANDON_TOKEN": "op_" + podSecret, "ANDON_CA": p.cfg.Layout().CA() + ".crt"}
	lookup := func(name string) (string, bool) { v, ok := env[name]; return v, ok }
	code = cli.Main(bounded(p.t), cli.Env{Network: bubble.Network(p.t), Args: args, Stdin: strings.NewReader(""), Stdout: &out, Stderr: &out, Now: time.Now, Lookup: lookup})
	return code, out.String()
}

// expectExit runs a command, and returns what it has printed.
func (p *plane) expectExit(want int, args ...string) string {
	p.t.Helper()
	code, printed := p.andon(args...)
	if code != want {
		p.t.Fatalf("andon %q exits with %d instead of %d: %s", args, code, want, printed)
	}
	return printed
}

// request sends a request as the first operator, decodes the response into out, and returns its status.
func (p *plane) request(method, path, body string, out any) int {
	p.t.Helper()
	pool, err := credential.ReadPool(p.cfg.Layout().CA() + ".crt")
	p.check(err)
	r, err := http.NewRequestWithContext(bounded(p.t), method, p.url()+path, strings.NewReader(body))
	p.check(err)
	r.Header.Set("Authorization", "Bearer op_"+podSecret)
	response, err := (&http.Transport{DialContext: bubble.Network(p.t).DialContext, TLSClientConfig: &tls.Config{RootCAs: pool}, DisableKeepAlives: true}).RoundTrip(r)
	if err != nil {
		return 0
	}
	defer response.Body.Close()
	if out != nil {
		p.check(json.UnmarshalRead(response.Body, out))
	}
	return response.StatusCode
}

func (p *plane) awaitHealth(want int) {
	p.t.Helper()
	p.eventually(fmt.Sprint("/healthz responds with ", want), func() bool { return p.request("GET", "/healthz", "", nil) == want })
}

func (p *plane) awaitSynced(gateways int) {
	p.t.Helper()
	p.eventually(fmt.Sprint(gateways, " gateways are up to date"), func() bool {
		var list api.PointList
		p.request("GET", "/api/v1/points", "", &list)
		return len(list.Points) == gateways && !slices.ContainsFunc(list.Points, func(g api.Point) bool { return g.State != "synced" })
	})
}

func (p *plane) createKey() string {
	var key struct {
		Secret string `json:"secret"`
	}
	p.request("POST", "/api/v1/keys?wait=20s", `{"org":"acme"}`, &key)
	return key.Secret
}

// startPod starts a gateway that serves sim-large and another model.
func (p *plane) startPod(name, model string) *installation {
	p.t.Helper()
	return p.startPodIn(p.t.TempDir(), name, model)
}

func (p *plane) startPodIn(data, name, model string) *installation {
	p.t.Helper()
	const free = "127.0.0.1:0"
	c, err := config.Load(config.Options{Flags: map[string]string{"data": data, "control.join_secret": podSecret, "gateway.name": name,
		"gateway.join_url": p.url(), "gateway.listen": free, "gateway.admin": free, "sim.listen": free}})
	p.check(err)
	example := local(p.t).Gateway
	c.Gateway.Upstreams, c.Gateway.Models = example.Upstreams, example.Models
	c.Gateway.Models[0].Fallback, c.Gateway.Models[1].Name, c.Gateway.Models[1].UpstreamModel = "", model, "sim-small"
	a, _ := newApp(p.t, c, Gateway|Sim, slog.New(slog.NewTextHandler(&p.log, nil)).With("pod", name))
	p.t.Cleanup(func() { p.check(a.Stop(bounded(p.t))) })
	p.check(a.Start(bounded(p.t)))
	p.eventually("the pod is ready", func() bool { ready, _ := a.gateway.Ready(); return ready })
	return &installation{t: p.t, a: a}
}

func TestPods_ReplacedPodIsNotForgotten(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p := newPlane(t, "").start()
		stays, leaves := p.startPod("pod-1", "sim-small"), p.startPod("pod-2", "m-own")
		key := p.createKey()
		since := time.Now().Format(time.RFC3339Nano)
		stays.expect("a request", 200, key, "sim-large")
		leaves.expect("a request", 200, key, "m-own")
		p.check(leaves.a.Stop(bounded(t)))
		time.Sleep(time.Second)
		after := time.Now().Format(time.RFC3339Nano)

		file := filepath.Join(t.TempDir(), "requests")
		p.says(p.expectExit(1, "requests", "export", file+"1", "--since", since), "gateway pod-2", "the gateway left")
		p.says(p.expectExit(1, "requests", "export", file+"2"), "gateway pod-2")
		p.expectExit(0, "requests", "export", file+"3", "--since", after)
		for _, path := range []string{"/requests", "/traffic", "/usage"} {
			var answer struct {
				Missing []api.MissingRecord `json:"missing"`
			}
			p.request("GET", "/api/v1"+path, "", &answer)
			if !slices.ContainsFunc(answer.Missing, func(m api.MissingRecord) bool { return m.Gateway == "pod-2" }) {
				t.Errorf("%s does not name the pod that left: %+v", path, answer.Missing)
			}
		}

		p.says(p.expectExit(0, "stop", "m-own", "--reason", "test", "--yes"), "No gateway serves m-own at the moment")
		if code, printed := p.andon("stop", "m-owm", "--reason", "test", "--yes"); code == 0 {
			t.Error("a mistyped model was stopped:", printed)
		}
		p.startPod("pod-3", "m-own").expect("the stop", 503, key, "m-own")
	})
}

func TestRebuild_StopTakesEffect(t *testing.T) {
	t.Parallel()
	for _, store := range []string{"sqlite", "postgres"} {
		t.Run(store, func(t *testing.T) {
			t.Parallel()
			database := ""
			if store == "postgres" {
				database = newClusterDatabase(t)
			}
			p := newPlane(t, database)
			p.addGateway()
			p.cfg.Gateway.Listen = free(t)
			pod := p.start().startPod("pod", "sim-small")
			key := p.createKey()
			var revoked, viewer api.Token
			p.request("POST", "/api/v1/tokens", `{"name":"old","roles":["commander"],"scopes":["correction.create"],"expires_in":"1h"}`, &revoked)
			p.request("POST", "/api/v1/tokens", `{"name":"reader","roles":["viewer"],"scopes":["correction.read"],"expires_in":"1h"}`, &viewer)
			p.request("DELETE", "/api/v1/tokens/"+revoked.ID+"?reason=leaked", "", nil)
			p.expectExit(0, "block", "org=globex", "--reason", "test", "--yes", "--wait", "25s")
			p.stop()

			started := p.beginRebuild()
			defer started()
			p.awaitHealth(503)
			p.says(p.expectExit(0, "stop", "sim-large", "--fallback", "none", "--reason", "test", "--yes", "--wait", "25s"), "c-2", "2 of 2 gateways", "still starting")
			pod.expect("the stop", 503, key, "sim-large")
			const chat = `{"model":"sim-small","messages":[{"role":"user","content":"hello"}]}`
			if status, _, answer := p.do("POST", "http://"+p.cfg.Gateway.Listen+"/v1/chat/completions", key, chat); status != 200 {
				t.Errorf("the gateway beside the control plane responds with %d: %s", status, answer)
			}
			for want, args := range map[string][]string{
				"revoked":             {"stop", "sim-small", "--token", revoked.Token},
				"role":                {"stop", "sim-small", "--token", viewer.Token},
				"only accepts stops":  {"lift", "c-1"},
				"without an incident": {"block", "org=initech"},
			} {
				if code, printed := p.andon(append(args, "--reason", "test", "--yes")...); code == 0 || !strings.Contains(printed, want) {
					t.Errorf("andon %q exits with %d: %s", args, code, printed)
				}
			}

			p.check(started())
			p.awaitHealth(200)
			var stop api.Correction
			if p.request("GET", "/api/v1/corrections/c-2", "", &stop); stop.CreatedBy != "op-1" || !stop.CurrentStatus.Active() {
				t.Errorf("after the rebuild, the stop is %+v", stop)
			}
			p.says(p.expectExit(0, "stop", "sim-small", "--reason", "test", "--yes", "--wait", "25s"), "c-3", "2 of 2 gateways")
			pod.expect("the stop", 503, key, "sim-large")
			if p.log.says("ALARM") {
				t.Error("the rebuilt state disagrees with the gateways")
			}
		})
	}
}
