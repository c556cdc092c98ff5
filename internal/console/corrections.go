package console

import (
	"cmp"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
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
	Took     *float64 // milliseconds until it was in force, when it was applied
	Gets     string   // what the callers that it refuses get
	Further  string   // page on which to restrict the same more
	Halted   string   // the state of its restoration, if that is not running
	Proof    proof
	now      time.Time
	Asked    []api.PendingAct // changes of it that wait for approval
	Apart    []api.Correction // the stops of dependent systems that were made with it
}

// labeledText is one row in a list of facts.
type labeledText struct{ Label, Text string }

// Notes returns the correction's notes, except for the incident, which the page shows as a link.
func (d *correctionData) Notes() (rows []labeledText) {
	for f, text := range d.Texts() {
		if f.Class == correction.NoteField && f.Format != correction.IncidentText && *text != "" {
			rows = append(rows, labeledText{f.Label, *text})
		}
	}
	return rows
}

// LaterEnd says why a temporary containment ends later than its time.
func (d *correctionData) LaterEnd() string { return laterEnd }

// asApplied returns the gateways in their current state, with the figures from when a correction was
// applied. One that lacks the last change has none.
func asApplied(c *api.Correction) (points []api.PointEffect) {
	first := cmp.Or(c.First, &api.FirstEffect{})
	switch {
	case c.First != nil && !c.Revised():
		return first.Points
	case !c.Revised():
		return c.Effect.Points
	}
	for _, p := range c.Effect.Points {
		p.AfterMS, p.Cut = 0, 0
		if at := slices.IndexFunc(first.Points, func(x api.PointEffect) bool { return x.Name == p.Name }); at >= 0 && p.State == "synced" {
			p.AfterMS, p.Cut = first.Points[at].AfterMS, first.Points[at].Cut
		}
		points = append(points, p)
	}
	return points
}

// LastChange returns what the newest change did, if it is not the one that applied the correction
// and it was measured.
func (d *correctionData) LastChange() string {
	if !d.Revised() || d.TimeToEffect == nil || len(d.History) == 0 {
		return ""
	}
	return d.History[len(d.History)-1].Verb()
}

// CutLast returns how many running requests the last change ended.
func (d *correctionData) CutLast() (n int) {
	for _, p := range d.Effect.Points {
		n += p.Cut
	}
	return n
}

// Ended reports whether it was lifted or has expired.
func (d *correctionData) Ended() bool { return d.CurrentStatus.Ended() }

// ButRefused ends a sentence about a correction's fallback if other corrections keep callers from it.
func (*correctionData) ButRefused(c api.Correction) string {
	var clauses []string
	for _, x := range c.Instead {
		if x.But != "" {
			clauses = slicesx.AppendUnique(clauses, x.But)
		} else if x.By == "" {
			clauses = slicesx.AppendUnique(clauses, "requests to "+x.Model+" are refused")
		}
	}
	if clauses == nil {
		return ""
	}
	return ", but " + strings.Join(clauses, ", and ")
}

// callersGet says what the callers get whom a correction refuses; "" if there is nothing to say.
func (d *correctionData) callersGet(c api.Correction) string {
	var served []string
	for _, x := range c.Instead {
		if x.By != "" && x.By == c.Fallback {
			served = slicesx.AppendUnique(served, x.By)
		} else if x.By != "" {
			served = slicesx.AppendUnique(served, x.By+" for "+x.Model)
		}
	}
	switch {
	case served != nil:
		return "answers of " + strings.Join(served, ", ") + d.ButRefused(c)
	case len(c.Instead) > 0, c.Fallback == correction.NoFallback:
		return "a refusal"
	case c.Fallback != "": // It refuses only some requests, or it has ended.
		return "answers of " + c.Fallback
	}
	return ""
}

func (v *visit) correction() error {
	id := v.r.PathValue("id")
	c, err := get[api.Correction](v, "/corrections/"+url.PathEscape(id))
	if err != nil {
		return err
	}
	d := correctionData{Correction: c, now: v.Now(), Further: further(&c.Correction)}
	points := asApplied(&c)
	slowest := 0.001
	for _, p := range points {
		slowest = max(slowest, p.AfterMS)
	}
	d.Arrivals = slicesx.Map(points, func(p api.PointEffect) arrival { return arrival{p, 197 * p.AfterMS / slowest} })
	d.Took = c.TimeToFirstEffect()
	d.Gets = d.callersGet(c)
	if d.Proof, err = v.proof(&c); err != nil {
		return err
	}
	if c.Restoration != "" {
		r, err := read[api.Restoration](v, "/restorations/"+url.PathEscape(c.Restoration))
		if err != nil {
			return err
		}
		if r.State != "running" {
			d.Halted = r.State
		}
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
	Wrong      string     // what is wrong with the form
	Ask        *whomToAsk // nil unless the reader lacks the role

	Limiting []api.Correction // other limits, filters and clamps that may reach the same callers; the first few

	Announcement api.Announcement // what the reader has typed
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

// Remaining returns how many of the recorded requests that it reaches other corrections refuse or send to a fallback.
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
	case t.Problem != nil && t.Problem.Action.Is(words.ShowApproval):
		return t.Problem.Action.ID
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
	d := &liftData{ChangePreview: p, Correction: c, Reason: reason, Wrong: wrong, Announcement: readAnnouncement(v)}
	if r := p.Now.Reach; r != nil && r.Maybe != nil {
		others, _ := get[api.CorrectionList](v, "/corrections?state=active") // the page does not depend on it
		d.Limiting = limiting(&c, others.Corrections)
	}
	if p.Command != nil {
		d.Ask = whoMay(v, lackedRoles(p.Command.Problem))
	}
	return v.show("lift", "corrections", "Undo "+c.ID, d)
}

func postLift(v *visit) error {
	reason := strings.TrimSpace(v.r.PostFormValue("reason"))
	if reason == "" {
		return askLift(v, "", "Say why: it is written into the ledger.")
	}
	at := "/corrections/" + url.PathEscape(v.r.PathValue("id"))
	lift := api.LiftCorrections{Reason: reason, AtOnce: v.r.PostFormValue("at_once") != "", Announcement: readAnnouncement(v)}
	_, err := post[api.Correction](v, at+"/lift", lift)
	if p := correctable(err); p != nil && (p.Field == "new_version" || p.Field == "what_changed") {
		return askLift(v, reason, "Nothing was done: "+explained(p))
	} else if err != nil {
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
