package runs

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/execution/correct"
	"andon/internal/control/execution/preview"
	"andon/internal/control/monitoring/casework"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/state"
	"andon/internal/domain/execution/notice"
	"andon/internal/lib/paged"
	"andon/internal/ops"
	"andon/playbook"
)

func (c *Service) viewRoutes() []core.Route {
	return []core.Route{
		core.Handle(ops.ListPlaybooks, c.listPlaybooks),
		core.Handle(ops.GetPlaybook, c.getPlaybook),
		core.Handle(ops.ListRuns, c.listRuns),
		core.Handle(ops.GetRun, c.getRun),
	}
}

// viewRun returns a run as the API shows it.
func (c *Service) viewRun(st *state.State, r *playbook.Run) api.Run {
	now := c.Cfg.Now()
	v := api.Run{ID: r.ID, Playbook: r.Playbook.Name, Digest: r.Digest, Plan: r.Plan, Incident: r.Incident, Exercise: st.InExercise(r.Incident), Reason: r.Reason, Vars: r.Vars, From: r.From, State: r.State,
		StartedAt: r.StartedAt, StartedBy: r.StartedBy, By: r.By, PausedAt: r.PausedAt, EndedAt: r.EndedAt, EndedBy: r.EndedBy, Note: r.Note,
		Steps: []api.RunStepState{}, Exit: []api.RunCriterion{}, Corrections: []api.RunCorrection{}, Pending: []api.RunPending{}, Open: []string{}}
	for i := range r.Steps {
		s := &r.Playbook.Steps[i]
		sv := api.RunStepState{StepState: r.Steps[i], What: c.says(st, r, s), Who: s.Taker(), Before: r.Before(s.Name)}
		if s.Decision != nil {
			sv.Options, sv.Default = s.Decision.Options, s.Decision.Default
		}
		if s.If != nil {
			sv.ChosenBy = s.If.Step
		}
		sv.Overdue = sv.State == playbook.Ready && !sv.Due.IsZero() && now.After(sv.Due) && r.State == playbook.Running
		v.Steps = append(v.Steps, sv)
	}
	for i, e := range r.Exit {
		v.Exit = append(v.Exit, api.RunCriterion{Criterion: e, N: i + 1})
	}
	for _, id := range r.Corrections() {
		if k := st.Correction(id); k != nil {
			one := api.RunCorrection{ID: id, State: k.StateAt(c.EarliestNow()), Status: k.Status(c.EarliestNow()),
				ExpiresAt: k.ExpiresAt, Says: st.Title(&k.Correction),
				Ratification: c.fleet.RatificationOf(st, k, c.EarliestNow())}
			if lead := fleet.Leads(st, k); lead != k {
				one.With = lead.ID
			}
			v.Corrections = append(v.Corrections, one)
		}
	}
	if r.Gap != nil {
		v.StopGap = &api.RunStopGap{Gap: *r.Gap, Overdue: r.Gap.Overdue(), Options: GapOptions(r)}
		v.StopGap.Corrections = slices.Clone(r.Gap.Corrections)
	}
	if r.Live() {
		v.Open = append(v.Open, r.Open()...)
		v.Pending = c.Pending(st, r, now)
		p, err := PlaybookNamed(st, r.Playbook.Name)
		v.Changed = r.Plan > 0 && (err != nil || p.Digest() != r.Digest) // others were never in a plan
	}
	return v
}

// says describes a step. In an exercise, nobody outside hears of it.
func (c *Service) says(st *state.State, r *playbook.Run, s *playbook.Step) string {
	if written := st.Notices.OfStep(r.ID, s.Name); len(written) > 0 && !st.InExercise(r.Incident) {
		return s.Words() + " (" + noticeWords(written) + ")"
	}
	if s.Revoke != nil && st.InExercise(r.Incident) {
		return "practice only, without revoking a key: " + s.Words()
	}
	if (s.Task != nil || s.Notice != nil) && st.InExercise(r.Incident) {
		return "practice only, without contacting anyone outside: " + s.Words()
	}
	return s.Words()
}

