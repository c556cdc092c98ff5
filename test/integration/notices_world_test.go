package integration

import (
	"context"
	"encoding/json/v2"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/fstest"
	"time"

	"golang.org/x/mod/sumdb/note"

	"andon/api"
	"andon/internal/control"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/controlconfig"
	"andon/internal/domain/execution/delivery/channel"
	"andon/internal/lib/bus"
	"andon/internal/lib/bus/embedded"
	"andon/internal/lib/store"
	"andon/internal/lib/testx"
	"andon/internal/lib/testx/bubble"
	"andon/ledger"
	"andon/order"
	"andon/plan"
)

// noticeWorld is a control plane, a gateway that only sends heartbeats, and a receiver for the webhooks of its contacts.
type noticeWorld struct {
	*testing.T
	cfg     core.Config
	signer  note.Signer
	dir     string
	c       *control.Control
	token   string
	ahead   atomic.Int64 // of the clock
	version int          // of the plan
	hooks   *httptest.Server

	bus         *embedded.Server
	observes    atomic.Bool // the gateway reports observe mode
	stopGateway func()

	mu     sync.Mutex
	got    map[string][]channel.Message // by the path of the webhook
	status map[string]int               // with which a path answers; default 200
}

// noticePlan is the plan of the tests. Each contact's webhook has its name as path.
const noticePlan = `andon: 1
org: acme
owner: operations
review_by: 2100-01-01
teams: [{name: operations, members: [ann, bea], roles: [administrator, responder], contact: operations-phone}]
rosters: [{name: first-line, team: operations, role: responder, time_zone: UTC, shifts: [{days: [daily], from: "00:00", to: "24:00", people: [ann]}]}]
authority: [{name: alone, acts: [tighten, loosen, plan, staff], roles: [administrator], approvals: 0}]
surfaces: [{name: api, route: direct, owner: operations}]
models: [{name: large, surfaces: [api], owner: operations}]
dependants: [{name: support, orgs: [globex], models: [large], criticality: high, notice: 15m, contacts: [globex-desk]}]
playbooks:
  - name: pull
    owner: operations
    release: auto
    steps:
      - {name: stop, correction: {kind: stop, params: {level: L3}, scope: {models: [large]}, reason: a playbook}}
      - {name: tell, notice: {to: [press], text: We have stopped the model.}}
      - {name: report, notice: {to: [regulator], text: A report follows.}}
    exit: [it is fixed]
contacts:
  - {name: operations-phone, channels: [{kind: phone, address: "+1 555 010 0100"}]}
  - {name: ann, channels: [{kind: webhook, address: "HOOKS/ann", exercise: true}]}
  - {name: globex-desk, channels: [{kind: webhook, address: "HOOKS/globex-desk"}, {kind: phone, address: "+1 555 010 0101"}]}
  - {name: initech-desk, orgs: [initech], channels: [{kind: webhook, address: "HOOKS/initech-desk"}]}
  - {name: press, verified_at: 2020-01-01, channels: [{kind: webhook, address: "HOOKS/press"}]}
  - {name: regulator, audience: authorities, channels: [{kind: webhook, address: "HOOKS/regulator"}]}
`

func newNoticeWorld(t *testing.T) *noticeWorld {
	w := newNoticeWorldWithoutPlan(t)
	w.apply()
	return w
}

func newNoticeWorldWithoutPlan(t *testing.T) *noticeWorld {
	w := &noticeWorld{T: t, dir: t.TempDir(), got: map[string][]channel.Message{}, status: map[string]int{}}
	w.hooks = bubble.NewServer(t, http.HandlerFunc(w.receive))
	t.Cleanup(w.hooks.Close)
	key, _, err := ledger.NewSigner("example.com/andon")
	must(t, err)
	w.signer, err = note.NewSigner(key)
	must(t, err)
	w.cfg = core.Config{Network: bubble.Network(t), Listen: "127.0.0.1:0", Models: []api.Model{{Name: "large"}}, Store: store.Dir(w.dir), Notices: controlconfig.Notices{Enabled: true, Secrets: map[string]string{"pager": "routing-key"}},
		Now: func() time.Time { return time.Now().Add(time.Duration(w.ahead.Load())) }}
	w.cfg.Signer, err = order.GenerateSigner()
	must(t, err)
	w.bus, err = embedded.Start(embedded.Options{})
	must(t, err)
	t.Cleanup(w.bus.Close)
	w.start()
	t.Cleanup(w.stop)
	w.token, _, err = w.c.EnsureOperator("ann")
	must(t, err)
	return w
}

func (w *noticeWorld) start() {
	var err error
	w.cfg.Log, err = ledger.OpenSQLite(filepath.Join(w.dir, "ledger.db"), w.signer)
	must(w, err)
	w.cfg.Bus, err = w.bus.Connect("control")
	must(w, err)
	w.c, err = control.New(w.cfg)
	must(w, err)
	must(w, w.c.Start(w.Context()))
	w.startGateway()
}

// startGateway sends the heartbeats of a gateway that always has the newest policy.
func (w *noticeWorld) startGateway() {
	connection, err := w.bus.Connect("gw-1")
	must(w, err)
	ctx, cancel := context.WithCancel(context.Background())
	var beating sync.WaitGroup
	beating.Go(func() {
		core.Every(ctx, 50*time.Millisecond, func(context.Context) { w.beat(connection) })
	})
	w.stopGateway = func() {
		cancel()
		beating.Wait()
		connection.Close()
	}
}

