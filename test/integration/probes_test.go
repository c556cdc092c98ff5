package integration

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/netip"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/fstest"
	"time"

	"golang.org/x/mod/sumdb/note"

	"andon/api"
	"andon/api/client"
	"andon/internal/control"
	"andon/internal/control/core"
	"andon/internal/domain/controlconfig"
	"andon/internal/domain/execution/probe/call"
	"andon/internal/domain/execution/probe/verdict"
	"andon/internal/gateway"
	"andon/internal/gateway/settings"
	"andon/internal/lib/bus"
	"andon/internal/lib/bus/embedded"
	"andon/internal/lib/store"
	"andon/internal/lib/testx"
	"andon/internal/lib/testx/bubble"
	"andon/ledger"
	"andon/order"
	"andon/plan"
)

// probedFleet is a real control plane with real gateways. Their provider fails the test if it is called.
type probedFleet struct {
	t        testing.TB
	signer   order.Signer
	server   *embedded.Server
	log      ledger.Log
	api      *client.Client
	provider string
	mode     string // of the gateways that are started next; "": the default

	configure func(*gateway.Config) // changes the gateways that are started next; may be nil

	config  core.Config
	control *control.Control
	token   string

	keys        map[string]string   // an API key of each organization
	connections map[string]*bus.Bus // by gateway
}

var loopback = []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}

func startProbedFleet(t testing.TB, probes controlconfig.Probes) *probedFleet {
	provider := bubble.NewServer(t, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { t.Errorf("the provider got %s", r.URL) }))
	t.Cleanup(provider.Close)
	in := &probedFleet{t: t, signer: require(order.GenerateSigner()), server: require(embedded.Start(embedded.Options{})), provider: provider.URL,
		keys: map[string]string{}, connections: map[string]*bus.Bus{}}
	t.Cleanup(in.server.Close)
	secret, public, err := ledger.NewSigner("example.com/andon")
	in.log = require(ledger.OpenSQLite(filepath.Join(t.TempDir(), "ledger.db"), require(note.NewSigner(require(secret, err)))))
	t.Cleanup(func() { in.log.Close() })
	in.config = core.Config{Network: bubble.Network(t), Listen: "127.0.0.1:0", Log: in.log, Signer: in.signer, LedgerKey: public, Lease: time.Minute, Probes: probes, Store: store.Dir(t.TempDir())}
	in.restartControl()
	for _, org := range []string{"acme", "globex", "initech"} {
		in.keys[org] = callControl[api.Key](in, "POST", "/keys", api.NewKey{Org: org}).Secret
	}
	return in
}

// restartControl stops the control plane if one runs, and starts another with the same data.
func (in *probedFleet) restartControl() {
	if in.control != nil {
		require(0, in.control.Stop(context.Background()))
	}
	b := require(in.server.Connect("control"))
	in.t.Cleanup(b.Close)
	in.config.Bus = b
	c := require(control.New(in.config))
	require(0, c.Start(context.Background()))
	in.t.Cleanup(func() { c.Stop(context.Background()) })
	if in.control == nil {
		token, _, err := c.EnsureOperator("ann")
		in.token = require(token, err)
	}
	in.control = c
	in.api = require(client.NewWithDialer("http://"+c.Addr(), in.token, nil, bubble.Network(in.t).DialContext))
}

// unsharedBus is a bus on which gateways do not talk to each other. Probes do not need that, and between 100 gateways
// in one process it would take all processors.
type unsharedBus struct{ *bus.Bus }

func (b unsharedBus) Publish(subject string, data []byte) error {
	if subject == order.SubjectUsage || subject == order.SubjectVouched {
		return nil
	}
	return b.Bus.Publish(subject, data)
}

// gateways starts gateways, and waits until the control plane knows them.
func (in *probedFleet) gateways(names ...string) (all []*gateway.Gateway) {
	for _, name := range names {
		b := require(in.server.Connect(name))
		in.t.Cleanup(b.Close)
		in.connections[name] = b
		cfg := gateway.Config{Network: bubble.Network(in.t), Gateway: settings.Default(), Data: in.t.TempDir(), Bus: unsharedBus{b}, Trust: order.Trust{Control: []order.PublicKey{in.signer.Public()}}}
		cfg.Name, cfg.Listen, cfg.Admin, cfg.Lease = name, "127.0.0.1:0", "127.0.0.1:0", time.Minute
		cfg.Mode = cmp.Or(in.mode, cfg.Mode)
		cfg.Upstreams = []settings.Upstream{{Name: "sim", Wire: "all", BaseURL: in.provider}}
		cfg.Models = []settings.Model{{Name: "sim-large", Upstream: "sim", Fallback: "sim-small"}, {Name: "sim-small", Upstream: "sim"}}
		if in.configure != nil {
			in.configure(&cfg)
		}
		g := require(gateway.New(cfg))
		require(0, g.Start(context.Background()))
		in.t.Cleanup(func() {
			ctx, cancel := context.WithTimeout(context.Background(), 100*time.Millisecond)
			defer cancel()
			g.Stop(ctx)
		})
		all = append(all, g)
	}
	in.await("the gateways", func() bool {
		points := callControl[api.PointList](in, "GET", "/points", nil).Points
		return !slices.ContainsFunc(names, func(name string) bool {
			return !slices.ContainsFunc(points, func(p api.Point) bool { return p.Name == name && p.State == "synced" })
		})
	})
	return all
}

