package incident

import (
	"slices"

	"andon/internal/lib/words"
)

// The next steps that follow from an incident's recorded requests.

// findAdvice returns the step that the recorded requests suggest, or that leads to them.
func (f *Facts) findAdvice(in *Incident) (n NextStep, isKnown bool) {
	switch a := f.Advice; {
	case a == nil && f.SharesKey && in.Kind == Real:
		return newStep("incident.read", "see which correction would contain the incident", words.ShowIncident.On(in.ID)), true
	case a == nil:
		return n, false
	case a.Next != nil:
		return f.followAdvice(in), true
	case a.IsPending:
		return newStep("incident.read", "Andon is still counting the incident's requests, so look again in a moment", words.ShowIncident.On(in.ID)), true
	case a.UnusablePrompt != "" && len(in.Subject.Users) == 0:
		says := "Andon cannot pick out the incident's requests, because " + a.UnusablePrompt + ", so search for the callers"
		return newStep("request.explain", says, words.FindRelated.New().Flag("like", in.ID)), true
	case len(a.Reported) > 0 && f.Suspects.BlockArgs() == nil && in.Severity != Sev1:
		return f.showReported(in), true
	}
	return n, false
}

// showReported returns the step for complaints whose cause Andon does not know. The operator chooses how to go on.
func (f *Facts) showReported(in *Incident) NextStep {
	n := newStep("request.explain", "the reported requests share no recent change, so look at them first", words.ListRequests.On(f.Advice.Reported[0]))
	ofModel := f.SuggestCorrections(in, Subject{Models: in.Subject.Models}).Action
	ofCaller := words.FindRelated.New().Flag("like", in.ID)
	n.TerminalSays = "if the model is at fault, compare corrections (" + ofModel.Command() + "). If the prompt is an attack, find its senders (" +
		ofCaller.Command() + "). " + words.Capital(n.Says)
	return n
}

func (f *Facts) followAdvice(in *Incident) NextStep {
	return NextStep{Step: f.Advice.Next.Step(in.ID, in.suggestedReason()), Permission: f.Advice.Next.FindPermission()}
}

// isAdviceUrgent reports whether a further correction comes before everything else.
func (f *Facts) isAdviceUrgent(in *Incident) bool {
	if f.Advice == nil || f.Advice.Next == nil || in.Status == StatusClosed {
		return false
	}
	return f.Advice.IsUrgent || in.FindRelapse() != nil
}

// needsMoreCorrections reports whether it is too early to suggest the status contained. The records cannot show what a
// decision or an actuator has done, so the operator judges those.
func (f *Facts) needsMoreCorrections(b *Book, in *Incident) bool {
	a := f.Advice
	if a == nil || slices.ContainsFunc(f.Actuators, func(h Held) bool { return h.Stands }) {
		return false
	}
	hasDecision := slices.ContainsFunc(b.family(in), func(part *Incident) bool { return part.Decisions > 0 })
	return !hasDecision && (a.Next != nil || a.IsPending || a.IsUncontained)
}

// containRest returns the step for an incident whose corrections are not enough.
func (f *Facts) containRest(in *Incident) NextStep {
	if step, isKnown := f.findAdvice(in); isKnown {
		return step
	}
	n := f.SuggestCorrections(in, Subject{Models: in.Subject.Models})
	n.Says = "the corrections let some of the incident's requests through, so choose one for the rest"
	n.TerminalSays = n.Says + ". If these requests do no harm, mark the incident as contained (" + in.move(StatusContained).Action.Command() + ")"
	return n
}

// linkCorrections returns the step that adds to an incident the corrections that already restrict its requests.
func linkCorrections(in *Incident, ids []string) NextStep {
	says := "correction " + ids[0] + " already restricts the incident's requests, so link it to this incident"
	if len(ids) > 1 {
		says = "corrections " + words.And(ids) + " already restrict the incident's requests, so link them to this incident"
	}
	return newStep("incident.describe", says, words.AddCorrection.On(in.ID).Flag("correction", ids...))
}
