package decide

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/execution/callers"
	"andon/internal/control/execution/correct"
	"andon/internal/control/execution/runs"
	"andon/internal/control/monitoring/casework"
	"andon/internal/control/state"
	"andon/internal/domain/execution/propose"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/ops"
	"andon/plan"
	"andon/playbook"
)

func (c *Service) openRoutes() []core.Route {
	return []core.Route{
		core.HandleBody(ops.OpenDecision, c.openDecision),
		core.Handle(ops.CompareOptions, c.compareOptions),
	}
}

// maxDecisionModels is how many models of a plan's threat the proposed corrections are for.
const maxDecisionModels = 100

// openDecision opens a decision. Its options are pinned, checked as when they are carried
// out, and compared.
func (c *Service) openDecision(cl *core.Call, ask api.NewDecision) (api.DecisionRecord, error) {
	now := c.Cfg.Now().UTC().Round(0)
	d := &incident.DecisionOpened{
		Question: ask.Question,
		Options:  ask.Options,
		Known:    ask.Known,
		Missing:  ask.Missing,
		Waiting:  ask.Waiting,
		Deadline: core.UTC(ask.Deadline),
		Roles:    cl.Op.Roles.Names(),
	}
	var err error
	d.Incident, err = c.decisionIncident(cl.Op, ask.Incident)
	if err != nil {
		return api.DecisionRecord{}, err
	}
	switch {
	case ask.Within != 0 && !ask.Deadline.IsZero():
		return api.DecisionRecord{}, api.BadField("within", "Set the decision's deadline with either within or deadline, but not both.")
	case ask.Within != 0:
		d.Deadline = now.Add(time.Duration(ask.Within))
	case ask.Deadline.IsZero():
		return api.DecisionRecord{}, api.BadField("deadline", "The decision needs a deadline. Set deadline to a time, or within to a duration.")
	}
	if ask.Case != nil {
		if err := c.optionsAgainst(d, *ask.Case, ask.Vars, now); err != nil {
			return api.DecisionRecord{}, err
		}
	} else if len(ask.Vars) > 0 {
		return api.DecisionRecord{}, api.BadField("vars",
			"The top-level vars field applies only to the playbooks of the threat in case. For your own playbook option, set vars inside the option.")
	}
	if !slices.ContainsFunc(d.Options, func(o incident.Option) bool { return o.Nothing() && o.Playbook == nil }) {
		d.Options = append([]incident.Option{{Title: incident.DoNothing}}, d.Options...)
	}
	if len(d.Options) > incident.MaxOptions { // check before each option is examined
		return api.DecisionRecord{}, api.BadField("options",
			fmt.Sprintf("The decision has %d options, including suggestions and doing nothing, but the limit is %d. Remove some options.", len(d.Options), incident.MaxOptions))
	}
	if err := c.settleOptions(d); err != nil {
		return api.DecisionRecord{}, err
	}
	d.Default, err = defaultOf(d, ask.Default)
	if err != nil {
		return api.DecisionRecord{}, err
	}
	if err := d.Check(now); err != nil {
		return api.DecisionRecord{}, casework.IncidentProblem(err)
	}
	d.Seen = c.compare(cl.R.Context(), d)
	id := ""
	_, err = c.Execute(cl.R.Context(), cl.Op.ID, func(s *state.State, now time.Time) ([]core.Draft, error) {
		if d.Incident != "" {
			if _, err := decisionIncident(s, cl.Op, d.Incident); err != nil {
				return nil, err
			}
		}
		next := *d
		if ask.Within != 0 { // it was compared meanwhile
			next.Deadline = now.Add(time.Duration(ask.Within))
		}
		next.ID = s.Decision.All.NextID()
		id = next.ID
		return decisionDraft(s, cl.Op.ID, &next, now)
	})
	if err != nil {
		return api.DecisionRecord{}, err
	}
	cl.SetLocation(ops.GetDecision.Spec, id)
	return c.showDecision(cl, id)
}

// decisionIncident returns the incident of a new decision: "", or an open one that the
// operator may see.
func (c *Service) decisionIncident(op *state.Operator, id string) (string, error) {
	return core.ReadPair(c.Core, func(s *state.State) (string, error) {
		return decisionIncident(s, op, id)
	})
}

func decisionIncident(s *state.State, op *state.Operator, id string) (string, error) {
	probe := correction.Correction{Incident: id, Mode: correction.Shadow}
	err := correct.CheckIncident(s, op, &probe)
	return probe.Incident, err
}

