package control

import (
	"encoding/json/v2"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"andon/api"
	"andon/internal/control/state"
	"andon/internal/lib/bus"
	"andon/internal/lib/testx/bubble"
	"andon/order"
)

// recorder adds answers about recorded requests to a gateway of a test.
func (g *gate) recorder(requests func(*order.RequestsAsk) *order.Requests, traffic func(*order.TrafficAsk) *order.Traffic) {
	g.w.t.Helper()
	g.beatWith(order.Beat{Protocol: order.Protocol, Gateway: g.name, Boot: "boot-1", Nonce: "n", Revision: g.revision(), Head: g.state().Head, Knows: &order.Knows{}})
	hear(g, order.SubjectRequests, requests)
	hear(g, order.SubjectTraffic, traffic)
	must(g.w.t, g.bus.Flush(g.w.t.Context()))
}

func hear[Q, A any](g *gate, subject string, answer func(*Q) *A) {
	g.w.t.Helper()
	_, err := g.bus.Subscribe(subject, func(m bus.Msg) {
		q := new(Q)
		if err := json.Unmarshal(m.Data, q); err != nil {
			g.w.t.Error(err)
		}
		if a := answer(q); a != nil {
			data, err := json.Marshal(a)
			if err != nil {
				g.w.t.Error(err)
			}
			m.Respond(data)
		}
	})
	must(g.w.t, err)
}

func noRequests(*order.RequestsAsk) *order.Requests { return nil }
func noTraffic(*order.TrafficAsk) *order.Traffic    { return nil }

// TestRequestsOfAllGateways merges the answers of two gateways, and names those that are missing.
func TestRequestsOfAllGateways(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		w.create(stopLarge)
		at := time.Now().UTC().Truncate(time.Second)
		var asked atomic.Pointer[order.RequestsAsk]
		for i, name := range []string{"gw-1", "gw-2"} {
			var all []order.RecordedRequest // the newest first
			for n := range 60 {
				all = append(all, order.RecordedRequest{ID: name + "-" + string(rune('A'+n)), At: at.Add(-time.Duration(2*n+i) * time.Second), Gateway: "gw-9", Model: "sim-large", Outcome: "refused", Corrections: []string{"c-1"}})
			}
			w.gate(name, true).recorder(func(q *order.RequestsAsk) *order.Requests {
				asked.Store(q)
				list := slices.DeleteFunc(slices.Clone(all), func(r order.RecordedRequest) bool { return !q.After.At.IsZero() && r.Place().Compare(q.After) >= 0 })
				return &order.Requests{Gateway: name, Since: at.Add(-time.Duration(i+1) * time.Hour), Deleted: i == 0, Total: 60, Requests: list[:min(len(list), q.Limit)], Distinct: 3,
					Callers: []order.RequestCaller{{Org: "acme", Key: "k-1", Requests: 50, NotServed: 50, Last: at}, {Org: "globex", Key: "k-" + name, Requests: 10, Last: at}}}
			}, noTraffic)
		}

		var ids []string
		var l api.RequestList
		for next, pages := "", 0; pages == 0 || next != ""; pages++ {
			l = api.RequestList{}
			w.ok(200, "GET", "/requests?limit=50&since="+url.QueryEscape(at.Add(-90*time.Minute).Format(time.RFC3339))+"&after="+url.QueryEscape(next), "", &l)
			for _, r := range l.Requests {
				ids = append(ids, r.ID)
				if r.Gateway != r.ID[:4] {
					t.Errorf("%s is said to be of %s", r.ID, r.Gateway)
				}
			}
			next = l.Next
		}
		if len(ids) != 120 || ids[0] != "gw-1-A" || ids[1] != "gw-2-A" || ids[119] != "gw-2-|" {
			t.Errorf("%d requests: %v", len(ids), ids)
		}
		if l.Total != 120 || !l.Since.Equal(at.Add(-time.Hour)) || l.CallerCount != 3 || l.Callers[0].Requests != 100 || l.Callers[0].Key != "k-1" || len(l.Corrections) != 1 || l.Corrections[0].ID != "c-1" {
			t.Errorf("%s", jsonText(l))
		}
		w.gate("gw-mute", true).recorder(noRequests, noTraffic)
		w.ok(200, "GET", "/requests?since="+url.QueryEscape(at.Add(-90*time.Minute).Format(time.RFC3339)), "", &l)
		w.c.Update(func(*state.State) {
			w.c.registry.Points["gw-mute"].Lease = time.Time{} // it is not waited for again
		})
		var missing []string
		for _, m := range l.Missing {
			missing = append(missing, m.Gateway+": "+m.Why)
		}
		if got := strings.Join(missing, "; "); len(missing) != 2 || !strings.Contains(got, "gw-1: the gateway has deleted its older request records; gw-mute: the gateway did not respond within 2s") {
			t.Error(got)
		}

		w.ok(200, "GET", "/requests?model=sim-large&org=acme&who=alice&outcome=not_served&correction=c-1&order=oldest&limit=1", "", &l)
		if q := asked.Load(); q.Model != "sim-large" || q.Org != "acme" || q.Who != "alice" || q.Correction != "c-1" || !q.Oldest || q.Limit != 2 || strings.Join(q.Outcomes, " ") != "refused cut failed" || !q.Since.IsZero() {
			t.Errorf("%+v", q)
		}
		for _, query := range []string{"outcome=gone", "since=yesterday", "after=x", "limit=501", "order=up", "user=alice"} {
			w.bad(400, "invalid_query", "GET", "/requests?"+query, "")
		}
	})
}