func (w *noticeWorld) beat(connection *bus.Bus) {
	beat := order.Beat{Protocol: order.Protocol, Gateway: "gw-1", Boot: "boot", Models: []string{"large"}}
	if w.observes.Load() {
		beat.Mode = order.ModeObserve
	}
	w.c.View(func(s *state.State) {
		beat.Revision = s.Revision
		beat.Head = s.Head
	})
	data, err := json.Marshal(beat)
	if err == nil {
		err = connection.Publish(order.SubjectBeat, data)
	}
	if err != nil {
		w.Error(err)
	}
}

// awaitGateway waits until the gateway has confirmed the newest policy in its present mode.
func (w *noticeWorld) awaitGateway() {
	w.until("the gateway has the newest policy", func() bool {
		var list api.PointList
		w.do(200, "GET /points", "", &list)
		return len(list.Points) == 1 && list.Points[0].State == "synced" && (list.Points[0].Mode == order.ModeObserve) == w.observes.Load()
	})
}

func (w *noticeWorld) stop() {
	w.stopGateway()
	must(w, w.c.Stop(context.Background()))
	w.cfg.Bus.Close()
	must(w, w.cfg.Log.Close())
}

// apply puts the plan in force, with pairs of an old text and a new one.
func (w *noticeWorld) apply(replace ...string) {
	text := strings.ReplaceAll(strings.NewReplacer(replace...).Replace(noticePlan), "HOOKS", w.hooks.URL)
	p, err := plan.Load(fstest.MapFS{"plan.yaml": {Data: []byte(text)}})
	must(w, err)
	raw, err := p.Canonical()
	must(w, err)
	w.do(201, "POST /plan", fmt.Sprintf(`{"plan":%s,"replaces":%d,"reason":"a test"}`, raw, w.version), nil)
	w.version++
}

func (w *noticeWorld) receive(out http.ResponseWriter, r *http.Request) {
	var payload struct {
		Data   channel.Message     `json:"data"`
		Action string              `json:"event_action"` // PagerDuty's
		Key    string              `json:"dedup_key"`
		Links  []map[string]string `json:"links"`
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if name := r.URL.Path[1:]; w.status[name] != 0 {
		out.WriteHeader(w.status[name])
	} else if json.UnmarshalRead(r.Body, &payload) == nil {
		if payload.Action != "" {
			payload.Data = channel.Message{Kind: payload.Action, Thread: payload.Key}
		}
		for _, link := range payload.Links {
			payload.Data.AckURL = link["href"]
		}
		w.got[name] = append(w.got[name], payload.Data)
	}
}

func (w *noticeWorld) answer(name string, status int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.status[name] = status
}

// do sends a request to a path below /api/v1, or to a link, and returns the response's body.
func (w *noticeWorld) do(status int, request, body string, out any) string {
	w.Helper()
	method, path, _ := strings.Cut(request, " ")
	if path[0] == '/' {
		path = "/api/v1" + path
	}
	req, rec := httptest.NewRequest(method, path, strings.NewReader(body)), httptest.NewRecorder()
	req.Header.Set("Authorization", "Bearer "+w.token)
	time.Sleep(time.Millisecond) // Notices are ordered by their times.
	w.c.Handler().ServeHTTP(rec, req)
	data, _ := io.ReadAll(rec.Body)
	if rec.Code != status {
		w.Fatalf("%s: %d %s", request, rec.Code, data)
	}
	if out != nil {
		must(w, json.Unmarshal(data, out))
	}
	if method == "POST" && strings.HasSuffix(path, "/corrections") {
		w.awaitGateway()
	}
	return string(data)
}

func (w *noticeWorld) until(what string, holds func() bool) {
	w.Helper()
	testx.WaitFor(w, what, holds)
}

// hears waits until a webhook has got messages of exactly these kinds, and returns the last.
func (w *noticeWorld) hears(name string, kinds ...string) (last channel.Message) {
	w.Helper()
	var got []string
	w.until(fmt.Sprint(name, " hears ", kinds), func() bool {
		w.mu.Lock()
		defer w.mu.Unlock()
		got = nil
		for _, last = range w.got[name] {
			got = append(got, last.Kind)
		}
		return len(got) >= len(kinds)
	})
	if !slices.Equal(got, kinds) {
		w.Fatalf("%s has heard %v, want %v; the last: %s", name, got, kinds, last.Text)
	}
	return last
}

// find waits for the newest notice that fits.
func (w *noticeWorld) find(what string, fits func(*api.Notice) bool) (found api.Notice) {
	w.Helper()
	w.until(what, func() bool {
		var l api.NoticeList
		w.do(200, "GET /notices", "", &l)
		return slices.ContainsFunc(l.Notices, func(n api.Notice) bool { found = n; return fits(&n) })
	})
	return found
}

func (w *noticeWorld) held(audience string) api.Notice {
	w.Helper()
	return w.find("a notice to "+audience+" is held", func(n *api.Notice) bool { return n.Audience == audience && n.State == "held" })
}

// says waits until an answer of the API contains a text.
func (w *noticeWorld) says(path, text string) {
	w.Helper()
	w.until(path+" says "+text, func() bool { return strings.Contains(w.do(200, "GET "+path, "", nil), text) })
}

func (w *noticeWorld) send(body string) (n api.Notice) {
	w.Helper()
	w.do(201, "POST /notices", body, &n)
	return n
}

// pull stops the model, with further members of the correction.
func (w *noticeWorld) pull(more string) {
	w.Helper()
	w.do(201, "POST /corrections", `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["large"]},"reason":"internal","public_reason":"maintenance"`+more+`}`, nil)
}

func (w *noticeWorld) lift(id string) {
	w.Helper()
	w.do(200, "POST /corrections/"+id+"/lift", `{"reason":"fixed"}`, nil)
}