// optionsAgainst adds options against a threat, least restrictive first. For a threat of the
// plan these are the plan's playbooks and the proposals for its class.
func (c *Service) optionsAgainst(d *incident.DecisionOpened, k propose.Case, vars map[string]string, now time.Time) error {
	if k.Incident != "" {
		return api.BadField("case.incident", "Omit this field. Suggested options always use the decision's incident.")
	}
	d.Threat = k.Threat
	var t *plan.Threat
	var books []*playbook.Playbook
	c.View(func(s *state.State) {
		t = core.Planned(s).Threat(k.Threat)
		if t != nil {
			books = correct.PlaybooksAgainst(core.Planned(s), t)
		}
	})
	planned, lacks, err := c.planOptions(books, vars)
	if err != nil {
		return err
	}
	if t != nil {
		if k.Threat = t.Class; k.Threat == "" && len(planned) == 0 {
			return api.BadField("case.threat", strings.Join(append([]string{"Andon cannot suggest options because threat " + strconv.Quote(t.Name) + " has no class in the plan. Provide your own options."}, lacks...), " "))
		}
		if string(core.Body(k.Scope)) == string(core.Body(correction.Scope{})) {
			k.Scope.Models = slices.Clone(t.Models[:min(len(t.Models), maxDecisionModels)])
		}
	}
	if string(core.Body(k.Scope)) == string(core.Body(correction.Scope{})) {
		k.Scope.All = true
	}
	var ladder []incident.Option
	if t == nil || t.Class != "" {
		proposed, err := propose.Proposals(k, now, c.fleet.OrgsOfKeys(k.Scope.Keys)...)
		if err != nil {
			return underField(err, "case.")
		}
		for _, p := range proposed {
			ladder = append(ladder, incident.Option{Title: p.Title, Why: p.Why, LeavesOpen: p.LeavesOpen, Apply: []correction.Correction{p.Correction}})
		}
	}
	d.Question = cmp.Or(d.Question, "What should we do about "+d.Threat+"?")
	room, corrections := incident.MaxOptions-1-len(d.Options), incident.MaxInDecision // one option is to do nothing
	for i := range d.Options {
		corrections -= len(d.Options[i].Apply) + len(d.Options[i].Lift)
	}
	if len(planned) > 0 { // without a plan, too many options are an error below
		var cut []string
		ladder, cut = ranked(planned, ladder, room, corrections)
		lacks = append(lacks, cut...)
	}
	d.Missing = alsoMissing(d.Missing, lacks)
	d.Options = append(ladder, d.Options...)
	return nil
}

// settleOptions fills in what options refer to, and checks each as when it is carried out,
// except for the operator's authority.
func (c *Service) settleOptions(d *incident.DecisionOpened) error {
	corrections := 0
	for i := range d.Options {
		o, field := &d.Options[i], fmt.Sprintf("options[%d].", i)
		if o.Playbook != nil {
			if err := c.fromPlaybook(o); err != nil {
				return underField(err, field)
			}
		}
		if n := len(o.Apply) + len(o.Lift); n > incident.MaxInOption {
			return api.BadField(strings.TrimSuffix(field, "."), fmt.Sprintf("The option applies or lifts %d corrections, but the limit is %d.", n, incident.MaxInOption))
		} else if corrections += n; corrections > incident.MaxInDecision {
			return api.BadField("options", fmt.Sprintf("Together, the options apply or lift more than the limit of %d corrections. Remove some options.", incident.MaxInDecision))
		}
		if err := c.checkOption(d, o, field); err != nil {
			return err
		}
	}
	return nil
}

// checkOption checks what an option applies, lifts and restores. field is its path, with a final dot.
func (c *Service) checkOption(d *incident.DecisionOpened, o *incident.Option, field string) error {
	for j := range o.Apply {
		at := fmt.Sprintf("%sapply[%d].", field, j)
		if o.Apply[j].Incident != "" {
			return api.BadField(at+"incident", "Omit this field. An option's corrections always use the decision's incident.")
		}
		if o.For > 0 && !o.Apply[j].ExpiresAt.IsZero() {
			return api.BadField(field+"for", "Set the correction's expiry with either for or expires_at, but not both.")
		}
		cor := core.Read(c.Core, func(s *state.State) correction.Correction {
			return asOption(s, d, o, o.Apply[j], d.Deadline)
		})
		if _, err := c.correct.Check(cor); err != nil {
			return underField(err, at)
		}
	}
	for j, id := range o.Lift {
		var err error
		c.View(func(s *state.State) {
			_, err = callers.ActiveCorrection(s, id, c.EarliestNow())
		})
		if err != nil {
			return underField(err, fmt.Sprintf("%slift[%d]", field, j))
		}
	}
	r := o.Restore
	if r == nil {
		return nil
	}
	if given := slices.DeleteFunc([]bool{r.Revision != nil, !r.At.IsZero(), r.Before != ""}, func(is bool) bool { return !is }); len(given) != 1 {
		return api.BadField(field+"restore", "Specify the state to revert to with exactly one of revision, at and before.", "revision", "at", "before")
	}
	if _, err := c.correct.Past(&api.Restore{Revision: r.Revision, At: r.At, Before: r.Before}); err != nil {
		return underField(err, field+"restore.")
	}
	return nil
}

