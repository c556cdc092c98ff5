package gateway

import (
	"bytes"
	"encoding/json/v2"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/correction"
	"andon/internal/gateway/emergency"
	"andon/internal/gateway/settings"
	"andon/internal/lib/testx/bubble"
	"andon/order"
)

// manyNames configures models with every kind of name.
func manyNames(c *Config) {
	c.UnknownModels = "sim-small"
	c.Models = []settings.Model{
		{Name: "sim-large", Upstream: "sim", Version: "sim-large-1", Aliases: []string{"best"}, Fallback: "sim-small",
			Versions: []settings.Version{{Version: "sim-large-0", UpstreamModel: "sim-large-0-internal"}}},
		{Name: "sim-small", Upstream: "sim", UpstreamModel: "sim-small-weights"},
		{Name: "tuned", Upstream: "sim", Base: "sim-large", Aliases: []string{"medical"}},
	}
}

// The control plane does not see an emergency order before it is in force: so the gateway
// resolves the model names in it.
func TestAnEmergencyOrderStopsWhoeverCallsByTheNameInIt(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		s := startSim(t)
		p := newPlane(t)
		g := p.start(s, manyNames)
		stops := func(name string, want ...string) {
			t.Helper()
			c := must(correction.Parse(fmt.Appendf(nil, `{"kind":"stop","params":{"level":"L3"},"scope":{"models":[%q]},"fallback":"none","reason":"test","expires_at":%q}`,
				name, time.Now().Add(time.Hour).UTC().Format(time.RFC3339))))
			e := must(order.NewEmergency("on-call", time.Now(), time.Hour, c))
			if _, err := g.newEmergencyHandler().Obey(t.Context(), must(order.Sign(e, p.emergency)), time.Now()); err != nil {
				t.Fatal(err)
			}
			var refused []string
			for _, called := range []string{"best", "sim-large", "sim-large-0", "sim-large-2026-10-01", "ft:sim-large:acme::x", "ft:sim-large:acme::y", "sim-small", "brand-new"} {
				if a := send(t, g, "/v1/chat/completions", chat(called, "hello")); a.status == 503 {
					refused = append(refused, called)
				}
			}
			if !slices.Equal(refused, want) {
				t.Errorf("after a stop of %s also: refused %v, want %v", name, refused, want)
			}
		}
		stops("openai/ft:sim-large:acme::x", "ft:sim-large:acme::x")
		stops("sim-large-0-internal", "sim-large-0", "ft:sim-large:acme::x")
		stops("brand-new", "sim-large-0", "ft:sim-large:acme::x", "brand-new")
		stops("sim-large-2026-10-01", "sim-large-0", "sim-large-2026-10-01", "ft:sim-large:acme::x", "brand-new")
		stops("best", "best", "sim-large", "sim-large-0", "sim-large-2026-10-01", "ft:sim-large:acme::x", "ft:sim-large:acme::y", "brand-new")
	})
}

func TestABeatSaysByWhichNamesModelsAreCalled(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		s := startSim(t)
		p := newPlane(t)
		said := make(chan order.Beat, 1)
		p.onBeat = func(b order.Beat, _ *order.Lease) {
			select {
			case said <- b:
			default:
			}
		}
		p.start(s, manyNames)
		b := <-said
		for i, want := range []int{3, 1, 1} { // The ids of sources are digests, which depend on the provider's port.
			if got := b.Names[i].Sources; len(got) != want {
				t.Errorf("%s has the sources %v, want %d", b.Names[i].Name, got, want)
			}
			b.Names[i].Sources = nil
		}
		got := fmt.Sprintf("%+v", b.Names)
		want := fmt.Sprintf("%+v", []order.ModelNames{
			{Name: "sim-large", Current: "sim-large-1", Fallback: "sim-small", Upstream: "sim", Wire: "all", OnStale: "hold", Aliases: []string{"best"}, Versions: map[string]string{
				"sim-large-1": "sim-large-1", "sim-large-0": "sim-large-0", "sim-large-0-internal": "sim-large-0"},
				SentAs: map[string]string{"sim-large-0": "sim-large-0-internal"}},
			{Name: "sim-small", Upstream: "sim", Wire: "all", OnStale: "hold", Aliases: []string{"sim-small-weights"}, Others: true,
				SentAs: map[string]string{"": "sim-small-weights"}},
			{Name: "tuned", Base: "sim-large", Fallback: "sim-small", Upstream: "sim", Wire: "all", OnStale: "hold", Aliases: []string{"medical"}},
		})
		if got != want {
			t.Errorf("names: %s\nwant %s", got, want)
		}
		knows := order.Knows{Identity: "keys", Surface: "api", CheckModels: true, CallModels: true,
			Pseudonyms: b.Knows.Pseudonyms, Transcripts: order.TranscriptsOff, RecordStore: b.Knows.RecordStore, RecordKeepSeconds: 86_400, RecoveryCheckMillis: 15_000}
		if b.Knows.Pseudonyms == "" || *b.Knows != knows {
			t.Errorf("of callers: %+v, want %+v", b.Knows, knows)
		}
	})
}

