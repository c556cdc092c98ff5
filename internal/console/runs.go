package console

import (
	"cmp"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/api"
	"andon/internal/ops"
	"andon/internal/ops/kinds"
	"andon/playbook"
)

func runRoutes() []route {
	return []route{
		{"GET /runs/{id}", (*visit).run},
		{"POST /runs/{id}", postRun},
	}
}

// runsShown is how many runs the page of an incident has.
const runsShown = 10

// runData is a run of a playbook, on its own page or on that of its incident.
type runData struct {
	api.Run
	Alone bool         // on a page of its own
	Form  incidentForm // its Act is the name of a step or the number of a criterion; "run" for the whole run

	Cautions runWarnings
}

func (d *runData) exercise() bool { return d.Exercise }

// Live reports whether the run is under way or paused.
func (d *runData) Live() bool { return d.State == playbook.Running || d.State == playbook.OnHold }

// Resumable reports whether the run is paused, or a step waits for an operator with another role.
func (d *runData) Resumable() bool {
	return slices.ContainsFunc(d.Pending, func(p api.RunPending) bool { return p.Do == "resume" })
}

// Progress says how far the run is: "step 3 of 5".
func (d *runData) Progress() string {
	at := slices.IndexFunc(d.Steps, func(s api.RunStepState) bool { return !settled(&s) })
	switch {
	case d.State != playbook.Running:
		return d.State
	case d.StopGap != nil:
		return "temporary containment"
	case at < 0:
		return "no steps left"
	}
	return "step " + strconv.Itoa(at+1) + " of " + strconv.Itoa(len(d.Steps))
}

func settled(s *api.RunStepState) bool {
	return s.State == playbook.Done || s.State == playbook.Skipped || s.State == playbook.Passed
}

// stepRow is a step with what a person has to do for it.
type stepRow struct {
	api.RunStepState
	Do      string // as in api.RunPending; "": nothing
	Current bool
}

// Rows returns the steps.
func (d *runData) Rows() []stepRow {
	out := make([]stepRow, len(d.Steps))
	for i, s := range d.Steps {
		out[i] = stepRow{RunStepState: s, Current: d.State == playbook.Running && (s.State == playbook.Ready || s.State == playbook.Failed)}
		if at := slices.IndexFunc(d.Pending, func(p api.RunPending) bool { return p.Step == s.Name }); at >= 0 {
			out[i].Do = d.Pending[at].Do
		}
	}
	return out
}

// Gap says what a choice about a temporary containment does.
func (*runData) Gap(choice string) string {
	return cmp.Or(map[string]string{playbook.Extend: "Extend containment", playbook.Replace: "Start the playbook", playbook.LetGo: "Let containment end"}[choice], choice)
}

// runOn is a run on a page that knows its reader.
type runOn struct {
	*runData
	Page *page
}

// Allows reports whether the run is under way, and the reader may use an operation on it.
func (r runOn) Allows(id string) (bool, error) {
	allowed, err := r.Page.May(id)
	return allowed && r.Live(), err
}

// On returns the run for the template that shows it.
func (d *runData) On(p *page) runOn { return runOn{d, p} }

// runsOf returns the latest runs of an incident, those under way first.
func runsOf(v *visit, id string) ([]*runData, error) {
	list, err := fetch(v, ops.Call(ops.ListRuns).With("limit", strconv.Itoa(runsShown)).With("incident", id))
	var live, over []*runData
	for _, r := range list.Runs {
		if d := (&runData{Run: r}); d.Live() {
			live = append(live, d)
		} else {
			over = append(over, d)
		}
	}
	runs := append(live, over...)
	seen := map[string]bool{}
	for _, d := range runs {
		d.Cautions = arrangeWarnings(&d.Run, seen)
	}
	return runs, err
}

// run shows a run. With step or choice, it shows what confirming or choosing that does.
func (v *visit) run() error { return showRun(v, v.r.URL.Query(), incidentForm{}) }

func showRun(v *visit, q url.Values, form incidentForm) error {
	r, err := fetch(v, ops.Call(ops.GetRun, v.r.PathValue("id")))
	if err != nil {
		return err
	}
	d := &runData{Run: r, Alone: true, Form: form, Cautions: arrangeWarnings(&r, map[string]bool{})}
	if q.Has("step") || q.Has("choice") {
		if act := d.pending(q, v.Now()); act != nil {
			act.Form = form
			return showRunAct(v, d, act, q)
		}
		d.Form.Wrong = cmp.Or(form.Wrong, "Nothing was changed, because the run is not waiting for this step or choice.")
	}
	return v.show("run", "incidents", "Playbook "+r.Playbook, d)
}