// fromPlaybook fills in the corrections of a playbook's step, or of its temporary
// containment. If the containment stays in force without a decision, its corrections have
// no expiry, and the decision's review replaces the playbook's deadline.
func (c *Service) fromPlaybook(o *incident.Option) error {
	if len(o.Apply)+len(o.Lift) > 0 || o.Restore != nil || o.For != 0 {
		return api.BadField("playbook", "An option that uses a playbook cannot also set apply, for, lift or restore. Remove those fields.")
	}
	var pb *playbook.Playbook
	var err error
	c.View(func(s *state.State) {
		pb, err = runs.PlaybookNamed(s, o.Playbook.Name)
	})
	if err != nil {
		return underField(err, "playbook.name")
	}
	filled, faults := pb.FillPart(o.Playbook.Vars)
	if err := runs.RefuseFaults(faults); err != nil {
		return underField(err, "playbook.")
	}
	o.Playbook.Vars, err = c.registry.Pseudonymizer().ApplyToPlaybook(filled, o.Playbook.Vars)
	if err != nil {
		return err
	}
	given := func() error {
		for i := range o.Apply {
			if names := playbook.Unfilled(&o.Apply[i]); len(names) > 0 {
				return api.BadField("playbook.vars."+names[0], "Set this variable, because playbook "+pb.Name+" has no default for it.")
			}
		}
		return nil
	}
	if o.Playbook.Step == "" {
		if filled.StopGap == nil {
			return api.BadField("playbook.step", "Name the step to use, because playbook "+pb.Name+" has no temporary containment.")
		}
		for _, r := range runs.PreparedCorrections(filled, true) {
			o.Apply = append(o.Apply, r.Correction)
		}
		if filled.StopGap.Then == "lapse" {
			o.For = filled.StopGap.For
		}
		return given()
	}
	var names []string
	for i := range filled.Steps {
		s := &filled.Steps[i]
		if s.Correction == nil {
			continue
		}
		if names = append(names, s.Name); s.Name == o.Playbook.Step {
			o.Apply, o.For = []correction.Correction{*s.Correction}, s.For
			return given()
		}
	}
	return api.BadField("playbook.step", "Playbook "+pb.Name+" has no step "+strconv.Quote(api.Short(o.Playbook.Step))+" that applies a correction.", names...).WithNear(o.Playbook.Step)
}

// defaultOf returns the number of the option that applies if there is no decision in time.
func defaultOf(d *incident.DecisionOpened, title string) (int, error) {
	var titles []string
	for i := range d.Options {
		o := &d.Options[i]
		titles = append(titles, api.Short(o.Title))
		if title == o.Title || title == "" && o.Nothing() {
			return i + 1, nil
		}
	}
	return 0, api.BadField("default", strconv.Quote(api.Short(title))+" cannot be the default, because no option has that title.", titles...).WithNear(title)
}

// underField adds to a problem's field where in the body it is.
func underField(err error, at string) error {
	var p *api.Problem
	var f *correction.FieldError
	if !errors.As(err, &p) && !errors.As(err, &f) {
		return err
	}
	q := *api.AsProblem(err)
	if q.Status < 500 {
		q.Field = strings.TrimSuffix(at+q.Field, ".")
	}
	return &q
}

// compareOptions compares the options again.
func (c *Service) compareOptions(cl *core.Call) (api.DecisionRecord, error) {
	id := cl.R.PathValue("id")
	opened, err := core.ReadPair(c.Core, func(s *state.State) (incident.DecisionOpened, error) {
		d, err := seenDecision(s, cl.Op, id)
		if err != nil {
			return incident.DecisionOpened{}, err
		}
		return d.DecisionOpened, nil
	})
	if err != nil {
		return api.DecisionRecord{}, err
	}
	e := &incident.DecisionCompared{About: opened.About, Seen: c.compare(cl.R.Context(), &opened)}
	_, err = c.Execute(cl.R.Context(), cl.Op.ID, func(s *state.State, now time.Time) ([]core.Draft, error) {
		if _, err := seenDecision(s, cl.Op, id); err != nil {
			return nil, err
		}
		return decisionDraft(s, cl.Op.ID, e, now)
	})
	if err != nil {
		return api.DecisionRecord{}, err
	}
	return c.showDecision(cl, id)
}
