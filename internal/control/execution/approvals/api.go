package approvals

import (
	"net/http"
	"slices"
	"strconv"

	"andon/api"
	"andon/authority"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/execution/correct"
	"andon/internal/control/execution/preview"
	"andon/internal/control/monitoring/casework"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/state"
	"andon/internal/domain/recovery/evaluation"
	"andon/internal/ops"
)

func (c *Service) approvalRoutes() []core.Route {
	return []core.Route{
		core.Handle(ops.GetAuthority, c.getAuthority),
		core.HandleBody(ops.AskAuthority, c.askAuthority),
		core.Handle(ops.ListApprovals, c.listApprovals),
		core.Handle(ops.GetApproval, c.getApproval),
		core.HandleBody(ops.GiveApproval, c.giveApproval),
		core.HandleBody(ops.DeclineApproval, c.declineApproval),
		core.HandleBody(ops.WithdrawApproval, c.withdrawApproval),
	}
}

// actView returns a request for approval as the API shows it to an operator; to may be nil.
func actView(s *state.State, p *state.PendingAct, to *state.Operator) api.PendingAct {
	v := api.PendingAct{ID: p.ID, Act: p.Act, Do: p.Do, Subject: p.Subject, Subjects: p.Subjects, Says: p.Says, Reason: p.Reason, AskedBy: p.By, AskedAt: p.At, Until: p.Until,
		State: p.State, Overdue: p.Overdue, EndedAt: p.Ended, Why: p.Why, Takes: p.Takes, Evidence: p.Evidence, Answers: []api.Answer{}, CanAnswer: []string{}, Revision: p.Revision, Corrections: p.Corrections}
	for _, id := range casework.IncidentsOf(s, p) {
		v.Exercise = v.Exercise || s.InExercise(id)
		if to == nil || fleet.Knows(s, to, id) {
			v.Incidents = append(v.Incidents, id)
		}
	}
	if s.Evaluations.Get(p.Subject) != nil || s.Restorations.Get(p.Subject) != nil { // both loosen corrections that are enforced
		v.Exercise = false
	}
	v.Exercise = v.Exercise && !slices.ContainsFunc(p.SubjectIDs(), func(id string) bool { // one real correction makes it real
		return s.Correction(id) != nil && !s.InExercise(s.Book().IncidentOf(id))
	})
	v.Takes = core.TakesNow(s, p)
	asks, kin := p.Consent(v.Takes), s.RelationshipsInAct(p)
	for _, a := range p.Answers {
		a.Counts, a.Note = asks.WhyNot(s.Operators[a.By].Person()) == "", kin[a.By]
		v.Answers = append(v.Answers, a)
		if a.Counts && a.Yes {
			v.Counted++
		}
	}
	if s.HiddenFrom(to, p.SubjectIDs()...) {
		concealTexts(s, p, &v)
	}
	if p.State != state.ActOpen {
		return v
	}
	act := casework.ApprovalOf(s, p)
	operators, whyNot := s.Eligible(act)
	v.CanAnswer, v.ToEnrol = operators.Names()
	v.Excluded = casework.FindExcludedApprovers(s, to, p)
	if to != nil {
		if why := whyNot(to); why != "" {
			v.YourWord = "You cannot approve or decline this request, because " + whyNotYou(act, why) + "."
		}
	}
	return v
}

func (c *Service) listApprovals(cl *core.Call) (api.ApprovalList, error) {
	want := cl.Query().Get("state")
	out := api.ApprovalList{Approvals: []api.PendingAct{}}
	c.View(func(s *state.State) {
		for p := range s.ApprovalsBackward(want) {
			if casework.SeesAct(s, cl.Op, p) {
				out.Approvals = append(out.Approvals, actView(s, p, cl.Op))
			}
			if len(out.Approvals) == maxShown {
				break
			}
		}
	})
	return out, nil
}

func (c *Service) showAct(id string, to *state.Operator) (api.PendingAct, error) {
	return core.UpdatePair(c.Core, func(s *state.State) (api.PendingAct, error) { // computing the effect may complete its measurement
		p := s.Approval(id)
		if p == nil || !casework.SeesAct(s, to, p) {
			return api.PendingAct{}, noAct(id)
		}
		v := actView(s, p, to)
		c.outcome(s, p, &v)
		return v, nil
	})
}

