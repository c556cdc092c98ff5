package console

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"net/url"
	"reflect"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/recovery/afteraction"
	"andon/internal/domain/recovery/afteraction/document"
	"andon/internal/domain/recovery/afteraction/draft"
	"andon/internal/lib/slicesx"
	"andon/internal/ops"
)

func postmortemFormRoutes() []route {
	return []route{
		{"GET /incidents/{id}/postmortem", (*visit).servePostmortemTab},
		{"GET /after-actions/{id}/edit", (*visit).servePostmortemTab},
		{"POST /after-actions/{id}/edit", (*visit).submitPostmortem},
	}
}

// actionItemDays is how far ahead a new action item's due date is suggested.
const actionItemDays = 14

// postmortemForm is the form with everything that operators add to a postmortem.
type postmortemForm struct {
	*postmortemData
	Values url.Values
	People []string
	Ask    *whomToAsk
}

// postmortemChoice is a checkbox or an option.
type postmortemChoice struct {
	afteraction.Choice
	Chosen bool
}

// servePostmortemTab shows the form, or the document once the postmortem is finished.
func (v *visit) servePostmortemTab() error {
	d, err := v.loadPostmortem()
	if err != nil {
		return err
	}
	if !d.Open() && v.r.FormValue("edit") == "" {
		return d.show(v, "postmortem", d)
	}
	return d.showForm(v, d.suggestValues())
}

func (d *postmortemData) showForm(v *visit, values url.Values) error {
	if len(values["item_text"]) == 0 || values.Get("do") == "add" {
		me, err := v.fetchReader()
		if err != nil {
			return err
		}
		values.Add("item_text", "")
		values.Add("item_owner", me.Name)
		values.Add("item_due", v.Now().UTC().AddDate(0, 0, actionItemDays).Format(time.DateOnly))
	}
	ask := v.askUnlessAllowed(ops.CompleteAfterAction.Spec)
	return d.show(v, "postmortem-form", &postmortemForm{d, values, currentOperators(v), ask})
}

// savedValues returns the saved answers as the form's fields.
func (d *postmortemData) savedValues() url.Values {
	f := &d.Findings
	values := url.Values{
		"origins": f.Origins, "let_through": draft.LetThrough(f.LetThrough, d.Drafted),
		"description": {f.Description}, "affected": {f.Affected}, "cause": {f.Cause},
		"went_well": {f.WentWell}, "surprised": {f.Surprised}, "plan": {f.Plan}, "no_actions": {f.NoActions},
	}
	if x := d.Disclosure; x != nil {
		values["disclosure"], values["reason"], values["text"] = []string{x.Decision}, []string{x.Reason}, []string{x.Text}
		if !x.Until.IsZero() {
			values.Set("until", x.Until.UTC().Format(time.DateOnly))
		}
		for name, yes := range x.Hazards {
			values.Set(name, map[bool]string{true: "yes", false: "no"}[yes])
		}
	}
	return values
}

// suggestValues adds Andon's suggestions to the saved answers.
func (d *postmortemData) suggestValues() url.Values {
	values := d.savedValues()
	if slices.Contains(d.Missing, "let_through") {
		values.Set("let_through", afteraction.NoCause)
	}
	if slices.Contains(d.Missing, "plan") {
		changes := strings.Join(slices.Concat(d.Plan.Changes, d.Plan.ByHand), "; ")
		values.Set("plan", sentence("Proposed, and not applied yet: "+cmp.Or(changes, "write a response plan that covers this threat")))
	}
	return values
}

// Version identifies the saved answers, so that a form does not replace newer ones unnoticed.
func (d *postmortemData) Version() string {
	return fmt.Sprintf("%.8x", sha256.Sum256([]byte(d.savedValues().Encode())))
}

// Closable reports whether the incident is ready to be closed with the postmortem.
func (d *postmortemData) Closable() bool {
	return d.incident != nil && d.incident.Status == incident.StatusResolved
}

// Unowned returns the incident's corrections that need an owner before it can be closed.
func (d *postmortemData) Unowned() []api.IncidentCorrection {
	return slicesx.Filter(d.incident.Corrections, func(c api.IncidentCorrection) bool { return !c.Status.Ended() && c.Owner == "" && !d.Exercise })
}

// Choices returns the possible answers to a question.
func (f *postmortemForm) Choices(name string) []postmortemChoice {
	all := map[string]afteraction.Choices{
		"origins": afteraction.Origins, "let_through": afteraction.LetThrough, "disclosure": afteraction.Disclosures, "hazards": afteraction.Hazards,
	}
	return slicesx.Map(all[name], func(c afteraction.Choice) postmortemChoice {
		return postmortemChoice{c, slices.Contains(f.Values[name], c.Name)}
	})
}

func (v *visit) submitPostmortem() error {
	do, form := v.r.PostFormValue("do"), v.r.PostForm
	if rows := len(form["item_text"]); len(form["item_owner"]) != rows || len(form["item_due"]) != rows {
		return problem("invalid_field", "The action items in the form could not be read. Open the form again.")
	}
	d, err := v.loadPostmortem()
	if err != nil {
		return err
	}
	if form.Get("seen") != d.Version() {
		d.Form.Wrong = "Nothing was saved, because the postmortem changed while you were editing. Check the preview, or save again to replace its answers with yours."
	}
	if do == "add" || d.Form.Wrong != "" {
		return d.showForm(v, form)
	}
	failure, next := "Some of your answers were not saved. ", linkToPostmortem(d.ID)+"/edit?saved=1"
	err = cmp.Or(d.saveFindings(v, form), d.saveTimes(v, form), d.saveDisclosure(v, form), d.saveActionItems(v, form))
	if err == nil && (do == "complete" || do == "close") {
		failure, next = "Your answers were saved. ", d.Subject()
		err = d.complete(v, form)
	}
	if p := correctable(err); p != nil {
		if d, err = v.loadPostmortem(); err != nil {
			return err
		}
		d.Form.Wrong = failure + explained(p)
		return d.showForm(v, form)
	} else if err != nil {
		return err
	}
	return v.goTo(next)
}

