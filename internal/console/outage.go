package console

import (
	"andon/api"
	"andon/internal/domain/monitoring/triage"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/internal/ops/kinds"
)

// outageView is an outage with the links that the reader may use.
type outageView struct {
	*api.Outage
	Next    *nextStep // nil if there is none
	Options []nextStep
}

// ViewOutage returns what the templates "outage" and "outage-options" take.
func (p *page) ViewOutage(o *api.Outage) outageView {
	view := outageView{Outage: o}
	if o.Step != nil {
		view.Next = new(p.linkOutageStep(*o.Step))
		if o.Case != "" && o.Step.Action.Is(words.CloseCase) {
			view.Next.Path = kinds.TriageCase.Link(o.Case)
		}
	}
	for _, hint := range o.Hints {
		option := p.linkOutageStep(hint)
		if hint.Action == nil || option.Path != "" {
			view.Options = append(view.Options, option)
		}
	}
	return view
}

func (p *page) linkOutageStep(step api.Step) nextStep {
	next := nextStep{Says: step.Says}
	switch {
	case step.Action == nil:
	case correctionVerbs[step.Action.Verb] != "" && !mayUse(p.Me, ops.CreateCorrection.Spec):
	case step.Action.Is(words.Restore) && !mayUse(p.Me, ops.StartRestoration.Spec):
	case step.Action.Is(words.Lift) && !mayUse(p.Me, ops.LiftCorrection.Spec):
	default:
		next.Button = triage.LabelAction(step.Action)
		next.Path = linkToAction(step.Action)
	}
	return next
}

// Tone returns the banner's class.
func (o outageView) Tone() string {
	switch o.State {
	case api.OutageFailing:
		return "bad"
	case api.OutageFailedOver:
		return "warn"
	case api.OutageRecovered, api.OutageBack:
		return "ok"
	}
	return ""
}
