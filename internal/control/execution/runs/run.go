package runs

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/api"
	"andon/authority"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/execution/correct"
	"andon/internal/control/monitoring/casework"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/paged"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/playbook"
)

const (
	RecordRest = 5 * time.Second // pause after the ledger failed
)

// GapOptions returns what can be decided about a temporary containment.
func GapOptions(r *playbook.Run) []string {
	if len(r.Playbook.Steps) == 0 {
		return []string{playbook.Extend, playbook.LetGo}
	}
	return playbook.GapChoices
}

// leaveOut drafts that a step's snapshot is not taken, because the step is skipped.
func leaveOut(s *state.State, run, step, reason string) []core.Draft {
	x := s.Evidence.FindOfStep(run, step)
	if x == nil || x.State != state.EvidenceIsDue {
		return nil
	}
	b := x.Body()
	b.Reason = reason
	return []core.Draft{{Kind: entry.TypeEvidenceSkipped, Body: b}}
}

// maxRuns is how many runs can be open at the same time.
const maxRuns = 200

// PlaybookNamed returns a playbook of the current plan by its name.
func PlaybookNamed(s *state.State, name string) (*playbook.Playbook, error) {
	p := core.Planned(s)
	if p == nil {
		e := api.NewProblem("not_found", "Playbook "+strconv.Quote(api.Short(name))+" was not found because no plan has been applied.")
		e.Hint = "To write a plan, run: " + words.FirstPlan().Command()
		return nil, e
	}
	var names []string
	for i := range p.Playbooks {
		if p.Playbooks[i].Name == name {
			return &p.Playbooks[i], nil
		}
		names = append(names, p.Playbooks[i].Name)
	}
	e := api.NewProblem("not_found", "The active plan has no playbook named "+strconv.Quote(api.Short(name))+".")
	e.Allowed = names
	return nil, e.WithNear(name)
}

// RefuseFaults returns the faults of a playbook as a problem; nil if there are only
// warnings.
func RefuseFaults(faults []playbook.Fault) error {
	faults = slices.DeleteFunc(slices.Clone(faults), func(f playbook.Fault) bool { return f.Warning })
	if len(faults) == 0 {
		return nil
	}
	p := api.NewProblem("invalid_playbook", faults[0].Detail)
	p.Field, p.Allowed = faults[0].Field, faults[0].Allowed
	if n := len(faults) - 1; n > 0 {
		p.Detail += fmt.Sprintf(" (and %d more)", n)
	}
	return p.WithNear(faults[0].Value)
}

// enforcers returns the live gateways as package playbook needs them.
func (c *Service) enforcers() []playbook.Point {
	return core.Read(c.Core, func(*state.State) []playbook.Point {
		var out []playbook.Point
		for _, pt := range c.registry.Live() {
			out = append(out, playbook.Point{Name: pt.Gateway, Models: pt.Models, IsUnheard: pt.Seen.IsZero(), Detectors: pt.Detectors, Versions: pt.Versions})
		}
		slices.SortFunc(out, func(a, b playbook.Point) int { return strings.Compare(a.Name, b.Name) })
		return out
	})
}

// Prepared is a correction of a playbook that is ready to be applied.
type Prepared struct {
	At, What string // its field in the playbook, and its name for messages
	correction.Correction
}

// PreparedCorrections returns the corrections of a playbook whose variables are filled in: those of its
// temporary containment, or those of its steps.
func PreparedCorrections(p *playbook.Playbook, gap bool) []Prepared {
	var out []Prepared
	if gap {
		if p.StopGap != nil {
			for i, k := range p.StopGap.Corrections {
				out = append(out, Prepared{fmt.Sprintf("stop_gap.corrections[%d]", i), "the temporary containment", k})
			}
		}
	} else {
		for i := range p.Steps {
			if s := &p.Steps[i]; s.Correction != nil {
				out = append(out, Prepared{fmt.Sprintf("steps[%d].correction", i), "step " + strconv.Quote(s.Name), *s.Correction})
			}
		}
	}
	return out
}