func callControl[T any](in *probedFleet, method, path string, body any) T {
	in.t.Helper()
	v, err := client.Call[T](context.Background(), in.api, method, path, body)
	if err != nil {
		in.t.Fatalf("%s %s: %v", method, path, err)
	}
	return v
}

func (in *probedFleet) await(what string, holds func() bool) {
	in.t.Helper()
	testx.WaitFor(in.t, what, holds)
}

func (in *probedFleet) block(org, more string) string {
	return callControl[api.Correction](in, "POST", "/corrections", jsontext.Value(`{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["`+org+`"]},"reason":"r"`+more+`}`)).ID
}

// verdict waits until a correction has this verdict.
func (in *probedFleet) verdict(id, state string) (v *api.Verified) {
	in.t.Helper()
	in.await(id+" to be "+state, func() bool {
		v = callControl[api.Correction](in, "GET", "/corrections/"+id, nil).Verified
		return v.State == state
	})
	return v
}

// entries waits until the ledger has exactly these verdicts, each as "subject state".
func (in *probedFleet) entries(want ...string) {
	in.t.Helper()
	var got []string
	in.await(fmt.Sprint("the entries ", want), func() bool {
		got = nil
		require(0, in.log.Read(context.Background(), 0, in.log.Size(), func(e ledger.Entry) error {
			if e.Type == verdict.Type {
				c := require(api.Read[verdict.Change](e.Body))
				got = append(got, c.Subject()+" "+c.State)
			}
			return nil
		}))
		return len(got) >= len(want)
	})
	if !slices.Equal(got, want) {
		in.t.Fatalf("the ledger has %q, not %q", got, want)
	}
}

func TestEachGatewayIsProbedAfterACorrection(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		for via, networks := range map[string][]netip.Prefix{"announced": loopback, "itself": nil} {
			in := startProbedFleet(t, controlconfig.Probes{Every: time.Second, Networks: networks})
			in.gateways("gw-1", "gw-2")
			id := in.block("acme", "")
			in.verdict(id, verdict.Effective)
			in.gateways("gw-3") // it comes later
			in.await("probes via "+via, func() bool {
				v := in.verdict(id, verdict.Effective)
				return len(v.Points) == 9 && v.Effective == 3 && !slices.ContainsFunc(v.Points, func(p api.VerifiedPoint) bool {
					return p.Via != via || p.Affected != "refused with 403" || p.Neighbour != "another org: served" || p.At.IsZero()
				})
			})
			if hits := callControl[api.Correction](in, "GET", "/corrections/"+id, nil).Hits; hits.Calls != 0 {
				t.Errorf("probes count as hits: %+v", hits)
			}
			legal := in.block("globex", `,"legal_order":"order 7"`)
			in.entries(legal + " effective")
		}
	})
}

func TestAnOlderEndedCorrectionKeepsItsVerdictWithoutDetails(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := startProbedFleet(t, controlconfig.Probes{Every: time.Second, Networks: loopback})
		in.gateways("gw-1", "gw-2")
		active, older, newer := in.block("initech", ""), in.block("acme", ""), in.block("globex", "")
		for _, id := range []string{active, older, newer} {
			in.await(id+" to be probed at both gateways", func() bool { return in.verdict(id, verdict.Effective).Effective == 2 })
		}
		in.lift(older)
		before := in.verdict(older, verdict.Effective)
		in.lift(newer)
		for range 99 { // With newer, these are the 100 that keep their details.
			in.lift(in.block("acme", ""))
		}

		in.await("the details to be dropped", func() bool { return len(in.verdict(older, verdict.Effective).Points) == 0 })
		if v := in.verdict(older, verdict.Effective); v.Gateways != 2 || v.Effective != 2 || !v.At.Equal(before.At) {
			t.Errorf("the verdict is %+v, but was %+v", v, before)
		}
		for _, id := range []string{active, newer} {
			if v := in.verdict(id, verdict.Effective); len(v.Points) != 6 {
				t.Errorf("%s has lost its details: %+v", id, v)
			}
		}
	})
}

