// Package draft writes the draft of a postmortem from the facts in the ledger, and combines it with what operators
// have added.
//
// The draft never guesses. Whatever the ledger does not say is marked as unknown or missing, and does not count as
// filled in. The result depends only on the Facts. The package does no I/O.
package draft

import (
	"cmp"
	"slices"
	"time"

	"andon/api"
	"andon/internal/domain/recovery/afteraction"
	"andon/internal/lib/slicesx"
)

// Make returns the postmortem.
func Make(f *Facts) *api.AfterAction {
	v := &api.AfterAction{
		AfterActionRow: f.Row,
		Severity:       f.Severity,
		TLP:            f.TLP,
		Models:         f.Models,
		Truncated:      f.Truncated,
		Findings:       f.Review.Findings,
		Disclosure:     f.Review.Disclosure,
		Impact:         f.describeImpact(),
		Causes:         ListCauses(&f.Review.Findings, f.Hypotheses),
		Served:         f.Served,
		Found:          f.Found,
		Response:       f.describeResponse(),
		Summary:        f.writeSummary(),
		Durations:      f.measureDurations(),
		Exposure:       f.measureExposure(),
		People:         f.describePeople(),
		Restrictions:   f.describeCorrections(),
		Decisions:      f.describeDecisions(),
		Told:           f.describeNotices(),
		Restoration:    f.describeEntries(isRestoration),
		Delays:         f.findDelays(),
		Unanswered:     f.describeUnresolvedNotices(),
		Refused:        f.describeRefusals(),
		Timeline:       f.describeEntries(func(*Entry) bool { return true }),
	}
	if done := f.Review.Completion; done != nil && (v.State == afteraction.Complete || v.State == afteraction.Waived) {
		v.Threats = done.Threats
		v.Drafted = done.Drafted
		v.Plan = done.Plan
		v.Plan.Applied = v.Plan.Applied || isPatchApplied(f.Plan, v.Plan.YAML)
	} else {
		v.Threats = f.listThreats()
		v.Drafted = f.draftCauses()
		v.Plan = f.proposePatch(f.matchThreats(f.Plan)) // The patch adds what the current plan still lacks.
	}
	if f.isComplete() {
		v.Changed, v.ChangedBy = f.listChangesSince(f.Review.Completion.Entry)
		v.HasChanged = len(v.Changed) > 0
	}
	for _, a := range f.Review.Actions {
		if afteraction.IsIdea(&a) {
			v.Ideas = append(v.Ideas, a)
		} else {
			v.Actions = append(v.Actions, a)
		}
	}
	v.Recurs = f.findRecurrences(v)
	f.fillChecklist(v)
	return v
}

// listChangesSince returns the entries that were written after the postmortem was completed, and their authors. The
// draft includes these entries, so it differs from what the operator completed.
func (f *Facts) listChangesSince(completed uint64) (out []api.Sentence, by []string) {
	later := slices.DeleteFunc(slices.Concat(f.Timeline, f.Beside), func(e Entry) bool { return e.Seq <= completed })
	slices.SortFunc(later, func(a, b Entry) int { return cmp.Compare(a.Seq, b.Seq) })
	for i := range later {
		later[i].HappenedAt = time.Time{} // The sentences must show when each entry was written.
		if who := cmp.Or(later[i].By, "Andon"); !slices.Contains(by, who) {
			by = append(by, who)
		}
	}
	out = (&Facts{Timeline: later}).describeEntries(func(*Entry) bool { return true })
	if f.Truncated && f.Last > completed {
		out = append(out, api.Sentence{
			Text:    "The incident has more audit log entries than a postmortem can include. To see them: andon incidents timeline " + f.Row.ID,
			Entries: []uint64{f.Last},
		})
	}
	return out, by
}

// HasChanged reports whether entries about a postmortem were written after it was completed.
func (f *Facts) HasChanged() bool {
	if !f.isComplete() {
		return false
	}
	later, _ := f.listChangesSince(f.Review.Completion.Entry)
	return len(later) > 0
}

// LetThrough returns the contributing causes of an incident: those that an operator has given, or the drafted ones if
// there are none.
func LetThrough(given []string, drafted []api.DraftedCause) []string {
	if len(given) > 0 {
		return given
	}
	return slicesx.Map(drafted, func(c api.DraftedCause) string { return c.Cause })
}

