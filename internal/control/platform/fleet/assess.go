package fleet

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
	"andon/internal/domain/execution/assessment"
	"andon/internal/domain/execution/probe/verdict"
	"andon/internal/domain/monitoring/problem"
	"andon/internal/lib/timex"
	"andon/internal/lib/words"
	"andon/order"
)

const (
	// confirmWithin is the usual time in which a gateway confirms a change, or reports after a start. Until it has
	// passed, a missing confirmation makes the verdict pending and is no doubt.
	confirmWithin = 10 * time.Second

	// maxDoubtsPerCode keeps the doubts readable when a whole fleet has the same problem.
	maxDoubtsPerCode = 3
)

// Findings collects what is known against one correction. The zero value means that nothing is.
type Findings struct {
	doubts    []api.Doubt
	counts    map[api.DoubtCode]int
	isPending bool
}

// Add adds a doubt. action may be nil.
func (f *Findings) Add(code api.DoubtCode, text string, action *api.Action) {
	if f.counts == nil {
		f.counts = map[api.DoubtCode]int{}
	}
	f.counts[code]++
	if f.counts[code] <= maxDoubtsPerCode {
		f.doubts = append(f.doubts, api.Doubt{Code: code, Text: text, Action: action})
	}
}

// CountIfOmitted counts a doubt and reports true if enough doubts have its code, so that its text is not needed.
func (f *Findings) CountIfOmitted(code api.DoubtCode) bool {
	if f.counts[code] < maxDoubtsPerCode {
		return false
	}
	f.counts[code]++
	return true
}

// Has reports whether a doubt with a code was added.
func (f *Findings) Has(code api.DoubtCode) bool { return f.counts[code] > 0 }

// MarkPending notes that an answer is missing, but not yet overdue.
func (f *Findings) MarkPending() { f.isPending = true }

// conclude returns the verdict that follows from the findings.
func (f *Findings) conclude() *api.Assessment {
	a := &api.Assessment{Verdict: api.VerdictVerified, Doubts: append([]api.Doubt{}, f.doubts...)}
	listed := map[api.DoubtCode]int{}
	for i := range a.Doubts {
		d := &a.Doubts[i]
		listed[d.Code]++
		if omitted := f.counts[d.Code] - maxDoubtsPerCode; listed[d.Code] == maxDoubtsPerCode && omitted > 0 {
			d.Text += fmt.Sprintf(" Andon has left out %s.", words.Plural(int64(omitted), "similar doubt"))
		}
	}
	switch {
	case slices.ContainsFunc(a.Doubts, func(d api.Doubt) bool { return assessment.IsFailure(d.Code) }):
		a.Verdict = api.VerdictFailed
	case len(a.Doubts) > 0:
		a.Verdict = api.VerdictDoubtful
	case f.isPending:
		a.Verdict = api.VerdictPending
	}
	return a
}

// Assess returns a correction's verdict and its doubts. It is the only source of both: whatever tells a person that a
// correction works must call it, and a new reason for doubt belongs here.
//
// For a correction that has ended, Assess returns the last assessment from before the end, or nil if that is not known.
// The result must not be changed. The caller holds mu.
func (c *Service) Assess(s *state.State, r *state.Record) *api.Assessment {
	return c.assessWith(s, r, c.above.Probes.Verified(s, r, "", 0))
}

// AssessFor is Assess for an operator: it conceals what belongs to an incident that the operator may not see.
func (c *Service) AssessFor(s *state.State, op *state.Operator, r *state.Record) *api.Assessment {
	if s.HiddenFrom(op, r.ID) {
		return concealAssessment(c.Assess(s, r))
	}
	return c.Assess(s, r)
}

