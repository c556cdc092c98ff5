package decide

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/execution/correct"
	"andon/internal/control/execution/preview"
	"andon/internal/control/execution/runs"
	"andon/internal/control/monitoring/casework"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/paged"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/playbook"
)

func (c *Service) viewRoutes() []core.Route {
	return []core.Route{
		core.Handle(ops.ListDecisions, c.listDecisions),
		core.Handle(ops.GetDecision, c.getDecision),
	}
}

// viewDecision returns a decision as the API shows it.
func (c *Service) viewDecision(s *state.State, d *incident.Decision) api.DecisionRecord {
	v := api.DecisionRecord{ID: d.ID, Incident: d.Incident, Question: d.Question, Threat: d.Threat, State: d.State, OpenedAt: d.OpenedAt, OpenedBy: d.OpenedBy, Entry: d.Entry,
		Deadline: d.Deadline, Default: d.Default, Overdue: d.Overdue, Known: d.Known, Missing: d.Missing, Waiting: d.Waiting, Options: []api.DecisionOptionSeen{},
		Criteria: append([]incident.LiftCriterion{}, d.Criteria...), Dissents: append([]incident.Dissent{}, d.Dissents...)}
	if in := s.Book().Incident(d.Incident); in != nil {
		v.TLP, v.Restricted = in.Marking.Label(), restricted(s, d)
		v.Exercise = s.InExercise(d.Incident)
	}
	for i := range d.Options {
		v.Options = append(v.Options, api.DecisionOptionSeen{N: i + 1, Option: d.Options[i], Seen: d.Compared[i]})
	}
	if d.State == incident.DecisionOpen {
		v.Manual = d.Option(d.Default).Manual()
		if p := casework.WaitingChoice(s, d.ID); p != nil {
			v.Approval = p.ID
		}
		return v
	}
	m := d.Made
	v.Decided = &api.DecisionMade{Option: m.Option, By: m.By, At: d.MadeAt, Entry: d.MadeIn, Auto: m.Auto, Glass: m.Glass, Rationale: m.Rationale, NotNarrower: m.NotNarrower, NotBroader: m.NotBroader,
		Known: m.Known, Missing: m.Missing, ReviewBy: m.ReviewBy, Takes: m.Takes, Lifted: m.Lifted, SeenIn: m.SeenIn}
	for _, id := range m.Applied {
		r := s.Correction(id)
		is := asListed(s, r, m.Applied, c.EarliestNow())
		v.Decided.Applied = append(v.Decided.Applied, api.DecidedCorrection{ID: id, Says: says(&is, c.EarliestNow()),
			State: r.StateAt(c.EarliestNow()), Status: r.Status(c.EarliestNow())})
	}
	v.Notes = append(v.Notes, m.LeftOut...)
	if m.Auto {
		return v
	}
	if n := notSaid(d, func(other, chosen int) bool { return other < chosen }); m.NotNarrower == "" && n != "" {
		v.Notes = append(v.Notes, "No reason was recorded for rejecting a less restrictive option: "+n)
	}
	if n := notSaid(d, func(other, chosen int) bool { return other > chosen }); m.NotBroader == "" && n != "" {
		v.Notes = append(v.Notes, "No reason was recorded for rejecting a more restrictive option: "+n)
	}
	if len(m.Applied) > 0 && len(d.Criteria) == 0 {
		v.Notes = append(v.Notes, "The decision has no criteria for when to lift its corrections.")
	}
	return v
}

// notSaid names the options that take away less, or more, than the chosen one.
func notSaid(d *incident.Decision, is func(other, chosen int) bool) string {
	var out []string
	for i := range d.Options {
		if is(d.Compared[i].Narrowness, d.Compared[d.Made.Option-1].Narrowness) && !d.Options[i].Nothing() {
			out = append(out, fmt.Sprintf("option %d", i+1))
		}
	}
	return strings.Join(out, ", ")
}

// showDecision returns a decision as it is now.
func (c *Service) showDecision(cl *core.Call, id string) (api.DecisionRecord, error) {
	models := c.registry.Catalog()
	return core.ReadPair(c.Core, func(s *state.State) (api.DecisionRecord, error) {
		d, err := seenDecision(s, cl.Op, id)
		if err != nil {
			return api.DecisionRecord{}, err
		}
		v := c.viewDecision(s, d)
		inForce := c.around(s, cl.Op, &v, matterOf(s, d))
		v.Outcomes = outcomes(s, models, d, inForce, c.EarliestNow())
		return v, nil
	})
}