// noticeWords says what has become of the notices of a step.
func noticeWords(all []*notice.Notice) string {
	var parts []string
	for _, n := range all {
		switch {
		case n.Waits():
			parts = append(parts, "notice "+n.ID+" needs approval: andon notices approve "+n.ID)
		case !n.Released():
			parts = append(parts, "notice "+n.ID+" was withdrawn")
		case n.Totals == nil:
			parts = append(parts, "notice "+n.ID+" is being sent")
		case n.Totals.Failed > 0:
			parts = append(parts, "notice "+n.ID+" did not reach every recipient: andon notices show "+n.ID)
		default:
			parts = append(parts, "notice "+n.ID+" was sent")
		}
	}
	return strings.Join(parts, "; ")
}

// Pending returns what operators have to do for a run now.
func (c *Service) Pending(s *state.State, r *playbook.Run, now time.Time) []api.RunPending {
	out := []api.RunPending{}
	add := func(p api.RunPending) {
		p.Run, p.Exercise = r.ID, s.InExercise(r.Incident)
		p.Late = !p.Due.IsZero() && now.After(p.Due)
		out = append(out, p)
	}
	if r.State == playbook.OnHold {
		add(api.RunPending{Do: "resume", What: "the playbook run is paused: " + r.Note, Who: "an operator"})
		return out
	}
	if g := r.Gap; g != nil {
		add(api.RunPending{Do: "decide", What: "decide what happens after the temporary containment of " + r.Playbook.Name, Who: "an operator who may decide", Due: g.DecideBy})
		return out
	}
	for i := range r.Steps {
		progress, step := &r.Steps[i], &r.Playbook.Steps[i]
		p := api.RunPending{Step: progress.Name, What: c.says(s, r, step), Who: step.Taker(), Due: progress.Due}
		switch {
		case progress.State == playbook.Failed:
			p.Do, p.What = "retry", "the step failed: "+progress.Note
		case progress.State != playbook.Ready || progress.Kind == playbook.KindWait:
			continue
		case progress.Kind == playbook.KindEvidence && progress.Held == "":
			continue // the control plane is taking the snapshot
		case progress.Kind == playbook.KindEvidence:
			p.Do, p.What, p.Who = "skip", "the evidence snapshot failed and will be retried ("+progress.Held+"). To continue without it, skip the step", "an operator"
		case progress.Code == awaitsApproval:
			p.Who = "an operator"
			p.Approval = findRevocationRequest(s, r.ID, progress.Name)
			p.Do, p.What = "approve", "another operator must approve request "+p.Approval+" to "+step.Words()
			if p.Approval == "" {
				p.Do, p.What = "confirm", "the revocation was not approved. Confirm the step to ask again, or skip it"
			}
		case progress.Held != "" && progress.Code == fleet.SubstituteCode:
			p.Do, p.What, p.Who = "confirm", "accept a stricter substitute (--yes), or skip the step. "+progress.Held, "an operator"
		case progress.Held != "":
			p.Do, p.What, p.Who = "resume", "the step is blocked: "+progress.Held, "an operator with the required role"
		case progress.Kind == playbook.KindDecision:
			p.Do = "decide"
		case !step.Restricts():
			p.Do = "done"
		case step.Confirm:
			p.Do = "confirm"
		default:
			continue
		}
		if step.Task != nil && p.Who == step.Task.Who {
			p.Assignee = p.Who
		}
		add(p)
	}
	if len(out) == 0 && !slices.ContainsFunc(r.Steps, func(s playbook.StepState) bool { return s.State == playbook.Ready || s.State == playbook.Waiting }) {
		if open := r.Open(); len(open) > 0 {
			add(api.RunPending{Do: "met", What: open[0], Who: "an operator"})
		} else {
			add(api.RunPending{Do: "end", What: "all steps are complete, so you can end the run", Who: "an operator"})
		}
	}
	slices.SortStableFunc(out, func(a, b api.RunPending) int {
		switch {
		case a.Due.IsZero() == b.Due.IsZero():
			return a.Due.Compare(b.Due)
		case a.Due.IsZero():
			return 1
		}
		return -1
	})
	return out
}

