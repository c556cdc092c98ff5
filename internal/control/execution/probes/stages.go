package probes

import (
	"slices"

	"andon/api"
	"andon/internal/control/state"
	"andon/internal/domain/execution/probe"
	"andon/internal/domain/execution/probe/verdict"
)

// Fit says whether probes show that corrections act as their current revisions say: callers whom a stage has
// given back are served, and the others in scope are restricted. It is "no" if a verdict has failed, "yes" if
// all are effective, and else "unknown". Gateways that observe restrict nobody, so they count
// only if a verdict fails there. The caller holds the core's lock.
func (c *Service) Fit(s *state.State, ids ...string) (holds, why string) {
	if c.Cfg.Probes.Every == 0 {
		return "unknown", "test requests are turned off (control.probes.every is 0)"
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	holds = "yes"
	for _, id := range ids {
		r := s.Correction(id)
		v := api.Verified{State: verdict.Unknown, Why: "the correction is not active"}
		if r != nil && r.Status(c.EarliestNow()).Active() {
			points, _ := c.points(s, r, c.known[id])
			points = slices.DeleteFunc(points, func(p api.VerifiedPoint) bool {
				gateway := c.registry.Points[p.Name]
				return !verdict.Failed(p.State) && gateway.Observes
			})
			for i := range points {
				if p := &points[i]; p.State == verdict.Unknown && slices.Contains(ids, p.HiddenBy) {
					p.State = verdict.Effective // the other one restricts that caller, and is probed itself
				}
			}
			v = probe.Whole(append(points, c.surfacesOf(s, r)...))
		}
		switch {
		case verdict.Failed(v.State):
			return "no", id + " is " + verdict.Words(v.State) + ": " + v.Why
		case r != nil && r.Params.Filter.UsesFingerprint(): // No probe has its prompt, so a stage would wait forever.
		case v.State != verdict.Effective && why == "":
			holds, why = "unknown", id+": "+v.Why
		}
	}
	return holds, why
}
