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
func (r *report) listSourceRows(c *state.Record) []api.VerifiedPoint {
	if c.Kind != correction.Stop {
		return nil
	}
	verified := r.fleet.Probes.Verified(c, "", math.MaxInt)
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
	isReported     bool
	mayHaveProblem bool // false: findProblemsOf would find nothing
	probed         probeResult
}

func (r *report) checkCorrection(from *state.State, position int) {
	row := state.RecallCorrection(&r.correctionMemo, from, r.reader, position, func(c *state.Record) correctionRow {
		if !r.isReported(from, c) {
			return correctionRow{}
		}
		return correctionRow{isReported: true, mayHaveProblem: mayHaveProblem(from, c), probed: readProbeResult(from, c)}
	})
	if row.isReported {
		r.probed = append(r.probed, row.probed)
	}
	if row.mayHaveProblem {
		r.findProblemsOf(from, from.CorrectionAt(position))
	}
}

// mayHaveProblem must hold for each correction for which findProblemsOf can add anything.
func mayHaveProblem(from *state.State, c *state.Record) bool {
	recorded := from.Verdicts.Of(c.ID)
	hasFailed := verdict.Failed(recorded.State) || verdict.Failed(recorded.Was)
	return hasFailed || !c.EndRecorded() || c.LastLift != nil || len(from.Bypasses.OfStop(c.ID)) > 0
}

func (r *report) findProblemsOf(from *state.State, c *state.Record) {
	name := func() string { return words.Capital(draft.NameCorrection(&c.Correction)) }
	recorded := from.Verdicts.Of(c.ID)
	add := func(text string) { r.addProblem(name()+" "+text, c.ID, c.History[0].Entry, recorded.Entry) }
	if lift := c.LastLift; lift != nil && len(lift.Unmet) > 0 {
		r.addProblem(name()+" was lifted on "+formatDay(lift.At)+" although "+draft.CountUnmet(lift.Unmet)+".", c.ID, lift.Entry)
	}
	bypasses := from.Bypasses.OfStop(c.ID)
	for _, found := range bypasses {
		r.bypassCases = append(r.bypassCases, found.Case)
	}
	isActive := c.Status(r.EarliestNow()).Active()
	if isActive && len(from.ListBypasses(c, r.EarliestNow())) > 0 {
		add("was bypassed, and the case about that is still open: " + bypassText)
		return
	}
	if len(bypasses) > 0 {
		add("was bypassed on " + formatDay(bypasses[0].At) + ": " + bypassText + " " + describeBypassEnd(from, bypasses))
	}
	if isActive {
		if text := r.describeWeakness(c); text != "" {
			add(text)
			return
		}
	}
	if failure := slicesx.Find([]string{recorded.State, recorded.Was}, verdict.Failed); failure != "" {
		add("was " + verdict.Words(failure) + " for some time after it was applied on " + formatDay(c.Created()) + ".")
	}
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
func (r *report) describeWeakness(c *state.Record) string {
	assessment := r.fleet.Assess(c)
	isUnknown := func(p api.VerifiedPoint) bool { return p.State == verdict.Unknown }
	switch {
	case assessment.HasFailed():
		return "has failed, because " + words.And(assessment.Summarize()) + "."
	case c.Kind != correction.Stop:
		return ""
	case len(assessment.ListDoubts()) > 0:
		return "is not verified, because " + words.And(assessment.Summarize()) + "."
	case slices.ContainsFunc(r.listSourceRows(c), isUnknown):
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
		rows := r.listSourceRows(c)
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