// ShowRun returns a run with its warnings, if the caller may see it.
func (c *Service) ShowRun(cl *core.Call, id string) (api.Run, error) {
	v, err := core.ReadPair(c.Core, func(s *state.State) (api.Run, error) {
		r, err := RunFor(s, cl.Op, id)
		if err != nil {
			return api.Run{}, err
		}
		return c.viewRun(s, r), nil
	})
	if err != nil {
		return api.Run{}, err
	}
	c.addWarnings(cl, &v)
	return v, nil
}

// addWarnings says what may be a mistake in the corrections that a run has in force, and in those of
// its steps to come. The caller must not hold mu.
func (c *Service) addWarnings(cl *core.Call, v *api.Run) {
	for i := range v.Corrections {
		v.Corrections[i].Warnings = c.preview.InForceWarnings(v.Corrections[i].ID)
	}
	steps := core.Read(c.Core, func(s *state.State) []playbook.Step {
		dropRepeatedWarnings(s, v.Corrections, c.EarliestNow())
		r := paged.Get(&s.Playbook.Runs, v.ID)
		if r != nil && r.Gap != nil {
			for _, text := range r.Gap.LeftOut {
				v.Warnings = append(v.Warnings, api.Warning{Code: "refuses_instead", Detail: text})
			}
		}
		if r == nil || !r.Live() || r.Gap != nil {
			return nil
		}
		return r.Playbook.Steps
	})
	if steps == nil {
		return
	}
	for i, s := range v.Steps {
		if steps[i].Correction == nil || s.State != playbook.Waiting && s.State != playbook.Ready {
			continue
		}
		p, err := c.correct.Prepare(cl.R.Context(), cl.Op, *steps[i].Correction, correct.PrepareOptions{Validated: true, Warnings: true})
		if err != nil { // for example, its list was removed after the run had started
			refusal := api.AsProblem(err)
			p.Warnings = []api.Warning{{Code: "refused_as_it_is", Field: refusal.Field, Detail: "Andon would refuse this step. " + refusal.Detail}}
		}
		for _, w := range p.Warnings {
			w.Detail = "Step " + strconv.Quote(s.Name) + ": " + w.Detail
			v.Warnings = append(v.Warnings, w)
		}
	}
}

// dropRepeatedWarnings removes the warnings about promises from a dependent system's stop, if its main stop has them too.
func dropRepeatedWarnings(s *state.State, corrections []api.RunCorrection, now time.Time) {
	for i := range corrections {
		own := s.Correction(corrections[i].ID)
		if own == nil || own.With == "" {
			continue
		}
		main := s.Correction(own.With)
		if main != nil && !main.Status(now).Ended() && preview.OverlapsDependent(&main.Correction, &own.Correction) {
			corrections[i].Warnings = slices.DeleteFunc(corrections[i].Warnings, api.Warning.IsAboutPromise)
		}
	}
}

func (c *Service) getRun(cl *core.Call) (api.Run, error) {
	return c.ShowRun(cl, cl.R.PathValue("id"))
}

// listRuns lists runs, newest first.
func (c *Service) listRuns(cl *core.Call) (api.RunList, error) {
	q := cl.Query()
	out, err := c.findRuns(cl.Op, q.Get("state"), q.Get("incident"), q.Get("after"), q.Number("limit", 50))
	if err != nil {
		return api.RunList{}, err
	}
	for i := range out.Runs {
		c.addWarnings(cl, &out.Runs[i])
	}
	return out, nil
}

