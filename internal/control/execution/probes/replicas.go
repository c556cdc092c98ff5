package probes

import (
	"fmt"
	"slices"

	"andon/correction"
	"andon/internal/control/platform/registry"
	"andon/internal/domain/effect/shape"
	"andon/internal/domain/execution/probe"
	"andon/internal/domain/execution/probe/verdict"
)

// With thousands of corrections, probes need many minutes to get through all of them at a new pod. Until a correction's
// turn comes, the result of a replica stands in for the pod's own, but only if three things could have refuted it:
//
//   - The pod has confirmed the revision that contains the correction.
//   - A pod with the same release and settings has passed the probes of this very correction, and none has failed them.
//   - The pod's own process has passed the probes of a correction of the same form, and has failed none of that form.

// maxReplicaSets is for how many different sets of replicas a correction keeps a result. Each rollout can add one.
const maxReplicaSets = 8

// replicaResult says whether the pods of one set have passed a correction's probes.
type replicaResult struct {
	set       string
	hasPassed bool
}

// processRecord is what the probes of all corrections have shown about one process of a pod.
type processRecord struct {
	boot, group, set string
	hasPassed        map[shape.Shape]bool // It is false for good after a failure.
}

// nameReplicaSet returns a name that pods share if they have the same release and settings.
func nameReplicaSet(p *registry.Point) string {
	return fmt.Sprintf("%s %s %s %d %v %v %+v", p.Group, p.Version, p.PseudonymKey(), p.Protocol, p.Detectors, p.Unpriced, targetOf(p).Knows)
}

// noteForReplicas records what a result says about a pod's process and about its replicas. The caller holds both locks.
func (c *Service) noteForReplicas(k *standing, cor *correction.Correction, gateway string, res result) {
	p := c.registry.Points[gateway]
	if p == nil || p.Group == "" || p.Boot() != res.boot {
		return
	}
	hasFailed := slices.ContainsFunc(res.rows, func(row probe.Row) bool { return verdict.Failed(row.State) })
	hasPassed := !res.retry && len(res.rows) > 0 && !slices.ContainsFunc(res.rows, func(row probe.Row) bool { return row.State != verdict.Effective })
	if !hasFailed && !hasPassed {
		return
	}
	process := c.findProcess(p)
	if process == nil {
		process = &processRecord{boot: p.Boot(), group: p.Group, set: nameReplicaSet(p), hasPassed: map[shape.Shape]bool{}}
		c.processes[gateway] = process
	}
	f := shape.Find(cor)
	if _, isKnown := process.hasPassed[f]; !isKnown || hasFailed {
		process.hasPassed[f] = hasPassed
	}
	i := slices.IndexFunc(k.replicas, func(r replicaResult) bool { return r.set == process.set })
	if i < 0 {
		k.replicas = append(k.replicas[max(0, len(k.replicas)-maxReplicaSets+1):], replicaResult{process.set, hasPassed})
	} else if hasFailed {
		k.replicas[i].hasPassed = false
	}
}

// findProcess returns the record of a pod's current process and settings, or nil. The caller holds both locks.
func (c *Service) findProcess(p *registry.Point) *processRecord {
	process := c.processes[p.Gateway]
	if process == nil || process.boot != p.Boot() || process.group != p.Group {
		return nil
	}
	return process
}

// isShownByReplica reports whether a replica's result stands in for that of a pod which enforces a correction. k must be
// for the correction's current revision, and may be nil. The caller holds both locks.
func (c *Service) isShownByReplica(k *standing, cor *correction.Correction, p *registry.Point) bool {
	process := c.findProcess(p)
	if k == nil || process == nil || cor.Params.Filter != nil { // Each pod has its own connection to a filter's classifier.
		return false
	}
	return slices.Contains(k.replicas, replicaResult{process.set, true}) && process.hasPassed[shape.Find(cor)]
}
