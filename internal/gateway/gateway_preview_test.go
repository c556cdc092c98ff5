package gateway

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"andon/correction"
	"andon/internal/domain/record"
	"andon/internal/gateway/catalog"
	"andon/internal/gateway/settings"
	"andon/internal/lib/testx/bubble"
	"andon/order"
)

// asProxy lets the test state the caller's identity, as a trusted proxy does.
func asProxy(c *Config) {
	c.Identity = settings.Identity{Mode: "header", TrustedProxies: []string{"127.0.0.0/8"}}
}

type visitor struct{ org, user, claimed, key, from, use, body string }

// visitors returns calls that differ in the properties that corrections use.
func visitors() (all []visitor) {
	for i := range 36 {
		v := visitor{org: []string{"acme", "globex"}[i%2], user: fmt.Sprint("u-", i%5), key: fmt.Sprint("k-", i%3),
			from: fmt.Sprintf("192.0.%d.%d", 2+i%2, 100+i), body: chat([]string{"sim-large", "sim-small"}[i%3%2], "hi")}
		if i%4 == 0 {
			v.body = chat("sim-large", "hi", `,"tools":[{"type":"function","function":{"name":"lookup"}}],"tool_choice":{"type":"function","function":{"name":"lookup"}}`)
		}
		if i%6 == 1 {
			v.body = chat("sim-small", "hi", `,"max_tokens":500`)
		}
		if i%9 == 2 {
			v.claimed, v.body = "claimed", chat("sim-large", "hi", `,"user":"claimed"`)
		}
		if i%5 == 0 {
			v.use = "legal/advice"
		}
		if i%7 == 0 {
			v.user = ""
		}
		all = append(all, v)
	}
	return all
}

func (v *visitor) send(t *testing.T, g *Gateway) answer {
	return send(t, g, "/v1/chat/completions", v.body, "Andon-Org", v.org, "Andon-User", v.user, "Andon-Key", v.key, "X-Forwarded-For", v.from, "Andon-Use-Case", v.use)
}

// awaitRecordedCount waits until the gateway has recorded a number of requests. A preview waits only a second for those
// whose tool calls are still being checked.
func awaitRecordedCount(p *plane, g *Gateway, count int) {
	p.t.Helper()
	p.await("the records of all requests", func() bool { return g.recorder.Len() >= count })
}

