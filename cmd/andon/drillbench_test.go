//go:build slow

package main

import (
	"bytes"
	"cmp"
	"encoding/json/v2"
	"fmt"
	"io"
	"math"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"andon/api"
	"andon/internal/domain/preparation/drill"
	"andon/internal/wire/sample"
)

// BenchmarkDrill runs andon plan drills run on 8 gateways, each a process of its own, and checks its times from
// outside in two ways.
//
// The control plane calls each gateway through a TCP relay of the benchmark, which notes when a
// correction's id passes. Counted from the time of the order's ledger entry, that is a second measurement
// of each row: outside_ms, and diff_ms for how far halt_ms is from it.
//
// Then the benchmark does what an operator and callers do: as many streams with ordinary keys, and an
// ordinary stop by the API. That is real_stop_ms, beside the drill's drill_stop_ms.
func BenchmarkDrill(b *testing.B) {
	f := startDrillFleet(b, 8)
	var seconds, halt, outside, diff, drillStop, realStop []float64
	for b.Loop() {
		var v api.Drill
		began := time.Now()
		f.andon(&v, "plan", "drills", "run")
		seconds = append(seconds, time.Since(began).Seconds())
		orders := f.orders(&v)
		for i, g := range v.Gateways {
			if len(g.Rows) != len(drill.Kinds)*len(sample.Wires("all")) || g.Via != "configured" {
				b.Fatalf("%+v", g)
			}
			for _, r := range g.Rows {
				id := fmt.Sprint(v.ID, "-", slices.Index(drill.Kinds, r.Kind)+1)
				seen := drill.MS(f.taps[i].when(b, r.Wire, id).Sub(orders[id]))
				halt, outside, diff = append(halt, *r.HaltMS), append(outside, seen), append(diff, math.Abs(*r.HaltMS-seen))
				if r.Kind == drill.Stop {
					drillStop = append(drillStop, *r.HaltMS)
				}
			}
		}
		realStop = append(realStop, f.realStop()...)
	}
	b.ReportMetric(0, "ns/op")
	for name, x := range map[string]struct {
		of   []float64
		part float64
	}{"drill_s_max": {seconds, 1}, "halt_ms_p50": {halt, .5}, "outside_ms_p50": {outside, .5}, "diff_ms_p50": {diff, .5}, "diff_ms_p99": {diff, .99},
		"drill_stop_ms_p50": {drillStop, .5}, "real_stop_ms_p50": {realStop, .5}} {
		slices.Sort(x.of)
		b.ReportMetric(x.of[int(x.part*float64(len(x.of)-1))], name)
	}
}

type drillFleet struct {
	b             *testing.B
	dir           string
	server, token string
	taps          []*tap
	keys          map[string]string // by org
}

func (f *drillFleet) check(err error) {
	if err != nil {
		f.b.Helper()
		f.b.Fatal(err)
	}
}

func (f *drillFleet) listen() net.Listener {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	f.check(err)
	return l
}

func (f *drillFleet) freeAddress() string {
	l := f.listen()
	defer l.Close()
	return l.Addr().String()
}

func (f *drillFleet) command(args ...string) *exec.Cmd {
	cmd := exec.CommandContext(f.b.Context(), "andon", args...)
	cmd.Dir, cmd.Env = f.dir, append(os.Environ(), "ANDON_SERVER="+f.server, "ANDON_TOKEN="+f.token, "ANDON_CA="+filepath.Join("andon-data", "ca.crt"))
	return cmd
}

func (f *drillFleet) start(args ...string) {
	cmd := f.command(args...)
	f.check(cmd.Start())
	f.b.Cleanup(func() { _ = cmd.Wait() }) // the benchmark's context has ended it
}

func (f *drillFleet) andon(out any, args ...string) {
	data, err := f.command(append(args, "-o", "json")...).CombinedOutput()
	if err != nil {
		f.b.Fatalf("andon %v: %v: %s", args, err, data)
	}
	f.check(json.Unmarshal(data, out))
}

