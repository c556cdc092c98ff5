package console

import (
	"cmp"
	"errors"
	"net/http"
	"net/url"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/api"
	"andon/api/client"
	"andon/correction"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/internal/ops/kinds"
	stages "andon/recovery/stage"
)

func newRestorationRoutes() []route {
	return []route{
		{"GET /corrections/{id}/restore", (*visit).serveNewRestoration},
		{"POST /corrections/{id}/restore", (*visit).serveNewRestoration},
		{"GET /restorations/new", (*visit).serveNewRestoration},
		{"POST /restorations/new", (*visit).serveNewRestoration},
	}
}

// The form offers at most this many corrections to lift, and this many evals as gates.
const maxLiftChoices, maxEvalGates = 40, 8

// restorationForm is the page "Restore access".
type restorationForm struct {
	Request api.NewRestoration
	Editor  *stageEditor
	Preview *api.Restoration // nil while the form is incomplete or invalid
	Choices []api.Correction
	HasMore bool // some active corrections are not among the choices
	Evals   []api.EvaluationView
	Origin  string // digest of the planned stages from which the editor started
	Ask     *whomToAsk

	Wrong, Notice string
}

func (v *visit) serveNewRestoration() error {
	if err := v.r.ParseForm(); err != nil {
		return problem("invalid_field", "The form could not be read. Open it again.")
	}
	ids := v.r.Form["correction"]
	if id := v.r.PathValue("id"); id != "" {
		ids = []string{id}
	}
	return v.serveRestorationForm(v.r.Form.Get("incident"), ids)
}

// serveRestorationForm shows the form, or starts the restoration if the reader has confirmed its current preview.
func (v *visit) serveRestorationForm(incidentID string, ids []string) (err error) {
	d := &restorationForm{Request: api.NewRestoration{
		Corrections: ids, Incident: incidentID, Reason: v.r.FormValue("reason"), Seed: v.r.PostFormValue("seed"),
		Announcement: readAnnouncement(v), Preview: true, AllVersions: v.r.PostFormValue("all_versions") != "",
	}}
	form, posted := v.r.PostForm, v.r.Method == http.MethodPost
	var in *api.Incident
	if incidentID != "" {
		in, err = fetchPointer(v, ops.Call(ops.GetIncident, incidentID))
		if err != nil {
			return err
		}
	}
	if d.Editor, err = readStageEditor(form); err != nil {
		return err
	}
	if err := d.loadChoices(v, in); err != nil {
		return err
	}
	d.Origin = form.Get("origin")
	if !posted && in != nil && len(ids) == 0 {
		if err := d.preselect(v, in); err != nil {
			return err
		}
	}
	if len(d.Request.Corrections) > 0 {
		err = d.loadPreview(v, form)
	}
	if err == nil && d.Preview != nil && posted && !form.Has("preview") && !form.Has("edit") && !form.Has("remove") {
		var next string
		if next, err = d.start(v, form); err == nil {
			return v.goTo(next)
		}
	}
	if p, ok := errors.AsType[*client.Problem](err); ok && p.Status == http.StatusForbidden && len(p.Allowed) > 0 {
		d.Ask = whoMay(v, p.Allowed)
	} else if p := correctable(err); p != nil {
		d.Wrong = capital(explained(p))
	} else if err != nil {
		return err
	}
	if !posted && err != nil && len(ids) == 1 && d.Choices[0].Restoration != "" {
		return v.goTo(kinds.Restoration.Link(d.Choices[0].Restoration))
	}
	if !posted || d.Origin != form.Get("origin") {
		d.Request.Reason = cmp.Or(d.Request.Reason, d.suggestReason())
	}
	if in != nil {
		return v.showIncidentTab("restoration-new", "restoration", in, d)
	}
	return v.show("restoration-new", "corrections", "Restore access", d)
}

// loadChoices lists the incident's active corrections, or without one the newest. Selected ones are always listed.
func (d *restorationForm) loadChoices(v *visit, in *api.Incident) error {
	query := url.Values{"state": {"active"}, "order": {"newest"}, "brief": {"true"}, "limit": {strconv.Itoa(maxLiftChoices)}}
	if in != nil {
		query.Set("q", in.ID)
	}
	list, err := fetch(v, ops.Call(ops.ListCorrections).WithQuery(query))
	if err != nil {
		return err
	}
	ids := slicesx.AppendUnique([]string{}, slices.Concat(v.r.PostForm["listed"], d.Request.Corrections)...)
	for i := 0; in == nil && i < len(list.Corrections); i++ {
		if c := &list.Corrections[i]; c.CurrentStatus.EnforcedOrSuspended() {
			ids = slicesx.AppendUnique(ids, c.ID)
		}
	}
	for i := 0; in != nil && i < len(in.Corrections) && len(ids) <= maxLiftChoices; i++ {
		if c := &in.Corrections[len(in.Corrections)-1-i]; c.Status.EnforcedOrSuspended() {
			ids = slicesx.AppendUnique(ids, c.ID)
		}
	}
	d.HasMore = len(ids) > maxLiftChoices || in == nil && list.Next != ""
	for _, id := range ids[:min(len(ids), maxLiftChoices)] {
		c := slicesx.FindPointer(list.Corrections, func(c *api.Correction) bool { return c.ID == id })
		if c == nil {
			c, err = fetchPointer(v, ops.Call(ops.GetCorrection, id))
			if err != nil {
				return err
			}
		}
		d.Choices = append(d.Choices, *c)
	}
	return nil
}