// pending returns the confirmation or the choice that q asks for; nil unless the run waits for it.
func (d *runData) pending(q url.Values, now time.Time) *playbookAct {
	step, choice := q.Get("step"), q.Get("choice")
	at := slices.IndexFunc(d.Pending, func(p api.RunPending) bool { return p.Step == step })
	if at < 0 {
		return nil
	}
	p := &d.Pending[at]
	a := &playbookAct{
		Run:      d.ID,
		Says:     p.What,
		Action:   kinds.Run.Link(d.ID),
		Back:     d.place(),
		Exercise: d.Exercise,
		Do:       p.Do,
		Given:    url.Values{"step": {step}, "choice": {choice}},
		incident: d.Incident,
		args:     []string{"playbooks", "runs", p.Do, d.ID},
	}
	offered := func(s api.RunStepState) bool { return s.Name == step && slices.Contains(s.Options, choice) }
	switch {
	case p.Do == "confirm":
		a.Title, a.args = "Confirm “"+step+"”", append(a.args, step)
		a.picks = func(s *playbook.Step) bool { return s.Name == step }
	case p.Do != "decide":
		return nil
	case slices.ContainsFunc(d.Steps, offered):
		a.Title, a.args = capital(choice), append(a.args, step, choice)
		a.picks = func(s *playbook.Step) bool {
			return s.If != nil && s.If.Step == step && slices.Contains(s.If.Is, choice)
		}
	case d.StopGap != nil && slices.Contains(d.StopGap.Options, choice):
		a.Title, a.args = d.Gap(choice), append(a.args, choice)
		a.Says = "The temporary containment of " + d.Playbook + " (" + strings.Join(d.StopGap.Corrections, ", ") + ") "
		switch choice {
		case playbook.Extend:
			a.Says, a.For = a.Says+"stays active, and you decide again later.", d.StopGap.For.String()
		case playbook.Replace:
			if a.Says += "stays active for at least " + d.StopGap.For.String(); d.StopGap.Then != playbook.Lapse {
				a.Says += " and one more day"
			}
			end := d.StopGap.EndIfKept(now, d.StopGap.For).UTC().Format("15:04 UTC on 2 January")
			a.Says, a.picks = a.Says+": it ends at "+end+" unless it is lifted before. The steps begin in your name.", everyStep
		default:
			when := "at " + d.StopGap.EndIfLetGo(time.Time{}).UTC().Format("15:04 UTC on 2 January")
			if a.lifts = d.StopGap.Then != playbook.Lapse; a.lifts && d.StopGap.Overdue {
				when = "at once, since its deadline has passed"
			}
			a.Says += "ends " + when + ". No correction replaces it."
		}
	default:
		return nil
	}
	return a
}

// place returns the address at which people work on the run.
func (d *runData) place() string {
	if d.Incident != "" {
		return kinds.Incident.Link(d.Incident) + "#" + d.ID
	}
	return kinds.Run.Link(d.ID)
}

// showRunAct shows what a confirmation or a choice applies.
func showRunAct(v *visit, d *runData, a *playbookAct, q url.Values) error {
	switch {
	case a.lifts:
		for _, c := range d.Corrections {
			if c.Status.Ended() {
				continue
			}
			p, _ := send(v, ops.Send(ops.PreviewChange, api.ChangeAsk{Do: "lift"}, c.ID)) // the decision checks it again
			if t := p.Command; t != nil && (t.Outcome == "waits" || t.Outcome == "refused") {
				a.NotAlone = append(a.NotAlone, c.ID)
			}
		}
	case a.picks == nil:
	case d.Changed || d.Plan == 0:
		a.Unknown = true
	default:
		book, err := fetch(v, ops.Call(ops.GetPlaybook, d.Playbook))
		if err != nil {
			return err
		}
		a.confirmWithChoice(&book.Playbook, &d.Run)
		if err := v.foresee(a, &book.Playbook, &d.Run, varsOf(q)); err != nil {
			return err
		}
	}
	return v.show("playbook", "incidents", a.Title, a)
}

// postRun does what a form of a run asks for.
func postRun(v *visit) error {
	if err := v.r.ParseForm(); err != nil {
		return problem("invalid_field", "The form could not be read.")
	}
	f := v.r.PostForm
	request, ok := buildRunRequest(v.r.PathValue("id"), f)
	if !ok {
		return showRun(v, nil, incidentForm{Wrong: "Choose what to do."})
	}
	r, err := send(v, request)
	if p := correctable(err); p != nil {
		return showRun(v, f, incidentForm{cmp.Or(f.Get("item"), "run"), f, "Nothing was changed. " + explained(p)})
	} else if err != nil {
		return err
	}
	if f.Get("do") == "decide" && f.Get("confirms") != "" {
		return confirmChosenStep(v, &r, f)
	}
	return v.goTo((&runData{Run: r}).place())
}

// buildRunRequest returns the request for a form of a run. It reports false if the form names no known action.
func buildRunRequest(id string, f url.Values) (request ops.Request[api.Run], ok bool) {
	text := strings.TrimSpace(f.Get("reason"))
	aboutStep := api.RunStep{Step: f.Get("item"), Reason: text}
	aboutRun := api.RunStep{Reason: text}
	switch f.Get("do") {
	case "confirm":
		confirmation := api.RunStep{Step: f.Get("step"), Note: text, AcceptOlder: f.Get("accept_older") != ""}
		return ops.Send(ops.ConfirmStep, confirmation, id), true
	case "decide":
		decision := api.RunDecision{
			Step:   f.Get("step"),
			Choice: f.Get("choice"),
			Reason: text,
			For:    strings.TrimSpace(f.Get("for")),
			Vars:   varsOf(f),
		}
		return ops.Send(ops.DecideRun, decision, id), true
	case "done":
		return ops.Send(ops.FinishStep, aboutStep, id), true
	case "skip":
		return ops.Send(ops.SkipStep, aboutStep, id), true
	case "retry":
		return ops.Send(ops.RetryStep, aboutStep, id), true
	case "met":
		criterion, _ := strconv.Atoi(f.Get("item")) // The API refuses 0.
		return ops.Send(ops.MeetCriterion, api.RunStep{Criterion: criterion, Note: text}, id), true
	case "pause":
		return ops.Send(ops.PauseRun, aboutRun, id), true
	case "resume":
		return ops.Send(ops.ResumeRun, aboutRun, id), true
	case "abort":
		return ops.Send(ops.AbortRun, aboutRun, id), true
	case "end":
		return ops.Send(ops.EndRun, aboutRun, id), true
	}
	return request, false
}
