package console

import (
	"net/url"
	"slices"

	"andon/api"
	"andon/internal/ops"
	"andon/internal/ops/kinds"
)

func appealRoutes() []route {
	return []route{
		{"GET /appeals", appeals},
		{"POST /appeals/{id}/remedy", postRemedy},
		{"POST /appeals/{id}", postAppeal},
	}
}

// appealsShown is how many appeals each part of the page has.
const appealsShown = "10"

// appealTextShown is how many bytes of text fill the page.
const appealTextShown = 24 << 10

// appealsData are the appeals that wait, oldest first, and those that were decided last.
type appealsData struct {
	Waiting  api.AppealList
	Decided  []api.Appeal
	Outcomes api.AppealOutcomes
	Form     incidentForm // Act is the id of the appeal
}

func appeals(v *visit) error { return showAppeals(v, incidentForm{}) }

func showAppeals(v *visit, form incidentForm) (err error) {
	d := &appealsData{Form: form}
	request := ops.Call(ops.ListAppeals).
		With("status", "waiting").
		With("order", "oldest").
		With("limit", appealsShown)
	d.Waiting, err = fetch(v, request)
	if err != nil {
		return err
	}
	size := 0
	for i, line := range d.Waiting.Appeals {
		if size > appealTextShown {
			d.Waiting.Appeals = d.Waiting.Appeals[:i]
			break
		}
		d.Waiting.Appeals[i], err = fetch(v, ops.Call(ops.GetAppeal, line.ID))
		if err != nil {
			return err
		}
		size += len(d.Waiting.Appeals[i].Text)
	}
	listed := map[string]bool{}
	for _, filter := range []url.Values{{"remedies": {"true"}}, {"status": {"overturned"}}, {"status": {"upheld"}}} {
		list, err := fetch(v, ops.Call(ops.ListAppeals).WithQuery(filter).With("limit", appealsShown))
		if err != nil {
			return err
		}
		for _, a := range list.Appeals {
			if !listed[a.ID] {
				listed[a.ID] = true
				d.Decided = append(d.Decided, a)
			}
		}
	}
	d.Outcomes, err = fetch(v, ops.Call(ops.GetAppealOutcomes))
	if err != nil {
		return err
	}
	return v.show("appeals", "triage", "Appeals", d)
}

// postAppeal decides an appeal.
func postAppeal(v *visit) error {
	id := v.r.PathValue("id")
	decision := api.AppealDecision{
		Outcome:    v.trimmedField("outcome"),
		Reason:     v.trimmedField("reason"),
		Answer:     v.trimmedField("answer"),
		Correction: v.trimmedField("correction"),
	}
	_, err := send(v, ops.Send(ops.DecideAppeal, decision, id))
	if p := correctable(err); p != nil {
		return showAppeals(v, incidentForm{id, v.r.PostForm, "Nothing was decided. " + explained(p)})
	} else if err != nil {
		return err
	}
	return v.goTo(kinds.Appeal.Link(id))
}

// postRemedy carries out a removal or an exception that an overturned appeal proposes. The form has
// the proposal's command, so that nothing else is done than what the page has shown.
func postRemedy(v *visit) error {
	id := v.r.PathValue("id")
	a, err := fetch(v, ops.Call(ops.GetAppeal, id))
	if err != nil {
		return err
	}
	i := slices.IndexFunc(a.Remedies, func(r api.AppealRemedy) bool { return r.Command == v.r.PostFormValue("command") })
	reason := "appeal " + id + " was overturned"
	var warnings []api.Warning
	switch {
	case i >= 0 && a.Remedies[i].Do == "remove":
		r := &a.Remedies[i]
		var l api.List
		edit := api.ListEdit{Entries: []string{r.Entry}, Reason: reason, StayOff: true}
		l, err = send(v, ops.Send(ops.RemoveListEntries, edit, r.List))
		warnings = slices.DeleteFunc(l.Warnings, func(w api.Warning) bool { return w.Code == "other_orgs" }) // the proposal has said it
	case i >= 0 && a.Remedies[i].Do == "except":
		r := &a.Remedies[i]
		exception := api.NewExcept{Except: *r.Except, Reason: reason, FromScope: r.FromScope}
		_, err = send(v, ops.Send(ops.ExceptFromCorrection, exception, r.Correction))
	default:
		return showAppeals(v, incidentForm{Wrong: "Nothing was changed, because this step is no longer proposed for appeal " + id + "."})
	}
	if p := correctable(err); p != nil {
		return showAppeals(v, incidentForm{Wrong: "Nothing was changed. " + explained(p)})
	} else if err != nil {
		return err
	}
	if len(warnings) > 0 {
		return showAppeals(v, incidentForm{Wrong: "The caller was removed. Warning: " + warnings[0].Detail})
	}
	return v.goTo(kinds.Appeal.Link(id))
}