// preselect selects the corrections that a restoration of the incident lifts by default.
func (d *restorationForm) preselect(v *visit, in *api.Incident) error {
	open, err := fetch(v, ops.Call(ops.ListRestorations).With("open", "true"))
	if err != nil {
		return err
	}
	isChoice := func(id string) bool {
		return slices.ContainsFunc(d.Choices, func(c api.Correction) bool { return c.ID == id })
	}
	d.Request.Corrections = slicesx.Filter(in.DefaultRestored(open.Restorations), isChoice)
	return nil
}

// loadPreview previews the planned stages, and then the reader's stages if they differ.
func (d *restorationForm) loadPreview(v *visit, form url.Values) error {
	preview, err := fetchPointer(v, ops.Send(ops.StartRestoration, d.Request))
	if err != nil {
		return err
	}
	d.Request.Seed = preview.Seed
	if preview.Incident != "" {
		request := ops.Call(ops.ListEvaluations).
			With("limit", strconv.Itoa(maxEvalGates)).
			With("incident", preview.Incident)
		list, err := fetchIfAllowed(v, request)
		if err != nil {
			return err
		}
		d.Evals = list.Evaluations
	}
	if preview.Steps[0].Concealed() { // edited stages would replace gates that the reader cannot see
		d.Editor, d.Origin = &stageEditor{}, ""
	} else if err := d.applyEdits(preview, form); err != nil {
		return err
	}
	if d.Request.Steps != nil {
		preview, err = fetchPointer(v, ops.Send(ops.StartRestoration, d.Request))
		if err != nil {
			return err
		}
	}
	d.Preview, d.Ask = preview, whoMay(v, lackedRoles(preview.Command.Problem))
	return nil
}

// applyEdits adds the editor's stages to the request, unless they are the planned ones.
func (d *restorationForm) applyEdits(planned *api.Restoration, form url.Values) error {
	plan := stages.Stages{Steps: slicesx.Map(planned.Steps, func(x api.RestorationStage) stages.Stage {
		x.Named = nil // The control plane chooses the users again.
		return x.Stage
	})}
	if origin := plan.Digest(nil); origin != d.Origin || len(d.Editor.Rows) == 0 {
		if d.Origin != "" {
			d.Notice = "The stages and conditions were reset, because the selected corrections now take theirs from " + planned.Source + "."
		}
		evals := slicesx.SortUnique(slicesx.Map(d.Evals, func(e api.EvaluationView) string { return e.Name }))
		d.Editor, d.Origin = newStageEditor(plan.Steps, evals), origin
	}
	e := d.Editor
	switch remove, _ := strconv.Atoi(form.Get("remove")); {
	case remove >= 1 && remove <= len(e.Rows) && len(e.Rows) > 1:
		e.Rows = slices.Delete(e.Rows, remove-1, remove)
	case form.Get("edit") == "add" && e.CanAdd():
		e.addStage()
	case form.Get("edit") == "orgs" && len(planned.Orgs) > 0:
		e.assignOrgs(listOrgsForStages(planned))
	}
	steps, err := e.parseSteps()
	if err != nil {
		return err
	}
	if unedited, err := newStageEditor(plan.Steps, nil).parseSteps(); err == nil && reflect.DeepEqual(steps, unedited) {
		return nil
	}
	d.Request.Stages = stages.Stages{Steps: steps, Watch: planned.Watch, Every: map[string]correction.Duration{}}
	for _, signal := range stages.Keys(stages.Signals, d.Request.Reads()) {
		if every, ok := planned.Every[signal]; ok {
			d.Request.Every[signal] = every
		}
	}
	d.Request.Unwatched, err = correction.ParseDuration(planned.Unwatched)
	return err
}

// listOrgsForStages returns the organizations that can each get a stage. The last one stands for everyone else, which
// includes the safety-critical ones.
func listOrgsForStages(planned *api.Restoration) []string {
	var early, critical []string
	for _, org := range planned.Orgs {
		if slices.ContainsFunc(planned.Steps, func(x api.RestorationStage) bool { return slices.Contains(x.ExceptOrgs, org) }) {
			critical = []string{org}
		} else {
			early = append(early, org)
		}
	}
	return append(early, critical...)
}

// start requests the restoration that the reader saw, and returns the address of the next page.
func (d *restorationForm) start(v *visit, form url.Values) (string, error) {
	if form.Get("seen") != d.Preview.Digest || form.Get("outcome") != d.Preview.Command.Outcome {
		return "", problem("changed_since", "Nothing has started, because the restoration differs from your last preview. Check the updated summary, then confirm.")
	}
	request := d.Request
	request.Preview, request.PreviewDigest, request.Reason = false, d.Preview.Digest, strings.TrimSpace(request.Reason)
	r, err := send(v, ops.Send(ops.StartRestoration, request))
	if errors.As(err, new(*client.Waiting)) && d.Preview.Incident != "" {
		return kinds.Incident.Link(d.Preview.Incident), nil
	}
	return kinds.Restoration.Link(r.ID), err
}

