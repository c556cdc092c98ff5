package console

import (
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/correction"
)

// arrival is when one gateway enforced a correction, as a picture.
type arrival struct {
	api.PointEffect
	At float64 // 0 to 200, on the picture's axis
}

// correctionData is a correction with where it is in force.
type correctionData struct {
	api.Correction
	Arrivals []arrival
	Further  string // page on which to restrict the same more
	Proof    proof
	now      time.Time
	Asked    []api.PendingAct // changes of it that wait for approval
	Apart    []api.Correction // the stops of dependent systems that were made with it
}

func (v *visit) correction() error {
	id := v.r.PathValue("id")
	c, err := get[api.Correction](v, "/corrections/"+url.PathEscape(id))
	if err != nil {
		return err
	}
	d := correctionData{Correction: c, now: v.Now(), Further: further(&c.Correction)}
	slowest := 0.001
	for _, p := range c.Effect.Points {
		slowest = max(slowest, p.AfterMS)
	}
	for _, p := range c.Effect.Points {
		d.Arrivals = append(d.Arrivals, arrival{p, 197 * p.AfterMS / slowest})
	}
	if d.Proof, err = v.proof(&c); err != nil {
		return err
	}
	for _, id := range c.Held {
		held, err := get[api.Correction](v, "/corrections/"+url.PathEscape(id))
		if err != nil {
			return err
		}
		d.Apart = append(d.Apart, held)
	}
	open, err := read[api.ApprovalList](v, "/approvals?state=open")
	if err != nil {
		return err
	}
	d.Asked = slices.DeleteFunc(open.Approvals, func(a api.PendingAct) bool { return a.Subject != c.ID && !slices.Contains(a.Subjects, c.ID) })
	return v.show("correction", "corrections", title(c.Correction), &d)
}

// liftData is the question before a correction is lifted.
type liftData struct {
	api.ChangePreview
	Correction api.Correction
	Reason     string
	Wrong      string // what is wrong with the form
}

// Remaining returns how many of the recorded requests that it reaches other corrections refuse, too.
func (d *liftData) Remaining() int64 {
	if d.Now.Reach == nil {
		return 0
	}
	return whole(d.Now.Reach.Already)
}

// Asked returns the open request for approval that already asks for this; "" if there is none.
func (d *liftData) Asked() string {
	switch t := d.Command; {
	case t == nil:
		return ""
	case t.Problem != nil && t.Problem.Code == "approval_open":
		return strings.TrimPrefix(t.Problem.Hint, "andon approvals show ")
	default:
		return t.Waiting
	}
}

func (v *visit) lift() error { return askLift(v, "", "") }

func askLift(v *visit, reason, wrong string) error {
	at := "/corrections/" + url.PathEscape(v.r.PathValue("id"))
	c, err := get[api.Correction](v, at)
	if err != nil {
		return err
	}
	p, err := post[api.ChangePreview](v, at+"/preview", api.ChangeAsk{Do: "lift"})
	if err != nil {
		return err
	}
	return v.show("lift", "corrections", "Undo "+c.ID, &liftData{p, c, reason, wrong})
}

func postLift(v *visit) error {
	reason := strings.TrimSpace(v.r.PostFormValue("reason"))
	if reason == "" {
		return askLift(v, "", "Say why: it is written into the ledger.")
	}
	at := "/corrections/" + url.PathEscape(v.r.PathValue("id"))
	if _, err := post[api.Correction](v, at+"/lift", api.LiftCorrections{Reason: reason, AtOnce: v.r.PostFormValue("at_once") != ""}); err != nil {
		return err
	}
	return v.goTo(at)
}

// postTheme keeps the choice between dark and light in a cookie, so that no page flashes.
func postTheme(v *visit) error {
	to := v.r.PostFormValue("to")
	if to != "dark" && to != "light" {
		to = ""
	}
	http.SetCookie(v.w, &http.Cookie{Name: themeCookie, Value: to, Path: "/", MaxAge: 365 * 24 * 3600, HttpOnly: true, SameSite: http.SameSiteLaxMode, Secure: v.r.TLS != nil})
	return v.goTo(back(v.r))
}

// further returns the page on which the subject of a correction can be restricted more.
func further(c *correction.Correction) string {
	q := url.Values{}
	if c.Incident != "" {
		q.Set("incident", c.Incident)
	}
	return stopAbout(q, c.Scope.Models, c.Scope.Orgs, c.Scope.Users, c.Scope.Keys)
}