// fillChecklist lists the items of the postmortem, who has filled in each, and which are missing. An empty finding,
// such as that no command was refused, counts as filled in. Decisions and a staged restoration are items only if the
// incident had any.
func (f *Facts) fillChecklist(v *api.AfterAction) {
	addItem := func(name string, fromLedger, fromPerson bool) {
		x := api.AfterActionItem{Name: name, Filled: "no"}
		if fromLedger {
			x.Filled = "ledger"
			v.FromLedger++
		} else if fromPerson {
			x.Filled = "person"
		}
		v.Items = append(v.Items, x)
	}
	require := func(name string, has bool) {
		if !has && v.State != afteraction.Waived {
			v.Missing = append(v.Missing, name)
		}
	}
	addQuestion := func(name string, has bool) {
		addItem(name, false, has)
		require(name, has)
	}
	addItem("summary", len(v.Summary) > 0, false)
	addItem("timeline", len(v.Timeline) > 0, false)
	addItem("threat", f.Plan != nil, false)
	addItem("people", len(v.People) > 0, false)
	addItem("restrictions", true, false)
	if len(v.Decisions) > 0 {
		addItem("decisions", true, false)
	}
	addItem("told", true, false)
	if len(v.Restoration) > 0 {
		addItem("restoration", true, false)
	}
	for _, d := range v.Durations {
		addItem("time_to_"+d.Name, d.Status != unknown && d.Name != toSignal, d.Name == toSignal)
	}
	addItem("exposure", v.Exposure.Status != unknown, false)
	addItem("delays", len(v.Delays) > 0, false)
	addItem("unanswered", true, false)
	addItem("refused", true, false)
	addItem("recurrence", true, false)

	given := &v.Findings
	addQuestion("origins", len(given.Origins) > 0)
	addItem("let_through", len(v.Drafted) > 0 && len(given.LetThrough) == 0, len(given.LetThrough) > 0)
	require("let_through", len(v.Drafted)+len(given.LetThrough) > 0)
	addQuestion("surprised", given.Surprised != "")
	addQuestion("went_well", given.WentWell != "")
	addQuestion("actions", given.NoActions != "" ||
		slices.ContainsFunc(v.Actions, func(a api.CorrectiveAction) bool { return a.Status != afteraction.ActionDropped }))
	addItem("plan", f.Plan != nil && len(v.Plan.Problems) == 0, given.Plan != "")
	require("plan", given.Plan != "" || f.Plan == nil || (v.Plan.YAML == "" || v.Plan.Applied) && len(v.Plan.ByHand) == 0)
	addQuestion("disclosure", v.Disclosure != nil)
}

// maxRecurrences is how many earlier incidents a postmortem shows, newest first.
const maxRecurrences = 20

// findRecurrences returns the earlier incidents that had the same threat, or the same causes on the same model.
func (f *Facts) findRecurrences(v *api.AfterAction) (out []api.Recurrence) {
	through := slices.DeleteFunc(slices.Clone(LetThrough(v.Findings.LetThrough, v.Drafted)), func(c string) bool {
		return c == afteraction.NoCause
	})
	for _, e := range slices.Backward(f.Earlier) {
		model := firstCommon(v.Models, e.Models)
		origin := firstCommon(v.Findings.Origins, e.Origins)
		cause := firstCommon(through, e.LetThrough)
		if threat := firstCommon(v.Threats, e.Threats); threat != "" {
			e.Same = "the same threat, " + threat
		} else if own := PatchName(e.ID); slices.Contains(v.Threats, own) {
			// That threat was not in the plan at the time of the earlier incident.
			e.Same = "a postmortem that proposed the threat " + own + ", which this incident matched"
		} else if model != "" && origin != "" && cause != "" {
			e.Same = "the same causes on " + model + ": " + afteraction.Origins.Says(origin) + ", and " +
				afteraction.LetThrough.Says(cause)
		} else {
			continue
		}
		out = append(out, e.Recurrence)
		if len(out) == maxRecurrences {
			break
		}
	}
	return out
}

// firstCommon returns the first value of a that is also in b, or "" if there is none.
func firstCommon(a, b []string) string {
	return slicesx.Find(a, func(x string) bool { return slices.Contains(b, x) })
}
