package incident

import (
	"cmp"
	"slices"

	"andon/internal/lib/words"
)

// The next steps that record what only a person knows: the harm, and the evidence for restoration criteria.

// harmOfThreat has the harm to suspect for the classes of threats that imply one.
var harmOfThreat = map[string]Harm{
	"dangerous_capability": "catastrophic_risk",
	"weights_theft":        "weight_exfiltration",
}

// lacksHarm reports whether a real SEV-1 incident has no record of harm. A harm that was ruled out is a record too.
func (b *Book) lacksHarm(in *Incident) bool {
	hasHarm := func(part *Incident) bool { return len(part.Harm) > 0 }
	return in.Severity == Sev1 && in.Kind == Real && !slices.ContainsFunc(b.family(in), hasHarm)
}

// recordHarm returns the step that records an incident's harm.
func (f *Facts) recordHarm(in *Incident) NextStep {
	implied := harmOfThreat[f.Threat]
	action := words.SetSeverity.On(in.ID).Flag("harm", string(cmp.Or(implied, "HARM"))+":"+FactSuspected)
	n := newStep("incident.severity", "record the harm that you suspect, so that Andon can track the legal deadlines for reporting it", action)
	if implied == "" {
		n.TerminalSays = n.Says + ". If nobody was harmed, HARM is hazard, and --help lists the other kinds"
	}
	return n
}

// meetCriteriaFirst replaces a step that restores access, if an unmet criterion would hold it up.
func (f *Facts) meetCriteriaFirst(n NextStep) NextStep {
	for _, c := range f.Corrections {
		isHeldUp := n.Action.Is(words.Restore) || n.Action.Is(words.Lift) && c.HasBindingCriteria
		if isHeldUp && c.MeetCriterion != nil && slices.Contains(n.Lifts, c.ID) {
			meet := *c.MeetCriterion
			meet.Restorable = n.Restorable
			return meet
		}
	}
	return n
}
