package control

import (
	"encoding/json/v2"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/lib/bus"
	"andon/internal/lib/testx/bubble"
	"andon/order"
)

func sketch(values ...uint64) (s order.Sketch) {
	for _, v := range values {
		s.Add(v << 32)
	}
	return s
}

func TestPreviewSaysOnlyWhatWasMeasured(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		var v api.Preview
		w.ok(200, "POST", "/corrections/preview", stopLarge, &v)
		if v.LiveStreams != nil || v.Users != nil || v.Requests != nil || v.Coverage.Points != 0 || !slices.Contains(v.Unknown, "live_streams") || !slices.Contains(v.Unknown, "requests") {
			t.Fatalf("%s", jsonText(v))
		}
		begin := time.Date(2026, 3, 1, 10, 0, 0, 0, time.UTC)
		recorded := false
		for i, g := range []*gate{w.gate("gw-1", true), w.gate("gw-2", true)} {
			_, err := g.bus.Subscribe(order.SubjectLive, func(m bus.Msg) {
				if c, err := correction.Parse(m.Data); err != nil || c.Scope.Models[0] != "sim-large" {
					t.Errorf("%s %v", m.Data, err)
				}
				p := order.Preview{Gateway: g.name, Pseudonyms: "one", LiveStreams: int64(i + 2), Users: sketch(1, uint64(i)+2), Orgs: sketch(9)}
				if recorded {
					p.Recorded, p.Requests, p.Refused, p.Reached, p.Already = 100, 10, 10, 12, 3
					if strings.Contains(string(m.Data), `"pin"`) {
						p.Changed = 4
					}
					p.Since, p.Until = begin.Add(time.Duration(i)*time.Hour), begin.Add(5*time.Hour)
					p.Models = []order.Reach{{Name: "sim-large", Requests: 10, Of: 50}}
					p.ByOrg = []order.Reach{{Name: "acme", Requests: 10, Of: 20}}
					p.ByKey = []order.Reach{{Name: "k-7", Org: "acme", Requests: 9, Of: 9}, {Name: fmt.Sprint("k-", i), Org: "acme", Criticality: "high", Requests: 1, Of: 2}}
					p.Known = []order.Known{{Dimension: "countries", Unknown: 63}}
					p.Notes = []string{"a note"}
				}
				data, _ := json.Marshal(p)
				m.Respond(data)
			})
			must(t, err)
			must(t, g.bus.Flush(t.Context()))
		}
		w.ok(200, "POST", "/corrections/preview", stopLarge, &v)
		if *v.LiveStreams != 5 || *v.Users != 3 || *v.Orgs != 1 || *v.Keys != 0 || v.Coverage.Answered != 2 || v.Requests != nil || !slices.Contains(v.Unknown, "requests") || slices.Contains(v.Unknown, "live_streams") {
			t.Fatalf("%s", jsonText(v))
		}
		recorded = true
		// Calls that are pinned to a version that no gateway has are counted as refused, not as
		// changed.
		v = api.Preview{}
		w.ok(200, "POST", "/corrections/preview", `{"kind":"capability","params":{"pin":"v0"},"scope":{"models":["sim-large"]},"reason":"r"}`, &v)
		if *v.Refused != 20+8 || *v.Changed != 0 || len(v.Warnings) == 0 {
			t.Fatalf("%s", jsonText(v))
		}
		v = api.Preview{}
		body := strings.Replace(stopLarge, `"models":["sim-large"]`, `"models":["sim-large"],"countries":["DE"]`, 1)
		w.ok(200, "POST", "/corrections/preview", body, &v)
		if *v.Requests != 20 || *v.Refused != 0 || *v.Substituted != 20 || *v.Reached != 24 || *v.Already != 6 || *v.ShareOfTraffic != 0.1 || len(v.Estimated) != 0 || len(v.Unknown) != 0 {
			t.Errorf("%s", jsonText(v))
		}
		cov := v.Coverage
		if cov.Recorded != 200 || !cov.Since.Equal(begin) || len(cov.Records) != 2 || cov.Records[0].Name != "gw-1" || len(cov.Notes) != 1 {
			t.Errorf("%s", jsonText(cov))
		}
		if len(cov.Dimensions) != 1 || cov.Dimensions[0] != (api.DimensionView{Dimension: "countries", Unknown: 126, Share: 0.63, Rule: "excluded"}) {
			t.Errorf("%s", jsonText(cov.Dimensions))
		}
		if len(v.ByModel) != 1 || v.ByModel[0] != (api.Reach{Name: "sim-large", Requests: 20, Of: 100, Share: 0.2}) {
			t.Errorf("%s", jsonText(v.ByModel))
		}
		// Dependants with a criticality come first, even if others have more calls.
		if d := v.Dependants; len(d) != 3 || d[0] != (api.Dependant{Key: "k-0", Org: "acme", Criticality: "high", Requests: 1, Share: 0.5}) || d[2] != (api.Dependant{Key: "k-7", Org: "acme", Criticality: "unknown", Requests: 18, Share: 1}) {
			t.Errorf("%s", jsonText(d))
		}
		if w.revision() != 0 {
			t.Fatal("applied")
		}
	})
}