func (c *Service) getDecision(cl *core.Call) (api.DecisionRecord, error) {
	id := cl.R.PathValue("id")
	if strings.HasPrefix(id, "r-") {
		return c.showRunChoice(cl, id)
	}
	return c.showDecision(cl, id)
}

func (c *Service) listDecisions(cl *core.Call) (api.DecisionList, error) {
	op := cl.Op
	q := cl.Query()
	out := api.DecisionList{Decisions: []api.DecisionLine{}, Choices: []api.DecisionInRun{}}
	return core.ReadPair(c.Core, func(s *state.State) (api.DecisionList, error) {
		list := s.Decision.All.List()
		p, err := q.Page(len(list), func(i int) string { return list[i].ID })
		if err != nil {
			return out, err
		}
		state, in := q.Get("state"), q.Get("incident")
		for _, d := range slices.Backward(list[:p.Below]) {
			if state != "" && d.State != state || in != "" && d.Incident != in || !correct.SeesDecision(s, op, d) {
				continue
			}
			if len(out.Decisions) == p.Limit {
				out.After = out.Decisions[p.Limit-1].ID
				break
			}
			out.Decisions = append(out.Decisions, c.lineOf(s, d))
		}
		if !q.Has("after") && (state == "" || state == incident.DecisionOpen) {
			out.Choices = c.openChoices(s, op, in)
		}
		return out, nil
	})
}

func (c *Service) lineOf(s *state.State, d *incident.Decision) api.DecisionLine {
	v := api.DecisionLine{ID: d.ID, Incident: d.Incident, Question: d.Question, State: d.State, OpenedAt: d.OpenedAt, OpenedBy: d.OpenedBy, Deadline: d.Deadline, Overdue: d.Overdue != "",
		Options: len(d.Options), Default: d.Option(d.Default).Title, Unmet: len(d.Unmet()), Dissents: len(d.Dissents), Exercise: s.InExercise(d.Incident)}
	if d.State != incident.DecisionOpen {
		v.Chosen, v.By, v.At, v.ReviewBy = d.Option(d.Made.Option).Title, d.Made.By, d.MadeAt, d.Made.ReviewBy
	} else if p := casework.WaitingChoice(s, d.ID); p != nil {
		v.Approval = p.ID
	}
	return v
}

// openChoices returns the open choices of runs.
func (c *Service) openChoices(st *state.State, op *state.Operator, in string) []api.DecisionInRun {
	out := []api.DecisionInRun{}
	for _, id := range st.Open[state.OpenRun].IDs() {
		r := paged.Get(&st.Playbook.Runs, id)
		if !casework.Sees(st, op, r) || in != "" && r.Incident != in || r.State != playbook.Running {
			continue
		}
		for _, p := range c.runs.Pending(st, r, c.Cfg.Now()) {
			if p.Do != "decide" {
				continue
			}
			n := slices.IndexFunc(r.Steps, func(s playbook.StepState) bool { return s.Name == p.Step }) + 1
			x := api.DecisionInRun{ID: runChoiceID(id, n), Run: id, Step: p.Step, Incident: r.Incident, Question: p.What, Due: p.Due, Late: p.Late, Exercise: p.Exercise}
			if _, step := r.Step(p.Step); step != nil && step.Decision != nil {
				x.Question, x.Options, x.Default = step.Decision.Question, step.Decision.Options, step.Decision.Default
			} else if r.Gap != nil {
				x.Default, x.Options = r.Gap.Then, runs.GapOptions(r)
			}
			out = append(out, x)
		}
	}
	return out
}

// says describes a correction in one line, with all that makes it narrower than its scope.
func says(c *correction.Correction, at time.Time) string {
	full := c.Title()
	text := words.Clip(full, cellBytes)
	if text != full && (c.Except != nil || c.Share > 0 && c.Share < 1) {
		text += " (some of these requests are exempt)"
	}
	return text + casework.Inactive(c, at)
}

// asListed returns a correction of a list. A stop stands for those of its dependent systems, too, unless the list has them.
func asListed(s *state.State, r *state.Record, list []string, now time.Time) correction.Correction {
	if slices.ContainsFunc(r.Held, func(id string) bool { return slices.Contains(list, id) }) {
		return r.Correction
	}
	return preview.WithDependants(s, r, now)
}