func (c *Service) findRuns(op *state.Operator, want, incident, after string, limit int) (api.RunList, error) {
	out := api.RunList{Runs: []api.Run{}, Pending: []api.RunPending{}}
	return core.ReadPair(c.Core, func(s *state.State) (api.RunList, error) {
		list := &s.Playbook.List
		from := paged.Len(list)
		listed := func(r *playbook.Run) bool {
			if incident != "" && r.Incident != incident {
				if in := s.Book().Root(r.Incident); in == nil || in.ID != incident {
					return false
				}
			}
			return casework.Sees(s, op, r)
		}
		if after != "" {
			n := s.Playbook.Numbers.Place(state.Number(after, "r-"))
			if n < 1 || n > paged.Len(list) {
				p := api.NewProblem("invalid_query", strconv.Quote(api.Short(after))+" is not the ID of a playbook run, so the list cannot continue after it.")
				p.Field = "after"
				return out, p
			}
			from = n - 1
		}
		count := from
		idAt := func(i int) string { return paged.At(list, i) }
		if want == "live" || want == playbook.Running || want == playbook.OnHold {
			ids := s.Open[state.OpenRun].IDs()
			count, idAt = len(ids), func(i int) string { return ids[i] }
		} else if incident != "" {
			runs := s.FindRuns(s.Book().ListFamilyIDs(incident))
			count, idAt = len(runs), func(i int) string { return runs[i].ID }
		}
		for i := count - 1; i >= 0; i-- {
			c.YieldReadLock()
			r := paged.Get(&s.Playbook.Runs, idAt(i))
			if s.Playbook.Numbers.Place(state.Number(r.ID, "r-")) > from || want != "" && r.State != want && !(want == "live" && r.Live()) || !listed(r) {
				continue
			}
			if len(out.Runs) == limit {
				out.Next = out.Runs[limit-1].ID
				break
			}
			out.Runs = append(out.Runs, c.viewRun(s, r))
		}
		now := c.Cfg.Now()
		for _, id := range s.Open[state.OpenRun].IDs() {
			if r := paged.Get(&s.Playbook.Runs, id); listed(r) {
				out.Pending = append(out.Pending, c.Pending(s, r, now)...)
			}
		}
		return out, nil
	})
}

func runsOf(s *state.State, op *state.Operator, name string) []string {
	out := []string{}
	for _, id := range s.Open[state.OpenRun].IDs() {
		if r := paged.Get(&s.Playbook.Runs, id); r.Playbook.Name == name && casework.Sees(s, op, r) {
			out = append(out, id)
		}
	}
	return out
}

func (c *Service) listPlaybooks(cl *core.Call) (api.PlaybookList, error) {
	out := api.PlaybookList{Playbooks: []api.PlaybookLine{}}
	c.View(func(s *state.State) {
		if p := core.Planned(s); p != nil {
			for i := range p.Playbooks {
				b := &p.Playbooks[i]
				l := api.PlaybookLine{
					Name:        b.Name,
					Description: b.Description,
					Threats:     append([]string{}, b.Threats...),
					Steps:       len(b.Steps),
					TestedAt:    b.TestedAt,
					Digest:      b.Digest(),
					Runs:        runsOf(s, cl.Op, b.Name),
				}
				for j := range b.Steps {
					if b.Steps[j].Correction != nil {
						l.Corrections++
					}
				}
				if b.StopGap != nil {
					l.StopGap = b.StopGap.For.String()
				}
				out.Playbooks = append(out.Playbooks, l)
			}
		}
	})
	slices.SortFunc(out.Playbooks, func(a, b api.PlaybookLine) int { return strings.Compare(a.Name, b.Name) })
	return out, nil
}

func (c *Service) getPlaybook(cl *core.Call) (api.PlaybookView, error) {
	points := c.enforcers()
	v, err := core.ReadPair(c.Core, func(s *state.State) (api.PlaybookView, error) {
		b, err := PlaybookNamed(s, cl.R.PathValue("name"))
		if err != nil {
			return api.PlaybookView{}, err
		}
		return api.PlaybookView{Playbook: *b, Digest: b.Digest(), Runs: runsOf(s, cl.Op, b.Name)}, nil
	})
	if err != nil {
		return api.PlaybookView{}, err
	}
	faults := v.Validate(playbook.Known{Now: c.Cfg.Now(), Points: points})
	v.Faults = append([]playbook.Fault{}, faults...)
	return v, nil
}
