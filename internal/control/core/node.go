package core

import (
	"github.com/prometheus/client_golang/prometheus"

	"andon/api"
)

// Node is one of the control planes that share a database.
type Node struct {
	Name       string
	Leader     bool
	Address    string // the URL of its API
	Bus        string // the URL of its embedded bus, as gateways dial it; "": it has none
	Version    string
	LedgerSize uint64 // how many entries it has folded

	Actuators map[string]string // of a standby: the digests of their settings, by name; nil: it has not reported them
}

// DescribeCluster lists the control planes. With SQLite, that is only this one.
func (c *Core) DescribeCluster() api.Cluster {
	out := api.Cluster{Term: c.Cfg.Term}
	nodes := c.Cfg.Nodes()
	if c.Cfg.Term == 0 {
		scheme := "http://"
		if c.Cfg.TLS != nil {
			scheme = "https://"
		}
		nodes = []Node{{Name: c.Addr(), Leader: true, Address: scheme + c.Addr(), Version: c.Cfg.Version}}
	} else if len(nodes) < 2 {
		out.Warning = "No standby control plane is running. Start a second control plane with the same store, so that it can take over."
	} else {
		out.Warning = c.WarnOfActuators("")
	}
	for _, n := range nodes {
		role := api.NodeStandby
		if n.Leader {
			role, n.LedgerSize = api.NodeLeader, c.Cfg.Log.Size()
		}
		out.Nodes = append(out.Nodes, api.ClusterNode{Name: n.Name, Role: role, Address: n.Address, Version: n.Version, LedgerSize: n.LedgerSize})
	}
	return out
}

// NewLeaderGauge returns the metric that both a leader and a standby report.
func NewLeaderGauge(leads bool) prometheus.Gauge {
	g := prometheus.NewGauge(prometheus.GaugeOpts{Name: "andon_control_leader", Help: "Whether this control plane is the leader (1) or a standby (0). A standby reports no other metric."})
	if leads {
		g.Set(1)
	}
	return g
}
