package control

import (
	"fmt"
	"maps"
	"math"
	"path/filepath"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/recovery/measure"
	"andon/internal/lib/paged/pagedtest"
	"andon/internal/lib/paged/rowfile"
	"andon/internal/lib/testx/bubble"
	"andon/ledger"
	"andon/playbook"
	"andon/test/bench/years"
)

// checkSummary compares what the folds have counted with a walk through all corrections and incidents.
func checkSummary(s *state.State) error {
	gone, unmeasured, totals := map[string]int{}, map[string]bool{}, measure.Totals{}
	for r := range s.CorrectionsFrom(0) {
		if gone[r.Gone]++; r.LiftRecorded() && r.Measured == nil {
			unmeasured[r.ID] = true
		}
		if r.Restricts(false) && s.Book().IncidentOf(r.ID) == "" {
			totals.Count(s.Measures.Effect(r.ID), s.Measures.Verification(r.ID), r.Verdict, 1)
		}
	}
	metrics := func(t *measure.Totals) api.Metrics {
		m := measure.Compute(&measure.Facts{}, measure.DefaultThresholds, time.Time{}, s.Last)
		t.AddTo(&m)
		return m
	}
	if m := &s.Summary; m.Expired != gone["expired"] || m.Lifted != gone["lifted"] || !maps.Equal(m.Unmeasured, unmeasured) ||
		!reflect.DeepEqual(metrics(&m.Restrictions), metrics(&totals)) {
		return fmt.Errorf("the summary is %+v, but a walk finds %v, %v and %+v", m, gone, unmeasured, totals)
	}
	for i := range s.Book().CountCases() {
		k := s.Book().CaseAt(i)
		if listed := slices.Contains(s.Book().OpenCasePositions(), i); listed != (k.Status == incident.CaseNew || k.Status == incident.CaseTriaged) {
			return fmt.Errorf("case %s is %s; listed as open: %t", k.ID, k.Status, listed)
		}
	}
	unclosed := s.Book().Unclosed()
	for i := range s.Book().CountIncidents() {
		in := s.Book().IncidentAt(i)
		if listed := slices.ContainsFunc(unclosed, func(x *incident.Incident) bool { return x.ID == in.ID }); listed == (in.Status == incident.StatusClosed) {
			return fmt.Errorf("incident %s is %s; listed as not closed: %t", in.ID, in.Status, listed)
		}
	}
	return nil
}

// appendHistory stops the world, and adds timed blocks that have ended. Every second one has a closed incident
// with a signal, a case and a playbook run. The ledger's last entry is 40 days after them.
func (w *world) appendHistory(blocks int) {
	revision := w.revision()
	w.stop()
	var entries []ledger.Entry
	put := func(kind string, body any) {
		w.clock.advance(time.Minute)
		entries = append(entries, ledger.Entry{At: w.clock.Now(), Type: kind, Actor: "op-1", Body: core.Body(body)})
	}
	putEvent := func(e incident.Event) { put(e.Type(), e) }
	for n := 1; n <= blocks; n++ {
		if n == blocks {
			w.clock.advance(40 * 24 * time.Hour)
		}
		c := correction.Correction{ID: fmt.Sprint("c-", n), Kind: correction.Access, Params: correction.Params{Mode: "block"},
			Scope: correction.Scope{Users: []string{fmt.Sprint("u-", n)}}, Reason: "abuse", ExpiresAt: w.clock.Now().Add(3 * time.Minute)}
		put(entry.TypeCreated, entry.CreatedBody{Correction: c})
		put(entry.TypeMeasured, entry.MeasuredBody{Revision: revision + uint64(2*n-1), Corrections: []string{c.ID}, TimeToEffect: new(float64(n*n) * 2.5)})
		put(entry.TypeExpired, entry.ChangedBody{ID: c.ID})
		if id := fmt.Sprint("i-", (n+1)/2); n%2 == 1 {
			signal, triageCase, run := "s"+id[1:], "t"+id[1:], "r"+id[1:]
			putEvent(&incident.SignalReceived{Signal: signal, Case: triageCase, SignalSpec: incident.SignalSpec{Type: "safety.alert", Source: "monitor", Title: "abuse", Severity: incident.Severities[3], Dedup: c.ID}})
			putEvent(&incident.Opened{Incident: id, Title: "abuse", Severity: incident.Severities[3], Corrections: []string{c.ID}, Cases: []string{triageCase}})
			put(playbook.Started, playbook.Opening{ID: run, Incident: id, Playbook: playbook.Playbook{Name: "abuse"}, Gap: &playbook.Gap{Corrections: []string{c.ID}}})
			put(playbook.Aborted, playbook.Event{Run: run, Note: "harmless"})
			putEvent(&incident.On[incident.Closed]{Incident: id, Step: incident.Closed{Reason: incident.CloseFalsePositive, Text: "harmless"}})
		}
	}
	log, err := ledger.OpenSQLite(filepath.Join(w.dir, "ledger.db"), w.noteKey)
	must(w.t, err)
	_, err = log.Append(w.t.Context(), log.Size(), entries...)
	must(w.t, err)
	must(w.t, log.Close())
}