// assessWith is Assess for a caller that has the result of the probes already.
func (c *Service) assessWith(s *state.State, r *state.Record, probed *api.Verified) *api.Assessment {
	status := r.Status(c.EarliestNow())
	var found Findings
	c.addBypassDoubts(s, &found, r)
	if status.Ended() && found.Has(api.DoubtSourceBypassed) {
		return found.conclude()
	}
	if status.Ended() {
		return c.assessEnded(s, r, probed)
	}
	if probed != nil {
		c.addProbeDoubts(&found, r, probed)
	}
	enforcing := c.addGatewayDoubts(s, &found, r)
	c.addHookDoubts(s, &found, r)
	if status.Scheduled() {
		found.MarkPending()
		return found.conclude()
	}
	if losses := c.above.ListLostCounts(); len(losses) > 0 {
		since := findCountingStart(&r.Correction, s.Correction)
		addCountDoubts(&found, &r.Correction, losses, since, c.EarliestNow())
	}
	c.above.Responses.AddDoubts(s, &found, r, enforcing)
	c.above.UsageSources.AddDoubts(s, &found, r)
	addVersionDoubts(s, &found, r, c.EarliestNow())
	addNewModelDoubts(&found, r, enforcing)
	addMaskedDoubt(s, &found, r, c.registry.ModelNamesLocked().Catalog, c.EarliestNow())
	c.addReachDoubts(s, &found, r)
	c.addJobDoubts(&found, r)
	c.addReviewDoubts(s, &found, r)
	c.addFallbackDoubt(s, &found, r)
	c.addRefusalDoubts(s, &found, r)
	c.above.Probes.AddDoubts(s, &found, r, enforcing)
	result := found.conclude()
	result.Limits = words.Join(" ", c.describeUnaskedHooks(&r.Correction), c.describeEarlierUsage(s, &r.Correction))
	c.above.Probes.KeepAssessment(r, result)
	return result
}

// addProbeDoubts adds what probes have found to be wrong, and the reasons why their success proves nothing.
func (c *Service) addProbeDoubts(found *Findings, r *state.Record, probed *api.Verified) {
	if verdict.Failed(probed.State) && probed.Source == "" {
		text := "Test requests (probes) found this correction " + verdict.Words(probed.State) + ": " + endSentence(probed.Why)
		action := words.Probe.On(r.ID)
		if probed.Next != nil {
			text += " " + endSentence(words.Capital(probed.Next.Says))
			action = probed.Next.Action
		}
		found.Add(api.DoubtProbeFailed, text, action)
	}
	if probed.Warning != "" {
		found.Add(api.DoubtNeverMatched, endSentence(words.Capital(probed.Warning)), nil)
	}
	if mismatch := c.PinMismatch(&r.Correction); mismatch != "" {
		found.Add(api.DoubtPinMismatch, endSentence(words.Capital(mismatch))+" Check the version's name at the provider.", nil)
	}
}

func endSentence(text string) string { return strings.TrimSuffix(text, ".") + "." }

// gapDoubts has the code of the doubt for each cause of a gap.
var gapDoubts = map[effect.GapCause]api.DoubtCode{
	effect.CauseObserving:    api.DoubtObserving,
	effect.CauseEndpoint:     api.DoubtEndpointGap,
	effect.CauseRenamedModel: api.DoubtGatewaySetup,
}

// addGatewayDoubts adds a doubt for each gateway that does not enforce a correction as it is written. It returns the
// other gateways that serve one of the correction's models.
func (c *Service) addGatewayDoubts(s *state.State, found *Findings, r *state.Record) (enforcing []*registry.Point) {
	if len(c.registry.Ordered()) == 0 {
		found.Add(api.DoubtGatewayUnconfirmed, "No gateway is connected, so nothing enforces the correction. Start a gateway.", words.ListGateways.With())
		return nil
	}
	now := c.Cfg.Now()
	if c.mayHaveUnheardPods(r.Revision, now) {
		found.MarkPending()
	}
	isServed := false
	for _, p := range c.registry.Ordered() {
		gateway := c.Abilities(s, p)
		serves := gateway.Serves(&r.Correction)
		isServed = isServed || serves
		isConfirmed := c.checkConfirmation(s, found, p, r, now)
		gap := gateway.FindGap(&r.Correction)
		if gap.Missing != nil {
			found.Add(cmp.Or(gapDoubts[gap.Cause], api.DoubtEndpointGap), gap.Text, words.ListGateways.With())
		} else if isConfirmed && serves {
			enforcing = append(enforcing, p)
		}
	}
	if !isServed {
		found.Add(api.DoubtGatewaySetup, "No gateway serves a model that the correction names. It applies as soon as one does.", words.ListModels.With())
	}
	if older := c.registry.ListOlder(order.Protocol); len(older) > 0 {
		found.Add(api.DoubtOlderGateway, "Andon cannot verify the correction, because "+problem.DescribeOlderGateways(older)+".", words.ListGateways.With())
	}
	return enforcing
}

