package evaluations

import (
	"cmp"
	"errors"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/authority"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/execution/correct"
	"andon/internal/control/monitoring/casework"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/recovery/evaluation"
	"andon/internal/domain/recovery/evaluation/casefile"
	"andon/internal/lib/blob"
	"andon/internal/lib/field"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/plan"
)

func (c *Service) runRoutes() []core.Route {
	return []core.Route{
		core.HandleBody(ops.RunEvaluation, c.runEvaluation),
		core.Handle(ops.StopEvaluation, c.stopEvaluation),
	}
}

// readFile reads the file of a case that the digest names. The caller holds no lock.
func (c *Service) readFile(digest string) (*casefile.File, error) {
	if c.casework.Files == nil {
		return nil, errors.New("the control plane has no folder for attachments, where eval files are stored")
	}
	data, err := c.casework.Files.Get(digest)
	if err != nil && !blob.IsLost(err) {
		return nil, errors.New("the eval file cannot be read, because the database is unavailable; try again")
	}
	if err != nil {
		c.Log.Error("cannot read the stored file of an eval", "sha256", digest, "error", err)
		return nil, errors.New("the eval file is missing or damaged; create the eval again, or restore the attachment with SHA-256 " + digest + " from a backup")
	}
	f, err := casefile.ReadStored("", data)
	if err != nil {
		return nil, errors.New("this release of Andon cannot read the stored eval file; create the eval again under a new name")
	}
	return f, nil
}

func mayRun(s *state.State, k *evaluation.Case) error {
	if why := retired(s, k); why != "" {
		return api.NewProblem("not_found", "The run cannot start, because "+why+".")
	}
	if k.Open() != nil {
		return refused("Eval "+k.ID+" is already running.", "andon evals show "+k.ID+" --follow")
	}
	return nil
}

func (c *Service) runEvaluation(cl *core.Call, x api.RunEvaluation) (api.EvaluationView, error) {
	glass, err := cl.BreakGlass()
	if err := cmp.Or(err, api.ReasonFits(x.Reason)); err != nil {
		return api.EvaluationView{}, err
	}
	if detail := field.Name(x.FixVersion, correction.MaxValueBytes); x.FixVersion != "" && detail != "" {
		return api.EvaluationView{}, api.BadField("fix_version", detail)
	}
	var k *evaluation.Case
	var digest string
	c.View(func(s *state.State) {
		k, err = seen(s, cl.Op, cl.R.PathValue("id"))
		if err == nil {
			digest = correct.EvalFile(s, k).SHA256
			err = mayRun(s, k)
		}
	})
	if err != nil {
		return api.EvaluationView{}, err
	}
	f, err := c.readFile(digest)
	if err != nil {
		return api.EvaluationView{}, api.NewProblem("attachment_lost", "Eval "+k.ID+" cannot run, because "+err.Error()+".")
	}
	err = c.Act(cl.R.Context(), cl.Op, func(*state.State) (core.Wanted, error) {
		w, err := core.ReadPair(c.Core, func(s *state.State) (core.Wanted, error) { return c.want(s, cl.Op, k, f, x) })
		w.Glass = glass
		return w, err
	})
	if err != nil {
		return api.EvaluationView{}, err
	}
	c.wakeUp()
	return c.show(cl, k.ID)
}

