package fleet

import (
	"cmp"
	"errors"
	"slices"
	"strconv"
	"time"

	"andon/internal/control/state"
	"andon/internal/domain/monitoring/outage"
	"andon/internal/domain/monitoring/outcomes"
	"andon/internal/lib/slicesx"
	"andon/internal/wire/fault"
	"andon/internal/wire/openai"
	"andon/internal/wire/sample/plain"
	"andon/order"
)

// This file decides which requests test a model, from what the model's callers have sent and got.

const (
	defaultCheckTimeout = 2 * time.Minute // for a model whose usual latency is unknown
	maxCheckTimeout     = 4 * time.Minute
)

// CheckPlan says how to test a model.
type CheckPlan struct {
	Model   plain.Model
	Routes  [][]plain.Form // Every route must work, in one of its forms.
	Timeout time.Duration  // of each request

	outages []outage.Figures // how the model's open outage began and how it is now
}

// planCheck returns the plan for a check. Its error is a clause that says why no request would show what callers get.
// The caller holds mu.
func (c *Service) planCheck(s *state.State, model *order.ModelNames, check ModelCheck) (CheckPlan, error) {
	plan := CheckPlan{
		Model:   plain.Model{Name: model.Name, SameAs: model.SameAs, Wire: model.Wire, Format: model.Format},
		Timeout: defaultCheckTimeout,
	}
	if patience, isKnown := c.above.Results.FindPatience(model.Name); isKnown {
		plan.Timeout = min(patience, maxCheckTimeout)
	}
	option := ""
	if record := s.Outages[model.Name]; record.IsOpen() && check.IsRecovery {
		plan.outages = []outage.Figures{record.Figures, c.above.Outages.MeasureOutage(record)}
		option = cmp.Or(plan.outages[1].Option, record.Figures.Option)
	}
	if option != "" && !isLimitName(option) && option != "stream" {
		return CheckPlan{}, errors.New("the provider rejects the option " + option + ", which test requests do not copy from callers")
	}
	for _, use := range c.above.Results.ListUsedRoutes(model.Name) {
		used := plain.Form{API: use.API}
		if use.API == openai.Chat {
			used.TokenLimit = use.TokenLimit
			if isLimitName(option) {
				used.TokenLimit = option
			}
		}
		if len(plan.Model.ListForms(used)) == 0 && check.IsRecovery { // Any other route can show that a version exists.
			return CheckPlan{}, errors.New("callers of " + model.Name + " use the route " + use.API + ", for which Andon has no test request")
		}
		// A provider can fail streams and serve whole responses, or the other way around.
		streams := check.IsRecovery && use.IsUsedStreamed()
		if !streams || use.IsUsedUnstreamed() {
			plan.addRoute(plan.Model.ListForms(used))
		}
		if streams {
			used.Streams = true
			plan.addRoute(plan.Model.ListForms(used))
		}
	}
	if len(plan.Routes) == 0 {
		plan.addRoute(guessForms(plan.Model))
	}
	if len(plan.Routes) == 0 {
		return CheckPlan{}, errors.New("the API of " + model.Name + " does not take a plain prompt")
	}
	return plan, nil
}

func isLimitName(option string) bool { return option == plain.OldLimit || option == plain.NewLimit }

// addRoute adds the forms of a route, unless there are none or the plan has them already.
func (p *CheckPlan) addRoute(forms []plain.Form) {
	isSame := func(other []plain.Form) bool { return slices.Equal(forms, other) }
	if len(forms) > 0 && !slices.ContainsFunc(p.Routes, isSame) {
		p.Routes = append(p.Routes, forms)
	}
}

// guessForms returns the forms for a model without known callers. Its name only decides which come first.
func guessForms(model plain.Model) []plain.Form {
	forms := model.GuessForms()
	if outcomes.GuessTask(model.Name) != outcomes.Embed {
		return forms
	}
	embeddings := slicesx.Filter(forms, plain.Form.Embeds)
	return append(embeddings, slices.DeleteFunc(forms, plain.Form.Embeds)...)
}

// IsOutage reports whether the model's outage consists of the same rejection that a test request has got.
func (p *CheckPlan) IsOutage(status int, v plain.Verdict) bool {
	return slices.ContainsFunc(p.outages, func(f outage.Figures) bool {
		switch {
		case f.Cause == order.CauseWithdrawn:
			return v.Fault == fault.NotFound
		case f.Error == "key_refused":
			return v.IsDenied
		case f.Error != strconv.Itoa(status):
			return false
		}
		return f.Option == v.Detail.Option && (f.Code == "" || f.Code == v.Detail.Code)
	})
}
