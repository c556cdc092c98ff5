package control

import (
	"github.com/prometheus/client_golang/prometheus"

	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
)

// observer collects metrics that are read at the time of a scrape.
type observer struct{ c *Control }

var (
	descRevision = prometheus.NewDesc("andon_control_revision", "Revision number of the active policy.", nil, nil)
	descEntries  = prometheus.NewDesc("andon_control_ledger_entries", "Number of entries in the audit log.", nil, nil)
	descActive   = prometheus.NewDesc("andon_control_corrections", "Number of corrections, by state.", []string{"state"}, nil)
	descVerdicts = prometheus.NewDesc("andon_corrections_by_verdict", "Number of active corrections, by verdict: pending, verified, doubtful or failed.", []string{"verdict"}, nil)
	descPoints   = prometheus.NewDesc("andon_control_points", "Number of gateways, by state.", []string{"state"}, nil)
	descLimited  = prometheus.NewDesc("andon_control_points_limited", "Number of gateways that cannot enforce every correction, including those in observe mode.", nil, nil)
	descTerm     = prometheus.NewDesc("andon_control_term", "Number of the leader's term, which increases with each election. It is 0 with SQLite.", nil, nil)
	descStandbys = prometheus.NewDesc("andon_control_standbys", "Number of standby control planes.", nil, nil)
	descWatchers = prometheus.NewDesc("andon_control_watchers", "Number of open event streams.", nil, nil)
	descWritable = prometheus.NewDesc("andon_control_writable", "Whether the control plane can record commands (1) or not (0).", nil, nil)
	descFree     = prometheus.NewDesc("andon_control_disk_free_bytes", "Free space on the disk that stores the audit log.", nil, nil)
	descAlerts   = prometheus.NewDesc("andon_control_alert_endpoints_failing", "Number of alert endpoints that are failing or disabled.", nil, nil)
	descNotices  = prometheus.NewDesc("andon_control_notice_channels_failing", "Number of contact channels with a notice that is waiting for a retry.", nil, nil)
)

// Describe lists the metrics.
func (o observer) Describe(ch chan<- *prometheus.Desc) {
	o.c.signals.Describe(ch)
	for _, d := range []*prometheus.Desc{descRevision, descEntries, descActive, descVerdicts, descPoints, descLimited, descTerm, descStandbys, descWatchers, descWritable, descFree, descAlerts, descNotices} {
		ch <- d
	}
}

// Collect reads the current values.
func (o observer) Collect(ch chan<- prometheus.Metric) {
	c := o.c
	c.signals.Collect(ch)
	gauge := func(d *prometheus.Desc, v float64, labels ...string) {
		ch <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, v, labels...)
	}
	points := map[string]int{registry.PointSynced: 0, registry.PointSent: 0, registry.PointStale: 0, registry.PointRefused: 0}
	early := c.EarliestNow()
	var revision uint64
	var entries uint64
	var corrections map[string]int
	var limited int
	c.View(func(s *state.State) {
		revision = s.Revision
		entries = s.Size
		corrections = map[string]int{"scheduled": 0, "active": 0, "expired": s.Summary.Expired, "lifted": s.Summary.Lifted}
		for _, r := range s.Unended {
			corrections[r.StateAt(early)]++
		}
		now := c.Cfg.Now()
		for _, p := range c.registry.Points {
			points[p.State(now, revision)]++
			if new(c.fleet.Abilities(s, p)).Limited() {
				limited++
			}
		}
	})
	gauge(descRevision, float64(revision))
	gauge(descEntries, float64(entries))
	gauge(descLimited, float64(limited))
	gauge(descTerm, float64(c.Cfg.Term))
	gauge(descStandbys, float64(max(len(c.Cfg.Nodes())-1, 0)))
	gauge(descWatchers, float64(c.Hub.Count()))
	gauge(descAlerts, float64(c.alerts.Failing()))
	gauge(descNotices, float64(c.notices.Failing()))
	storage := c.Storage()
	if storage.Writable {
		gauge(descWritable, 1)
	} else {
		gauge(descWritable, 0)
	}
	if storage.FreeKnown {
		gauge(descFree, float64(storage.Free))
	}
	for s, n := range corrections {
		gauge(descActive, float64(n), s)
	}
	for verdict, n := range c.fleet.CountVerdicts() {
		gauge(descVerdicts, float64(n), string(verdict))
	}
	for s, n := range points {
		gauge(descPoints, float64(n), s)
	}
}