func TestTrafficOfAllGateways(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		var asked atomic.Int64
		since := make(chan time.Time, 100)
		for i, name := range []string{"gw-1", "gw-2"} {
			w.gate(name, true).recorder(noRequests, func(q *order.TrafficAsk) *order.Traffic {
				asked.Add(1)
				since <- q.Since
				large, small := order.ModelTraffic{Model: "sim-large"}, order.ModelTraffic{Model: "sim-small", Cut: []int64{1}} // a list of another length is ignored
				large.Add("served", q.Slots, 0, 10)
				large.Add("refused", q.Slots, q.Slots-1, int64(i))
				small.Add("failed", q.Slots, 1, 1)
				return &order.Traffic{Gateway: name, Since: q.Since.Add(time.Duration(i) * time.Minute), Deleted: true, Models: []order.ModelTraffic{small, large}}
			})
		}
		var v api.Traffic
		w.ok(200, "GET", "/traffic", "", &v)
		if v.Slot != 10 || v.Slots() != 361 || len(v.Models) != 2 || v.Models[0].Model != "sim-large" || v.Models[0].Served[0] != 20 || v.Models[0].Refused[360] != 1 || v.Models[0].Sum() != 21 || v.Models[1].Sum("failed") != 2 || v.Models[1].Cut != nil {
			t.Errorf("%s", jsonText(v))
		}
		if len(v.Missing) != 1 || v.Missing[0].Gateway != "gw-2" || !v.Missing[0].Until.Equal(v.Since.Add(time.Minute)) {
			t.Errorf("missing: %+v", v.Missing)
		}
		if at := <-since; !at.Equal(v.Since) {
			t.Errorf("asked since %s, answered since %s", at, v.Since)
		}
		now := time.Now()
		for query, slot := range map[string]int{
			"since=" + now.Add(-5*time.Hour).UTC().Format(time.RFC3339): 60, "since=" + now.Add(-20*time.Hour).UTC().Format(time.RFC3339): 300,
			"since=" + now.Add(-24*time.Hour).UTC().Format(time.RFC3339) + "&slot=60": 60, "since=2020-01-01T00:00:00Z": 3600,
		} {
			w.ok(200, "GET", "/traffic?"+query, "", &v)
			if v.Slot != slot || v.Slots() > order.MaxTrafficSlots || v.Until.Before(now) {
				t.Errorf("%s: %d slots of %d s until %s", query, v.Slots(), v.Slot, v.Until)
			}
		}
		before := asked.Load()
		for range 5 {
			w.ok(200, "GET", "/traffic?model=sim-large", "", &v)
		}
		if n := asked.Load() - before; n > 4 { // two gateways, and a new slot may have begun
			t.Errorf("five equal questions were asked %d times", n)
		}
		for _, query := range []string{"since=2999-01-01T00:00:00Z", "since=2020-01-01T00:00:00Z&slot=60", "slot=15", "slot=7200", "since=now"} {
			w.bad(400, "invalid_query", "GET", "/traffic?"+query, "")
		}
	})
}