func (c *Service) getApproval(cl *core.Call) (api.PendingAct, error) {
	return c.Show(cl, cl.R.PathValue("id"))
}

// showAnswered returns an approval request that the caller has just approved, declined or withdrawn.
func (c *Service) showAnswered(cl *core.Call, id string) (api.PendingAct, error) {
	c.namedlist.ClearStore() // The request may have been the last use of a list's content.
	v, err := c.showAct(id, cl.Op)
	if err != nil {
		return api.PendingAct{}, err
	}
	if c.AddBundle(cl.R.Context(), &v) != nil {
		v.Bundle = nil // The answer is saved, so an unreadable bundle must not make it look refused.
	}
	c.addResults(cl.R.Context(), cl.Op, &v)
	c.concealEffects(cl.Op, &v)
	if len(v.Corrections) == 1 {
		cl.SetLocation(ops.GetCorrection.Spec, v.Corrections[0])
	}
	return v, nil
}

func (c *Service) giveApproval(cl *core.Call, b api.Approve) (api.PendingAct, error) {
	id := cl.R.PathValue("id")
	checkReason := api.ReasonFits
	var loosened []string
	c.View(func(s *state.State) {
		p := s.Approval(id)
		if p != nil && (&api.PendingAct{Act: p.Act, Do: p.Do}).Final() {
			checkReason = api.ReasonGiven
		}
		loosened = loosens(p)
	})
	c.fleet.Probes().Before(cl.R.Context(), loosened...)
	if err := checkReason(b.Reason); err != nil {
		return api.PendingAct{}, err
	}
	if err := c.approve(cl.R.Context(), cl.Op, id, b.Reason); err != nil {
		return api.PendingAct{}, err
	}
	return c.showAnswered(cl, id)
}

// loosens returns the corrections that an open request for approval would loosen. p may be nil.
func loosens(p *state.PendingAct) []string {
	if p == nil || p.State != state.ActOpen || p.Act != authority.Loosen {
		return nil
	}
	return p.SubjectIDs()
}

func (c *Service) declineApproval(cl *core.Call, b api.Lift) (api.PendingAct, error) {
	if err := api.ReasonGiven(b.Reason); err != nil {
		return api.PendingAct{}, err
	}
	id := cl.R.PathValue("id")
	if err := c.decline(cl.R.Context(), cl.Op, id, b.Reason); err != nil {
		return api.PendingAct{}, err
	}
	return c.showAnswered(cl, id)
}

func (c *Service) withdrawApproval(cl *core.Call, b api.Lift) (api.PendingAct, error) {
	if err := api.ReasonGiven(b.Reason); err != nil {
		return api.PendingAct{}, err
	}
	id := cl.R.PathValue("id")
	if err := c.withdrawAct(cl.R.Context(), cl.Op, id, b.Reason); err != nil {
		return api.PendingAct{}, err
	}
	return c.showAnswered(cl, id)
}

// Waiting answers a command that was accepted but needs approvals.
func (c *Service) Waiting(cl *core.Call, w *core.PendingError) error {
	v, err := c.Show(cl, w.ID)
	if err != nil {
		return err
	}
	cl.SetLocation(ops.GetApproval.Spec, w.ID)
	return cl.Reply(http.StatusAccepted, api.Waiting{Approval: v, Done: w.Done, Warnings: w.Warnings})
}

// Show returns a request for approval with what it would change now. The caller holds no lock.
func (c *Service) Show(cl *core.Call, id string) (api.PendingAct, error) {
	v, err := c.showAct(id, cl.Op)
	if err != nil {
		return v, err
	}
	if err := c.AddBundle(cl.R.Context(), &v); err != nil {
		return v, err
	}
	changes, begun := c.changes(cl.R.Context(), cl.Op, id)
	v.Changes, v.Warnings = changes, preview.EachWarning(begun, func(cor *correction.Correction) []api.Warning {
		p, _ := c.correct.Prepare(cl.R.Context(), cl.Op, *cor, correct.PrepareOptions{Checked: true, Warnings: true}) // only checks and the impact fail
		return p.Warnings
	})
	c.AddDocument(&v)
	c.addTraffic(cl.R.Context(), cl.Op, &v)
	c.addResults(cl.R.Context(), cl.Op, &v)
	c.concealEffects(cl.Op, &v)
	c.addExempted(&v)
	return v, nil
}