// probeFault stands in front of a gateway, and makes it decide each probe as that of one org; "": as it is signed.
type probeFault struct {
	*httptest.Server
	to  atomic.Pointer[url.URL]
	org atomic.Value
}

func newProbeFault(t *testing.T, signer func() order.Signer) *probeFault {
	f := &probeFault{}
	f.org.Store("")
	f.Server = bubble.NewServer(t, &httputil.ReverseProxy{Transport: bubble.Transport(t), Rewrite: func(r *httputil.ProxyRequest) {
		r.SetURL(f.to.Load())
		if statement, org := r.In.Header.Get(call.Header), f.org.Load().(string); statement != "" && org != "" {
			p := require(order.OpenProbe(require(base64.StdEncoding.DecodeString(statement)), order.Trust{Control: []order.PublicKey{signer().Public()}}))
			p.Caller.Org = org
			r.Out.Header.Set(call.Header, base64.StdEncoding.EncodeToString(require(order.Sign(p, signer()))))
		}
	}})
	t.Cleanup(f.Close)
	return f
}

func (f *probeFault) leadTo(g *gateway.Gateway) { f.to.Store(require(url.Parse("http://" + g.Addr()))) }

func TestAFaultIsFoundWhileACorrectionIsInForce(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		var in *probedFleet
		f := newProbeFault(t, func() order.Signer { return in.signer })
		in = startProbedFleet(t, controlconfig.Probes{Every: time.Second, Networks: loopback, Points: map[string]string{"gw-2": f.URL}})
		f.leadTo(in.gateways("gw-1", "gw-2")[1])
		incident := callControl[api.Incident](in, "POST", "/incidents", jsontext.Value(`{"title":"misuse","severity":"SEV-3"}`)).ID
		id := in.block("acme", `,"incident":"`+incident+`"`)
		in.entries(id + " effective")

		f.org.Store("globex")
		in.entries(id+" effective", id+" ineffective")
		v, stronger := in.verdict(id, verdict.Ineffective), "andon stop org=acme --incident "+incident
		if p := v.Points[0]; p.Name != "gw-2" || p.Via != "configured" || p.Affected != "served" || !strings.HasPrefix(v.Next.Command, stronger) {
			t.Errorf("%+v, next %+v", v, v.Next)
		}
		if a := in.assess(id); !a.HasFailed() || a.Doubts[0].Action.Command() != v.Next.Command {
			t.Errorf("the assessment is %+v", a)
		}
		overview := callControl[api.Overview](in, "GET", "/overview?brief=true", nil)
		if w := overview.Waiting[0]; w.Kind != "probe" || w.ID != id || w.Do != v.Next.Command || overview.Corrections[0].Verified.State != verdict.Ineffective {
			t.Errorf("the overview begins with %+v", w)
		}
		if i := callControl[api.Incident](in, "GET", "/incidents/"+incident, nil); !i.Corrections[0].Assessment.HasFailed() || !strings.Contains(string(require(json.Marshal(i))), "andon corrections suggest") {
			t.Errorf("the incident: %+v", i)
		}

		f.org.Store("acme")
		in.await("too wide in the ledger", func() bool {
			found := callControl[api.Probes](in, "GET", "/probes", nil).Findings
			return len(found) == 1 && found[0].State == verdict.TooWide
		})
		f.org.Store("")
		in.await("the end of the finding", func() bool { return len(callControl[api.Probes](in, "GET", "/probes", nil).Findings) == 0 })
	})
}

func TestProbesRunBeforeAccessIsRestored(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		var in *probedFleet
		f := newProbeFault(t, func() order.Signer { return in.signer })
		in = startProbedFleet(t, controlconfig.Probes{Every: time.Hour, Points: map[string]string{"gw-1": f.URL}})
		f.leadTo(in.gateways("gw-1")[0])
		for _, restore := range []func(id string){
			func(id string) {
				if v := in.lift(id); v.Verified.State == verdict.Ineffective && len(v.Warnings) == 0 {
					t.Errorf("the lift has no warning: %+v", v)
				}
			},
			func(id string) {
				callControl[api.Restored](in, "POST", "/restore", api.Restore{Before: id, Reason: "r"})
			},
		} {
			in.await("a verdict from just before", func() bool { // on a busy machine, the second for it can pass
				f.org.Store("")
				id := in.block("acme", "")
				in.verdict(id, verdict.Effective)
				f.org.Store("globex")
				restore(id)
				return callControl[api.Correction](in, "GET", "/corrections/"+id, nil).Verified.State == verdict.Ineffective
			})
		}
	})
}