// The preview on recorded traffic counts what is then enforced on the same traffic, for every
// kind of correction.
func TestPreviewEqualsEnforcement(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		text    string
		changed bool // true: a header says that the call was changed; false: it is refused
	}{
		"stop":              {text: `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"]},"fallback":"none","reason":"r"}`},
		"block a user":      {text: `{"kind":"access","params":{"mode":"block"},"scope":{"users":["u-2","u-3"]},"reason":"r"}`},
		"block a network":   {text: `{"kind":"access","params":{"mode":"block"},"scope":{"ips":["192.0.2.0/25","192.0.3.105"]},"except":{"orgs":["globex"]},"reason":"r"}`},
		"block a list":      {text: blockListed},
		"allow only a list": {text: `{"kind":"access","params":{"mode":"allow_only"},"scope":{"lists":["banned"]},"reason":"r"}`},
		"allow only":        {text: `{"kind":"access","params":{"mode":"allow_only"},"scope":{"orgs":["acme"],"models":["sim-small"]},"reason":"r"}`},
		"allow only users":  {text: `{"kind":"access","params":{"mode":"allow_only"},"scope":{"users":["u-1","u-2"]},"reason":"r"}`},
		"allow claimed":     {text: `{"kind":"access","params":{"mode":"allow_only"},"scope":{"users":["u-1","claimed"]},"reason":"r"}`},
		"spare claimed":     {text: `{"kind":"access","params":{"mode":"block"},"scope":{"all":true},"except":{"use_cases":["legal"],"or":[{"users":["u-1","u-2"]}]},"reason":"r"}`},
		"disable tools":     {text: `{"kind":"capability","params":{"disable":["tools"]},"scope":{"keys":["k-0","k-1"]},"reason":"r"}`},
		"prohibit":          {text: `{"kind":"use","params":{"use_case":"legal"},"scope":{"all":true},"reason":"r"}`},
		"clamp":             {text: `{"kind":"capability","params":{"clamp":{"output_tokens":200}},"scope":{"models":["sim-small"]},"reason":"r"}`, changed: true},
		"limit":             {text: `{"kind":"rate","params":{"metric":"requests","limit":4,"window":"1h","per":"key"},"scope":{"all":true},"reason":"r"}`},
		"limit users":       {text: `{"kind":"rate","params":{"metric":"requests","limit":2,"window":"1h","per":"user"},"scope":{"orgs":["acme"]},"reason":"r"}`},
		"expression":        {text: `{"kind":"access","params":{"mode":"block"},"scope":{"when":"tools_offered || org == \"globex\" && model == \"sim-large\""},"reason":"r"}`},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Run(t, func(t *testing.T) {
				p := newPlane(t)
				g := p.start(startSim(t), asProxy)
				if strings.Contains(tc.text, "banned") {
					lists := p.stacks()
					lists.holds(lists.put("banned", "users", "u-2", "u-3"))
				}
				all := visitors()
				for i := range all {
					if a := all[i].send(t, g); a.status != 200 {
						t.Fatal(a.status, a.body)
					}
				}
				awaitRecordedCount(p, g, len(all))
				said, err := g.newPreviewer().Preview([]byte(tc.text))
				if err != nil {
					t.Fatal(err)
				}
				id := p.apply(1, tc.text)
				touched := int64(0)
				users := map[string]bool{}
				for i := range all {
					a := all[i].send(t, g)
					if refused := a.status != 200; refused == tc.changed && refused {
						t.Fatal(a.status, a.body)
					} else if refused || tc.changed && a.header.Get("Andon-Corrections") != "" {
						touched++
						for _, u := range []string{all[i].user, all[i].claimed} {
							if u != "" {
								users[all[i].org+"/"+u] = true
							}
						}
					}
				}
				if said.Recorded != int64(len(all)) || said.Requests != touched || touched == 0 || said.Undecided != 0 {
					t.Errorf("the preview says %d of %d requests (%d undecided), %d were touched", said.Requests, said.Recorded, said.Undecided, touched)
				}
				if n, exact := said.Users.Count(); !exact || n != int64(len(users)) {
					t.Errorf("the preview says %d users, %d were touched", n, len(users))
				}
				// A second preview reports how much of it is already refused.
				if tc.changed {
					return
				}
				awaitRecordedCount(p, g, 2*len(all))
				again, err := g.newPreviewer().Preview([]byte(tc.text))
				if err != nil || again.Recorded != int64(2*len(all)) || said.Refused > 0 && again.Already != touched {
					t.Errorf("%+v %v", again, err)
				}
				// After the correction is lifted, none is.
				p.lift(1, id)
				if again, err = g.newPreviewer().Preview([]byte(tc.text)); err != nil || again.Already != 0 {
					t.Errorf("%d are refused as it is, after the lift: %v", again.Already, err)
				}
			})
		})
	}
}

func TestARecordHoldsOutcomesAndLastsButNoNames(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		s, p := startSim(t), newPlane(t)
		var dir string
		set := func(c *Config) {
			asProxy(c)
			if dir == "" {
				dir = c.Data
			}
			c.Data = dir
		}
		g, stop := p.launch(s, set)
		v := visitor{org: "acme", user: "alice@acme.example", key: "k-1", from: "203.0.113.9", body: chat("sim-large", "a very secret prompt")}
		v.send(t, g)
		id := p.apply(1, `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"]},"reason":"r"}`)
		if a := v.send(t, g); a.header.Get("Andon-Model") != "sim-small" {
			t.Fatal(a)
		}
		p.lift(1, id)
		id = p.apply(1, `{"kind":"rate","params":{"metric":"requests","limit":1,"window":"1h"},"scope":{"all":true},"reason":"r"}`)
		v.send(t, g)
		if a := v.send(t, g); a.status != 429 {
			t.Fatal(a)
		}
		p.lift(1, id)
		p.apply(1, `{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["acme"]},"reason":"r"}`)
		if a := v.send(t, g); a.status != 403 {
			t.Fatal(a)
		}
		block := `{"kind":"access","params":{"mode":"block"},"scope":{"users":["alice@acme.example"],"ips":["203.0.113.0/28"]},"reason":"r"}`
		check := func(g *Gateway) {
			t.Helper()
			got, err := g.newPreviewer().Preview([]byte(block))
			if err != nil || got.Recorded != 5 || got.Refused != 5 || got.Already != 2 {
				t.Errorf("%+v %v", got, err)
			}
			// Calls of the stopped model count for the fallback that answered, too.
			small, err := g.newPreviewer().Preview([]byte(`{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-small"]},"reason":"r"}`))
			if err != nil || small.Refused != 1 || len(small.Models) != 1 || small.Models[0].Name != "sim-large" {
				t.Errorf("%+v %v", small, err)
			}
		}
		check(g)
		stop()
		g, stop = p.launch(s, set)
		check(g)
		stop()
		files := 0
		err := filepath.Walk(filepath.Join(dir, "record"), func(name string, info os.FileInfo, err error) error {
			if err != nil || info.IsDir() {
				return err
			}
			data, err := os.ReadFile(name)
			for _, secret := range []string{"alice", "secret prompt", "203.0.113", "\xcb\x00\x71\x09"} {
				if strings.Contains(string(data), secret) {
					t.Errorf("%s holds %q", name, secret)
				}
			}
			files++
			return err
		})
		if err != nil || files == 0 {
			t.Error(files, err)
		}
		// If recording is switched off, the preview says that it knows no past traffic.
		g, stop = p.launch(s, func(c *Config) { set(c); c.Record.Requests = 0 })
		defer stop()
		v.send(t, g)
		got, err := g.newPreviewer().Preview([]byte(block))
		if err != nil || got.Recorded != 0 || len(got.Unknown) != 1 || !strings.Contains(got.Unknown[0], "does not record requests") {
			t.Errorf("%+v %v", got, err)
		}
	})
}