// addExempted adds to the subjects of an open request to run an eval the corrections that its test requests would
// bypass, so that approvers can look at them. The caller holds no lock.
func (c *Service) addExempted(v *api.PendingAct) {
	if v.Do != evaluation.Act || v.State != state.ActOpen {
		return
	}
	c.View(func(s *state.State) {
		if asked, err := api.Read[evaluation.Asked](s.Approval(v.ID).What); err == nil {
			v.Subjects = append([]string{v.Subject}, asked.Except...)
		}
	})
}

func (c *Service) getAuthority(cl *core.Call) (api.Authority, error) {
	v := api.Authority{GoodFaith: authority.GoodFaith, Rules: []authority.Rule{}, Limits: []authority.Limit{}}
	c.View(func(s *state.State) {
		if p := core.Planned(s); p != nil {
			v.Planned = true
			v.Rules = append(v.Rules, p.Authority...)
			v.Limits = append(v.Limits, p.Limits...)
			v.UndoAlone = p.UndoAlone
		}
	})
	if !v.Planned {
		v.Rules = authority.BuiltInRules()
	}
	return v, nil
}

// askAuthority returns what an act would need by the rules. It changes nothing.
func (c *Service) askAuthority(cl *core.Call, b api.AuthorityQuestion) (api.AuthorityAnswer, error) {
	if !slices.Contains(authority.Acts, b.Act) {
		return api.AuthorityAnswer{}, api.BadField("act",
			strconv.Quote(api.Short(string(b.Act)))+" is not an action that approval rules cover.", authority.ActNames()...).WithNear(string(b.Act))
	}
	kinds := []string{string(correction.Access), string(correction.Rate), string(correction.Capability), string(correction.Use), string(correction.Stop), authority.KindActuator}
	if b.Kind != "" && !slices.Contains(kinds, b.Kind) {
		return api.AuthorityAnswer{}, api.BadField("kind",
			strconv.Quote(api.Short(b.Kind))+" is not a kind that approval rules cover.", kinds...).WithNear(b.Kind)
	}
	if b.Severity < 0 || b.Severity > 4 {
		return api.AuthorityAnswer{}, api.BadField("severity",
			strconv.Itoa(b.Severity)+" is not a valid severity. Use 1 (most severe) to 4.", "1", "2", "3", "4")
	}
	out := api.AuthorityAnswer{People: []string{}}
	c.View(func(s *state.State) {
		out.Takes = core.Ask(s, authority.Question{
			Act:         b.Act,
			Kind:        b.Kind,
			Level:       b.Level,
			Share:       b.Share,
			Severity:    b.Severity,
			TermsForbid: b.TermsForbid,
		})
		if p := core.Planned(s); p != nil && b.Act == authority.Loosen {
			out.UndoAlone = p.UndoAlone
		}
		for _, id := range s.OperatorList {
			op := s.Operators[id]
			if op.Active() && out.Takes.May(op.Roles) && len(out.People) < state.MaxNamed {
				out.People = append(out.People, op.Name)
			}
		}
		others, _ := s.Eligible(state.FutureSignoff(b.Act, out.Takes.Approvers, cl.Op.ID))
		out.Others, _ = others.Names()
		out.You = core.MayBy(s, &out.Takes, cl.Op)
		if out.You && b.Kind != authority.KindActuator && (b.Act == authority.Tighten || b.Act == authority.Instruct) {
			example := correction.Correction{Kind: correction.Kind(b.Kind), Params: correction.Params{Level: b.Level}}
			if err := core.WithinLimits(s, cl.Op, &example, c.Cfg.Now()); err != nil {
				p := api.AsProblem(err)
				out.You = false
				out.Why = p.Detail + "; " + p.Hint
			}
		}
	})
	return out, nil
}