// want returns the command that queues a run, with the authority that it needs. The caller holds the core's lock.
func (c *Service) want(s *state.State, op *state.Operator, k *evaluation.Case, f *casefile.File, x api.RunEvaluation) (core.Wanted, error) {
	if x.FixVersion == incident.AnyVersion {
		return core.Wanted{}, api.BadField("fix_version", incident.AnyVersion+" is only a placeholder. Replace it with the version or dated snapshot to test.")
	}
	x.FixVersion = c.chooseFix(s, k, x.FixVersion)
	if x.FixVersion != "" && x.FixVersion == k.IncidentVersion && len(k.Keep) == 0 {
		return core.Wanted{}, refused("Eval "+k.ID+" sent nothing, because "+x.FixVersion+" is the version that caused the incident.",
			"Name another version, or a dated snapshot of "+k.Model+". To list the versions: "+words.ListModels.With().Command())
	}
	b, err := findBudget(s, k, x)
	if err != nil {
		return core.Wanted{}, err
	}
	p, err := c.prepare(s, k, f, x.FixVersion)
	if err != nil {
		hint := "To see which models and versions the gateways serve: andon models"
		if p.survey != nil && c.registry.NeedsConfiguring(k.Model, p.fix) {
			hint = words.Capital(c.registry.ModelNamesLocked().ExplainConfiguring(k.Model, p.fix))
		}
		return core.Wanted{}, refused("Eval "+k.ID+" cannot run, because "+err.Error()+".", hint)
	}
	if failure := k.FindFailure(p.fix, p.setup); failure != nil {
		problem := api.NewProblem("evaluation_refused", "Eval "+k.ID+" sent nothing, because this fix has already failed: "+failure.Summary(k.ID)+".")
		step := (&incident.PendingEval{ID: k.ID, FixVersion: incident.AnyVersion}).Suggest().Step
		c.casework.NameNextFix(s, &step)
		core.Suggest(problem, step.Action)
		return core.Wanted{}, problem
	}
	if err := b.checkLimits(k, p); err != nil {
		return core.Wanted{}, err
	}
	except, now := c.inTheWay(s, k, p.survey, p.calls, p.gateway), c.Cfg.Now()
	asked := &evaluation.Asked{ID: k.ID, Reason: x.Reason, MaxFailureRate: plan.FailureRate(x.MaxFailureRate), FixVersion: x.FixVersion}
	if x.LowerStop {
		asked.Lower = slicesx.Filter(except, func(id string) bool { return s.Correction(id).Level() == 4 })
	}
	w := core.Wanted{Do: evaluation.Act, Subject: k.ID, What: asked, Reason: x.Reason, Alone: true}
	isEnough := func(u *api.EvaluationUse) bool {
		return evaluation.Left(u, b.reusableFrom, now) && b.hasDollarsIn(u, k, p)
	}
	if u := k.Allowance(); u != nil && !b.isOwn && len(except) > 0 && len(asked.Lower) == 0 && isEnough(u) &&
		!slices.ContainsFunc(except, func(id string) bool { return !slices.Contains(s.AddKeptStops(u.Except), id) }) {
		return w, nil // it was agreed to, and is not used up
	}
	if asked.Except, asked.Bounds = except, &b.Evaluations; len(except) == 0 {
		return w, nil
	}
	w.Questions = casework.ListExemptionQuestions(s, except)
	var named []string
	for _, id := range except {
		r := s.Correction(id)
		named = append(named, id+" ("+state.CorrectionWords(&r.Correction)+")")
	}
	if err := cmp.Or(op.MayCall(ops.LiftCorrection.Spec), exceptable(s, asked)); err != nil {
		return w, err
	}
	if strings.TrimSpace(x.Reason) == "" {
		return w, api.BadField("reason", "A reason is required, because the eval's requests must be exempted from "+strings.Join(named, " and ")+".")
	}
	w.Says = "exempt eval " + k.ID + " (" + k.Name + ", incident " + k.Incident + ") from " + words.And(except) + describeFixes(p.fix) +
		". The eval sends " + b.describe(k, p)
	if len(asked.Lower) > 0 {
		return addLowering(s, w, asked), op.MayCall(ops.ChangeStopLevel.Spec)
	}
	w.Says = effectOnCallers + w.Says
	shared := s.Evaluations.Alone(s.Book().Root(k.Incident).ID)
	w.Alone = b.CommanderAlone && !b.isOwn && (shared == nil || isEnough(shared)) && c.commandsAlone(s, op, k, except, w.Questions)
	if w.Alone {
		asked.Alone = s.Book().Root(k.Incident).ID
	}
	return w, nil
}

// effectOnCallers begins each request to run an eval, because an approver needs to know that before any ID.
const effectOnCallers = "run an eval while callers stay restricted. This will "

// describeFixes tells an approver that the exception is not limited to the first version that is tested.
func describeFixes(first string) string {
	if first == "" {
		return ""
	}
	return " to test " + first + " and later fixes"
}