func (d *restorationForm) suggestReason() string {
	if d.Preview != nil && len(d.Preview.Unmet) == 0 && len(d.Evals) > 0 {
		return "The fix passed its eval."
	}
	return "Restore access in stages."
}

// Selected reports whether the reader has selected a correction.
func (d *restorationForm) Selected(id string) bool { return slices.Contains(d.Request.Corrections, id) }

// Lifts reports whether a correction would be lifted, possibly together with a selected one.
func (d *restorationForm) Lifts(id string) bool {
	return d.Selected(id) || d.Preview != nil && slices.Contains(d.Preview.Corrections, id)
}

// Remaining returns the listed corrections that stay active.
func (d *restorationForm) Remaining() []api.Correction {
	return slicesx.Filter(d.Choices, func(c api.Correction) bool { return !d.Lifts(c.ID) })
}

// Duration returns the soak times together.
func (d *restorationForm) Duration() (sum time.Duration) {
	for i := range d.Preview.Steps {
		sum += time.Duration(d.Preview.Steps[i].Soak)
	}
	return sum
}

// NamedCallers describes the callers of the stage with an index, or returns "" unless it returns users by name.
func (d *restorationForm) NamedCallers(index int) string {
	if d.Preview == nil || d.Preview.Steps[index].Named == nil {
		return ""
	}
	return d.Preview.Steps[index].Whom
}

// ReturnsByName reports whether the first stage that lacks traffic returns only users by name. Fewer stages would then
// let them all in at once.
func (d *restorationForm) ReturnsByName() bool {
	named := d.Preview.Steps[max(0, d.StarvedStage()-1)].Named
	return named != nil && named.Only
}

// BreakGlassCommand returns the command that starts the restoration without approval.
func (d *restorationForm) BreakGlassCommand() string {
	return words.Restore.With(append(d.listArguments(), "--break-glass")...).Command()
}

// stageTraffic is the traffic that a stage expects.
type stageTraffic struct {
	*api.RestorationStage
	PerMinute, Percent float64
	TooLittle          bool
}

// Traffic returns the expected traffic of the stage with an index, or nil if it is unknown.
func (d *restorationForm) Traffic(index int) *stageTraffic {
	if d.Preview == nil || d.Preview.Steps[index].Expected == nil {
		return nil
	}
	rates, total := make([]float64, len(d.Preview.Steps)), 1e-9
	for i, x := range d.Preview.Steps {
		rates[i] = float64(whole(x.Expected)) / time.Duration(x.Soak).Minutes()
		total += rates[i]
	}
	x := &d.Preview.Steps[index]
	return &stageTraffic{x, rates[index], 100 * rates[index] / total, x.NoTraffic || *x.Expected < x.Needs()}
}

// StarvedStage returns the number of the first stage that may get too little traffic to pass, or 0.
func (d *restorationForm) StarvedStage() int {
	for i := 0; d.Preview != nil && i < len(d.Preview.Steps); i++ {
		if t := d.Traffic(i); t != nil && t.TooLittle {
			return i + 1
		}
	}
	return 0
}

// trafficWarning matches the warnings of a preview that are about the traffic of its stages. The API gives them no code.
var trafficWarning = regexp.MustCompile(`^Stages? \d[\d, and]* (of the restoration can expect|may have to wait|(would|may) get no traffic)`)

// TrafficWarnings returns the preview's warnings about stages with too little traffic.
func (d *restorationForm) TrafficWarnings() []string {
	return slicesx.Filter(d.Preview.Warnings, trafficWarning.MatchString)
}

// OtherWarnings returns the preview's warnings that are not about traffic.
func (d *restorationForm) OtherWarnings() []string {
	return slices.DeleteFunc(slices.Clone(d.Preview.Warnings), trafficWarning.MatchString)
}

// linkToCriterion returns the page on which an unmet criterion is marked as met, or "" for an eval.
func linkToCriterion(u api.Unmet) string {
	switch {
	case u.Criterion == 0:
		return ""
	case strings.HasPrefix(u.ID, kinds.Correction.Prefix):
		return kinds.Correction.Link(u.ID) + "/criteria"
	}
	return kinds.Decision.Link(u.ID)
}

// Shell returns the command that previews the restoration with the planned stages.
func (d *restorationForm) Shell() string {
	if len(d.Request.Corrections) == 0 {
		return "andon restore --help"
	}
	return words.Command(slices.Concat([]string{"restore"}, d.listArguments(), []string{"--preview"})...)
}

// listArguments returns the arguments of "andon restore" that select what the form gives back.
func (d *restorationForm) listArguments() []string {
	args := slices.Clone(d.Request.Corrections)
	if d.Request.AllVersions {
		args = append(args, "--all-versions")
	}
	return args
}