// Calls that a fallback answers are counted as such, also for a derivative that is recorded
// under its base model, and except for those that the fallback refuses.
func TestPreviewCountsWhomAFallbackAnswers(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, func(c *core.Config) { c.Models = nil })
		g := w.gate("gw-1", true)
		g.beatNames(order.ModelNames{Name: "big", Fallback: "mid"}, order.ModelNames{Name: "big-med", Base: "big"}, order.ModelNames{Name: "mid"})
		_, err := g.bus.Subscribe(order.SubjectLive, func(m bus.Msg) {
			p := order.Preview{Gateway: "gw-1", Recorded: 100, Requests: 10, Refused: 10, Models: []order.Reach{{Name: "big", Requests: 10, Of: 50}}}
			if strings.Contains(string(m.Data), `"acme"`) {
				p.Refused = 4
			}
			data, _ := json.Marshal(p)
			m.Respond(data)
		})
		must(t, err)
		must(t, g.bus.Flush(t.Context()))
		count := func(model string) int64 {
			t.Helper()
			var v api.Preview
			w.ok(200, "POST", "/corrections/preview", strings.Replace(stopLarge, "sim-large", model, 1), &v)
			if v.Substituted == nil {
				return 0
			}
			if *v.Refused+*v.Substituted != *v.Requests {
				t.Errorf("of %d requests %d are refused and %d answered by another model", *v.Requests, *v.Refused, *v.Substituted)
			}
			return *v.Substituted
		}
		if a, b := count("big"), count("big-med"); a != 10 || b != 10 {
			t.Errorf("%d of big and %d of big-med", a, b)
		}
		w.create(`{"kind":"access","params":{"mode":"block"},"scope":{"models":["mid"],"orgs":["acme"]},"reason":"r"}`)
		if n := count("big"); n != 6 {
			t.Errorf("%d, though 4 are refused there", n)
		}
	})
}

// A correction shows how many calls it has affected on all gateways.
func TestACorrectionShowsItsHits(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w, last := newWorld(t, nil), time.Date(2026, 11, 20, 12, 0, 0, 0, time.UTC)
		w.create(strings.Replace(stopLarge, `"reason"`, `"mode":"shadow","reason"`, 1))
		w.create(stopLarge)
		for i, name := range []string{"gw-1", "gw-2"} {
			g := w.gate(name, true)
			g.beatWith(order.Beat{Protocol: order.Protocol, Gateway: name, Boot: "boot-1", Nonce: "n", Revision: g.state().Revision, Head: g.state().Head,
				Hits: map[string]order.Hits{"c-1": {Calls: int64(i + 3)}, "c-2": {Calls: 10, Users: int64(i), Last: last.Add(time.Duration(i) * time.Minute)}}, Started: last.Add(time.Duration(-i) * time.Hour)})
		}
		if v := w.get("c-1"); v.Counted == nil || *v.Counted != 7 {
			t.Errorf("%s", jsonText(v))
		}
		if v := w.get("c-2"); v.Counted != nil || v.Hits == nil || *v.Hits != (api.Hits{Calls: 20, Users: 1, Last: last.Add(time.Minute), Since: last, Unheard: 2}) {
			t.Errorf("%s", jsonText(v))
		}
	})
}