// saveFindings saves the findings that the form has changed.
func (d *postmortemData) saveFindings(v *visit, form url.Values) (err error) {
	if !form.Has("went_well") { // the findings are final, or the reader's role cannot edit them
		return nil
	}
	saved := d.savedValues()
	changed := func(name string) []string {
		clean := func(all []string) []string {
			return slicesx.AppendUnique([]string{""}, slicesx.Map(all, normalizeTextArea)...)[1:]
		}
		answers := clean(form[name])
		if slices.Equal(slicesx.Union(answers), slicesx.Union(clean(saved[name]))) {
			return nil
		}
		if len(answers) == 0 {
			err = problem("invalid_field", "You can replace the answer for “"+cmp.Or(document.Titles[name], "Action items")+"”, but not leave it empty.")
		}
		return answers
	}
	text := func(name string) string { return strings.Join(changed(name), "") }
	x := api.AfterActionFindings{
		Origins: changed("origins"), LetThrough: changed("let_through"),
		Description: text("description"), Affected: text("affected"), Cause: text("cause"),
		WentWell: text("went_well"), Surprised: text("surprised"), Plan: text("plan"), NoActions: text("no_actions"),
	}
	if err == nil && !reflect.ValueOf(x).IsZero() {
		_, err = send(v, ops.Send(ops.AnswerAfterAction, x, d.ID))
	}
	return err
}

// UnknownTimes returns the names of the incident's times that the first page lacks.
func (d *postmortemData) UnknownTimes() []string {
	return slicesx.Filter(slicesx.Map(d.Impact, func(s api.Sentence) string { return s.Unknown }), document.IsTime)
}

// saveTimes records the times that the form has filled in.
func (d *postmortemData) saveTimes(v *visit, form url.Values) error {
	for _, name := range d.UnknownTimes() {
		if form.Get(name) == "" {
			continue
		}
		change := incident.TimeChange{Name: name, Value: form.Get(name) + "Z", Reason: "recorded for the postmortem"}
		if _, err := send(v, ops.Send(ops.SetTime, change, d.ID)); err != nil {
			return err
		}
	}
	return nil
}

// saveDisclosure saves the disclosure decision if the form has changed it.
func (d *postmortemData) saveDisclosure(v *visit, form url.Values) (err error) {
	saved, value := d.savedValues(), func(name string) string { return normalizeTextArea(form.Get(name)) }
	fields := append(afteraction.Hazards.Names(), "disclosure", "reason", "text", "until")
	if !form.Has("disclosure") || !slices.ContainsFunc(fields, func(name string) bool { return value(name) != normalizeTextArea(saved.Get(name)) }) {
		return nil
	}
	x := api.DisclosureDecision{Decision: value("disclosure"), Reason: value("reason"), Text: value("text"), Hazards: map[string]bool{}}
	if x.Decision == "" {
		return problem("invalid_field", "Choose whether to disclose the incident.")
	}
	for _, name := range afteraction.Hazards.Names() {
		if answer := value(name); answer != "" {
			x.Hazards[name] = answer != "no"
		}
	}
	if x.Until, err = parseDueDate(value("until")); err == nil {
		_, err = send(v, ops.Send(ops.DecideDisclosure, x, d.ID))
	}
	return err
}

// saveActionItems adds the form's action items, and empties each saved row so that a retry does not repeat it.
func (d *postmortemData) saveActionItems(v *visit, form url.Values) (err error) {
	for i, text := range form["item_text"] {
		x := api.ActionChange{Text: strings.TrimSpace(text), Owner: form["item_owner"][i]}
		if x.Text == "" {
			continue
		}
		if x.Due, err = parseDueDate(form["item_due"][i]); err != nil {
			return err
		}
		_, err = send(v, ops.Send(ops.SetCorrectiveAction, x, d.ID))
		if err != nil {
			return err
		}
		form["item_text"][i] = ""
	}
	return nil
}

// complete completes the postmortem. If the form asks to close the incident, that comes first, because the closing
// would otherwise count as a change since completion. An unfinished postmortem never closes its incident.
func (d *postmortemData) complete(v *visit, form url.Values) error {
	saved, err := fetch(v, ops.Call(ops.GetAfterAction, d.ID))
	if err != nil {
		return err
	}
	if form.Get("do") == "close" && len(saved.Missing) == 0 {
		closing := incident.Closed{Reason: incident.CloseResolved, Owners: map[string]string{}}
		if d.Exercise {
			closing.Reason = incident.CloseExercise
		}
		for id := range strings.FieldsSeq(form.Get("kept")) {
			closing.Owners[id] = form.Get("owner")
		}
		if _, err := send(v, ops.Send(ops.CloseIncident, closing, d.ID)); err != nil {
			return err
		}
	}
	_, err = send(v, ops.Send(ops.CompleteAfterAction, api.AfterActionCompletion{}, d.ID))
	return err
}
