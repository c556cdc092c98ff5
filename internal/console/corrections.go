package console

import (
	"cmp"
	"net/url"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/domain/effect"
	"andon/internal/domain/execution/unreached"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

func correctionRoutes() []route {
	return []route{
		{"GET /corrections/{id}", (*visit).correction},
	}
}

// The page of a correction lists at most this many gateways and changes.
const (
	correctionGatewaysShown = 20
	correctionChangesShown  = 20
)

// correctionData is the page of a correction.
type correctionData struct {
	api.Correction
	Gateways     []api.PointEffect // those that do not enforce it come first
	MoreGateways int
	JustApplied  bool
	Gets         string // what the callers that it refuses get
	Further      string // the form for another correction with the same scope
	ChangeAmount string // the form that replaces a spend limit
	Halted       string // the state of its restoration, if that is not running
	Proof        proof
	Asked        []api.PendingAct // changes of it that wait for approval
	Apart        []api.Correction // the stops of dependent systems that were made with it
	Unlinked     *unlinkedStop
}

func (d *correctionData) exercise() bool { return d.Exercise }

// appliedBanner confirms a correction that the reader has just applied.
type appliedBanner struct {
	api.Correction
	IsOnOwnPage bool // That page already has its title and its buttons.
}

// Banner returns the confirmation for the correction's own page.
func (d *correctionData) Banner() *appliedBanner {
	return &appliedBanner{Correction: d.Correction, IsOnOwnPage: true}
}

// HasUsualLevel reports whether a stop has the level that it gets if nobody chooses one.
func (d *correctionData) HasUsualLevel() bool { return d.Level() == 3 || d.IsFailover() }

// OmitUsualLevel returns the correction whose values the page lists.
func (d *correctionData) OmitUsualLevel() *api.Correction {
	shown := d.Correction
	if d.HasUsualLevel() {
		shown.Params.Level = ""
	}
	return &shown
}

// HasUsualReach reports whether the stop misses only what every such stop does, and nothing can be done about that.
func (d *correctionData) HasUsualReach() bool {
	reach := d.Unreached
	return reach != nil && d.HasUsualLevel() && len(reach.Offers) == 0 && reach.Says == unreached.Describe(d.Params.Level)
}

// HasEnforcementProblem reports whether the reader should see the gateways and the probes without asking for them.
func (d *correctionData) HasEnforcementProblem() bool {
	isBehind := func(p api.PointEffect) bool { return p.State != "synced" || p.Error != "" }
	return len(d.Assessment.ListDoubts()) > 0 || slices.ContainsFunc(d.Gateways, isBehind)
}

// RecentChanges returns the end of its history, newest first.
func (d *correctionData) RecentChanges() []api.Change {
	changes := slices.Clone(d.History[max(0, len(d.History)-correctionChangesShown):])
	slices.Reverse(changes)
	return changes
}

// LaterEnd says why a temporary containment ends later than its time.
func (d *correctionData) LaterEnd() string { return laterEnd }

// asApplied returns the gateways in their current state, with the figures from when a correction was
// applied. One that lacks the last change has none.
func asApplied(c *api.Correction) (points []api.PointEffect) {
	first := cmp.Or(c.First, &api.FirstEffect{})
	switch {
	case c.First != nil && !c.Revised() && len(c.Effect.Gaps())+len(api.Effect{Points: first.Points}.Gaps()) == 0: // Gaps can open and close later.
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
	switch text, serving := d.describeEnforcedResponse(c), c.Effect.ListServing(); {
	case c.Unenforced:
		return "Normal responses, because no gateway enforces this correction"
	case text != "" && len(serving) > 0:
		return text + ", but " + words.Plural(int64(len(serving)), "gateway") + " may still serve them as usual"
	default:
		return text
	}
}

// describeEnforcedResponse says what callers get from a gateway that enforces the correction.
func (d *correctionData) describeEnforcedResponse(c api.Correction) string {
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
		return "Responses from " + strings.Join(served, ", ") + d.ButRefused(c)
	case len(c.Instead) > 0, c.Fallback == correction.NoFallback:
		return "A refusal"
	case c.Fallback != "": // It refuses only some requests, or it has ended.
		return "Responses from " + c.Fallback
	}
	return ""
}

func (v *visit) correction() error {
	id := v.r.PathValue("id")
	c, err := fetch(v, ops.Call(ops.GetCorrection, id))
	if err != nil {
		return err
	}
	d := correctionData{Correction: c, Further: further(&c.Correction), ChangeAmount: linkToReplacement(&c.Correction, v.Now())}
	var enforcing []api.PointEffect
	for _, p := range asApplied(&c) {
		if p.State == "synced" {
			enforcing = append(enforcing, p)
		} else {
			d.Gateways = append(d.Gateways, p)
		}
	}
	d.Gateways = append(d.Gateways, enforcing...)
	d.MoreGateways = max(0, len(d.Gateways)-correctionGatewaysShown)
	d.Gateways = d.Gateways[:len(d.Gateways)-d.MoreGateways]
	d.JustApplied = v.r.URL.Query().Get("applied") == c.ID && !d.Ended()
	d.Gets = d.callersGet(c)
	d.Unlinked = v.findUnlinkedStop(&c)
	if d.Proof, err = v.proof(&c); err != nil {
		return err
	}
	if c.Restoration != "" {
		r, err := fetchIfAllowed(v, ops.Call(ops.GetRestoration, c.Restoration))
		if err != nil {
			return err
		}
		if r.State != "running" {
			d.Halted = r.State
		}
	}
	for _, id := range c.Held {
		held, err := fetch(v, ops.Call(ops.GetCorrection, id))
		if err != nil {
			return err
		}
		d.Apart = append(d.Apart, held)
	}
	open, err := fetchIfAllowed(v, ops.Call(ops.ListApprovals).With("state", "open"))
	if err != nil {
		return err
	}
	d.Asked = slices.DeleteFunc(open.Approvals, func(a api.PendingAct) bool { return a.Subject != c.ID && !slices.Contains(a.Subjects, c.ID) })
	return v.show("correction", "corrections", c.Title(), &d)
}

// further returns the page on which the subject of a correction can be restricted more.
func further(c *correction.Correction) string {
	q := url.Values{}
	if c.Incident != "" {
		q.Set("incident", c.Incident)
	}
	if c.IsOfAgents() { // Without the sessions, the form would restrict their whole API key or organization.
		q.Set("do", "stop")
		q["session"] = c.Scope.Sessions
		q["key"] = c.Scope.Keys
		q["org"] = c.Scope.Orgs
		return emptyCorrectionForm + "?" + q.Encode()
	}
	return stopAbout(q, c.Scope.Models, c.Scope.Orgs, c.Scope.Users, c.Scope.Keys)
}

// linkToReplacement returns the form that replaces a limit, or "" if the link would lose some of its settings.
func linkToReplacement(c *correction.Correction, now time.Time) string {
	if c.Kind != correction.Rate || c.StartsAt.After(now) {
		return ""
	}
	f := correctionForm{Values: url.Values{"incident": {c.Incident}, "ticket": {c.Ticket}, "public_reason": {c.PublicReason}}}
	f.setCorrection(c)
	if effect.Compare(nil, c, &correction.Correction{Kind: c.Kind, Params: c.Params, Scope: f.readScope()}) != effect.Equal {
		return ""
	}
	f.Set("instead_of", c.ID)
	f.Set("edit", "1")
	if c.Params.OnExceed == "queue" {
		f.Set("on_exceed", "queue")
	}
	if c.ExpiresAt.After(now) {
		f.Set("duration", correction.Duration(c.ExpiresAt.Sub(now).Truncate(time.Minute)+time.Minute).String())
	}
	for name := range f.Values {
		if f.Get(name) == "" {
			f.Del(name)
		} else if correctionFieldsByName[name].Several {
			f.Values[name] = f.readList(name)
		}
	}
	if link := "/corrections/new?" + f.Encode(); len(link) <= maxCorrectionLink {
		return link
	}
	return ""
}
