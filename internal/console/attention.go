package console

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/internal/ops/kinds"
)

// attentionKind says how the overview names one kind of waiting item.
type attentionKind struct {
	name, heading string
	Icon          string
	Noun          string
	List          string                 // the page that lists all of them, if there is one
	link          func(id string) string // returns the address of an item's page; nil if items have none
}

// attentionKinds has the order of the rows. The first entry takes all kinds without an entry.
var attentionKinds = []attentionKind{
	{"", "System", "alert", "system warning", "", nil},
	{"outage", "System", "alert", "provider outage", "/models", linkToModel},
	{"gateway", "System", "server", "gateway problem", "/gateways", linkToGateway},
	{"ledger", "System", "file", "audit log problem", "/ledger", nil},
	{"probe", "System", "shield", "failed probe", "/plan", nil},
	{"actuator", "System", "server", "actuator problem", "/actuators", nil},
	{"source", "System", "server", "failing usage source", "/sources", nil},
	{"failover", "System", "change", "model failover", "/models", linkToModel},
	{"restored", "System", "undo", "recovered change", "", nil},
	{"hold", "Approvals", "pause", "held request", "/holds", nil},
	{"approval", "Approvals", "approve", "approval request", "/approvals", kinds.Approval.Link},
	{"ratification", "Approvals", "shield", "pending confirmation", "/corrections", kinds.Correction.Link},
	{"notice", "Approvals", "mail", "notice", "/notices", nil},
	{"review", "Approvals", "approve", "pending review", "/reviews", nil},
	{"answer", "Approvals", "info", "approval result", "", kinds.Approval.Link},
	{"agent", "Agents", "agent", "agent session", "/agents", func(id string) string { return linkToAgent(id, "") }},
	{"decision", "Incidents", "clock", "open decision", "", kinds.Decision.Link},
	{"incident", "Incidents", "alert", "open incident", "/incidents", kinds.Incident.Link},
	{"filing", "Incidents", "bank", "filing", "/filings", kinds.Filing.Link},
	{"run", "Incidents", "book", "playbook step", "", kinds.Run.Link},
	{"task", "Incidents", "check", "task", "", nil},
	{"lapsed", "Incidents", "clock", "expired correction", "", kinds.Correction.Link},
	{"restoration", "Incidents", "undo", "stalled restoration", "/restorations", kinds.Restoration.Link},
	{"after-action", "Incidents", "note", "postmortem", "/after-actions", linkToPostmortem},
	{"legal-order", "Incidents", "bank", "legal order", "", nil},
	{"custody", "Incidents", "lock", "custody record", "", nil},
	{"triage", "Triage", "inbox", "triage case", "/triage", kinds.TriageCase.Link},
	{"appeal", "Triage", "users", "appeal", "/appeals", kinds.Appeal.Link},
	{"concern", "Triage", "note", "staff concern", "", nil},
	{"mute", "Triage", "pause", "active mute", "/mutes", nil},
	{"detector", "Triage", "bolt", "noisy source", "/triage", nil},
	{"drill", "Readiness", "target", "drill", "/drills", kinds.Drill.Link},
	{"plan", "Readiness", "book", "plan warning", "/plan", nil},
	{"on-call", "Readiness", "users", "on-call gap", "/plan/on-call", nil},
	{"alerts", "Readiness", "mail", "alerting problem", "/settings/channels", nil},
	{"cluster", "Readiness", "server", "standby warning", "/gateways", nil},
	{"backup", "Readiness", "box", "backup warning", "", nil},
	{"authority", "Readiness", "lock", "certificate warning", "", nil},
}

func findAttentionKind(name string) int {
	return max(0, slices.IndexFunc(attentionKinds, func(k attentionKind) bool { return k.name == name }))
}

// place returns the page on which an item can be resolved; "" if only its command does that.
func place(t api.WaitingItem) string {
	kind := attentionKinds[findAttentionKind(t.Kind)]
	probed, aboutCorrection := strings.CutPrefix(t.Route, ops.GetCorrection.Spec.RequestLine(""))
	switch {
	case t.Kind == "task": // its ID counts within the incident, which the action names
		return kinds.Incident.Link(t.Action.ID) + "#tasks"
	case t.Kind == "probe" && aboutCorrection:
		return kinds.Correction.Link(probed)
	case t.Kind == "ratification" && t.Yours && t.Action.Is(words.Ratify):
		return kinds.Correction.Link(t.ID) + "/ratify"
	case t.Kind == "notice" && t.Action.Is(words.ApproveNotice):
		return kinds.Notice.Link(t.ID)
	case kind.link != nil && t.ID != "":
		return kind.link(t.ID)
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

// Subject returns Line as the title of a row. Cases and outages can begin with a name, which keeps its spelling.
func (t item) Subject() string {
	if t.Kind == "triage" || t.Kind == "outage" {
		return t.Line()
	}
	return capital(t.Line())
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

// attentionRow is the items of one kind. Its button leads to the first, which is the most urgent.
type attentionRow struct {
	attentionKind
	Title string
	First item
	Rest  []item
	Late  bool // any of the items
}

// DismissibleRestore returns the time of the restore whose warning the reader can dismiss in this row, or "".
func (r attentionRow) DismissibleRestore() string {
	for _, t := range append([]item{r.First}, r.Rest...) {
		if t.Action.Is(words.DismissRestore) {
			return t.Since.Format(time.RFC3339Nano)
		}
	}
	return ""
}

// dismissRestore dismisses the warning about the restore that the overview showed.
func (v *visit) dismissRestore() error {
	restoredAt, err := time.Parse(time.RFC3339Nano, v.trimmedField("restored_at"))
	if err != nil {
		return problem("invalid_field", "The form does not say which restore you have checked. Reload the overview and try again.")
	}
	_, err = send(v, ops.Send(ops.DismissRestore, api.RestoreDismissal{RestoredAt: restoredAt}))
	if err != nil {
		return err
	}
	return v.goTo("/")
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
		row := attentionRow{
			attentionKind: kind,
			Title:         words.Plural(int64(len(items)), kind.Noun),
			First:         items[0],
			Rest:          items[1:],
			Late:          slices.ContainsFunc(items, func(t item) bool { return t.Late }),
		}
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
