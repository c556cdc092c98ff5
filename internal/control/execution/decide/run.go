package decide

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/execution/runs"
	"andon/internal/control/state"
	"andon/internal/domain/execution/custody"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/playbook"
)

// Choices that a playbook run asks for are also listed as decisions: r-3.2 is the choice of
// the second step of r-3, and r-3 what follows the temporary containment r-3. They are only
// stored in the run. Whether an operator decides them as a decision or in the run, the same
// code writes the same entry, and a second answer gets an error that names the first.

// runChoiceID returns the decision id of a step's choice, by its number from 1, or of a
// temporary containment, for 0.
func runChoiceID(run string, step int) string {
	if step == 0 {
		return run
	}
	return run + "." + strconv.Itoa(step)
}

// readChoiceID parses such an id; ok is false for other ids.
func readChoiceID(id string) (run string, step int, ok bool) {
	run, n, of := strings.Cut(id, ".")
	if state.Number(run, "r-") < 1 {
		return "", 0, false
	}
	if of {
		if step, _ = strconv.Atoi(n); step < 1 {
			return "", 0, false
		}
	}
	return run, step, true
}

// runChoice returns a choice of a run: the step's number, or 0 for the temporary
// containment, and the options.
func runChoice(s *state.State, op *state.Operator, id string) (r *playbook.Run, n int, options []string, err error) {
	run, n, ok := readChoiceID(id)
	if !ok {
		return nil, 0, nil, api.NewProblem("not_found", "Decision "+strconv.Quote(api.Short(id))+" was not found.")
	}
	if r, err = runs.RunFor(s, op, run); err != nil {
		return nil, 0, nil, err
	}
	switch {
	case n == 0 && r.Gap != nil:
		return r, 0, runs.GapOptions(r), nil
	case n >= 1 && n <= len(r.Steps) && r.Playbook.Steps[n-1].Decision != nil:
		return r, n, r.Playbook.Steps[n-1].Decision.Options, nil
	}
	p := api.NewProblem("not_found", "Playbook run "+run+" has no decision with that ID.")
	for i := range r.Steps {
		if r.Playbook.Steps[i].Decision != nil {
			p.Allowed = append(p.Allowed, runChoiceID(run, i+1))
		}
	}
	return nil, 0, nil, p
}

// viewRunChoice returns a run's choice as a decision.
func (c *Service) viewRunChoice(s *state.State, r *playbook.Run, n int, options []string) (api.DecisionRecord, error) {
	v := api.DecisionRecord{ID: runChoiceID(r.ID, n), Run: r.ID, Incident: r.Incident, Exercise: s.InExercise(r.Incident), OpenedBy: r.By, State: incident.DecisionOpen, Options: []api.DecisionOptionSeen{}, Criteria: []incident.LiftCriterion{}, Dissents: []incident.Dissent{}}
	if in := s.Book().Incident(r.Incident); in != nil {
		v.TLP, v.Restricted = in.Marking.Label(), in.NeedToKnow()
	}
	for i, o := range options {
		v.Options = append(v.Options, api.DecisionOptionSeen{N: i + 1, Option: incident.Option{Title: o}})
	}
	made := func(state, choice, by, why string, at time.Time) {
		v.State = state
		v.Decided = &api.DecisionMade{Option: slices.Index(options, choice) + 1, By: by, At: at, Auto: state == incident.DecisionFell, Rationale: why}
	}
	if n == 0 {
		g := r.Gap
		v.Question, v.OpenedAt, v.Deadline = "What should happen after the temporary containment of "+r.Playbook.Name+"?", g.Since, g.DecideBy
		v.Default, v.Manual = 0, "the containment stays active until an operator decides"
		if g.Then == playbook.Lapse {
			v.Default, v.Manual = slices.Index(options, playbook.LetGo)+1, ""
		}
		switch {
		case g.Choice != "":
			made(incident.DecisionMade, g.Choice, r.EndedBy, r.Note, r.EndedAt)
		case r.State == playbook.Over && r.EndedBy == core.System && g.Then == playbook.Lapse:
			made(incident.DecisionFell, playbook.LetGo, core.System, r.Note, r.EndedAt)
		case !r.Live():
			return v, api.NewProblem("run_state", fmt.Sprintf("Playbook run %s can no longer be decided, because it was %s by %s at %s. Reason: %s", r.ID, r.State, r.EndedBy, r.EndedAt.Format(time.RFC3339), r.Note))
		case g.Overdue():
			v.Overdue = "the containment stays active until an operator decides"
		}
		if g.Next != "" {
			v.Notes = append(v.Notes, "The full playbook continues as run "+g.Next+".")
		}
	} else {
		st, step := &r.Steps[n-1], &r.Playbook.Steps[n-1]
		v.Step, v.Question, v.OpenedAt, v.Deadline, v.Default = st.Name, step.Decision.Question, st.ReadyAt, st.Due, slices.Index(options, step.Decision.Default)+1
		switch {
		case st.State == playbook.Done && st.Auto:
			made(incident.DecisionFell, st.Choice, st.By, st.Note, st.SettledAt)
		case st.State == playbook.Done:
			made(incident.DecisionMade, st.Choice, st.By, st.Note, st.SettledAt)
		case st.State != playbook.Ready || !r.Live():
			return v, unasked(r, n)
		}
		for i := range r.Playbook.Steps {
			next := &r.Playbook.Steps[i]
			for j := range v.Options {
				if next.If != nil && next.If.Step == st.Name && slices.Contains(next.If.Is, options[j]) {
					v.Options[j].Then = append(v.Options[j].Then, next.Words())
				}
			}
		}
	}
	if r.State == playbook.OnHold {
		v.Notes = append(v.Notes, "The playbook run is paused. To continue: andon playbooks runs resume "+r.ID)
	}
	return v, nil
}

