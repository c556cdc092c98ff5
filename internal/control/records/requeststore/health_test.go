package requeststore

import (
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
	"andon/internal/domain/controlconfig"
	"andon/internal/domain/record/warehouse"
	"andon/internal/lib/store"
	"andon/ledger"
	"andon/order"
)

func TestHealth_ShowsABacklogAndALostDisk(t *testing.T) {
	t.Parallel()
	began := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	now := began
	k, err := core.New(core.Config{Log: struct{ ledger.Log }{}, State: state.New(), Store: new(store.Memory),
		Now: func() time.Time { return now }, Requests: controlconfig.Requests{Store: "http://clickhouse/andon"}})
	if err != nil {
		t.Fatal(err)
	}
	d := &delivery{Service: New(k, registry.New(k)), lags: map[string]*lag{"gw-1": {caughtUp: now}}}
	d.registry.Add(&registry.Point{Gateway: "gw-1"})
	metrics := prometheus.NewRegistry()
	metrics.MustRegister(d.ListCollectors()...)
	for i, step := range []struct {
		after   time.Duration
		disk    string
		waiting int64
		problem string
		metrics map[string]float64
	}{
		{time.Second, "first", 900, "", map[string]float64{"up": 1, "backlog_records": 900, "lag_seconds": 1}},
		{time.Minute, "first", 500, "a backlog of 500 records", map[string]float64{"up": 1, "backlog_records": 500, "lag_seconds": 61}},
		{time.Minute, "second", 0, "lost its disk", map[string]float64{"up": 1, "recent_losses": 1}},
		{time.Hour, "second", 0, "", map[string]float64{"up": 1}},
	} {
		now = now.Add(step.after)
		batch := &order.RecordBatch{Through: now, Waiting: step.waiting}
		d.putProgress([]warehouse.Progress{d.disks.findDisk("gw-1", step.disk).Advance(batch, now)})
		d.putProgress(d.listInterrupted())
		d.reportHealth(nil)
		faults := d.ListFaults()
		if (len(faults) == 0) != (step.problem == "") || len(faults) > 0 && !strings.Contains(faults[0].Text, step.problem) {
			t.Errorf("Step %d has the problems %v, want %q.", i, faults, step.problem)
		}
		families, _ := metrics.Gather()
		got := map[string]float64{}
		for _, family := range families {
			if value := family.Metric[0].GetGauge().GetValue(); value != 0 {
				got[strings.TrimPrefix(family.GetName(), "andon_control_request_store_")] = value
			}
		}
		if !maps.Equal(got, step.metrics) {
			t.Errorf("Step %d has the metrics %v, want %v.", i, got, step.metrics)
		}
	}
	gaps := d.ListLosses(registry.Period{Since: began})
	if len(gaps) != 1 || gaps[0].Kind != api.GapLostDisk || gaps[0].Until.Sub(gaps[0].Since) != time.Minute {
		t.Errorf("The gaps are %+v.", gaps)
	}
	for _, other := range []registry.Period{{Since: began, Until: began.Add(time.Minute)}, {Since: began.Add(3 * time.Minute)}} {
		if gaps := d.ListLosses(other); len(gaps) > 0 {
			t.Errorf("The period %v has the gaps %+v.", other, gaps)
		}
	}
}
