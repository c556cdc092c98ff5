package incident

import (
	"cmp"
	"slices"

	"andon/internal/lib/words"
)

// PendingEval is an eval of an incident whose latest run has not passed.
type PendingEval struct {
	ID      string
	Running bool
	Failed  bool
	Exempt  []string // corrections that its next run is already exempt from

	BlockedBy string // a stop at L4 that keeps it from running; "": none
}

// ListRelated returns the step that saves the callers who are related to an incident as a named list.
func ListRelated(in *Incident, list string) NextStep {
	return newStep("list.put", "save the related callers as a list, so that you can block only them",
		words.FindRelated.With("--like", in.ID, "--make-list", list, "--reason", "related to "+in.ID))
}

// SuggestCorrections returns the step that compares the corrections for a subject, narrowest first.
func (f *Facts) SuggestCorrections(in *Incident, about Subject) NextStep {
	scope := about.Conditions()
	if len(scope) == 0 {
		scope = []string{"--all"}
	}
	args := slices.Concat([]string{cmp.Or(f.Threat, "unknown")}, scope, []string{"--incident", in.ID})
	return newStep("correction.preview", "choose the narrowest correction that contains the incident", words.Suggest.With(args...))
}

// findCallers returns the step for an incident of which neither the callers, nor the model, nor the threat are known.
func (f *Facts) findCallers(in *Incident) NextStep {
	n := newStep("request.explain", "find the callers who cause the problem, so that you can restrict only them", words.ListRequests.With("--callers"))
	n.TerminalSays = n.Says + ". Add --incident " + in.ID + " when you do"
	return n
}

// keepsFilter reports whether the next steps leave a correction active, because lifting it would remove a protection.
// That is any filter of a resolved incident, and before that a filter on prompts that takes the place of a fix of the model
// while blocked users return.
func (f *Facts) keepsFilter(in *Incident, c Held) bool {
	if in.Kind != Real || !c.Stands || !c.Filters || c.Since.IsZero() || c.Owner != "" || c.Restoration != "" {
		return false
	}
	if in.Status == StatusResolved {
		return true
	}
	hasBlock := slices.ContainsFunc(f.Corrections, func(other Held) bool { return other.BlocksUsers })
	return in.Status == StatusContained && c.OnPrompts && hasBlock && !f.HasEval
}

// verifyAndRestore returns the step for a contained incident: to test the fix, and then to restore access. lift is
// the step that ends its corrections.
func (f *Facts) verifyAndRestore(in *Incident, lift NextStep) NextStep {
	var active []string
	all := true // restoring the incident would lift exactly these
	for _, c := range f.Corrections {
		if slices.Contains(lift.Lifts, c.ID) && !c.Since.IsZero() {
			active = append(active, c.ID)
		} else if c.Stands && !f.stands(c.With) {
			all = false
		}
	}
	if len(active) == 0 { // they restrict nobody, so they have no stages
		return lift
	}
	n := newStep("restoration.start", "preview how access would be restored in stages", words.Restore.On(in.ID, "--preview"))
	if !all {
		n.Action = words.Restore.On(active[0], slices.Concat(active[1:], []string{"--preview"})...)
	}
	switch eval, restored := f.PendingEval, f.restored(in); {
	case restored != "":
		n.Says, n.Lifts = restored, active
	case slices.ContainsFunc(f.Corrections, func(c Held) bool { return f.keepsFilter(in, c) }):
		n.Says += ", while the filter stays active"
		n.Lifts = active
	case !f.HasEval:
		n = newStep("evaluation.add", "when you have a fix, test it with an eval: a file of prompts that showed the problem", words.CreateEval.On(in.ID, "FILE"))
	case eval == nil:
		n.Lifts = active
	case eval.Running:
		n = newStep("evaluation.read", "eval "+eval.ID+" is still testing the fix", words.ShowEval.On(eval.ID, "--follow"))
	case eval.BlockedBy != "":
		says := "lower stop " + eval.BlockedBy + " to L3, so that eval " + eval.ID + " can run while callers stay stopped"
		n = newStep("correction.level", says, words.LowerForEval(eval.BlockedBy))
		n.Lifts = []string{eval.BlockedBy} // It needs the roles of a lift.
	default:
		n = newStep("evaluation.run", "", words.RunEval.On(eval.ID, "--reason", "test the fix"))
		if slices.ContainsFunc(active, func(id string) bool { return !slices.Contains(eval.Exempt, id) }) {
			n.Exempts = active
		}
		if eval.Failed {
			n.Says = "eval " + eval.ID + " failed, so run it again after you have changed the fix"
		}
	}
	if n.Action.Is(words.Restore) && f.restored(in) == "" && !f.suitStages(active) {
		return lift
	}
	n.Restorable = active
	return n
}

// suitStages reports whether stages are worth suggesting for any of these corrections. Stages select a share of the
// callers, so an agent needs them only if the plan requires them.
func (f *Facts) suitStages(ids []string) bool {
	return slices.ContainsFunc(f.Corrections, func(c Held) bool { return slices.Contains(ids, c.ID) && (!c.OfAgents || c.Staged) })
}