func TestASurfaceWithoutAGatewayIsBypassed(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		provider := bubble.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Method != "GET" || r.URL.Path != call.HerePath {
				t.Errorf("what is not a gateway got %s %s", r.Method, r.URL)
			}
			io.WriteString(w, `{"object":"list"}`)
		}))
		defer provider.Close()
		public := newProbeFault(t, nil)
		public.to.Store(require(url.Parse(provider.URL)))
		in := startProbedFleet(t, controlconfig.Probes{Every: time.Second, Points: map[string]string{"gw-1": public.URL}})
		g := in.gateways("gw-1")[0]
		files := fstest.MapFS{}
		for name, data := range require(plan.Example("company", time.Now())) {
			files[name] = &fstest.MapFile{Data: data}
		}
		p := require(plan.Load(files))
		p.Surfaces[0].URL, p.Authority = public.URL, nil
		incident := callControl[api.Incident](in, "POST", "/incidents", jsontext.Value(`{"title":"misuse","severity":"SEV-3"}`)).ID
		id, elsewhere := in.block("acme", ""), in.block("initech", `,"except":{"surfaces":["help-desk"]}`)
		callControl[api.PlanVersion](in, "POST", "/plan", api.NewPlan{Plan: require(json.Marshal(p)), Replaces: new(0), Reason: "r"})

		if v := in.verdict(id, verdict.Bypassed); v.Points[0].Name != "help-desk" || v.Points[0].Via != "public" || v.Next == nil {
			t.Errorf("%+v", v)
		}
		in.verdict(elsewhere, verdict.Effective)
		in.entries("surface help-desk bypassed")
		finds := func(rule string) bool {
			return slices.ContainsFunc(callControl[plan.Report](in, "GET", "/readiness", nil).Findings, func(f plan.Finding) bool {
				return f.Rule == rule && f.Subject == "surface/help-desk"
			})
		}
		if !finds("ANDON-PLAN-113") {
			t.Error("the bypass does not block the plan")
		}

		// The incident and requests for approval say so too, also of a correction that came later.
		later := in.block("globex", `,"incident":"`+incident+`"`)
		in.awaitVerdict(later, api.VerdictFailed)
		if i := callControl[api.Incident](in, "GET", "/incidents/"+incident, nil); !i.Corrections[0].Assessment.HasFailed() || !strings.Contains(string(require(json.Marshal(i))), later+" is bypassed") {
			t.Errorf("the incident: %+v", i)
		}
		for i, tc := range []struct {
			path string
			body any
			note string
		}{
			{"/corrections/" + later + "/lift", api.Lift{Reason: "r"}, "bypassed]"},
			{"/corrections/" + elsewhere + "/lift", api.Lift{Reason: "r"}, ""},
			{"/restore", api.Restore{Before: elsewhere, Reason: "r"}, later + " bypassed]"},
		} {
			_, err := client.Call[jsontext.Value](context.Background(), in.api, "POST", tc.path, tc.body)
			if err == nil {
				t.Fatalf("%s needed no approval", tc.path)
			}
			says := callControl[api.PendingAct](in, "GET", fmt.Sprint("/approvals/a-", i+1), nil).Says
			if _, note, _ := strings.Cut(says, " [probes: "); note != tc.note {
				t.Errorf("%s: %v: %q", tc.path, err, says)
			}
		}

		public.leadTo(g)
		in.verdict(id, verdict.Effective)
		in.entries("surface help-desk bypassed", "surface help-desk effective", later+" effective")
		if finds("ANDON-PLAN-113") || finds("ANDON-PLAN-114") {
			t.Error("the plan check does not see that a gateway answers")
		}

		public.leadTo(startProbedFleet(t, controlconfig.Probes{}).gateways("gw-1")[0]) // of another installation, with the same name
		in.verdict(id, verdict.Bypassed)
	})
}

// BenchmarkVerdictOf100Gateways measures the time from sending a block until its verdict is effective on every
// wire of 100 gateways. They all run in this process, and share its processors with the control plane.
func BenchmarkVerdictOf100Gateways(b *testing.B) {
	for via, networks := range map[string][]netip.Prefix{"announced": loopback, "itself": nil} {
		b.Run(via, func(b *testing.B) {
			in := startProbedFleet(b, controlconfig.Probes{Every: time.Hour, Networks: networks})
			var names []string
			for i := range 100 {
				names = append(names, fmt.Sprintf("gw-%03d", i))
			}
			in.gateways(names...)
			var worst time.Duration
			for b.Loop() {
				began := time.Now()
				id := in.block("acme", "")
				in.await("the verdict", func() bool {
					return callControl[api.CorrectionList](in, "GET", "/corrections?state=active&brief=true", nil).Corrections[0].Verified.Effective == len(names)
				})
				worst = max(worst, time.Since(began))
				b.StopTimer()
				in.lift(id)
				b.StartTimer()
			}
			b.ReportMetric(float64(worst.Milliseconds()), "worst-ms")
		})
	}
}
