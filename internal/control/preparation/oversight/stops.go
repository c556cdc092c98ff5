package oversight

import (
	"math"
	"slices"
	"sort"
	"strings"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
	"andon/internal/domain/execution/probe/verdict"
	"andon/internal/domain/monitoring/bypass/finding"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/recovery/afteraction/draft"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/timex"
	"andon/internal/lib/words"
)

const bypassText = "the model generated output for requests that did not pass the gateways."

// isReported reports whether a correction restricts real traffic, and whether the report's reader may see it.
func (r *report) isReported(from *state.State, c *state.Record) bool {
	isHidden := func(in *incident.Incident) bool { return !from.Book().Sees(r.reader, in) }
	return c.Restricts(false) && !slices.ContainsFunc(from.RestrictedIncidents(c.ID), isHidden)
}

// listSourceRows returns what usage sources say about a stop. The caller holds mu.
func (r *report) listSourceRows(s *state.State, c *state.Record) []api.VerifiedPoint {
	if c.Kind != correction.Stop {
		return nil
	}
	verified := r.fleet.Probes.Verified(s, c, "", math.MaxInt)
	if verified == nil {
		return nil
	}
	return slicesx.Filter(verified.Points, func(p api.VerifiedPoint) bool { return p.Via == api.ViaSource })
}

// findFailedCorrections adds the corrections that are active or were applied in the period and did not hold, and the
// active stops that are not confirmed. It also keeps their probe results, so that each is read only once. It releases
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
	isSettled  bool // it has ended without a problem, so reports need not load it again
	probed     probeResult
	stopBounds effect.Period // see boundStop
}

func (r *report) checkCorrection(from *state.State, position int) {
	row := state.RecallCorrection(&r.correctionMemo, from, r.reader, position, func(c *state.Record) correctionRow {
		if !r.isReported(from, c) {
			return correctionRow{}
		}
		isSettled := c.EndRecorded() && len(r.listProblemsOf(from, c)) == 0
		return correctionRow{isReported: true, isSettled: isSettled, probed: readProbeResult(from, c), stopBounds: boundStop(c)}
	})
	if !row.isReported {
		return
	}
	r.probed = append(r.probed, row.probed)
	r.checkObservedStop(from, position, row.stopBounds)
	if row.isSettled {
		return
	}
	c := from.CorrectionAt(position)
	for _, p := range r.listProblemsOf(from, c) {
		r.addProblem(p.text, p.record, p.entries...)
	}
	for _, found := range from.Bypasses.OfStop(c.ID) {
		r.bypassCases = append(r.bypassCases, found.Case)
	}
}

// listProblemsOf returns the problems of a correction. A state.Memo keeps whether an ended correction has any, so that
// must not depend on the time or on the report's period.
func (r *report) listProblemsOf(from *state.State, c *state.Record) (problems []problem) {
	add := func(text string, entries ...uint64) {
		name := words.Capital(draft.NameCorrection(&c.Correction))
		problems = append(problems, problem{name + " " + text, c.ID, entries})
	}
	if lift := c.LastLift; lift != nil && len(lift.Unmet) > 0 {
		add("was lifted on "+formatDay(lift.At)+" although "+draft.CountUnmet(lift.Unmet)+".", lift.Entry)
	}
	for _, text := range r.describeFailures(from, c) {
		add(text, c.History[0].Entry, from.Verdicts.Of(c.ID).Entry)
	}
	return problems
}

// describeFailures says in which ways a correction has not held. Each text continues the correction's name.
func (r *report) describeFailures(from *state.State, c *state.Record) (texts []string) {
	isActive := c.Status(r.EarliestNow()).Active()
	if isActive && len(from.ListBypasses(c, r.EarliestNow())) > 0 {
		return []string{"was bypassed, and the case about that is still open: " + bypassText}
	}
	if bypasses := from.Bypasses.OfStop(c.ID); len(bypasses) > 0 {
		texts = append(texts, "was bypassed on "+formatDay(bypasses[0].At)+": "+bypassText+" "+describeBypassEnd(from, bypasses))
	}
	if isActive {
		if text := r.describeWeakness(from, c); text != "" {
			return append(texts, text)
		}
	}
	recorded := from.Verdicts.Of(c.ID)
	if failure := slicesx.Find([]string{recorded.State, recorded.Was}, verdict.Failed); failure != "" {
		texts = append(texts, "was "+verdict.Words(failure)+" for some time after it was applied on "+formatDay(c.Created())+".")
	}
	return texts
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
func (r *report) describeWeakness(s *state.State, c *state.Record) string {
	assessment := r.fleet.Assess(s, c)
	isUnknown := func(p api.VerifiedPoint) bool { return p.State == verdict.Unknown }
	switch {
	case assessment.HasFailed():
		return "has failed, because " + words.And(assessment.Summarize()) + "."
	case c.Kind != correction.Stop:
		return ""
	case len(assessment.ListDoubts()) > 0:
		return "is not verified, because " + words.And(assessment.Summarize()) + "."
	case slices.ContainsFunc(r.listSourceRows(s, c), isUnknown):
		return "is not confirmed by the model's server or provider, so requests that avoid the gateways may still be served."
	}
	return ""
}

// addSourceConfirmations lists what model servers and providers say about the active stops.
func (r *report) addSourceConfirmations(from *state.State) {
	if r.Public {
		return
	}
	s := newSection("Confirmation of stops", "Model servers and providers count their own output, so they can confirm a stop independently of the gateways. "+
		"These are their results for the active stops.", "Stop", "Usage source", "Result")
	for _, c := range from.Unended {
		if c.Kind != correction.Stop || !r.isReported(from, c) || !c.Status(r.EarliestNow()).Active() {
			continue
		}
		name := words.Capital(draft.NameCorrection(&c.Correction)) + " (" + c.ID + ")"
		rows := r.listSourceRows(from, c)
		if len(rows) == 0 {
			s.addRow(name, "None", "Only the gateways were checked")
		}
		for _, row := range rows {
			s.addRow(name, strings.TrimPrefix(row.Name, "source:"), describeSourceRow(row))
		}
	}
	if len(s.Rows) > 0 {
		r.add(s)
	}
}

func describeSourceRow(row api.VerifiedPoint) string {
	switch row.State {
	case verdict.Effective:
		return "Confirmed until " + formatTime(row.Until)
	case verdict.Bypassed:
		return "Bypassed: " + row.Why
	}
	return "Not confirmed: " + row.Why
}
