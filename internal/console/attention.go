package console

import (
	"cmp"
	"net/url"
	"slices"
	"strings"

	"andon/api"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

// attentionKind says how the overview names one kind of waiting item.
type attentionKind struct {
	name, heading string
	Icon          string
	Noun          string
	List          string // the page that lists all of them, if there is one
	prefix        string // followed by an item's ID, the address of its page
}

// attentionKinds has the order of the rows. The first entry takes all kinds without an entry.
var attentionKinds = []attentionKind{
	{"", "System", "alert", "system warning", "", ""},
	{"gateway", "System", "server", "gateway problem", "/gateways", "/gateways/"},
	{"ledger", "System", "file", "audit log problem", "/ledger", ""},
	{"probe", "System", "shield", "failed probe", "/plan", ""},
	{"actuator", "System", "server", "actuator problem", "/actuators", ""},
	{"failover", "System", "change", "model failover", "/models", "/models/"},
	{"restored", "System", "undo", "recovered change", "", ""},
	{"hold", "Approvals", "pause", "held request", "/holds", ""},
	{"approval", "Approvals", "approve", "approval request", "/approvals", "/approvals/"},
	{"ratification", "Approvals", "shield", "pending confirmation", "/corrections", "/corrections/"},
	{"notice", "Approvals", "mail", "notice", "/notices", ""},
	{"review", "Approvals", "approve", "pending review", "/reviews", ""},
	{"answer", "Approvals", "info", "approval result", "", "/approvals/"},
	{"decision", "Incidents", "clock", "open decision", "", "/decisions/"},
	{"incident", "Incidents", "alert", "open incident", "/incidents", "/incidents/"},
	{"filing", "Incidents", "bank", "filing", "/filings", "/filings/"},
	{"run", "Incidents", "book", "playbook step", "", "/runs/"},
	{"task", "Incidents", "check", "task", "", ""},
	{"lapsed", "Incidents", "clock", "expired correction", "", "/corrections/"},
	{"restoration", "Incidents", "undo", "stalled restoration", "/restorations", "/restorations/"},
	{"after-action", "Incidents", "note", "postmortem", "/after-actions", "/after-actions/"},
	{"legal-order", "Incidents", "bank", "legal order", "", ""},
	{"custody", "Incidents", "lock", "custody record", "", ""},
	{"triage", "Triage", "inbox", "triage case", "/triage", "/triage/"},
	{"appeal", "Triage", "users", "appeal", "/appeals", "/appeals#"},
	{"concern", "Triage", "note", "staff concern", "", ""},
	{"mute", "Triage", "pause", "active mute", "/mutes", ""},
	{"detector", "Triage", "bolt", "noisy source", "/triage", ""},
	{"drill", "Readiness", "target", "drill", "/drills", "/drills/"},
	{"plan", "Readiness", "book", "plan warning", "/plan", ""},
	{"on-call", "Readiness", "users", "on-call gap", "/plan/on-call", ""},
	{"alerts", "Readiness", "mail", "alerting problem", "/settings/channels", ""},
	{"cluster", "Readiness", "server", "standby warning", "/gateways", ""},
	{"backup", "Readiness", "box", "backup warning", "", ""},
	{"authority", "Readiness", "lock", "certificate warning", "", ""},
}

func findAttentionKind(name string) int {
	return max(0, slices.IndexFunc(attentionKinds, func(k attentionKind) bool { return k.name == name }))
}

// place returns the page on which an item can be resolved; "" if only its command does that.
func place(t api.WaitingItem) string {
	kind := attentionKinds[findAttentionKind(t.Kind)]
	probed, aboutCorrection := strings.CutPrefix(t.Route, "GET /api/v1/corrections/")
	switch {
	case t.Kind == "task": // its ID counts within the incident, which the action names
		return "/incidents/" + t.Action.ID + "#tasks"
	case t.Kind == "probe" && aboutCorrection:
		return "/corrections/" + probed
	case t.Kind == "ratification" && t.Yours && t.Action.Is(words.Ratify):
		return "/corrections/" + t.ID + "/ratify"
	case t.Kind == "notice" && t.Action.Is(words.ApproveNotice):
		return "/notices/" + t.ID
	case kind.prefix != "" && t.ID != "":
		return kind.prefix + url.PathEscape(t.ID)
	}
	return kind.List
}

// item is something that needs attention.
type item struct {
	api.WaitingItem
	Place string
}

// Line returns the item's first line, without what its title and its button already say.
func (t item) Line() string { return cmp.Or(t.Summary, t.Says) }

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

// attentionRow is the items of one kind. Its button leads to the first, which is the most urgent.
type attentionRow struct {
	attentionKind
	Title string
	First item
	Rest  []item
	Late  bool // any of the items
}

// attentionGroup is the rows below one heading.
type attentionGroup struct {
	Heading string
	Rows    []attentionRow
}

// groupAttention returns one row for each kind of item. The API has left out items of the truncated kinds.
func groupAttention(waiting []api.WaitingItem, truncated map[string]bool) (groups []attentionGroup) {
	byKind := make([][]item, len(attentionKinds))
	for _, yours := range []bool{true, false} {
		for _, t := range waiting {
			if k := findAttentionKind(t.Kind); t.Yours == yours {
				byKind[k] = append(byKind[k], item{t, place(t)})
			}
		}
	}
	for k, items := range byKind {
		if len(items) == 0 {
			continue
		}
		// A row shows only its first item, and a missed reporting deadline matters more than the reader's own drafts.
		if i := slices.IndexFunc(items, func(t item) bool { return t.Kind == "filing" && t.Late }); i > 0 {
			items = slices.Concat(items[i:i+1], items[:i], items[i+1:])
		}
		kind := attentionKinds[k]
		row := attentionRow{kind, plural(len(items), kind.Noun), items[0], items[1:], slices.ContainsFunc(items, func(t item) bool { return t.Late })}
		if truncated[row.First.Kind] {
			row.Title = "At least " + row.Title
		} else if len(items) == 1 {
			row.Title = capital(kind.Noun)
		}
		if len(groups) == 0 || groups[len(groups)-1].Heading != kind.heading {
			groups = append(groups, attentionGroup{Heading: kind.heading})
		}
		last := &groups[len(groups)-1]
		last.Rows = append(last.Rows, row)
	}
	return groups
}

// mine returns the items that the reader can resolve.
func mine(all []api.WaitingItem) []api.WaitingItem {
	return slices.DeleteFunc(slices.Clone(all), func(t api.WaitingItem) bool { return !t.Yours })
}

// Yours returns how many items the reader can resolve.
func (p *page) Yours() int {
	if p.Overview == nil {
		return 0
	}
	return len(mine(p.Overview.Waiting)) + p.Overview.MoreYours
}

// More returns what the item says besides its first line, without repeating that.
func (t item) More() string {
	if t.Step != nil {
		return "next: " + nextOf(api.IncidentRow{Step: t.Step}).Line()
	}
	return t.Details
}
