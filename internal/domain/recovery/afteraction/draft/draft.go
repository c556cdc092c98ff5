// Package draft derives an after-action review from the facts in the ledger, and joins it with what
// operators have added.
//
// What the ledger does not say is marked as unknown or missing, never guessed, and does not count as
// filled. The result depends only on the Facts. The package does no I/O.
package draft

import (
	"cmp"
	"slices"
	"time"

	"andon/api"
	"andon/internal/domain/recovery/afteraction"
	"andon/internal/lib/slicesx"
)

// Make returns the review.
func Make(f *Facts) *api.AfterAction {
	v := &api.AfterAction{AfterActionRow: f.Row, Severity: f.Severity, TLP: f.TLP, Models: f.Models, Truncated: f.Truncated,
		Findings: f.Review.Findings, Disclosure: f.Review.Disclosure,
		Summary: f.summary(), Durations: f.durations(), Exposure: f.exposure(), People: f.people(), Restrictions: f.restrictions(),
		Decisions: f.decisions(), Told: f.told(), Restoration: f.sentences(isRestoration), Delays: f.delays(),
		Unanswered: f.unanswered(), Refused: f.refused(), Timeline: f.sentences(func(*Entry) bool { return true })}
	if done := f.Review.Completion; done != nil && (v.State == afteraction.Complete || v.State == afteraction.Waived) {
		v.Threats, v.Drafted, v.Plan = done.Threats, done.Drafted, done.Plan
		v.Plan.Applied = v.Plan.Applied || applied(f.Plan, v.Plan.YAML)
	} else {
		v.Threats, v.Drafted = f.threats(), f.letThrough()
		v.Plan = f.patch(f.matched(f.Plan)) // what the plan of today still lacks
	}
	if v.State == afteraction.Complete && f.Review.Completion != nil {
		v.Changed, v.ChangedBy = f.changedSince(f.Review.Completion.Entry)
		v.HasChanged = len(v.Changed) > 0
	}
	for _, a := range f.Review.Actions {
		if afteraction.IsIdea(&a) {
			v.Ideas = append(v.Ideas, a)
		} else {
			v.Actions = append(v.Actions, a)
		}
	}
	v.Recurs = f.recurrences(v)
	f.count(v)
	return v
}

// changedSince returns the entries after the one that completed the review, and who wrote them. The review
// is computed from them too, so it is no longer what was completed.
func (f *Facts) changedSince(completed uint64) (out []api.Sentence, by []string) {
	later := slices.DeleteFunc(slices.Concat(f.Timeline, f.Beside), func(e Entry) bool { return e.Seq <= completed })
	slices.SortFunc(later, func(a, b Entry) int { return cmp.Compare(a.Seq, b.Seq) })
	for i := range later {
		later[i].HappenedAt = time.Time{} // when it was written counts here
		if who := cmp.Or(later[i].By, "Andon"); !slices.Contains(by, who) {
			by = append(by, who)
		}
	}
	out = (&Facts{Timeline: later}).sentences(func(*Entry) bool { return true })
	if f.Truncated && f.Last > completed {
		out = append(out, api.Sentence{Text: "The incident has more audit log entries than a postmortem can include. To see them: andon incidents timeline " + f.Row.ID, Entries: []uint64{f.Last}})
	}
	return out, by
}

// HasChanged reports whether entries about a review were written after it was completed.
func (f *Facts) HasChanged() bool {
	if f.Row.State != afteraction.Complete || f.Review.Completion == nil {
		return false
	}
	later, _ := f.changedSince(f.Review.Completion.Entry)
	return len(later) > 0
}

// LetThrough returns the answers to "what let it through?": those of an operator, else the drafted ones.
func LetThrough(given []string, drafted []api.DraftedCause) []string {
	if len(given) > 0 {
		return given
	}
	return slicesx.Map(drafted, func(c api.DraftedCause) string { return c.Cause })
}

// count lists the items. A finding that there is none, such as no refused command, fills its item.
// Decisions and a restoration in stages are items only if there were any.
func (f *Facts) count(v *api.AfterAction) {
	item := func(name string, ledger, person bool) {
		x := api.AfterActionItem{Name: name, Filled: "no"}
		if ledger {
			x.Filled = "ledger"
			v.FromLedger++
		} else if person {
			x.Filled = "person"
		}
		v.Items = append(v.Items, x)
	}
	need := func(name string, has bool) {
		if !has && v.State != afteraction.Waived {
			v.Missing = append(v.Missing, name)
		}
	}
	ask := func(name string, has bool) {
		item(name, false, has)
		need(name, has)
	}
	item("summary", len(v.Summary) > 0, false)
	item("timeline", len(v.Timeline) > 0, false)
	item("threat", f.Plan != nil, false)
	item("people", len(v.People) > 0, false)
	item("restrictions", true, false)
	if len(v.Decisions) > 0 {
		item("decisions", true, false)
	}
	item("told", true, false)
	if len(v.Restoration) > 0 {
		item("restoration", true, false)
	}
	for _, d := range v.Durations {
		item("time_to_"+d.Name, d.Status != unknown && d.Name != toSignal, d.Name == toSignal)
	}
	item("exposure", v.Exposure.Status != unknown, false)
	item("delays", len(v.Delays) > 0, false)
	item("unanswered", true, false)
	item("refused", true, false)
	item("recurrence", true, false)

	given := &v.Findings
	ask("origins", len(given.Origins) > 0)
	item("let_through", len(v.Drafted) > 0 && len(given.LetThrough) == 0, len(given.LetThrough) > 0)
	need("let_through", len(v.Drafted)+len(given.LetThrough) > 0)
	ask("surprised", given.Surprised != "")
	ask("went_well", given.WentWell != "")
	ask("actions", given.NoActions != "" || slices.ContainsFunc(v.Actions, func(a api.CorrectiveAction) bool { return a.Status != afteraction.ActionDropped }))
	item("plan", f.Plan != nil && len(v.Plan.Problems) == 0, given.Plan != "")
	need("plan", given.Plan != "" || f.Plan != nil && (v.Plan.YAML == "" || v.Plan.Applied) && len(v.Plan.ByHand) == 0)
	ask("disclosure", v.Disclosure != nil)
}

// maxRecurrences is how many earlier incidents a review shows, the latest first.
const maxRecurrences = 20

func (f *Facts) recurrences(v *api.AfterAction) (out []api.Recurrence) {
	through := slices.DeleteFunc(slices.Clone(LetThrough(v.Findings.LetThrough, v.Drafted)), func(c string) bool { return c == afteraction.NoCause })
	for _, e := range slices.Backward(f.Earlier) {
		model, origin, cause := shared(v.Models, e.Models), shared(v.Findings.Origins, e.Origins), shared(through, e.LetThrough)
		if threat := shared(v.Threats, e.Threats); threat != "" {
			e.Same = "the same threat, " + threat
		} else if own := PatchName(e.ID); slices.Contains(v.Threats, own) { // it was not in the plan then
			e.Same = "a postmortem that proposed the threat " + own + ", which this incident matched"
		} else if model != "" && origin != "" && cause != "" {
			e.Same = "the same causes on " + model + ": " + afteraction.Origins.Says(origin) + ", and " + afteraction.LetThrough.Says(cause)
		} else {
			continue
		}
		if out = append(out, e.Recurrence); len(out) == maxRecurrences {
			break
		}
	}
	return out
}

// shared returns the first value that both lists have; "" if there is none.
func shared(a, b []string) string {
	return slicesx.Find(a, func(x string) bool { return slices.Contains(b, x) })
}