// scrape returns metrics by their names and the values of their labels.
func scrape(t *testing.T, registry *prometheus.Registry) map[string]float64 {
	families, err := registry.Gather()
	must(t, err)
	values := map[string]float64{}
	for _, f := range families {
		for _, m := range f.GetMetric() {
			name, h := f.GetName(), m.GetHistogram()
			for _, l := range m.GetLabel() {
				name += " " + l.GetValue()
			}
			values[name], values[name+" sum"] = m.GetGauge().GetValue()+float64(h.GetSampleCount()), h.GetSampleSum()
			for _, b := range h.GetBucket() {
				values[fmt.Sprint(name, " ", b.GetUpperBound())] = float64(b.GetCumulativeCount())
			}
		}
	}
	return values
}

// Prometheus gets totals that are kept, while the API computes its figures from every record.
func TestMetrics_TotalsMatchTheRecords(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		var registry *prometheus.Registry
		w := newWorld(t, func(c *core.Config) { registry = prometheus.NewRegistry(); c.Registerer = registry })
		w.clock = &clock{now: time.Now()}
		w.appendHistory(30)
		w.start()
		for _, command := range [][2]string{
			{"/corrections", stopLarge},
			{"/corrections/c-31/lift", `{"reason":"fixed"}`},
			{"/incidents/i-1/reopen", `{"reason":"it was abuse after all"}`},
			{"/incidents", `{"title":"more abuse","severity":"SEV-4","corrections":["c-2"]}`},
		} {
			if resp := w.do("POST", apiRoot+command[0], command[1], nil); resp.StatusCode >= 300 {
				t.Fatalf("%s: %s", command[0], resp.Status)
			}
			var m api.Metrics
			w.ok(200, "GET", "/metrics", "", &m)
			got, wrong := scrape(t, registry), m.Real.Wrong
			want := map[string]float64{"restrictions false wrong": float64(wrong.Wrong), "restrictions false not_judged": float64(wrong.All - wrong.Judged)}
			for _, d := range m.Real.Distributions[:6] { // those in seconds
				want["seconds false "+d.Name], want["seconds false "+d.Name+" sum"] = float64(d.Count), d.Sum
				want["samples false over "+d.Name], want["samples false unknown "+d.Name] = float64(d.Over), float64(d.Unknown)
				for _, b := range d.Buckets {
					want[fmt.Sprint("seconds false ", d.Name, " ", b.UpTo)] = float64(b.Count)
				}
			}
			for name, value := range want {
				if is, found := got["andon_response_"+name]; !found || math.Abs(is-value) > 1e-6 {
					t.Errorf("after %s, %s is %v, want %v", command[0], name, is, value)
				}
			}
			if expired, measured := got["andon_control_corrections expired"], want["seconds false effect"]; expired != 30 || measured != 30 {
				t.Errorf("%v corrections have expired and %v were measured, want 30", expired, measured)
			}
		}
	})
}