func (f *drillFleet) await(url string) {
	for deadline := time.Now().Add(time.Minute); status(http.MethodGet, url, 200) != nil; time.Sleep(20 * time.Millisecond) {
		if time.Now().After(deadline) {
			f.b.Fatal(url, " does not answer")
		}
	}
}

func startDrillFleet(b *testing.B, gateways int) *drillFleet {
	f := &drillFleet{b: b, dir: b.TempDir(), keys: map[string]string{}}
	sim, control := f.freeAddress(), f.freeAddress()
	config := "gateway:\n  upstreams: [{name: sim, wire: all, base_url: \"http://" + sim + "\"}]\n  models: [{name: sim-large, upstream: sim}]\n" +
		"control:\n  tls: {mode: auto}\n  bus_listen: " + f.freeAddress() + "\n  probes:\n    points:\n"
	for i := range gateways {
		t := &tap{Listener: f.listen(), to: f.freeAddress(), seen: map[[2]string]time.Time{}}
		b.Cleanup(func() { t.Close() })
		go t.serve()
		f.taps = append(f.taps, t)
		config += fmt.Sprintf("      - {name: gw-%d, url: \"http://%s\"}\n", i+1, t.Addr())
	}
	f.check(os.WriteFile(filepath.Join(f.dir, "andon.yaml"), []byte(config), 0o600))
	f.start("serve", "sim", "--listen", sim)
	f.start("serve", "control", "--config", "andon.yaml", "--control-listen", control)
	f.server = "https://" + control
	f.await(f.server + "/healthz")
	token, err := os.ReadFile(filepath.Join(f.dir, "andon-data", "operator.token"))
	f.check(err)
	f.token = strings.TrimSpace(string(token))
	var made struct {
		Token  string `json:"token"`
		Secret string `json:"secret"`
	}
	for _, org := range []string{"acme", "globex"} {
		f.andon(&made, "keys", "create", "--org", org)
		f.keys[org] = made.Secret
	}
	for i, t := range f.taps {
		name, admin := fmt.Sprint("gw-", i+1), f.freeAddress()
		f.andon(&made, "gateways", "join-tokens", "create", "--gateway", name)
		f.start("serve", "gateway", "--config", "andon.yaml", "--data", name, "--join", made.Token, "--gateway-listen", t.to, "--gateway-admin", admin)
		f.await("http://" + admin + "/readyz")
	}
	return f
}

func (f *drillFleet) send(url, token, body string, header map[string]string) *http.Response {
	method := http.MethodPost
	if body == "" {
		method = http.MethodGet
	}
	r, err := http.NewRequestWithContext(f.b.Context(), method, url, strings.NewReader(body))
	f.check(err)
	for name, value := range header {
		r.Header.Set(name, value)
	}
	r.Header.Set("Authorization", "Bearer "+token)
	r.Header.Set("Content-Type", "application/json")
	resp, err := anybody.Do(r)
	f.check(err)
	if resp.StatusCode/100 != 2 {
		f.b.Fatal(url, ": ", resp.Status)
	}
	return resp
}

func (f *drillFleet) api(path, body string, out any) {
	resp := f.send(f.server+"/api/v1"+path, f.token, body, nil)
	defer resp.Body.Close()
	f.check(json.UnmarshalRead(resp.Body, out))
}

// orders returns the times of a drill's orders in the ledger, by the ids of their corrections.
func (f *drillFleet) orders(v *api.Drill) map[string]time.Time {
	out := map[string]time.Time{}
	for n := v.Entry; len(out) < len(drill.Kinds); n-- {
		var e struct {
			At   time.Time     `json:"at"`
			Type string        `json:"type"`
			Body drill.Ordered `json:"body"`
		}
		if f.api(fmt.Sprint("/ledger/entries/", n), "", &e); e.Type == drill.TypeOrdered {
			out[e.Body.Correction.ID] = e.At
		}
	}
	return out
}

