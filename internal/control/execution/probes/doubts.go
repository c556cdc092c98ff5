package probes

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
	"andon/internal/domain/execution/probe"
	"andon/internal/domain/execution/probe/verdict"
	"andon/internal/lib/words"
)

// probeWithin is the usual time in which a correction is probed after a change or a restart. Until it has passed, a
// missing result makes the verdict pending and is no doubt.
const probeWithin = 30 * time.Second

// AddDoubts implements fleet.Probes.
func (c *Service) AddDoubts(s *state.State, found *fleet.Findings, r *state.Record, enforcing []*registry.Point) {
	for _, w := range c.preview.ListSetupWarnings(&r.Correction, enforcing) {
		found.Add(api.DoubtGatewaySetup, w.Detail, nil)
	}
	if starred := r.Params.ListStarredTools(); len(starred) > 0 {
		found.Add(api.DoubtNeverMatched, "The entry "+api.Short(starred[0])+" matches no tool, because it comes from a release that did not support prefixes. "+
			"Apply the correction again with the star at the end of the name, and then lift this one.", nil)
	}
	c.preview.AddScriptDoubts(s, found, r, enforcing)
	if c.fleet.AllowsNobody(s, &r.Correction) {
		found.Add(api.DoubtNeverMatched, "This allowlist admits nobody, because no valid API key was issued to anyone on it. Check the names in its scope.", words.ListKeys.With())
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(enforcing) > 0 {
		c.addScopeDoubt(s, found, r)
		c.addToolDoubts(found, r)
		c.addSuspectDoubts(found, r)
		if k := c.known[r.ID]; k != nil {
			c.preview.AddSpellingDoubt(s, found, &r.Correction, k.tools.spellings)
		}
	}
	var current *standing
	var results map[string]result
	if k := c.known[r.ID]; k != nil && k.revision == r.Revision {
		current = k
		results = k.results
	}
	elsewhere := 0
	for _, p := range enforcing {
		res := results[p.Gateway]
		if res.elsewhere && res.boot == p.Boot() {
			elsewhere++
			continue
		}
		if res.boot == p.Boot() || !c.isShownByReplica(current, &r.Correction, p) {
			c.addGatewayDoubt(s, found, r, p, res)
		}
		for _, endpoint := range c.fleet.ListUnprovenEndpoints(s, p, r) {
			found.Add(api.DoubtNotProbed, "Probes cannot reach "+p.Gateway+" "+effect.DescribeChannel(endpoint)+
				", and the correction has not acted on a real request there yet. Send a request in its scope that way.", nil)
		}
	}
	if elsewhere > 0 && elsewhere == len(enforcing) {
		found.Add(api.DoubtGatewaySetup, "No gateway that enforces the correction serves requests in its scope. Check its models, versions and surfaces.", words.ListModels.With())
	}
	for _, surface := range c.surfacesOf(s, r) {
		switch {
		case surface.State != verdict.Unknown:
		case surface.At.IsZero() && c.isProbeAwaited(nil, r):
			found.MarkPending()
		default:
			found.Add(api.DoubtNotProbed, "Andon cannot tell whether the public address of surface "+surface.Name+" leads to a gateway: "+
				strings.TrimSuffix(surface.Why, ".")+". Check the surface's url in the plan.", words.Probe.On(r.ID))
		}
	}
}

// isProbeAwaited reports whether the usual time for a probe at a gateway has not passed yet. p may be nil.
func (c *Service) isProbeAwaited(p *registry.Point, r *state.Record) bool {
	return c.Cfg.Probes.Every > 0 && c.Cfg.Now().Sub(c.fleet.FindLastChange(p, r)) < probeWithin
}

// addGatewayDoubt adds a doubt unless probes or a real request have shown a correction's effect at a gateway. A probe
// that another correction has masked is no reason for doubt, because that correction keeps its callers out.
func (c *Service) addGatewayDoubt(s *state.State, found *fleet.Findings, r *state.Record, p *registry.Point, res result) {
	if r.Params.Filter.UsesFingerprint() { // No probe has its prompt, and nothing is wrong if nobody sends that again.
		if !c.hasMatchedAnywhere(s, r) {
			found.MarkPending()
		}
		return
	}
	isCurrent := res.boot == p.Boot()
	inconclusive := slices.IndexFunc(res.rows, func(row probe.Row) bool { return row.State == verdict.Unknown && row.IsInconclusive })
	if isCurrent && len(res.rows) > 0 && inconclusive < 0 {
		return
	}
	unprobeable := c.probeable(p)
	if unprobeable == nil && (!isCurrent || res.retry) && c.isProbeAwaited(p, r) {
		found.MarkPending()
		return
	}
	if c.fleet.HasActed(p, r) || found.CountIfOmitted(api.DoubtNotProbed) {
		return
	}
	var why string
	switch {
	case unprobeable != nil:
		why = unprobeable.Error()
	case !isCurrent && c.Cfg.Probes.Every == 0:
		why = "automatic probes are turned off (control.probes.every is 0)"
	case !isCurrent:
		why = cmp.Or(c.waitsFor(s, p, r), unprobed(r))
	case inconclusive >= 0:
		why = res.rows[inconclusive].Why
	default:
		why = res.why
	}
	found.Add(api.DoubtNotProbed, "Probes have not shown the correction's effect on "+p.Gateway+": "+strings.TrimSuffix(why, ".")+
		". This doubt also ends when the correction acts on a real request there.", words.Probe.On(r.ID))
}

// hasMatchedAnywhere reports whether a filter has acted on a real request at some gateway, also before a restart.
func (c *Service) hasMatchedAnywhere(s *state.State, r *state.Record) bool {
	hasActed := func(p *registry.Point) bool { return c.fleet.HasActed(p, r) }
	return s.Assessments.Of(r.ID).FindFirstVerified() != nil || slices.ContainsFunc(c.registry.Ordered(), hasActed)
}

// KeepAssessment implements fleet.Probes.
func (c *Service) KeepAssessment(r *state.Record, a *api.Assessment) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.runsInBackground() { // Otherwise nothing would ever forget the correction.
		c.standingOf(r)
	}
	if k := c.known[r.ID]; k != nil {
		k.assessment = a
	}
}

// LastAssessment implements fleet.Probes.
func (c *Service) LastAssessment(r *state.Record) *api.Assessment {
	c.mu.Lock()
	defer c.mu.Unlock()
	if k := c.known[r.ID]; k != nil && k.assessment != nil {
		return k.assessment
	}
	if last := c.ended[r.ID]; last != nil && last.assessment != nil {
		return last.assessment
	}
	return nil
}