// checkConfirmation reports whether a gateway has confirmed a correction's last change. If not, it adds the reason to
// the findings.
func (c *Service) checkConfirmation(s *state.State, found *Findings, p *registry.Point, r *state.Record, now time.Time) bool {
	var text string
	switch p.State(now, s.Revision) {
	case registry.PointStale:
		text = "Gateway " + p.Gateway + " is disconnected, and may still serve requests without this correction."
		if p.Revision >= r.Revision {
			text = "Gateway " + p.Gateway + " is disconnected, so Andon cannot tell whether it still enforces this correction."
		}
		text += " Reconnect the gateway, or delete it if it is shut down permanently."
	case registry.PointRefused:
		text = "Gateway " + p.Gateway + " does not follow the policy: " + endSentence(cmp.Or(p.Trouble(now), "it has rejected an update"))
	default:
		why := "it has not received the latest change"
		if p.Revision >= r.Revision {
			why = c.Awaits(s, p, &r.Correction)
		}
		if why == "" {
			return true
		}
		if now.Sub(c.FindLastChange(p, r)) < confirmWithin {
			found.MarkPending()
			return false
		}
		text = "Gateway " + p.Gateway + " has not confirmed the correction: " + endSentence(why)
	}
	found.Add(api.DoubtGatewayUnconfirmed, text, words.ListGateways.With())
	return false
}

// FindLastChange returns the time since which a gateway could have confirmed a correction and been probed for it: the
// latest of the correction's last change, its start, and the starts of the control plane and of the gateway. p may be
// nil. The caller holds mu.
func (c *Service) FindLastChange(p *registry.Point, r *state.Record) time.Time {
	now := c.Cfg.Now()
	changed := r.Changed
	if changed.After(now) { // The ledger's time is ahead after the clock has gone back.
		changed = r.AppliedAt
	}
	last := timex.Later(changed, c.Started)
	if r.StartsAt.Before(now) {
		last = timex.Later(last, r.StartsAt)
	}
	if p != nil && p.Started().Before(now) { // A gateway whose clock is ahead must not keep the verdict pending.
		last = timex.Later(last, p.Started())
	}
	return last
}

// IsApplied reports whether at least one gateway applies some of a correction to real requests. Nobody may be told of
// a restriction otherwise. For a correction that has ended, it reports whether one did when the correction began.
// The caller holds mu.
func (c *Service) IsApplied(s *state.State, r *state.Record) bool {
	if r.EndRecorded() {
		return r.First == nil || len(r.First.Points) == 0 || len(api.Effect{Points: r.First.Points}.ListServing()) < len(r.First.Points)
	}
	var firstRevision uint64 // It stays 0 if the correction was changed before its effect was measured.
	if r.First != nil {
		firstRevision = r.First.Revision
	} else if r.AsApplied() {
		firstRevision = r.Revision
	}
	return slices.ContainsFunc(c.registry.Ordered(), func(p *registry.Point) bool {
		gateway := c.Abilities(s, p)
		hadItBeforeRestart := p.Seen.IsZero() && r.First != nil
		return gateway.Applies(&r.Correction) && (p.Revision >= firstRevision || hadItBeforeRestart)
	})
}

// CountVerdicts returns how many active corrections have each verdict. The caller must not hold mu.
func (c *Service) CountVerdicts() map[api.Verdict]int {
	counts := map[api.Verdict]int{api.VerdictPending: 0, api.VerdictVerified: 0, api.VerdictDoubtful: 0, api.VerdictFailed: 0}
	c.View(func(s *state.State) {
		for _, unended := range c.Unended(s) {
			c.YieldReadLock()
			r := s.Correction(unended.ID)
			if !r.Status(c.EarliestNow()).Active() {
				continue
			}
			if result := c.Assess(s, r); result != nil {
				counts[result.Verdict]++
			}
		}
	})
	return counts
}
