package evaluations

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/execution/correct"
	"andon/internal/control/state"
	"andon/internal/domain/recovery/evaluation"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

func (c *Service) viewRoutes() []core.Route {
	return []core.Route{
		core.Handle(ops.ListEvaluations, c.listEvaluations),
		core.Handle(ops.GetEvaluation, c.getEvaluation),
	}
}

// within reports whether a case belongs to an incident, or to one that was merged with it. Every case is
// within "".
func within(s *state.State, k *evaluation.Case, incidentID string) bool {
	return incidentID == "" || s.Book().Root(k.Incident) == s.Book().Root(incidentID)
}

// retired returns why a case can no longer run; "" if it can.
func retired(s *state.State, k *evaluation.Case) string {
	switch {
	case k.ReplacedBy != "":
		return "eval " + k.ID + " was replaced by " + k.ReplacedBy
	case !correct.EvalFile(s, k).RemovedAt.IsZero():
		return "the file of eval " + k.ID + " was removed from its incident"
	}
	return ""
}

// find returns the case with an id, or the one with a name, among those that counts accepts.
func find(s *state.State, name string, counts func(*evaluation.Case) bool) (*evaluation.Case, error) {
	if k := s.Evaluations.Get(name); k != nil && counts(k) {
		return k, nil
	}
	var found *evaluation.Case
	for _, k := range s.Evaluations.All() {
		if k.Name != name || k.ReplacedBy != "" || !counts(k) {
			continue
		}
		if found != nil {
			return nil, api.BadField("id", "Several evals are named "+name+". Use an ID instead, such as "+found.ID+" or "+k.ID+".")
		}
		found = k
	}
	if found == nil {
		p := api.NewProblem("not_found", "There is no eval with the ID or name "+strconv.Quote(api.Short(name))+".")
		p.Hint = "andon evals list"
		return nil, p
	}
	return found, nil
}

func seen(s *state.State, op *state.Operator, name string) (*evaluation.Case, error) {
	return find(s, name, func(k *evaluation.Case) bool { return correct.SeesEval(s, op, k) })
}

// Gate returns the value of eval[name] for a restoration that ends the corrections in lifts: yes, no or
// unknown, and why. name may be an id, and incidentID may be "". The caller holds the core's lock.
func (c *Service) Gate(s *state.State, incidentID, name string, lifts []string) (holds, why string) {
	k, err := find(s, name, func(k *evaluation.Case) bool { return k.ID == name || within(s, k, incidentID) })
	if err != nil {
		return evaluation.Unknown, strings.TrimSuffix(api.AsProblem(err).Detail, ".")
	}
	return c.GateOf(s, k, lifts)
}

// GateOf is Gate for a case that is known. The caller holds the core's lock.
func (c *Service) GateOf(s *state.State, k *evaluation.Case, lifts []string) (holds, why string) {
	if why := retired(s, k); why != "" {
		return evaluation.Unknown, why
	}
	w, err := c.survey(s, k, "")
	if err != nil {
		return evaluation.Unknown, err.Error()
	}
	holds, why = state.GateTargets(k, s.ListEvalTargets(k, w.setup.Version, lifts), func(version string) (holds, why string) {
		return c.gateVersion(s, k, version, lifts)
	})
	if blocked, _ := correct.ExplainBlockedEval(s, k); blocked != "" && holds == evaluation.Unknown && !k.FailedLast() {
		why = blocked
	}
	return holds, why
}

// gateVersion says whether a case passes for the callers who get a version.
func (c *Service) gateVersion(s *state.State, k *evaluation.Case, version string, lifts []string) (holds, why string) {
	w, err := c.survey(s, k, version)
	if err != nil {
		return evaluation.Unknown, err.Error()
	}
	w.setup.Version = version
	return k.Gate(w.setup, lifts, s.PlannedFailureRate(k.Incident))
}

// advise returns the step toward a pass for the first version that callers will get and that has none.
func (c *Service) advise(s *state.State, op *state.Operator, k *evaluation.Case) (step words.Step) {
	for _, target := range s.ListEvalTargets(k, s.FindCurrentVersion(k), nil) {
		if holds, _ := c.gateVersion(s, k, target.Version, nil); holds != evaluation.Yes {
			return *c.casework.AdviseOnEval(s, op, k, target)
		}
	}
	return step
}

// view returns a case with at most so many results. The caller holds the core's lock.
func (c *Service) view(s *state.State, op *state.Operator, k *evaluation.Case, results int) api.EvaluationView {
	v := api.EvaluationView{EvaluationCase: k.EvaluationCase, Replaces: k.Replaces, AddedBy: k.By, AddedAt: k.At, Allowance: k.Allowance()}
	v.Holds, v.Why = c.GateOf(s, k, nil)
	if retired(s, k) == "" {
		_, v.Unblock = correct.ExplainBlockedEval(s, k)
	}
	if retired(s, k) == "" && v.Holds != evaluation.Yes && k.Open() == nil {
		step := c.advise(s, op, k)
		v.Advice, v.Action = step.Says, step.Action
	}
	rate := k.Standard(0, s.PlannedFailureRate(k.Incident)).Rate
	v.AcceptableRate = float64(rate)
	v.FixRuns = rate.Runs()
	for _, r := range slices.Backward(k.Results[max(0, len(k.Results)-results):]) {
		v.Results = append(v.Results, *r)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if a, r := c.active[k.ID], k.Open(); a != nil && r != nil && r.Number == a.number {
		v.Results[0].EvaluationCounts, v.Results[0].Summary = a.counts, cmp.Or(evaluation.Counts(&a.counts), r.Summary)
	}
	return v
}

// show returns the eval with an ID or a name, with all its results.
func (c *Service) show(cl *core.Call, name string) (api.EvaluationView, error) {
	return core.ReadPair(c.Core, func(s *state.State) (api.EvaluationView, error) {
		k, err := seen(s, cl.Op, name)
		if err != nil {
			return api.EvaluationView{}, err
		}
		return c.view(s, cl.Op, k, len(k.Results)), nil
	})
}

func (c *Service) getEvaluation(cl *core.Call) (api.EvaluationView, error) {
	return c.show(cl, cl.R.PathValue("id"))
}

func (c *Service) listEvaluations(cl *core.Call) (api.EvaluationList, error) {
	q := cl.Query()
	below, err := q.After(evaluation.Prefix)
	if err != nil {
		return api.EvaluationList{}, err
	}
	var list api.EvaluationList
	c.View(func(s *state.State) {
		for _, k := range slices.Backward(s.Evaluations.All()) {
			if k.ReplacedBy != "" || below > 0 && state.Number(k.ID, evaluation.Prefix) >= below || !within(s, k, q.Get("incident")) || !correct.SeesEval(s, cl.Op, k) {
				continue
			}
			if len(list.Evaluations) == q.Number("limit", 50) {
				list.Next = list.Evaluations[len(list.Evaluations)-1].ID
				break
			}
			list.Evaluations = append(list.Evaluations, c.view(s, cl.Op, k, 1))
		}
	})
	return list, nil
}
