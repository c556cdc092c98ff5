package control

import (
	"context"

	"github.com/prometheus/client_golang/prometheus/promhttp"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/ops"
)

// statusRoutes describe the control plane itself.
func (c *Control) statusRoutes() []core.Route {
	return []core.Route{
		core.Handle(ops.GetCluster, c.getCluster),
		core.Handle(ops.GetHealth, c.getHealth),
		core.HandleRaw(ops.GetMetrics.Spec, c.getMetrics),
		core.HandleRaw(ops.GetOpenAPI.Spec, c.getOpenAPI),
	}
}

func (c *Control) getCluster(cl *core.Call) (api.Cluster, error) {
	cluster := c.DescribeCluster()
	c.AnnounceNodes(cl.R.Context()) // Whoever sees a standby listed may stop the leader.
	return cluster, nil
}

// AnnounceNodes makes sure that the connected gateways know where all control planes are.
func (c *Control) AnnounceNodes(ctx context.Context) { c.fleet.AnnounceNodes(ctx) }

// getHealth reports whether the control plane accepts commands. It does not check the
// gateways.
func (c *Control) getHealth(*core.Call) (api.Health, error) {
	revision := c.RevisionNow()
	if obstacle := c.FindObstacle(); obstacle != "" {
		return api.Health{}, api.NewProblem("unavailable", obstacle)
	}
	return api.Health{Status: "ok", Revision: revision}, nil
}

// FindObstacle returns why a stop would fail now, or "" if nothing is known to prevent it. Anyone may read the text.
func (c *Control) FindObstacle() string {
	if storage := c.Storage(); !storage.Writable {
		return storage.Problem
	}
	if !c.trust.Signs() {
		return "The policy signing key is unavailable, so the control plane accepts no corrections. Gateways keep their last policy, and emergency orders still work."
	}
	return ""
}

func (c *Control) getMetrics(cl *core.Call) error {
	promhttp.HandlerFor(c.Metrics.Registry, promhttp.HandlerOpts{}).ServeHTTP(cl.W, cl.R)
	return nil
}

func (c *Control) getOpenAPI(cl *core.Call) error {
	cl.W.Header().Set("Cache-Control", "max-age=300")
	cl.W.Header().Set("Content-Type", "application/json")
	cl.W.Write(c.described()) // An error means that the client has disconnected.
	return nil
}
