package console

import (
	"net/url"
	"slices"
	"strings"

	"andon/api"
)

// appealsShown is how many appeals each part of the page has.
const appealsShown = "10"

// appealTextShown is how many bytes of text fill the page.
const appealTextShown = 24 << 10

// appealsData are the appeals that wait, oldest first, and those that were decided last.
type appealsData struct {
	roleLookup
	Waiting  api.AppealList
	Decided  []api.Appeal
	Outcomes api.AppealOutcomes
	Form     incidentForm // Act is the id of the appeal
}

func appeals(v *visit) error { return showAppeals(v, incidentForm{}) }

func showAppeals(v *visit, form incidentForm) (err error) {
	d := &appealsData{roleLookup: roleLookup{v}, Form: form}
	if d.Waiting, err = get[api.AppealList](v, "/appeals?status=waiting&order=oldest&limit="+appealsShown); err != nil {
		return err
	}
	size := 0
	for i, line := range d.Waiting.Appeals {
		if size > appealTextShown {
			d.Waiting.Appeals = d.Waiting.Appeals[:i]
			break
		}
		if d.Waiting.Appeals[i], err = get[api.Appeal](v, "/appeals/"+url.PathEscape(line.ID)); err != nil {
			return err
		}
		size += len(d.Waiting.Appeals[i].Text)
	}
	listed := map[string]bool{}
	for _, which := range []string{"remedies=true", "status=overturned", "status=upheld"} {
		list, err := get[api.AppealList](v, "/appeals?"+which+"&limit="+appealsShown)
		if err != nil {
			return err
		}
		for _, a := range list.Appeals {
			if !listed[a.ID] {
				listed[a.ID], d.Decided = true, append(d.Decided, a)
			}
		}
	}
	if d.Outcomes, err = get[api.AppealOutcomes](v, "/appeals/outcomes"); err != nil {
		return err
	}
	return v.show("appeals", "triage", "Appeals", d)
}

// postAppeal decides an appeal.
func postAppeal(v *visit) error {
	id, value := v.r.PathValue("id"), func(name string) string { return strings.TrimSpace(v.r.PostFormValue(name)) }
	_, err := post[api.Appeal](v, "/appeals/"+url.PathEscape(id)+"/decide", api.AppealDecision{Outcome: value("outcome"), Reason: value("reason"), Answer: value("answer"), Correction: value("correction")})
	if p := correctable(err); p != nil {
		return showAppeals(v, incidentForm{id, v.r.PostForm, "Nothing was decided. " + explained(p)})
	} else if err != nil {
		return err
	}
	return v.goTo("/appeals#" + url.PathEscape(id))
}

// postRemedy carries out a removal or an exception that an overturned appeal proposes. The form has
// the proposal's command, so that nothing else is done than what the page has shown.
func postRemedy(v *visit) error {
	id := v.r.PathValue("id")
	a, err := get[api.Appeal](v, "/appeals/"+url.PathEscape(id))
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
		l, err = post[api.List](v, "/lists/"+url.PathEscape(r.List)+"/remove", api.ListEdit{Entries: []string{r.Entry}, Reason: reason, StayOff: true})
		warnings = slices.DeleteFunc(l.Warnings, func(w api.Warning) bool { return w.Code == "other_orgs" }) // the proposal has said it
	case i >= 0 && a.Remedies[i].Do == "except":
		r := &a.Remedies[i]
		_, err = post[api.Correction](v, "/corrections/"+url.PathEscape(r.Correction)+"/except", api.NewExcept{Except: *r.Except, Reason: reason, FromScope: r.FromScope})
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
	return v.goTo("/appeals#" + url.PathEscape(id))
}
