package console

import (
	"net/url"
	"slices"
	"strings"

	"andon/api"
	"andon/correction"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/internal/ops/kinds"
	"andon/order"
)

func correctionChangeRoutes() []route {
	return []route{
		{"GET /corrections/{id}/lift", (*visit).lift},
		{"POST /corrections/{id}/lift", postLift},
		{"GET /corrections/{id}/ratify", (*visit).ratify},
		{"POST /corrections/{id}/ratify", postRatify},
	}
}

const changeNeedsReason = "Enter a reason. It is stored in the audit log."

// changeForm is a form that lifts, confirms or extends a correction, or adds an exception to it.
type changeForm struct {
	api.ChangePreview
	Correction api.Correction
	Values     url.Values // as the reader typed them
	Wrong      string
	Ask        *whomToAsk // nil unless the reader lacks the role
}

func (d *changeForm) exercise() bool { return d.Correction.Exercise }

func (d *changeForm) path() string { return kinds.Correction.Link(d.Correction.ID) }

func (d *changeForm) reason() string { return strings.TrimSpace(d.Values.Get("reason")) }

// Field returns a text field with what the reader typed.
func (d *changeForm) Field(name, label string) field {
	return field{ID: "change-" + name, Name: name, Label: label, Value: d.Values.Get(name)}
}

// Outcome returns what the change would do now: applied, waits, refused or unchanged; "" without a preview.
func (d *changeForm) Outcome() string {
	if d.Command == nil {
		return ""
	}
	return d.Command.Outcome
}

// Asked returns the open approval request for the same change; "" if there is none.
func (d *changeForm) Asked() string {
	switch t := d.Command; {
	case t == nil:
		return ""
	case t.Problem != nil && t.Problem.Action.Is(words.ShowApproval):
		return t.Problem.Action.ID
	default:
		return t.Waiting
	}
}

func (v *visit) readChangeForm() (*changeForm, error) {
	if err := v.r.ParseForm(); err != nil {
		return nil, problem("invalid_field", "The form could not be read.")
	}
	c, err := fetch(v, ops.Call(ops.GetCorrection, v.r.PathValue("id")))
	return &changeForm{Correction: c, Values: v.r.Form}, err
}

func (v *visit) previewChange(d *changeForm, ask api.ChangeAsk) (err error) {
	d.ChangePreview, err = send(v, ops.Send(ops.PreviewChange, ask, d.Correction.ID))
	if err == nil && d.Command != nil {
		d.Ask = whoMay(v, lackedRoles(d.Command.Problem))
	}
	return err
}

// liftData is the form that lifts a correction.
type liftData struct {
	*changeForm
	Limiting []api.Correction // other corrections that may refuse the same callers
	Held     []order.Hold     // the requests that the correction is holding
}

// CanReleaseHeld reports whether the reader can read all held requests, and so may allow them.
func (d *liftData) CanReleaseHeld() bool {
	return len(d.Held) > 0 && !slices.ContainsFunc(d.Held, func(h order.Hold) bool { return h.Hidden })
}

// CountHeldRequests returns how many of the holds are requests, which a lift refuses, and not paused sessions.
func (d *liftData) CountHeldRequests() (count int) {
	for _, h := range d.Held {
		if !h.Paused {
			count++
		}
	}
	return count
}

// limiting returns the first few of the limits, filters and clamps whose scopes do not rule out the callers of c.
func limiting(c *api.Correction, all []api.Correction) []api.Correction {
	const most = 5
	apart := func(a, b []string) bool {
		return len(a) > 0 && len(b) > 0 && !slices.ContainsFunc(a, func(v string) bool { return slices.Contains(b, v) })
	}
	all = slices.DeleteFunc(all, func(o api.Correction) bool {
		a, b := &c.Scope, &o.Scope
		return o.ID == c.ID || o.Mode == correction.Shadow || !slices.Contains([]string{"limit", "filter", "clamp"}, o.Correction.Command()) ||
			apart(a.Models, b.Models) || apart(a.Orgs, b.Orgs) || apart(a.Keys, b.Keys)
	})
	return all[:min(len(all), most)]
}

func (v *visit) lift() error { return v.showLift("") }

func (v *visit) showLift(wrong string) error {
	form, err := v.readChangeForm()
	if err != nil {
		return err
	}
	if err := v.previewChange(form, api.ChangeAsk{Do: "lift", OverrideCriteria: form.Correction.HeldByCriteria}); err != nil {
		return err
	}
	form.Wrong = wrong
	d := &liftData{changeForm: form}
	if d.Correction.Params.Filter != nil {
		d.Held = listHeldBy(v, d.Correction.ID)
	}
	if r := d.Now.Reach; r != nil && r.Maybe != nil {
		others, _ := fetch(v, ops.Call(ops.ListCorrections).With("state", "active").With("brief", "true")) // the page does not depend on it
		d.Limiting = limiting(&d.Correction, others.Corrections)
	}
	return v.show("lift", "corrections", "Lift "+d.Correction.ID, d)
}

func postLift(v *visit) error {
	reason := strings.TrimSpace(v.r.PostFormValue("reason"))
	if reason == "" {
		return v.showLift(changeNeedsReason)
	}
	id := v.r.PathValue("id")
	lift := api.LiftCorrections{Reason: reason, AtOnce: v.r.PostFormValue("at_once") != "", Announcement: readAnnouncement(v)}
	lift.OverrideCriteria = v.r.PostFormValue("override_criteria") != ""
	lift.Accept = v.r.PostForm["accept"]
	if v.r.PostFormValue("release_held") != "" { // Only the requests that the page has shown are allowed.
		lift.ReleaseHeld = true
		lift.Held = append([]string{}, v.r.PostForm["held"]...)
	}
	_, err := send(v, ops.Send(ops.LiftCorrection, lift, id))
	if p := correctable(err); p != nil {
		return v.showLift("The correction was not lifted. " + explained(p))
	} else if err != nil {
		return err
	}
	return v.goTo(kinds.Correction.Link(id))
}

func (v *visit) ratify() error { return v.showConfirmation("") }

func (v *visit) showConfirmation(wrong string) error {
	d, err := v.readChangeForm()
	if err != nil {
		return err
	}
	if err := v.previewChange(d, api.ChangeAsk{Do: "ratify"}); err != nil {
		return err
	}
	d.Wrong = wrong
	return v.show("ratify", "corrections", "Confirm "+d.Correction.ID, d)
}

// postRatify confirms a correction, and returns to its incident if the reader may see that.
func postRatify(v *visit) error {
	id := v.r.PathValue("id")
	c, err := send(v, ops.Send(ops.RatifyCorrection, api.Ratify{Reason: v.trimmedField("reason")}, id))
	if p := correctable(err); p != nil {
		return v.showConfirmation(explained(p))
	} else if err != nil {
		return err
	}
	if c.Incident != "" {
		if _, err := fetch(v, ops.Call(ops.GetIncident, c.Incident)); err == nil {
			return v.goTo(kinds.Incident.Link(c.Incident))
		}
	}
	return v.goTo(kinds.Correction.Link(id))
}
