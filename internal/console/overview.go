package console

import (
	"cmp"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"andon/api"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

// mine returns what waits for the reader.
func mine(all []api.WaitingItem) []api.WaitingItem {
	return slices.DeleteFunc(slices.Clone(all), func(t api.WaitingItem) bool { return !t.Yours })
}

// others returns what waits for another operator, or cannot be done here.
func others(all []api.WaitingItem) []api.WaitingItem {
	return slices.DeleteFunc(slices.Clone(all), func(t api.WaitingItem) bool { return t.Yours })
}

// place returns the page on which an item can be resolved; "" if only its command does that.
func place(t api.WaitingItem) string {
	switch t.Kind {
	case "approval", "answer":
		return "/approvals/" + t.ID
	case "incident":
		return "/incidents/" + t.ID
	case "task": // its id counts within the incident, which the action names
		return "/incidents/" + t.Action.ID + "#tasks"
	case "decision":
		return "/decisions/" + t.ID
	case "run":
		return "/runs/" + t.ID
	case "gateway":
		return "/gateways/" + t.ID
	case "probe":
		if at, is := strings.CutPrefix(t.Route, "GET /api/v1/corrections/"); is {
			return "/corrections/" + at
		}
		return "/plan"
	case "lapsed":
		return "/corrections/" + t.ID
	case "ratification":
		if t.Yours && t.Action.Is(words.Ratify) {
			return "/corrections/" + t.ID + "/ratify"
		}
		return "/corrections/" + t.ID
	case "notice":
		if t.Action.Is(words.ApproveNotice) {
			return "/notices/" + t.ID
		}
		return "/notices"
	case "appeal":
		return "/appeals#" + t.ID
	case "hold":
		return "/holds"
	case "after-action":
		return "/after-actions/" + t.ID
	case "review":
		return "/reviews"
	case "triage":
		return "/stop?case=" + url.QueryEscape(t.ID)
	case "mute", "detector":
		return "/triage"
	case "plan", "on-call":
		return "/plan"
	case "restoration":
		return "/restorations/" + t.ID
	case "drill":
		return strings.TrimSuffix("/drills/"+t.ID, "/")
	case "ledger":
		return "/ledger"
	}
	return ""
}

// item is a row about something that waits.
type item struct {
	api.WaitingItem
	First bool // it is the next thing to do
	Place string
}

// Act says what its button leads to.
func (t item) Act() string {
	if t.Kind == "triage" {
		return "Answer it"
	}
	return "Look"
}

// Line returns the item's first line, without a command that its button makes needless.
func (t item) Line() string { return cmp.Or(t.Summary, t.Says) }

// More returns what the item says besides its first line, without repeating that.
func (t item) More() string {
	if t.Step != nil {
		return "next: " + nextOf(api.IncidentRow{Step: t.Step}).Line()
	}
	return t.Details
}

// Reach returns how to reach those whom the item waits for.
func (t item) Reach() (out []string) {
	for _, c := range t.Call {
		way := c.Kind + " " + c.Address
		if c.Contact != t.For {
			way = c.Contact + ", " + way
		}
		out = slicesx.AppendUnique(out, way)
	}
	return out
}

// worst returns the first of the open incidents, the worst first and exercises last.
func worst(all []api.OpenIncident) []api.OpenIncident {
	out := slices.Clone(all)
	slices.SortStableFunc(out, func(a, b api.OpenIncident) int {
		drill := func(i api.OpenIncident) int { return strings.Compare(string(i.Kind), string(incident.Real)) } // "exercise" comes before "incident"
		return cmp.Or(cmp.Compare(drill(b), drill(a)), strings.Compare(string(a.Severity), string(b.Severity)))
	})
	return out[:min(len(out), listed)]
}

// genuine returns how many incidents are open, without the listed exercises.
func genuine(o *api.Overview) int {
	n := o.MoreIncidents
	for i := range o.Incidents {
		if o.Incidents[i].Kind != incident.Exercise {
			n++
		}
	}
	return n
}

// Yours returns how many things wait for the reader.
func (p *page) Yours() int {
	if p.Overview == nil {
		return 0
	}
	return len(mine(p.Overview.Waiting)) + p.Overview.MoreYours
}

// overviewData is the one thing to know first. It is empty if nothing deviates.
type overviewData struct {
	Incident *api.OpenIncident // an urgent one
	Decision *api.WaitingItem  // that is due first
	Says     string            // what else is wrong
	More     string
	Stop     *api.Correction // the newest listed stop that refuses calls
	Open     int             // incidents, without exercises

	NoIncidents     bool // the reader may not read incidents
	IncidentsUnread bool // reading them has failed
}

func (v *visit) overview() error {
	o, err := v.summary()
	if err != nil {
		return err
	}
	if first, err := v.first(o); err != nil || first != nil {
		if err != nil {
			return err
		}
		return v.around(http.StatusOK, "first", "overview", "Set up", o, first)
	}
	return v.around(http.StatusOK, "overview", "overview", "Overview", o, headline(o))
}

func headline(o *api.Overview) (d overviewData) {
	d.NoIncidents = slices.Contains(o.Hidden, "incidents")
	d.IncidentsUnread = slices.Contains(o.UnreadParts, "incidents")
	if all := worst(o.Incidents); len(all) > 0 && all[0].Kind != incident.Exercise && urgent(all[0].Severity) {
		d.Incident = &all[0]
	}
	for i := range o.Waiting {
		if t := &o.Waiting[i]; t.Kind == "decision" && !t.Due.IsZero() && (d.Decision == nil || t.Due.Before(d.Decision.Due)) {
			d.Decision = t
		}
	}
	if d.Incident != nil {
		return d
	}
	d.Open = genuine(o)
	for i := range o.Corrections {
		c := &o.Corrections[i]
		if c.CurrentStatus.EnforcedOrSuspended() && c.Level() > 0 && !c.Exercise && c.With == "" && (d.Stop == nil || c.AppliedAt.After(d.Stop.AppliedAt)) {
			d.Stop = c
		}
	}
	if n := silent(o.Points); n > 0 {
		d.Says, d.More = followers(n, len(o.Points)), "What they serve is decided by the settings of their models until they are back."
	} else if at := slices.IndexFunc(o.Waiting, func(t api.WaitingItem) bool { return t.Late }); at >= 0 {
		d.Says = o.Waiting[at].Says
	} else if o.Trouble != "" {
		d.Says = "the control plane needs attention"
	}
	return d
}

// followers says how many gateways do not follow: "1 of 12 gateways does not follow".
func followers(missing, all int) string {
	verb := " do not follow"
	if missing == 1 {
		verb = " does not follow"
	}
	return number(int64(missing)) + " of " + plural(all, "gateway") + verb
}
