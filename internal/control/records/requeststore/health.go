package requeststore

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"andon/api"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/recordgap"
	"andon/internal/domain/record/warehouse"
	"andon/internal/lib/timex"
	"andon/internal/lib/words"
)

const (
	faultAfter   = 3 * time.Second // how long rounds may fail before the status says so; a lost response takes less
	alarmAfter   = time.Minute     // A restart of ClickHouse takes less, and loses nothing.
	backlogAfter = time.Minute     // how long a gateway may be behind before the status says so
	lossShownFor = time.Hour       // in the status; answers name a loss for as long as it concerns them
)

// lag says how far behind a connected gateway is.
type lag struct {
	caughtUp time.Time // when ClickHouse last had all its records, or else when it connected
	err      error     // of the latest fetch
}

// health is what the metrics say about the latest round.
type health struct {
	isUp    bool
	waiting int64         // records at connected gateways
	lag     time.Duration // of the gateway that is furthest behind
	losses  int           // disks with a loss within lossShownFor
}

// reportHealth updates the status and the metrics after a round.
func (d *delivery) reportHealth(err error) {
	if err == nil {
		d.succeeded = time.Now()
		d.hasAlarmed = false
	}
	h := health{isUp: err == nil}
	backlog := d.describeBacklog(&h)
	outage := ""
	if err != nil && time.Since(d.succeeded) >= faultAfter {
		outage = "request records cannot be stored in ClickHouse, so they wait on the gateways' disks: " + err.Error()
		backlog = ""
	}
	if d.SetFault("ClickHouse", outage) {
		d.Log.Warn("cannot store request records in ClickHouse; retrying", "error", err)
	}
	if outage != "" && !d.hasAlarmed && time.Since(d.succeeded) >= alarmAfter {
		d.hasAlarmed = true
		d.Alarm("request records cannot be stored in ClickHouse", "error", err)
	}
	d.SetFault("ClickHouse backlog", backlog)
	d.SetFault("ClickHouse losses", d.describeLosses(&h))
	d.SetFault("ClickHouse dropped records", d.describeDropped(&h))
	d.mu.Lock()
	defer d.mu.Unlock()
	d.health = h
}

// describeBacklog adds the backlog to h, and returns its text for the status if it has lasted.
func (d *delivery) describeBacklog(h *health) string {
	var behind []string
	advice := "If that number does not fall, check the load on ClickHouse and on the control plane"
	for _, gateway := range slices.Sorted(maps.Keys(d.lags)) {
		lag := d.lags[gateway]
		latest := d.disks.findLatest(gateway)
		if latest.Waiting == 0 {
			lag.caughtUp = timex.Later(lag.caughtUp, latest.LastSeen)
		}
		age := d.Cfg.Now().Sub(lag.caughtUp)
		h.waiting += latest.Waiting
		h.lag = max(h.lag, age)
		if age < backlogAfter {
			continue
		}
		behind = append(behind, gateway)
		if lag.err != nil {
			advice = fmt.Sprintf("The latest delivery from %s failed: %v", gateway, lag.err)
		}
	}
	if len(behind) == 0 {
		return ""
	}
	return fmt.Sprintf("ClickHouse has been behind the request records of %s for %s. Gateways last reported a backlog of %s. %s",
		words.AndFew(behind, 3), words.Span(h.lag.Truncate(time.Minute)), words.Plural(h.waiting, "record"), advice)
}

// describeLosses adds the recent losses to h, and returns their text for the status.
func (d *delivery) describeLosses(h *health) string {
	var recent []api.MissingRecord
	since := d.Cfg.Now().Add(-lossShownFor)
	d.View(func(*state.State) {
		for _, disks := range d.disks {
			for i := range disks {
				if timex.Later(disks[i].LastLoss, disks[i].Abandoned).After(since) {
					gaps := d.listGapsOfDisk(&disks[i])
					recent = append(recent, gaps[max(len(gaps)-1, 0):]...)
				}
			}
		}
	})
	h.losses = len(recent)
	if len(recent) == 0 {
		return ""
	}
	gap := slices.MaxFunc(recent, func(a, b api.MissingRecord) int {
		return cmp.Or(a.Until.Compare(b.Until), cmp.Compare(a.Gateway, b.Gateway))
	})
	period := recordgap.DescribePeriod(gap, func(t time.Time) string { return t.Format(time.RFC3339) })
	text := fmt.Sprintf("ClickHouse may lack request records of %s from %s, because %s", gap.Gateway, period, gap.Why)
	if len(recent) > 1 {
		text += ". The last hour had " + words.Plural(int64(len(recent)-1), "more such gap")
	}
	return text
}

// describeDropped adds to h the disks whose records ClickHouse has lost and cannot get again, and returns their text
// for the status.
func (d *delivery) describeDropped(h *health) string {
	if d.Cfg.Now().Sub(d.droppedAt) >= lossShownFor {
		d.dropped = nil
		return ""
	}
	d.View(func(*state.State) {
		d.dropped = slices.DeleteFunc(d.dropped, func(p warehouse.Progress) bool {
			point := d.registry.Points[p.Gateway]
			deliversAgain := point != nil && cmp.Or(point.RecordStore, point.Boot()) == p.Store
			return deliversAgain || d.disks.findDisk(p.Gateway, p.Store).Place == p.Place
		})
	})
	gateways := map[string]bool{}
	for _, p := range d.dropped {
		gateways[p.Gateway] = true
		if d.disks.findDisk(p.Gateway, p.Store).Abandoned.IsZero() { // Otherwise, describeLosses has counted it.
			h.losses++
		}
	}
	if len(gateways) == 0 {
		return ""
	}
	return "ClickHouse has lost request records of " + words.AndFew(slices.Sorted(maps.Keys(gateways)), 3) +
		", because its database was emptied or restored. No gateway has them anymore, so restore a newer backup if you have one"
}

// ListCollectors returns the package's metrics. There are none without ClickHouse.
func (c *Service) ListCollectors() []prometheus.Collector {
	if !c.IsOn() {
		return nil
	}
	newGauge := func(name, help string, read func(health) float64) prometheus.Collector {
		return prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help}, func() float64 {
			c.mu.Lock()
			defer c.mu.Unlock()
			return read(c.health)
		})
	}
	return []prometheus.Collector{
		newGauge("andon_control_request_store_up", "1 if the latest delivery of request records to ClickHouse succeeded, otherwise 0.",
			func(h health) float64 {
				if h.isUp {
					return 1
				}
				return 0
			}),
		newGauge("andon_control_request_store_backlog_records", "Number of request records that connected gateways had left after their latest delivery.",
			func(h health) float64 { return float64(h.waiting) }),
		newGauge("andon_control_request_store_lag_seconds", "Time since ClickHouse had all request records of the connected gateway that is furthest behind.",
			func(h health) float64 { return h.lag.Seconds() }),
		newGauge("andon_control_request_store_recent_losses", "Number of gateways' disks that were found in the last hour to have lost undelivered request records.",
			func(h health) float64 { return float64(h.losses) }),
		prometheus.NewCounterFunc(prometheus.CounterOpts{
			Name: "andon_control_request_store_records_total", Help: "Number of request records delivered to ClickHouse.",
		}, func() float64 { return float64(c.inserted.Load()) }),
	}
}