// addLowering makes a command also need what lowering its stops would need by itself.
func addLowering(s *state.State, w core.Wanted, asked *evaluation.Asked) core.Wanted {
	asked.AskedAt = s.Size - 1
	w.Alone = false
	w.Says = effectOnCallers + "lower " + words.And(asked.Lower) + " to L3, and " + w.Says
	for _, id := range asked.Lower {
		r := s.Correction(id)
		w.Questions = append(w.Questions, core.Question(s, authority.Loosen, &r.Correction, r.TrafficShare()))
		if r.LegalOrder != "" {
			w.Says += "; check that the legal order " + r.LegalOrder + " allows L3"
		}
	}
	return w
}

// commandsAlone reports whether an operator commands the case's incident, and has a role that may loosen the
// corrections, which are all the incident's own.
func (c *Service) commandsAlone(s *state.State, op *state.Operator, k *evaluation.Case, except []string, qs []authority.Question) bool {
	in := s.Book().Root(k.Incident)
	_, err := core.Require(s, op, qs...)
	return err == nil && in.Lead() == op.ID && op.Enrolled() == nil && !slices.ContainsFunc(except, func(id string) bool { return !c.belongs(s, id, k) })
}

// exceptable returns an error if one of the corrections of a run allows no exception, and is not lowered with it.
func exceptable(s *state.State, asked *evaluation.Asked) error {
	for _, id := range asked.Except {
		if err := s.InCustody(id, "changed"); err != nil {
			return err
		}
		if r := s.Correction(id); r.Level() >= 4 && !slices.Contains(asked.Lower, id) {
			p := api.NewProblem("evaluation_refused", "The eval cannot run, because correction "+id+" is a stop at level "+r.Params.Level+
				", which allows no exceptions. Lower it to L3 first, or add --lower-stop to do both under one approval. Its callers stay stopped.")
			core.Suggest(p, words.LowerForEval(id))
			return p
		}
	}
	return nil
}

// doRun is the action evaluation.Act. The time of an allowance counts from here, which may be its approval.
func (c *Service) doRun(s *state.State, _ *state.Operator, x evaluation.Asked, now time.Time) ([]core.Draft, error) {
	k := s.Evaluations.Get(x.ID)
	if err := cmp.Or(mayRun(s, k), exceptable(s, &x)); err != nil {
		return nil, err
	}
	var drafts []core.Draft
	for _, id := range x.Lower {
		lowered, err := c.correct.DraftLowerForEval(s, id, x.Reason, x.AskedAt, now)
		if err != nil {
			return nil, err
		}
		drafts = append(drafts, lowered...)
	}
	b := evaluation.Requested{Ref: k.Ref(), Reason: x.Reason, MaxFailureRate: x.MaxFailureRate, FixVersion: x.FixVersion}
	if x.Bounds != nil {
		b.For, b.Allowance = x.Bounds.For, &api.EvaluationAllowance{Except: x.Except, Calls: x.Bounds.Calls, Dollars: x.Bounds.Dollars, Until: now.Add(time.Duration(x.Bounds.For)), Alone: x.Alone}
		if u := s.Evaluations.Alone(x.Alone); u != nil {
			b.Allowance.Calls, b.Allowance.Dollars, b.Allowance.Until = u.Calls, u.Dollars, u.Until
		}
	}
	return append(drafts, core.Draft{Kind: evaluation.TypeRequested, Body: b}), nil
}

func (c *Service) stopEvaluation(cl *core.Call) (api.EvaluationView, error) {
	reason, err := cl.Reason()
	if err != nil {
		return api.EvaluationView{}, err
	}
	var id string
	_, err = c.Execute(cl.R.Context(), cl.Op.ID, func(s *state.State, _ time.Time) ([]core.Draft, error) {
		k, err := seen(s, cl.Op, cl.R.PathValue("id"))
		if err != nil {
			return nil, err
		}
		id = k.ID
		if k.Allowance() == nil {
			return nil, nil
		}
		return []core.Draft{{Kind: evaluation.TypeStopped, Body: evaluation.Stopped{Ref: k.Ref(), Reason: reason}}}, nil
	})
	if err != nil {
		return api.EvaluationView{}, err
	}
	c.mu.Lock()
	a := c.active[id]
	c.mu.Unlock()
	if a != nil {
		a.cancel(errStopped)
		<-a.done
	}
	return c.show(cl, id)
}
