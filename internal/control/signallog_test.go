package control

import (
	"fmt"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/control/monitoring/signallog"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/testx/bubble"
	"andon/order"
)

// logWorld has a signal log on disk, and a clock that the test moves.
func logWorld(t *testing.T) *world {
	t.Helper()
	return newWorldAt(t, time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC), nil)
}

func (w *world) signalIDs(query string) (ids []string, after string) {
	w.t.Helper()
	var list api.SignalList
	w.ok(200, "GET", "/signals?"+query, "", &list)
	for _, s := range list.Signals {
		ids = append(ids, s.ID)
	}
	return ids, list.After
}

// TestSignalsOfLedgerAndLogAreOneList pages through both kinds, by the answer's after and by the last id.
func TestSignalsOfLedgerAndLogAreOneList(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := logWorld(t)
		var want []string
		for i := 1; i <= 4; i++ {
			w.ok(201, "POST", "/signals", fmt.Sprintf(`{"type":"report.customer","source":"desk","title":"number %d"}`, i), nil)
			w.clock.advance(time.Second)
			must(t, w.c.signals.Receive(&order.SignalBatch{Gateway: "gw-1", Boot: "b", Number: uint64(i), Signals: []order.GatewaySignal{
				{Type: "filter.matched", Source: "filter:c-1", Count: 2, Org: "acme", Data: map[string]string{"mode": "enforce"}},
				{Type: "traffic.calls", Source: "traffic", Count: 9, Amounts: map[string]int64{"spend": 1500000}}}}))
			w.clock.advance(time.Second)
			want = append([]string{fmt.Sprint("g-", 2*i-1), fmt.Sprint("s-", i)}, want...)
		}
		for _, byLast := range []bool{false, true} {
			var got []string
			for after, more := "", true; more; {
				ids, next := w.signalIDs("limit=3&after=" + url.QueryEscape(after))
				if got, after, more = append(got, ids...), next, next != ""; byLast {
					after = got[len(got)-1]
				}
			}
			if !slices.Equal(got, want) {
				t.Errorf("by the last id %v: %v, want %v", byLast, got, want)
			}
		}
		for query, n := range map[string]int{"type=traffic.calls": 4, "org=acme": 4, "source=desk": 4, "exercise=true": 0, "since=2030-01-01T00:00:05Z": 2} {
			if ids, _ := w.signalIDs(query); len(ids) != n {
				t.Errorf("%s: %v, want %d", query, ids, n)
			}
		}
		var one api.Signal
		if w.ok(200, "GET", "/signals/g-2", "", &one); one.Gateway != "gw-1" || one.Count != 9 || one.Amounts["spend"] != 1.5 {
			t.Errorf("%s", jsonText(one))
		}
		w.ok(404, "GET", "/signals/g-9", "", nil)
	})
}

func TestAMarkedSignalOfTheLogIsHidden(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := logWorld(t)
		must(t, w.c.signals.Append([]signallog.Record{{Type: "report.customer", Source: "secret desk", Via: "op-1", Marking: &incident.Marking{Need: &incident.Need{Operators: []string{"op-1"}}}}}))
		for token, sees := range map[string]bool{w.token: true, w.hire("other", "responder").Token: false} {
			w.token = token
			for _, path := range []string{"/signals", "/signals/sources"} {
				var answer map[string]any
				if w.ok(200, "GET", path, "", &answer); strings.Contains(jsonText(answer), "secret desk") != sees {
					t.Errorf("%s: %s", path, jsonText(answer))
				}
			}
			w.ok(map[bool]int{true: 200, false: 404}[sees], "GET", "/signals/g-1", "", nil)
		}
	})
}

// TestSourcesNameWrongClocks has a sender in another time zone, and a gateway whose clock is two hours ahead.
func TestSourcesNameWrongClocks(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := logWorld(t)
		now := w.clock.Now()
		for i := range 3 {
			late := now.Add(-time.Hour - time.Duration(i)*time.Second).Format(time.RFC3339)
			w.ok(201, "POST", "/signals", fmt.Sprintf(`{"type":"alert.fireing","source":"monitor","title":"t","observed_at":%q}`, late), nil)
		}
		for _, name := range []string{"gw-1", "gw-2"} {
			w.c.fleet.Heartbeat(order.Beat{Protocol: order.Protocol, Gateway: name, Boot: "b"})
		}
		report := func(name string, complete int64, change func(*order.SignalBatch)) {
			b := order.SignalBatch{Gateway: name, Boot: "b", Number: 1, Complete: &complete, Clock: now.UnixMilli()}
			change(&b)
			must(t, w.c.signals.Receive(&b))
		}
		report("gw-1", 2000, func(b *order.SignalBatch) {
			b.Clock, b.Signals = now.Add(2*time.Hour).UnixMilli(), []order.GatewaySignal{{Type: "filter.matched", Source: "filter:c-1", Count: 1, Age: 3000}}
			b.Gaps = []order.SignalGap{{Type: "filter.matched", Cause: order.GapOverload, From: 9000, To: 8000, Lost: 1204}}
		})
		if got := w.c.signals.Complete(); !got.IsZero() {
			t.Errorf("complete up to %s before gw-2 has reported", got)
		}
		report("gw-2", 60_000, func(*order.SignalBatch) {})
		var v api.SignalSources
		w.ok(200, "GET", "/signals/sources", "", &v)
		if g := v.Gateways; len(v.Sources) != 2 || v.Sources[0].Warning != "signals are always 60 min late, so check the sender's time zone" || v.Sources[1].MaxLateMS != 3000 || !v.Complete.Equal(now.Add(-time.Minute)) ||
			g[0].Lost != 1204 || !strings.Contains(g[0].Warning, "2 h 0 min ahead") || g[1].State != "behind" || len(v.Gaps) != 1 {
			t.Errorf("%s", jsonText(v))
		}
		report("gw-2", 60_000, func(b *order.SignalBatch) { b.Final = true })
		if got := w.c.signals.Complete(); !got.Equal(now.Add(-2 * time.Second)) {
			t.Errorf("complete up to %s after gw-2 has stopped", got)
		}
		var types api.SignalTypeList
		w.ok(200, "GET", "/signals/types", "", &types)
		if first, last := types.Types[0], types.Types[len(types.Types)-1]; first.Count != 1 || last.Known != "unknown" || last.Nearest != "alert.firing" || last.Count != 3 {
			t.Errorf("%s", jsonText(types))
		}
	})
}

// TestAClockThatJumpsDeletesNoSignals: a year passes on the wall clock only.
func TestAClockThatJumpsDeletesNoSignals(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := logWorld(t)
		w.ok(201, "POST", "/signals", `{"type":"report.customer","source":"desk","title":"t"}`, nil)
		began := w.clock.Now()
		w.clock.advance(365 * 24 * time.Hour)
		if oldest := w.c.signals.Oldest(); !oldest.Before(began) {
			t.Errorf("signals from before %s are deleted", oldest)
		}
	})
}