// A walk through history reads hundreds of rows of the cache here.
func TestHistory_IsReadOnlyOnRequest(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const blocks, fewRows = 500, 40
		w := newWorld(t, nil)
		w.clock = &clock{now: time.Now()}
		w.appendHistory(blocks)
		var rows sync.Map // a set, because a row that does not exist is looked up again each time
		takeRows := func() (keys []any) {
			for key := range rows.Range {
				keys = append(keys, key)
				rows.Delete(key)
			}
			return keys
		}
		registry := prometheus.NewRegistry()
		w.cached = false // The cache of -state-cache would replace this one, which counts reads.
		w.config = func(c *core.Config) {
			options := state.CacheOptions{Path: filepath.Join(w.dir, "history.db"), OnRead: func(key string) { rows.Store(key, true) }}
			s, err := state.Open(t.Context(), c.Log, options)
			must(t, err)
			must(t, s.Save())
			must(t, s.Close())
			s, err = state.Open(t.Context(), c.Log, options)
			must(t, err)
			t.Cleanup(func() { w.stop(); must(t, s.Close()) })
			c.State, c.Registerer = s, registry
		}
		checkRows := func(after string) {
			t.Helper()
			if keys := takeRows(); len(keys) > fewRows {
				t.Errorf("%s read %d rows of history, such as %q", after, len(keys), keys[:fewRows])
			}
		}
		w.start()
		checkRows("the start")
		w.gate("gw-1", true).sync()
		checkRows("a gateway's full state")
		stop := w.create(stopLarge)
		w.create(`{"kind":"access","params":{"mode":"block"},"scope":{"users":["u-1"]},"reason":"abuse","for":"1h"}`)
		checkRows("applying corrections")
		w.makeKey(`{"org":"acme"}`)
		w.open(`{"title":"more abuse"}`)
		w.ok(200, "POST", "/corrections/"+stop.ID+"/lift", `{"reason":"fixed"}`, nil)
		checkRows("other commands")
		w.ok(201, "POST", "/signals", `{"type":"safety.alert","source":"monitor","title":"abuse","severity":"SEV-4"}`, nil)
		checkRows("a signal")
		for _, path := range []string{"/overview", "/corrections?state=active&after=c-1", "/corrections?due=true", "/corrections?order=newest&limit=3",
			fmt.Sprint("/corrections?changed_after=", stop.Revision), "/incidents?open=true", "/points", "/models", "/monitors", "/cases?status=open", "/runs?state=live", "/runs?incident=i-9"} {
			w.ok(200, "GET", path, "", nil)
			checkRows(path)
		}
		w.clock.advance(2 * time.Hour)
		w.eventually(func() bool { return len(w.entriesOf(entry.TypeExpired)) > blocks })
		time.Sleep(2500 * time.Millisecond) // Jobs that find nothing to do leave no sign to wait for.
		checkRows("background work")

		scrape(t, registry) // The first scrape reads each incident once.
		rows.Clear()
		runtime.GC() // so that they would have to be read again
		w.create(stopLarge)
		scrape(t, registry)
		checkRows("a scrape")
		if w.ok(200, "GET", "/corrections?q=nothing", "", nil); len(takeRows()) < blocks/2 {
			t.Error("a search of all corrections read few rows, so this test cannot see a walk")
		}
	})
}

// Finished approval requests, notices, evidence snapshots, restorations and postmortems leave memory.
func TestHistory_FinishedRecordsArePaged(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		measureSnapshot := func(responses int) int {
			log, err := ledger.OpenSQLite(filepath.Join(t.TempDir(), "ledger.db"), w.noteKey)
			must(t, err)
			defer log.Close()
			must(t, years.WriteRecords(t.Context(), log, responses, time.Unix(1.8e9, 0)))
			options := state.CacheOptions{Path: filepath.Join(t.TempDir(), "state.db"), Interval: 7 * 29} // saves in the middle of responses
			cached, err := state.Open(t.Context(), log, options)
			must(t, err)
			plain := state.New()
			must(t, plain.CatchUp(t.Context(), log))
			if diff := pagedtest.Diff(plain, cached); diff != "" {
				t.Errorf("with %d responses, the cache differs from a replay: State%s", responses, diff)
			}
			must(t, cached.Close())
			file, err := rowfile.Open(options.Path)
			must(t, err)
			defer file.Close()
			_, snapshot, err := file.ReadSnapshot()
			must(t, err)
			return len(snapshot)
		}
		const few, many = 3 * 64, 6 * 64 // The newest elements of each list are in the snapshot, up to 64.
		small, large := measureSnapshot(few), measureSnapshot(many)
		if perResponse := (large - small) / (many - few); perResponse > 10 {
			t.Errorf("the snapshot has grown from %d to %d bytes, which is %d for each response", small, large, perResponse)
		}
	})
}

func TestSignals_DataDepthIsLimited(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		for depth, accepted := range map[int]bool{32: true, 33: false, 5000: false} {
			data := strings.Repeat(`{"a":`, depth) + "1" + strings.Repeat("}", depth)
			_, p, _ := w.by(w.token, "POST", "/signals", `{"type":"safety.alert","source":"monitor","title":"nested","severity":"SEV-4","data":`+data+`}`)
			if (p == nil) != accepted || p != nil && p.Field != "data" {
				t.Errorf("depth %d: %v", depth, p)
			}
		}
	})
}