// validatePrepared checks a correction in advance like a new one, except for the authority of the
// operator who applies it, and checks that gateways can enforce it.
func (c *Service) validatePrepared(r *Prepared, points []playbook.Point) (correction.Correction, error) {
	checked, err := c.correct.Check(r.Correction)
	if err != nil {
		p := *api.AsProblem(err)
		if p.Status >= 500 {
			return checked, err
		}
		p.Field, p.Detail = strings.TrimSuffix(r.At+"."+p.Field, "."), r.What+": "+p.Detail
		return checked, &p
	}
	if lacks := playbook.Lacks(&r.Correction, points); len(lacks) > 0 {
		p := api.NewProblem("not_enforceable", fmt.Sprintf("The correction in %s (%s) cannot be enforced: %s.", r.What, playbook.CorrectionWords(&r.Correction), strings.Join(lacks, "; ")))
		p.Field = r.At
		p.Hint = "Change the playbook, or add the missing feature to the gateway: andon gateways"
		return checked, p
	}
	return checked, nil
}

// Within assigns a correction to an incident. For an exercise, it sets shadow mode.
func Within(s *state.State, id string, cor *correction.Correction) {
	cor.Incident = id
	if in := s.Book().Root(id); in != nil && in.Kind == incident.Exercise {
		cor.Mode = correction.Shadow
	}
}

// openRun fills in the id of a new run. It returns an error if the same run is already
// open, or if corrections could not belong to the incident.
func openRun(s *state.State, op *state.Operator, o *playbook.Opening, again bool) error {
	one := correction.Correction{}
	Within(s, o.Incident, &one)
	if err := correct.CheckIncident(s, op, &one); err != nil {
		return err
	}
	o.Incident, o.Roles = one.Incident, op.Roles.Names()
	live := s.Open[state.OpenRun].IDs()
	if len(live) >= maxRuns {
		return api.NewProblem("run_exists", fmt.Sprintf("%d playbook runs are active, and the limit is %d. End or abort a run first.", len(live), maxRuns))
	}
	for _, id := range live {
		r := paged.Get(&s.Playbook.Runs, id)
		if !again && r.Digest == o.Digest && (r.Gap != nil) == (o.Gap != nil) && r.Incident == o.Incident && maps.Equal(r.Vars, o.Vars) {
			what := "Playbook " + r.Playbook.Name
			if r.Gap != nil {
				what = "The temporary containment of " + r.Playbook.Name
			}
			p := api.NewProblem("run_exists", fmt.Sprintf("%s is already running as %s, with the same incident and variables.", what, id))
			p.Hint = `To start another run anyway, add --again, or "again": true in the API.`
			return p
		}
	}
	o.ID = "r-" + strconv.Itoa(s.Playbook.Numbers.Number(paged.Len(&s.Playbook.List)+1))
	return nil
}

// run returns a run by its id.
func run(s *state.State, id string) (*playbook.Run, error) {
	r := paged.Get(&s.Playbook.Runs, id)
	if r == nil {
		return nil, api.NewProblem("not_found", "Playbook run "+strconv.Quote(api.Short(id))+" was not found.")
	}
	return r, nil
}

// RunFor returns a run that an operator may see.
func RunFor(s *state.State, op *state.Operator, id string) (*playbook.Run, error) {
	r := paged.Get(&s.Playbook.Runs, id)
	if r == nil || !casework.Sees(s, op, r) {
		return nil, api.NewProblem("not_found", "Playbook run "+strconv.Quote(api.Short(id))+" was not found.")
	}
	return r, nil
}

// Happens returns the run after an event, or a problem if the event is not possible.
func Happens(r *playbook.Run, kind string, e playbook.Event, now time.Time, by string) (*playbook.Run, error) {
	next, err := r.Next(kind, e, now, by)
	if misfit := (*playbook.OrderError)(nil); errors.As(err, &misfit) {
		p := api.NewProblem("run_state", misfit.Detail)
		if open := r.Open(); kind == playbook.Ended && len(open) > 0 {
			p.Allowed, p.Hint = open, "Complete the open steps and exit criteria, or give a reason for ending the run early."
		}
		if first := r.Before(e.Step); len(first) > 0 && r.State == playbook.Running && kind != playbook.Ended {
			p.Detail = fmt.Sprintf("Playbook step %q is not ready. Complete or skip these steps first: %s.", e.Step, strings.Join(first, ", "))
			core.Suggest(p, words.ShowRun.On(r.ID))
		}
		if r.State == playbook.OnHold {
			core.Suggest(p, words.RunAction("resume", r.ID, ""))
		}
		return nil, p
	}
	return next, err
}

// mayTake returns an error if a run may not apply corrections in an operator's name.
func (c *Service) mayTake(op *state.Operator, starter string) error {
	if !op.Active() {
		return api.NewProblem("forbidden", "The playbook run acts in the name of "+starter+", who is no longer an operator. Another operator must resume the run.")
	}
	return op.MayCall(ops.CreateCorrection.Spec)
}