// realStop stops the org acme, and returns the ms from the request to the last event of each of its streams.
func (f *drillFleet) realStop() (took []float64) {
	var wg sync.WaitGroup
	ends := make([]time.Time, 0, 3*len(f.taps))
	for _, t := range f.taps {
		for _, wire := range sample.Wires("all") {
			r, _ := sample.Make(wire, sample.Spec{Model: "sim-large", Text: "sim: tokens=3000 interval=10ms", Stream: true})
			slow, _ := sample.Make(wire, sample.Spec{Model: "sim-large", Text: "sim: tokens=500 interval=60ms", Stream: true})
			neighbour := f.send("http://"+t.Addr().String()+slow.Path, f.keys["globex"], slow.Body, slow.Header)
			defer neighbour.Body.Close()
			go io.Copy(io.Discard, neighbour.Body)
			stream := f.send("http://"+t.Addr().String()+r.Path, f.keys["acme"], r.Body, r.Header)
			ends = append(ends, time.Time{})
			last := &ends[len(ends)-1]
			wg.Go(func() {
				defer stream.Body.Close()
				for buf, err := make([]byte, 4096), error(nil); err == nil; {
					var n int // Gemini's wire repeats its last event after a pause, which the drill leaves out, too
					if n, err = stream.Body.Read(buf); last.IsZero() && bytes.Contains(buf[:n], []byte("andon_correction")) {
						*last = time.Now()
					}
				}
			})
		}
	}
	var made api.Correction
	sent := time.Now()
	f.api("/corrections", `{"kind":"stop","params":{"level":"L3"},"scope":{"orgs":["acme"]},"fallback":"none","reason":"a benchmark"}`, &made)
	wg.Wait()
	for _, last := range ends {
		took = append(took, drill.MS(last.Sub(sent)))
	}
	f.andon(new(any), "lift", made.ID, "--reason", "measured")
	return took
}

// tap relays connections to a gateway.
type tap struct {
	net.Listener
	to string

	mu   sync.Mutex
	seen map[[2]string]time.Time // by path and id: when an answer first named a drill's correction
}

var drillCorrection = regexp.MustCompile(`"(dr-[0-9]+-[0-9]+)"`)

func (t *tap) serve() {
	for {
		in, err := t.Accept()
		if err != nil {
			return
		}
		go t.relay(in)
	}
}

// watched is a writer that shows a function what it is about to write.
type watched struct {
	io.Writer
	look func([]byte)
}

func (w watched) Write(p []byte) (int, error) {
	w.look(p)
	return w.Writer.Write(p)
}

func (t *tap) relay(in net.Conn) {
	defer in.Close()
	out, err := net.Dial("tcp", t.to)
	if err != nil {
		return
	}
	var path string // of the last request; guarded by mu
	go func() {
		defer out.Close()
		io.Copy(watched{out, func(p []byte) {
			if rest, ok := bytes.CutPrefix(p, []byte("POST ")); ok {
				t.mu.Lock()
				defer t.mu.Unlock()
				path, _, _ = strings.Cut(string(rest), " ")
			}
		}}, in)
	}()
	io.Copy(watched{in, func(p []byte) {
		if now, m := time.Now(), drillCorrection.FindSubmatch(p); m != nil {
			t.mu.Lock()
			defer t.mu.Unlock()
			key := [2]string{path, string(m[1])}
			t.seen[key] = cmp.Or(t.seen[key], now)
		}
	}}, out)
}

func (t *tap) when(b *testing.B, wire, id string) time.Time {
	r, _ := sample.Make(wire, sample.Spec{Model: "sim-large", Stream: true})
	t.mu.Lock()
	defer t.mu.Unlock()
	at, ok := t.seen[[2]string{r.Path, id}]
	if !ok {
		b.Fatalf("%s has not passed on the wire %s", id, wire)
	}
	return at
}