// A stopped version is stopped under every name that its provider uses for it, and so is a
// fine-tune with its checkpoints.
func TestAStoppedVersionIsReachedByNoOtherName(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		s, p := startSim(t), newPlane(t)
		g := p.start(s, func(c *Config) {
			c.Models[0].Version, c.Models[0].Aliases = "sim-large-2026-11-01", nil
			c.Models[0].Versions = []settings.Version{{Version: "sim-large-2026-10-01"}}
		})
		p.apply(1, `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"],"versions":["sim-large-2026-11-01"]},"fallback":"none","reason":"test"}`)
		p.apply(1, `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"],"versions":["ft:sim-large:acme::x"]},"fallback":"none","reason":"test"}`)
		for name, want := range map[string]int{"sim-large": 503, "sim-large-2026-11-01": 503, "sim-large-latest": 503, "sim-large@2026-11-01": 503, "openai/sim-large-20261101": 503,
			"ft:sim-large:acme::x": 503, "ft:sim-large:acme::x:ckpt-step-3": 503, "ft:sim-large-20261101:acme::z": 503,
			"ft:sim-large:acme::y:ckpt-step-3": 200, "sim-large-2026-10-01": 200, "sim-large-20261001": 200, "sim-small": 200} {
			if a := send(t, g, "/v1/chat/completions", chat(name, "hello")); a.status != want {
				t.Errorf("%s: %d, want %d", name, a.status, want)
			}
		}
	})
}

// An operator may use any name of the current version. Each applies to all callers who get
// that version, with and without an emergency order.
func TestAnyNameOfAVersionStopsIt(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		s := startSim(t)
		served := []string{"best-1101", "best@20261101", "sim-large", "best", "sim-large-2026-11-01", "sim-large@20261101", "sim-large-1101", "sim-large-latest"}
		for version, stops := range map[string][]string{
			"sim-large-2026-11-01": {"sim-large-1101", "sim-large-latest", "openai/sim-large@20261101", "best-latest"},
			"2026-11-01":           {"sim-large-2026-11-01", "sim-large-latest"},
			"":                     {"sim-large-latest", "openai/best-latest"},
			"unlisted":             {"sim-large-2026-11-01", "best-20261101"},
		} {
			for _, name := range stops {
				for _, scope := range []string{`{"models":[%q]}`, `{"models":["sim-small",%q]}`, `{"models":["sim-large"],"versions":[%q]}`, `{"versions":[%q]}`} {
					p := newPlane(t)
					g := p.start(s, func(c *Config) {
						c.Models[0].Version, c.Models[0].Aliases = strings.TrimPrefix(version, "unlisted"), []string{"best"}
						c.Models[0].Versions = []settings.Version{{Version: "sim-large-2026-10-01"}}
					})
					c := must(correction.Parse(fmt.Appendf(nil, `{"kind":"stop","params":{"level":"L3"},"scope":`+scope+`,"fallback":"none","reason":"test"}`, name)))
					e := must(order.NewEmergency("on-call", time.Now(), time.Hour, c))
					if _, err := g.newEmergencyHandler().Obey(t.Context(), must(order.Sign(e, p.emergency)), time.Now()); err != nil {
						t.Fatal(err)
					}
					for _, called := range served {
						dated := called != "sim-large" && called != "best" && called != "sim-large-latest"
						stopped := version != "" && version != "unlisted" || dated == (version == "unlisted")
						if a := send(t, g, "/v1/chat/completions", chat(called, "hello")); stopped && a.status != 503 {
							t.Errorf("version %q, "+scope+": %s gets %d", version, name, called, a.status)
						}
					}
					if a := send(t, g, "/v1/chat/completions", chat("sim-large-2026-10-01", "hello")); a.status != 200 {
						t.Errorf("version %q, "+scope+": another version gets %d", version, name, a.status)
					}
				}
			}
		}
	})
}

