package oversight

import (
	"slices"
	"sort"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
	"andon/internal/domain/execution/assessment"
	"andon/internal/domain/monitoring/bypass/finding"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/recovery/account"
	"andon/internal/domain/recovery/afteraction/draft"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/timex"
	"andon/internal/lib/words"
)

const bypassText = "the model generated output for requests that did not pass the gateways."

// isReported reports whether a correction restricts real traffic, and whether the report's reader may see it.
func (r *report) isReported(from *state.State, c *state.Record) bool {
	isHidden := func(in *incident.Incident) bool { return !from.Book().Sees(r.reader, in) }
	isKeptStop := c.KeptBy != "" && c.With == "" // It is no new restriction, but it can fail.
	return (c.Restricts(false) || isKeptStop) && !slices.ContainsFunc(from.RestrictedIncidents(c.ID), isHidden)
}

// nameCorrection returns the subject of a sentence about a correction, as it was applied.
func nameCorrection(from *state.State, c *state.Record) string {
	return words.Capital(account.NameCorrection(from.WithoutStages(c)))
}

// assess returns a correction's verdict. That of an ended correction comes from the ledger alone, because a state.Memo
// keeps it.
func (r *report) assess(from *state.State, c *state.Record) assessment.History {
	if c.EndRecorded() {
		return assessment.ReadEnded(from.Assessments.Of(c.ID))
	}
	return r.fleet.AssessHistory(from, c)
}

// findFailedCorrections adds the corrections that are active or were applied in the period and did not hold, and the
// active stops that are not confirmed. It also keeps their verdicts, so that each is read only once. It releases
// the lock between corrections, so that no command waits.
func (r *report) findFailedCorrections() {
	var positions []int
	var first, end int
	r.View(func(from *state.State) {
		end = from.CountCorrections()
		first = sort.Search(end, func(i int) bool { return !from.CorrectionAt(i).Created().Before(r.Since) })
		for _, c := range from.Unended {
			if c.Position() < first {
				positions = append(positions, c.Position())
			}
		}
	})
	check := func(position int) {
		r.View(func(from *state.State) { r.checkCorrection(from, position) })
	}
	for _, position := range positions {
		check(position)
	}
	for position := first; position < end; position++ {
		check(position)
	}
}

// correctionRow is what a report needs to know about every correction.
type correctionRow struct {
	isReported bool
	isSettled  bool          // it has ended without a problem, so reports need not load it again
	verdict    verdictRow    // if it is settled
	stopBounds effect.Period // see boundStop
}

func (r *report) checkCorrection(from *state.State, position int) {
	row := state.RecallCorrection(&r.correctionMemo, from, r.reader, position, func(c *state.Record) correctionRow {
		if !r.isReported(from, c) {
			return correctionRow{}
		}
		row := correctionRow{isReported: true, stopBounds: boundStop(c)}
		if c.EndRecorded() {
			assessed := r.assess(from, c)
			row.isSettled = len(r.listProblemsOf(from, c, assessed)) == 0
			row.verdict = newVerdictRow(c, assessed)
		}
		return row
	})
	if !row.isReported {
		return
	}
	r.checkObservedStop(from, position, row.stopBounds)
	if row.isSettled {
		r.verdicts = append(r.verdicts, row.verdict)
		return
	}
	c := from.CorrectionAt(position)
	assessed := r.assess(from, c)
	r.verdicts = append(r.verdicts, newVerdictRow(c, assessed))
	for _, p := range r.listProblemsOf(from, c, assessed) {
		r.addProblem(p.text, p.record, p.entries...)
	}
	for _, found := range from.Bypasses.OfStop(c.ID) {
		r.bypassCases = append(r.bypassCases, found.Case)
		r.bypassedStops = slicesx.AppendUnique(r.bypassedStops, c.ID)
	}
}

