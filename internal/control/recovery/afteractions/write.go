package afteractions

import (
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/platform/operators"
	"andon/internal/control/records/publication"
	"andon/internal/control/state"
	"andon/internal/domain/recovery/afteraction"
	"andon/internal/domain/recovery/afteraction/document"
	"andon/internal/domain/recovery/afteraction/draft"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/ledger"
)

func (c *Service) writeRoutes() []core.Route {
	return []core.Route{
		core.HandleBody(ops.AnswerAfterAction, c.answerAfterAction),
		core.HandleBody(ops.SetCorrectiveAction, c.setCorrectiveAction),
		core.HandleBody(ops.DecideDisclosure, c.decideDisclosure),
		core.HandleBody(ops.CompleteAfterAction, c.completeAfterAction),
	}
}

// write checks and writes the event that decide returns for the review in the request's path; nil: none.
func (c *Service) write(cl *core.Call, decide func(s *state.State, x subject, now time.Time) (afteraction.Event, error)) error {
	_, err := c.Execute(cl.R.Context(), cl.Op.ID, func(s *state.State, now time.Time) ([]core.Draft, error) {
		x, err := seen(s, cl.Op, cl.R.PathValue("id"))
		if err != nil {
			return nil, err
		}
		e, err := decide(s, x, now)
		if err != nil || e == nil {
			return nil, err
		}
		_, err = s.AfterActions.Fold(ledger.Entry{At: now}, e)
		return []core.Draft{{Kind: e.Type(), Body: e}}, err
	})
	return err
}

// writeAndShow is write, and returns the postmortem.
func (c *Service) writeAndShow(cl *core.Call, decide func(s *state.State, x subject, now time.Time) (afteraction.Event, error)) (api.AfterAction, error) {
	if err := c.write(cl, decide); err != nil {
		return api.AfterAction{}, err
	}
	return c.getAfterAction(cl)
}

func (c *Service) answerAfterAction(cl *core.Call, b api.AfterActionFindings) (api.AfterAction, error) {
	for _, text := range []*string{&b.Description, &b.Affected, &b.Cause, &b.Surprised, &b.WentWell, &b.Plan, &b.NoActions} {
		*text = strings.TrimSpace(*text)
	}
	return c.writeAndShow(cl, func(s *state.State, x subject, now time.Time) (afteraction.Event, error) {
		if x.row(s, now).State == afteraction.Complete {
			return nil, api.NewProblem("out_of_order", "The postmortem of "+x.id+" is complete, so you can change only its action items and its disclosure decision.")
		}
		return &afteraction.Answered{Review: x.id, AfterActionFindings: b}, nil
	})
}

func (c *Service) setCorrectiveAction(cl *core.Call, b api.ActionChange) (api.CorrectiveAction, error) {
	var e *afteraction.ActionSet
	err := c.write(cl, func(s *state.State, x subject, now time.Time) (afteraction.Event, error) {
		e = &afteraction.ActionSet{Review: x.id, ActionChange: b}
		e.Text = strings.TrimSpace(b.Text)
		e.Due = core.UTC(b.Due)
		if r := s.AfterActions.Get(x.id); b.ID == "" {
			e.ID = r.NextAction()
		} else if r.Action(b.ID) == nil {
			return nil, api.NewProblem("not_found", "The postmortem of "+x.id+" has no action item "+words.QuoteInput(b.ID)+".")
		}
		if !b.Due.IsZero() && (!b.Due.After(now) || b.Due.Sub(now) > 2*year) {
			return nil, api.BadField("due", "The due date must be in the future, and at most two years away.")
		}
		if err := checkOwner(s, x, cl.Op, &e.Owner); err != nil {
			return nil, err
		}
		return e, checkEvidence(s, cl.Op, b.Evidence)
	})
	if err != nil {
		return api.CorrectiveAction{}, err
	}
	all := core.Read(c.Core, func(s *state.State) []api.CorrectiveAction {
		return actions(s, e.Review, c.EarliestNow())
	})
	i := slices.IndexFunc(all, func(a api.CorrectiveAction) bool { return a.ID == e.ID })
	return all[i], nil
}

// checkOwner replaces a name by the id of an operator who can read the review. "me" is the caller, unless
// an operator has that name.
func checkOwner(s *state.State, x subject, caller *state.Operator, who *string) error {
	if *who == "" {
		return nil
	}
	if *who == "me" && operators.OperatorNamed(s, "me") == nil {
		*who = caller.ID
	}
	op, err := operators.Person(s, "owner", who)
	if err == nil && (op.MayCall(ops.SetCorrectiveAction.Spec) != nil || !x.seenBy(s, s.ReaderOf(op))) {
		return api.BadField("owner", op.Name+" cannot own this action item. Choose an operator who can see the incident and has one of the allowed roles.", ops.FindPermission("after_action.action").Roles.Names()...)
	}
	return err
}