// draftStep drafts a step with its correction or its revocations, as one transaction.
func (c *Service) draftStep(s *state.State, r *playbook.Run, name string, op *state.Operator, note string, auto, acceptsSubstitute bool, now time.Time) (string, []core.Draft, error) {
	st, step := r.Step(name)
	if st == nil {
		return "", nil, Fail404(r, name)
	}
	if !step.Restricts() {
		return "", nil, api.NewProblem("run_state", fmt.Sprintf("Playbook step %q has no correction to confirm, because its kind is %s.", st.Name, st.Kind))
	}
	// Check first whether the step is ready.
	if _, err := Happens(r, playbook.StepHeld, playbook.Event{Run: r.ID, Step: name}, now, op.IDOr(r.By)); err != nil {
		return "", nil, err
	}
	if step.Revoke != nil {
		drafts, err := c.draftRevocationStep(s, r, op, revocation{Run: r.ID, Step: name, Note: note, Auto: auto}, now)
		return "", drafts, err
	}
	if err := c.mayTake(op, r.By); err != nil {
		return "", nil, err
	}
	cor := *step.Correction
	Within(s, r.Incident, &cor)
	if step.For > 0 {
		cor.ExpiresAt = c.StartSpanAt(now).Add(time.Duration(step.For))
	}
	id, drafts, err := c.correct.DraftCreate(s, op, cor, acceptsSubstitute || r.Playbook.AcceptSubstitutes, now)
	if correct.IsUndoRefused(err) && api.AsProblem(err).Action == nil {
		api.AsProblem(err).Hint += " To go on with the playbook, skip this step."
	}
	if err != nil {
		return "", nil, err
	}
	bindExitConditions(s, r, id, drafts)
	e := playbook.Event{Run: r.ID, Step: name, Correction: id, Note: note, Auto: auto}
	e.Others = slicesx.Filter(MadeIn(drafts), func(other string) bool { return other != id })
	if _, err := Happens(r, playbook.StepDone, e, now, op.ID); err != nil {
		return "", nil, err
	}
	return id, append(drafts, core.Draft{Kind: playbook.StepDone, Body: e}), nil
}

// MadeIn returns the ids of the corrections that drafts create. There can be several, such
// as stops of dependent systems that get their fallback first.
func MadeIn(drafts []core.Draft) []string {
	var out []string
	for _, d := range drafts {
		if b, ok := d.Body.(entry.CreatedBody); ok && d.Kind == entry.TypeCreated {
			out = append(out, b.Correction.ID)
		}
	}
	return out
}

func Fail404(r *playbook.Run, name string) error {
	p := api.NewProblem("not_found", fmt.Sprintf("Playbook run %s has no step named %q.", r.ID, api.Short(name)))
	for i := range r.Steps {
		p.Allowed = append(p.Allowed, r.Steps[i].Name)
	}
	return p.WithNear(name)
}

// TakeSteps applies corrections of runs that are ready and need no confirmation. The
// background loop calls it. If the ledger fails, it tries again later.
func (c *Service) TakeSteps(ctx context.Context) {
	if c.Cfg.Now().Before(c.RecordAfter) {
		return
	}
	live := core.Read(c.Core, func(s *state.State) []string {
		return s.Open[state.OpenRun].IDs()
	})
	for _, id := range live {
		var err error
		c.Guard.Do("a step of a playbook", func() { err = c.advance(ctx, id, nil) })
		if errors.Is(err, api.ErrLedger) {
			c.Log.Warn("cannot run the next step of a playbook and will retry", "run", id, "error", err)
			c.RecordAfter = c.Cfg.Now().Add(RecordRest) // do not try a full disk four times a second
			return
		}
	}
}

// runner returns the operator in whose name a run acts, limited to the roles of the
// credential that started or resumed it; nil if that operator does not exist.
func runner(s *state.State, r *playbook.Run) *state.Operator {
	op := s.Operators[r.By]
	if op == nil {
		return nil
	}
	as := *op
	roles, err := authority.ParseRoles(r.Roles...)
	if err != nil {
		roles = 0
	}
	as.Roles = as.Confined(roles)
	return &as
}