// listProblemsOf returns the problems of a correction. A state.Memo keeps whether an ended correction has any, so that
// must not depend on the time or on the report's period.
func (r *report) listProblemsOf(from *state.State, c *state.Record, assessed assessment.History) (problems []problem) {
	add := func(text string, entries ...uint64) {
		problems = append(problems, problem{nameCorrection(from, c) + " " + text, c.ID, entries})
	}
	unmet, isReplaced := core.JudgeLift(from, c)
	switch lift := c.LastLift; {
	case len(unmet) == 0:
	case isReplaced:
		add("was replaced on "+formatDay(lift.At)+" while "+draft.CountUnmet(unmet)+". Its callers stayed restricted by another correction.", lift.Entry)
	default:
		add("was lifted on "+formatDay(lift.At)+" although "+draft.CountUnmet(unmet)+".", lift.Entry)
	}
	applied := c.History[0].Entry
	isActive := c.Status(r.EarliestNow()).Active()
	if bypasses := from.Bypasses.OfStop(c.ID); len(bypasses) > 0 {
		entries := append([]uint64{applied}, slicesx.Map(bypasses, func(b finding.Record) uint64 { return b.Entry })...)
		if isActive && len(from.ListBypasses(c, r.EarliestNow())) > 0 {
			add("was bypassed, and the case about that is still open: "+bypassText, entries...)
			return problems
		}
		add("was bypassed on "+formatDay(bypasses[0].At)+": "+bypassText+" "+describeBypassEnd(from, bypasses), entries...)
	}
	if isActive {
		if text := r.describeWeakness(from, c, assessed); text != "" {
			add(text, applied, newVerdictRow(c, assessed).entry)
			return problems
		}
	}
	for _, failure := range assessed.Recorded.ListFailures() {
		if other := failure.Without(api.DoubtSourceBypassed); other.HasFailed() { // A bypass is reported above.
			add("failed on "+formatDay(failure.From)+", because "+other.Explain()+".", applied, failure.Entry)
			break
		}
	}
	return problems
}

// describeBypassEnd says whether the cases about some bypasses are closed.
func describeBypassEnd(from *state.State, bypasses []finding.Record) string {
	var last time.Time
	for _, found := range bypasses {
		closed := from.FindClosing(found.Bypass)
		if closed.IsZero() {
			return "The case about that is still open."
		}
		last = timex.Later(last, closed)
	}
	return "The case about that was closed on " + formatDay(last) + "."
}

// describeWeakness says why an active correction fails, or why an active stop is not confirmed. It returns "" if
// neither is the case. The caller holds mu.
func (r *report) describeWeakness(s *state.State, c *state.Record, assessed assessment.History) string {
	isUnconfirmed := func(result fleet.SourceResult) bool { return result.ConfirmedUntil.IsZero() }
	switch {
	case assessed.HasFailed():
		return assessed.Describe() + "."
	case c.Kind != correction.Stop:
		return ""
	case len(assessed.Doubts) > 0:
		return assessed.Describe() + "."
	case slices.ContainsFunc(r.fleet.ListSourceResults(s, c), isUnconfirmed):
		return "is not confirmed by the model's server or provider, so requests that avoid the gateways may still be served."
	}
	return ""
}

// addSourceConfirmations lists what model servers and providers say about the active stops, and the bypasses of the
// stops that have ended.
func (r *report) addSourceConfirmations(from *state.State) {
	if r.Public {
		return
	}
	s := newSection("Confirmation of stops", "Model servers and providers count their own output, so they can confirm a stop independently of the gateways. "+
		"These are their results for the active stops, and for ended stops that were bypassed.", "Stop", "Usage source", "Result")
	for _, c := range from.Unended {
		if c.Kind != correction.Stop || !r.isReported(from, c) || !c.Status(r.EarliestNow()).Active() {
			continue
		}
		name := nameCorrection(from, c) + " (" + c.ID + ")"
		results := r.fleet.ListSourceResults(from, c)
		if len(results) == 0 {
			s.addRow(name, "None", "Only the gateways were checked")
		}
		for _, result := range results {
			s.addRow(name, result.Source, describeSourceResult(result))
		}
	}
	for _, id := range r.bypassedStops {
		c := from.Correction(id)
		if !c.Status(r.EarliestNow()).Ended() {
			continue
		}
		for _, found := range from.Bypasses.OfStop(id) {
			s.addCited([]uint64{found.Entry}, nameCorrection(from, c)+" ("+id+", ended)", found.Source, "Bypassed: "+found.Describe())
		}
	}
	if len(s.Rows) > 0 {
		r.add(s)
	}
}

func describeSourceResult(result fleet.SourceResult) string {
	switch {
	case result.IsBypassed:
		return "Bypassed: " + result.Why
	case result.ConfirmedUntil.IsZero():
		return "Not confirmed: " + result.Why
	}
	return "Confirmed until " + formatTime(result.ConfirmedUntil)
}