// checkEvidence refuses evidence that cannot be opened. An address is only checked for its form: the
// control plane fetches nothing that an operator has typed.
func checkEvidence(s *state.State, op *state.Operator, evidence string) error {
	b, reader := s.Book(), s.ReaderOf(op)
	version, isPlan := strings.CutPrefix(evidence, "plan:")
	n, _ := strconv.Atoi(version)
	u, err := url.Parse(evidence)
	regression := s.Evaluations.Get(evidence)
	switch {
	case evidence == "", isPlan && n >= 1 && n <= s.Plan.Version(), s.Drills.Get(evidence) != nil, b.SeesCase(reader, b.Case(evidence)):
	case regression != nil && (regression.Incident == "" || b.Sees(reader, b.Incident(regression.Incident))):
	case err == nil && (u.Scheme == "https" || u.Scheme == "http") && u.Host != "" && u.User == nil && !strings.Contains(evidence, " "):
	default:
		return api.BadField("evidence", words.QuoteInput(evidence)+" is not valid evidence for an action item. Use plan:N for a version of the plan that you have applied, the ID of an existing drill, eval or case, or an HTTP(S) URL without a password.")
	}
	return nil
}

func (c *Service) decideDisclosure(cl *core.Call, b api.DisclosureDecision) (api.AfterAction, error) {
	b.Reason = strings.TrimSpace(b.Reason)
	b.Text = strings.TrimSpace(b.Text)
	b.Until = core.UTC(b.Until)
	if err := cl.Op.OwnHand(); err != nil {
		return api.AfterAction{}, err
	}
	f, err := c.facts(cl.R.Context(), cl.Op, cl.R.PathValue("id"), false)
	if err != nil {
		return api.AfterAction{}, err
	}
	return c.writeAndShow(cl, func(s *state.State, x subject, _ time.Time) (afteraction.Event, error) {
		if b.Decision == afteraction.Public && len(b.Text) <= afteraction.MaxText {
			const hint = "Remove those details from the text, or choose limited disclosure."
			result := publication.Check(s, x.id, b.Text, f.NoContact)
			if err := result.Refuse("text", "The disclosure text", hint); err != nil {
				return nil, err
			}
		}
		return &afteraction.Decided{Review: x.id, DisclosureDecision: b}, nil
	})
}

func (c *Service) completeAfterAction(cl *core.Call, b api.AfterActionCompletion) (api.AfterAction, error) {
	if err := cl.Op.OwnHand(); err != nil {
		return api.AfterAction{}, err
	}
	f, err := c.countedFacts(cl.R.Context(), cl.Op, cl.R.PathValue("id"), false)
	if err != nil {
		return api.AfterAction{}, err
	}
	v := draft.Make(f)
	return c.writeAndShow(cl, func(s *state.State, x subject, now time.Time) (afteraction.Event, error) {
		e := &afteraction.Completed{
			Review:  x.id,
			Waive:   strings.TrimSpace(b.Waive),
			Models:  v.Models,
			Threats: v.Threats,
			Drafted: v.Drafted,
			Plan:    v.Plan,
			Tested:  f.Account.Tests.Describe(),
			Serving: f.Account.DescribeServing(),
			Exposed: f.Account.DescribeExposed(),
		}
		if v.Served.IsCounted() && v.Served.ConfirmedFor == "" { // A filing keeps its own counts.
			e.Served = v.Served
		}
		state := x.row(s, now).State
		switch {
		case state == afteraction.Complete && (len(v.Changed) == 0 || e.Waive != ""), state == afteraction.Waived:
			return nil, nil
		case x.id != v.ID:
			return nil, api.NewProblem("changed_since", "The postmortem was not completed, because "+v.ID+" has just become part of incident "+x.id+". Complete that incident's postmortem instead.")
		case state == afteraction.Pending:
			p := api.NewProblem("out_of_order", "You cannot complete the postmortem until "+x.id+" is contained.")
			if x.incident != nil {
				p.Hint = "Once the harm has stopped, update the incident: andon incidents status " + x.id + " contained"
			}
			return nil, p
		case e.Waive != "" && !afteraction.Waivable(x.reasons(s)):
			return nil, api.BadField("waive", "You cannot waive the postmortem of a SEV-1 or SEV-2 incident. Fill it in and complete it instead.")
		case e.Waive == "" && len(v.Missing) > 0:
			titles := slicesx.Map(v.Missing, func(item string) string { return strings.ToLower(document.Titles[item]) })
			p := api.NewProblem("out_of_order", "You cannot complete the postmortem of "+x.id+" until you fill in these sections: "+strings.Join(titles, ", ")+".")
			if slices.Contains(v.Missing, "plan") {
				p.Detail += " " + document.PlanLeft(&v.Plan)
			}
			p.Hint = document.Command(x.id, v.Missing[0])
			return nil, p
		}
		return e, nil
	})
}