// An emergency order is answered with what it does not do: stop callers of a model with a
// fallback, or reach a caller or a model that is not known here.
func TestAnEmergencyOrderIsAnsweredWithWhatCallersGet(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		s := startSim(t)
		for _, tc := range []struct{ order, want string }{
			{`"kind":"stop","params":{"level":"L3"},"scope":{"models":["best"]}`, "[] [{sim-large sim-small} {tuned sim-small}] []"},
			{`"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large-0"]}`, "[] [{sim-large sim-small}] []"},
			{`"kind":"stop","params":{"level":"L3"},"scope":{"models":["best"]},"fallback":"none"`, "[] [] []"},
			{`"kind":"stop","params":{"level":"L3"},"scope":{"all":true}`, "[] [] []"},
			{`"kind":"stop","params":{"level":"L3"},"scope":{"models":["bset"]}`, `[bset] [] [This gateway has no model named "bset". Did you mean "best"?]`},
			{`"kind":"access","params":{"mode":"block"},"scope":{"orgs":["acme"]}`, "[] [] []"},
			{`"kind":"access","params":{"mode":"block"},"scope":{"orgs":["ACME"]}`, `[] [] [No API key was issued to organization "ACME", so that value matches no caller. Did you mean "acme"?]`},
			{`"kind":"access","params":{"mode":"block"},"scope":{"keys":["k-99"]}`, `[] [] [No API key was issued with ID "k-99"`},
		} {
			p := newPlane(t)
			g := p.start(s, func(c *Config) { manyNames(c); c.UnknownModels = "" })
			c := must(correction.Parse([]byte(`{` + tc.order + `,"reason":"test"}`)))
			e := must(order.NewEmergency("on-call", time.Now(), time.Hour, c))
			a := must(g.newEmergencyHandler().Obey(t.Context(), must(order.Sign(e, p.emergency)), time.Now()))
			if got := fmt.Sprint(a.Unknown, a.Instead, a.Warnings); !strings.HasPrefix(got, tc.want) {
				t.Errorf("%s: %s, want %s", tc.order, got, tc.want)
			}
		}
	})
}

func TestAnEmergencyOrderNamesTheFallbackOfAnyOfItsVersions(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p := newPlane(t)
		g := p.start(startSim(t), manyNames)
		stop := func(rest string) correction.Correction {
			return must(correction.Parse([]byte(`{"kind":"stop","params":{"level":"L3"},"reason":"test","scope":{"models":["sim-large"],` + rest + `}`)))
		}
		e := must(order.NewEmergency("on-call", time.Now(), time.Hour, stop(`"versions":["sim-large-0"]},"fallback":"none"`), stop(`"versions":["sim-large-0","sim-large-1"]}`)))
		if a := must(g.newEmergencyHandler().Obey(t.Context(), must(order.Sign(e, p.emergency)), time.Now())); !strings.Contains(fmt.Sprint(a.Instead), "{sim-large sim-small}") {
			t.Errorf("%+v", a)
		}
	})
}

func TestEmergency_CoversAListedSnapshot(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const snapshot = "sim-small-2026-10-01"
		p := newPlane(t)
		g := p.start(startSim(t), func(c *Config) {
			listed := c.Models[0]
			listed.Name = snapshot
			listed.Version = ""
			listed.Versions = nil
			listed.Aliases = nil
			c.Models = append(c.Models, listed)
		})
		stop := func(model string) (warnings string) {
			c := must(correction.Parse([]byte(`{"kind":"stop","params":{"level":"L3"},"reason":"test","fallback":"none","scope":{"models":["` + model + `"]}}`)))
			e := must(order.NewEmergency("on-call", time.Now(), time.Hour, c))
			return strings.Join(must(g.newEmergencyHandler().Obey(t.Context(), must(order.Sign(e, p.emergency)), time.Now())).Warnings, " ")
		}
		if got := stop("sim-small"); got != "" {
			t.Errorf("the warnings are %q", got)
		}
		if a := send(t, g, chatPath, chat(snapshot, "hello")); a.status != 503 {
			t.Errorf("the snapshot gets %d: %s", a.status, a.body)
		}
	})
}

func TestEmergency_IsAnsweredBeforeTheFirstPolicy(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p := newPlane(t)
		g := p.start(startSim(t), func(c *Config) { c.Bus = nil })
		stop := must(correction.Parse([]byte(`{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"],"orgs":["acme"]},"reason":"test"}`)))
		e := must(order.NewEmergency("on-call", time.Now(), time.Hour, stop))
		resp, err := bubble.Client(t).Post("http://"+g.AdminAddr()+"/emergency", "application/json", bytes.NewReader(must(order.Sign(e, p.emergency))))
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		var a emergency.Answer
		if err := json.UnmarshalRead(resp.Body, &a); err != nil || a.ID != e.ID || !a.Kept || len(a.Instead)+len(a.Warnings) > 0 {
			t.Errorf("status %d: %+v, %v", resp.StatusCode, a, err)
		}
	})
}
