package quality

import (
	"cmp"

	"andon/api"
	"andon/internal/domain/monitoring/advice"
	"andon/internal/domain/monitoring/change"
	"andon/internal/domain/monitoring/regression"
	"andon/internal/lib/words"
	"andon/order"
)

func viewRate(r regression.Rate) api.MarkCount { return api.MarkCount{Count: r.Events, Of: r.Trials} }

// View returns a problem as its case shows it.
func (p *Problem) View() api.CaseQuality {
	v := api.CaseQuality{Measure: string(p.Measure.Mark), Model: p.Model, Org: p.Caller.Org, Key: p.Caller.Key,
		Before: viewRate(p.Before.Rate), During: viewRate(p.During.Rate), Correction: p.Correction, Since: viewRate(p.AfterCorrection)}
	d, _ := p.Measure.Mark.Find()
	who := order.DescribeSender(order.NameSender(p.Caller.Org, p.Caller.Key))
	v.Says = words.Capital(words.Join(" of ", d.Plural, who)) + " rose from " + v.Before.Describe() + " to " + v.During.Describe() + "."
	if p.IsCorroborated && p.Correction == "" {
		v.Says += " Another organization's responses show this too."
	}
	if p.Correction == "" {
		return v
	}
	v.Result = string(cmp.Or(p.Repair, regression.TooEarly))
	if p.HasEnded {
		v.Says += " Correction " + p.Correction + " has ended, so the problem may return."
		return v
	}
	if v.Since.Of > 0 {
		v.Says += " Since " + p.Correction + ", the rate is " + v.Since.Describe() + "."
	}
	switch p.Repair {
	case regression.Helped:
		v.Says += " The correction has helped."
	case regression.NotHelped:
		v.Says += " The correction has not helped."
	default:
		v.Says += " It is too early to tell whether " + p.Correction + " has helped."
	}
	return v
}

// Assess returns what the advisor needs to know about a problem. fallback is that of its model.
func (p *Problem) Assess(changes *change.Book, fallback string) advice.Rise {
	r := advice.Rise{Mark: string(p.Measure.Mark), Model: p.Model, Org: p.Caller.Org, Key: p.Caller.Key, IsShared: p.IsShared,
		Rates: p.Rise().Describe(), GoodVersion: p.GoodVersion, Deployment: p.Deployment, Fallback: fallback, Correction: p.Correction,
		HasEnded: p.HasEnded, HasHelped: p.Repair == regression.Helped, HasNotHelped: p.Repair == regression.NotHelped}
	r.GoodRate = words.Percent(viewRate(p.Better).Share())
	if t := changes.Find(p.Change); t != nil {
		r.Change = t.ID
		r.CanRollBack = t.ExplainNoRollback() == ""
		r.IsUndone = changes.IsUndoneForAll(t)
		r.IsOwnChange = len(t.Keys) == 1
	}
	return r
}