// unasked returns why a step without a decision cannot be decided.
func unasked(r *playbook.Run, n int) *api.Problem {
	st := &r.Steps[n-1]
	id := runChoiceID(r.ID, n)
	switch {
	case st.State == playbook.Skipped:
		return api.NewProblem("run_state", fmt.Sprintf("Decision %s was skipped by %s at %s. Reason: %s", id, st.By, st.SettledAt.Format(time.RFC3339), st.Note))
	case st.State == playbook.Passed:
		return api.NewProblem("run_state", "Decision "+id+" is no longer needed because of earlier decisions in the playbook run.")
	case !r.Live():
		return api.NewProblem("run_state", fmt.Sprintf("Decision %s can no longer be made, because playbook run %s was %s at %s.", id, r.ID, r.State, r.EndedAt.Format(time.RFC3339)))
	}
	return api.NewProblem("run_state", fmt.Sprintf("Decision %s cannot be made yet. Complete the playbook step %s first.", id, words.Either(r.Before(st.Name))))
}

// showRunChoice returns a run's choice as it is now.
func (c *Service) showRunChoice(cl *core.Call, id string) (api.DecisionRecord, error) {
	return core.ReadPair(c.Core, func(s *state.State) (api.DecisionRecord, error) {
		r, n, options, err := runChoice(s, cl.Op, id)
		if err != nil {
			return api.DecisionRecord{}, err
		}
		v, err := c.viewRunChoice(s, r, n, options)
		if err != nil {
			return api.DecisionRecord{}, err
		}
		c.around(s, cl.Op, &v, matterOfRun(r))
		return v, nil
	})
}

// decideRunChoice decides a run's choice by its decision id.
func (c *Service) decideRunChoice(cl *core.Call, id string, ask *api.DecisionChoice) (api.DecisionRecord, error) {
	if err := cl.Op.MayCall(ops.DecideRun.Spec); err != nil {
		return api.DecisionRecord{}, err
	}
	if cl.R.URL.RawQuery != "" {
		return api.DecisionRecord{}, core.BadQuery("", "Decision "+id+" is part of a playbook run and takes no query parameters. Remove them.")
	}
	if ask.NotNarrower != "" || ask.NotBroader != "" || ask.Known != "" || ask.Missing != "" || len(ask.Criteria) > 0 || !ask.ReviewBy.IsZero() {
		return api.DecisionRecord{}, api.BadField("rationale", "Decision "+id+" is part of a playbook run, so give only an option and a reason.")
	}
	var r *playbook.Run
	var n int
	var options []string
	var err error
	c.View(func(s *state.State) {
		r, n, options, err = runChoice(s, cl.Op, id)
	})
	switch {
	case err != nil:
		return api.DecisionRecord{}, err
	case ask.Option < 1 || ask.Option > len(options):
		return api.DecisionRecord{}, api.BadField("option",
			fmt.Sprintf("There is no option %d in decision %s. Choose a number from 1 to %d.", ask.Option, id, len(options)), options...)
	}
	if err := custody.ReasonField("rationale", ask.Rationale); err != nil {
		return api.DecisionRecord{}, err
	}
	b := api.RunDecision{Choice: options[ask.Option-1], Reason: ask.Rationale}
	if n > 0 {
		b.Step = r.Steps[n-1].Name
	}
	if _, err := c.decideInRun(cl, r.ID, &b); err != nil {
		return api.DecisionRecord{}, err
	}
	return c.showRunChoice(cl, id)
}

// decideInRun decides a step or a temporary containment, and continues the run. It returns
// the id of the run that continues.
func (c *Service) decideInRun(cl *core.Call, id string, b *api.RunDecision) (string, error) {
	next := id
	err := cl.Op.Enrolled()
	if err != nil {
		return "", err
	}
	if b.Step == "" {
		next, err = c.runs.DecideGap(cl, id, b)
	} else {
		err = c.decideStep(cl, id, b)
	}
	if err == nil {
		c.runs.GoOn(cl, next)
	}
	return next, err
}

// decideStep decides a decision step.
func (c *Service) decideStep(cl *core.Call, id string, b *api.RunDecision) error {
	_, err := c.Execute(cl.R.Context(), cl.Op.ID, func(s *state.State, now time.Time) ([]core.Draft, error) {
		r, err := runs.RunFor(s, cl.Op, id)
		if err != nil {
			return nil, err
		}
		st, step := r.Step(b.Step)
		switch {
		case st == nil:
			return nil, runs.Fail404(r, b.Step)
		case step.Decision == nil:
			return nil, api.NewProblem("run_state", fmt.Sprintf("There is nothing to decide in playbook step %q, because its kind is %s.", st.Name, st.Kind))
		case !slices.Contains(step.Decision.Options, b.Choice):
			return nil, api.BadField("choice", strconv.Quote(api.Short(b.Choice))+" is not an option of playbook step "+strconv.Quote(st.Name)+".", step.Decision.Options...).WithNear(b.Choice)
		case st.State == playbook.Done:
			return nil, api.NewProblem("run_state", fmt.Sprintf("Playbook step %q cannot be decided again. It was %s.", st.Name, st.Stands()))
		}
		e := playbook.Event{Run: id, Step: b.Step, Choice: b.Choice, Note: b.Reason}
		if _, err := runs.Happens(r, playbook.StepDone, e, now, cl.Op.ID); err != nil {
			return nil, err
		}
		return []core.Draft{{Kind: playbook.StepDone, Body: e}}, nil
	})
	return err
}