// advance runs every step that is ready and needs no confirmation, in the name of op, or of
// the run's own operator if op is nil. Each step is a transaction of its own. A step that
// is refused is held or fails, which is not an error here.
func (c *Service) advance(ctx context.Context, id string, op *state.Operator) error {
	tried := map[string]bool{}
	for {
		name, cor, err := c.nextStep(id, op, tried)
		if err != nil || name == "" {
			return err
		}
		tried[name] = true
		var unfit error
		if cor != nil {
			unfit = c.preview.Validate(cor)
		}
		if err := c.takeStep(ctx, id, name, op, unfit); err != nil {
			return err
		}
	}
}

// nextStep returns an automatic step that was not tried yet, and a copy of its correction if it has one.
func (c *Service) nextStep(id string, op *state.Operator, tried map[string]bool) (name string, cor *correction.Correction, err error) {
	err = core.Read(c.Core, func(s *state.State) error {
		r, err := run(s, id)
		if op != nil {
			r, err = RunFor(s, op, id)
		}
		if err != nil {
			return err
		}
		who := op
		if who == nil {
			who = runner(s, r)
		}
		for _, n := range r.Automatic() {
			st, step := r.Step(n)
			if tried[n] || st.Code == awaitsApproval || st.Held != "" && c.holding(s, who, r, step) != nil {
				continue
			}
			name = n
			if step.Correction != nil {
				cor = new(*step.Correction)
			}
			break
		}
		return nil
	})
	return name, cor, err
}

// holding returns why a step cannot run in an operator's name; nil if it can. It must be
// fast, since the background loop calls it four times a second.
func (c *Service) holding(s *state.State, op *state.Operator, r *playbook.Run, step *playbook.Step) error {
	if step.Revoke != nil {
		return c.mayRevoke(s, op, r, step.Revoke.Keys)
	}
	if err := c.mayTake(op, r.By); err != nil {
		return err
	}
	cor := *step.Correction
	Within(s, r.Incident, &cor)
	if _, err := c.Rule(s, op, &cor, nil, c.Cfg.Now()); err != nil || r.Playbook.AcceptSubstitutes {
		return err
	}
	return c.fleet.CheckSubstitutes(s, &cor)
}

// takeStep applies one automatic step, or records why it cannot. unfit is what is wrong
// with its correction.
func (c *Service) takeStep(ctx context.Context, id, name string, op *state.Operator, unfit error) error {
	var actor string
	c.View(func(s *state.State) {
		actor = paged.Get(&s.Playbook.Runs, id).By
		if !s.Operators[actor].Active() {
			actor = core.System // records that the step is held
		}
	})
	if op != nil {
		actor = op.ID
	}
	applied := ""
	_, err := c.Execute(ctx, actor, func(s *state.State, now time.Time) (drafts []core.Draft, err error) {
		applied = ""
		r := paged.Get(&s.Playbook.Runs, id)
		who := op
		if who == nil {
			who = runner(s, r)
		}
		if !slices.Contains(r.Automatic(), name) || who.Active() != (actor != core.System) || op == nil && actor != core.System && r.By != actor {
			return nil, nil // another request has changed the run
		}
		if st, _ := r.Step(name); st.Code == awaitsApproval {
			return nil, nil // another request has asked for approval
		}
		if err = unfit; err == nil {
			applied, drafts, err = c.draftStep(s, r, name, who, "", true, false, now)
		}
		if err == nil {
			return drafts, nil
		}
		var p *api.Problem
		var f *correction.FieldError
		why := api.AsProblem(err)
		if !errors.As(err, &p) && !errors.As(err, &f) || why.Status >= 500 {
			return nil, err
		}
		_, step := r.Step(name)
		isSkipped := yieldsToStop(err) && delaysStop(r.Playbook, name)
		note := why.Error()
		if isSkipped {
			note = describeLeftOut(step.Correction, err)
		} else if asksToAccept(err) {
			note = why.Detail
		}
		if len(note) > api.MaxReason {
			note = strings.ToValidUTF8(note[:api.MaxReason], "")
		}
		e := playbook.Event{Run: id, Step: name, Note: note, Code: why.Code, Auto: true}
		if isSkipped {
			return []core.Draft{{Kind: playbook.StepSkipped, Body: e}}, nil
		}
		if why.Status != http.StatusForbidden && !asksToAccept(err) { // more authority would not help
			return []core.Draft{{Kind: playbook.StepFailed, Body: e}}, nil
		}
		if st, _ := r.Step(name); st.Held != "" && st.Code == why.Code {
			return nil, nil // already recorded
		}
		return []core.Draft{{Kind: playbook.StepHeld, Body: e}}, nil
	})
	if applied != "" && err == nil {
		c.correct.MeasureShare(applied)
	}
	return err
}