func TestThePreviewOfALimitCountsCallsWhoseAnswerAFilterRefused(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		for direction, want := range map[string]int64{"output": 4, "input": 0} { // a refused prompt does not count under a limit
			for _, stream := range []string{"true", "false"} {
				p := newPlane(t)
				g := p.start(startSim(t), nil)
				p.apply(1, `{"kind":"capability","params":{"filter":{"direction":"`+direction+`","detector":"patterns","patterns":["maple"],"action":"cut"}},"scope":{"all":true},"reason":"r"}`)
				for range 6 {
					send(t, g, "/v1/chat/completions", `{"model":"sim-large","stream":`+stream+`,"messages":[{"role":"user","content":"sim: text=maple"}]}`)
				}
				var got *order.Preview
				p.await("the record of the calls", func() bool {
					got = must(g.newPreviewer().Preview([]byte(`{"kind":"rate","params":{"metric":"requests","limit":2,"window":"1h"},"scope":{"all":true},"reason":"r"}`)))
					return got.Recorded == 6
				})
				if got.Requests != want {
					t.Errorf("filter on the %s, stream %s: the limit would refuse %d calls, want %d", direction, stream, got.Requests, want)
				}
			}
		}
	})
}

func TestPreviewCountsRunningStreams(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		s, p := startSim(t), newPlane(t)
		g := p.start(s, nil)
		for range 3 {
			openStream(t, g, "/v1/chat/completions", chat("sim-large", "sim: tokens=500 interval=20ms", `,"stream":true,"user":"u-1"`)).next(t)
		}
		openStream(t, g, "/v1/chat/completions", chat("sim-small", "sim: tokens=500 interval=20ms", `,"stream":true`)).next(t)
		got, err := g.newPreviewer().Preview([]byte(`{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"]},"reason":"r"}`))
		if err != nil || got.LiveStreams != 3 {
			t.Fatalf("%+v %v", got, err)
		}
		if n, _ := got.Users.Count(); n != 1 {
			t.Errorf("%d users", n)
		}
		data, err := g.cfg.Bus.Request(context.Background(), order.SubjectLive, []byte(`{"kind":"access","params":{"mode":"block"},"scope":{"users":["u-1"]},"reason":"r"}`))
		if err != nil || !strings.Contains(string(data), `"live_streams":3`) || strings.Contains(string(data), "u-1") {
			t.Errorf("%s %v", data, err)
		}
	})
}

// BenchmarkRemember measures what recording costs a call when it ends.
func BenchmarkRemember(b *testing.B) {
	g := &Gateway{recorder: record.New(record.Config{}, record.NewPseudonyms([]byte("secret"), nil))}
	ctx, cancel := context.WithCancel(b.Context())
	done := make(chan struct{})
	go func() { g.recorder.Run(ctx); close(done) }()
	m := &catalog.Model{Model: settings.Model{Name: "sim-large"}, CountsAs: "sim-large"}
	x := newExchange()
	x.g = g
	c := &call{began: time.Now(), asked: m, model: m, req: correction.Request{Org: "acme", Key: "k-1", Users: []string{"u-1"}}}
	b.ReportAllocs()
	for b.Loop() {
		x.reportRequest(c)
	}
	cancel()
	<-done
}
