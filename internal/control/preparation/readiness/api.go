package readiness

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	"andon/api"
	"andon/authority"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/state"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/plan"
)

func (c *Service) readinessRoutes() []core.Route {
	return []core.Route{
		core.Handle(ops.GetReadiness, c.getReadiness),
		core.Handle(ops.GetObserved, c.getObserved),
		core.Handle(ops.ListReadinessRules, c.listReadinessRules),
		core.Handle(ops.ListWaivers, c.listWaivers),
		core.HandleBody(ops.WaiveFinding, c.waiveFinding),
		core.HandleBody(ops.WithdrawWaiver, c.withdrawWaiver),
	}
}

// getReadiness checks the current plan against the observed state. Deployment pipelines use
// it as a gate.
func (c *Service) getReadiness(cl *core.Call) (plan.Report, error) {
	var p *plan.Plan
	var version int
	c.View(func(s *state.State) {
		p = s.Plan.Current
		version = s.Plan.Version() // plans are never changed
	})
	if p == nil {
		x := api.NewProblem("no_plan", "There is no active plan to check.")
		x.Hint = "Write a plan and apply it first. To write one for this installation, run: " + words.FirstPlan().Command()
		return plan.Report{}, x
	}
	seen := c.observed(cl.R.Context(), true)
	r := plan.Check(p, seen, seen.At)
	r.Version = strconv.Itoa(version)
	return r, nil
}

// getObserved returns what is needed to check a plan folder.
func (c *Service) getObserved(cl *core.Call) (plan.Observed, error) {
	skipTraffic, err := cl.Flag("skip_traffic", "true")
	if err != nil {
		return plan.Observed{}, err
	}
	return c.observed(cl.R.Context(), !skipTraffic), nil
}

func (c *Service) listReadinessRules(cl *core.Call) (api.ReadinessRuleList, error) {
	return api.ReadinessRuleList{Rules: plan.Rules()}, nil
}

// listWaivers lists waivers, oldest first.
func (c *Service) listWaivers(cl *core.Call) (api.WaiverList, error) {
	q := cl.Query()
	want := q.Get("state")
	limit := q.Number("limit", 100)
	from, err := q.After("w-")
	if err != nil {
		return api.WaiverList{}, err
	}
	list := api.WaiverList{Waivers: []api.Waiver{}}
	c.View(func(s *state.State) {
		now := c.RecordTime(s)
		all := s.Readiness.Waivers
		from = s.Readiness.Numbers.Place(from)
		for i := min(from, len(all)); i < len(all); i++ {
			if want != "" && waiverState(all[i], now) != want {
				continue
			}
			if len(list.Waivers) == limit {
				list.Next = list.Waivers[limit-1].ID
				break
			}
			list.Waivers = append(list.Waivers, waiverView(s, all[i], now))
		}
	})
	return list, nil
}

// waiveFinding waives a finding, with approvals if the rules demand them. Break-glass is not
// possible, since a deployment can wait.
func (c *Service) waiveFinding(cl *core.Call, spec api.NewWaiver) (api.Waiver, error) {
	id := ""
	err := c.Act(cl.R.Context(), cl.Op, func(s *state.State) (core.Wanted, error) {
		id = s.Readiness.NextID()
		return core.Wanted{
			Question: authority.Question{Act: authority.ApplyPlan},
			Do:       "waive",
			Subject:  api.Short(spec.Rule) + " " + api.Short(spec.Subject),
			Says:     fmt.Sprintf("waive %s for %s until %s", api.Short(spec.Rule), api.Short(spec.Subject), spec.Until.UTC().Format("2006-01-02 15:04 UTC")),
			What:     spec,
			Reason:   spec.Reason,
		}, nil
	})
	if err != nil {
		return api.Waiver{}, err
	}
	v, err := c.showWaiver(id)
	if err != nil {
		return api.Waiver{}, err
	}
	v.Warnings = c.WaiverWarnings(cl, &spec)
	cl.W.Header().Set("Location", ops.ListWaivers.Spec.URL()+"/"+id) // No operation returns a single waiver.
	return v, nil
}

// WaiverWarnings warns if the waiver matches no finding, for example because of a typing
// error in its subject. Findings that depend on traffic are not checked.
func (c *Service) WaiverWarnings(cl *core.Call, spec *api.NewWaiver) []api.Warning {
	p := core.Read(c.Core, func(s *state.State) *plan.Plan {
		return s.Plan.Current
	})
	if p == nil {
		return nil
	}
	seen := c.observed(cl.R.Context(), false)
	r := plan.Check(p, seen, seen.At)
	judged := !slices.ContainsFunc(r.NotMade, func(n plan.NotMade) bool { return n.Rule == spec.Rule })
	if !judged || slices.ContainsFunc(r.Findings, func(f plan.Finding) bool { return f.Rule == spec.Rule && f.Subject == spec.Subject }) {
		return nil
	}
	return []api.Warning{{Code: "no_finding", Field: "subject", Detail: "This waiver matches no finding in the active plan. To see each finding's rule and subject, run: andon plan check"}}
}

func (c *Service) showWaiver(id string) (api.Waiver, error) {
	return core.ReadPair(c.Core, func(s *state.State) (api.Waiver, error) {
		w := s.Readiness.Waiver(id)
		if w == nil {
			return api.Waiver{}, api.NewProblem("not_found", "There is no waiver "+strconv.Quote(api.Short(id))+". To list the waivers, run: andon plan waivers --all")
		}
		return waiverView(s, w, c.RecordTime(s)), nil
	})
}

// withdrawWaiver withdraws a waiver, so the finding counts again at once. That is stricter, so
// it needs no approval.
func (c *Service) withdrawWaiver(cl *core.Call, b api.Lift) (api.Waiver, error) {
	if err := api.ReasonGiven(b.Reason); err != nil {
		return api.Waiver{}, err
	}
	id := cl.R.PathValue("id")
	_, err := c.Execute(cl.R.Context(), cl.Op.ID, func(s *state.State, _ time.Time) ([]core.Draft, error) {
		w := s.Readiness.Waiver(id)
		if w == nil {
			return nil, api.NewProblem("not_found", "There is no waiver "+strconv.Quote(api.Short(id))+". To list the waivers, run: andon plan waivers --all")
		}
		if st := waiverState(w, c.RecordTime(s)); st != WaiverActive {
			return nil, api.NewProblem("waiver_over", "Waiver "+w.ID+" is already "+st+", so there is nothing to withdraw.")
		}
		return []core.Draft{{Kind: entry.TypeUnwaived, Body: entry.UnwaivedBody{ID: id, Reason: b.Reason}}}, nil
	})
	if err != nil {
		return api.Waiver{}, err
	}
	v, err := c.showWaiver(id)
	if err != nil {
		return api.Waiver{}, err
	}
	return v, nil
}
