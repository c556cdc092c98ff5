package console

import (
	"slices"
	"strings"
	"unicode"

	"andon/internal/ops"
)

// entry is an entry of the navigation.
type entry struct {
	Heading string // of the group that begins with this entry
	Name    string // a page names it to say where it belongs
	Label   string
	Icon    string
	Path    string
	Key     string // leads there after G
}

// navigation lists the entries, from the top.
var navigation = []entry{
	{"", "overview", "Overview", "home", "/", "o"},
	{"Respond", "triage", "Triage", "inbox", "/triage", "t"},
	{"", "incidents", "Incidents", "alert", "/incidents", "i"},
	{"", "corrections", "Corrections", "shield", "/corrections", "c"},
	{"", "approvals", "Approvals", "approve", "/approvals", "a"},
	{"Monitor", "requests", "Requests", "list", "/requests", "r"},
	{"", "agents", "Agents", "agent", "/agents", "s"},
	{"", "changes", "Changes", "change", "/changes", "h"},
	{"", "models", "Models", "box", "/models", "m"},
	{"", "gateways", "Gateways", "server", "/gateways", "g"},
	{"Prepare", "plan", "Plan", "book", "/plan", "p"},
	{"", "triggers", "Triggers", "bolt", "/triggers", "w"},
	{"", "drills", "Drills", "target", "/drills", "d"},
	{"Report", "ledger", "Audit log", "file", "/ledger", "l"},
	{"", "filings", "Filings", "bank", "/filings", "f"},
	{"", "peers", "Peers", "users", "/peers", "e"},
	{"", "oversight", "Oversight", "gauge", "/oversight", "v"},
}

// tab is a link to one of the pages below an entry of the navigation.
type tab struct {
	Label, Path string
	Current     bool
}

// tabsByEntry lists the tabs by the name of their entry.
var tabsByEntry = map[string][]tab{
	"triage": {
		{Label: "Cases", Path: "/triage"},
		{Label: "Reports", Path: "/reports"},
		{Label: "Appeals", Path: "/appeals"},
		{Label: "Mutes", Path: "/mutes"},
	},
	"incidents": {
		{Label: "Open", Path: "/incidents"},
		{Label: "Closed", Path: "/incidents?state=closed"},
		{Label: "Postmortems", Path: "/after-actions"},
		{Label: "Notices", Path: "/notices"},
	},
	"corrections": {
		{Label: "Active", Path: "/corrections"},
		{Label: "Ended", Path: "/corrections?state=ended"},
		{Label: "Restorations", Path: "/restorations"},
		{Label: "Actuators", Path: "/actuators"},
	},
	"filings": {
		{Label: "Open", Path: "/filings"},
		{Label: "All", Path: "/filings?state=all"},
	},
	"approvals": {
		{Label: "Pending", Path: "/approvals"},
		{Label: "Held requests", Path: "/holds"},
		{Label: "Reviews", Path: "/reviews"},
	},
	"plan": {
		{Label: "Coverage", Path: "/plan"},
		{Label: "Playbooks", Path: "/plan/playbooks"},
		{Label: "On-call", Path: "/plan/on-call"},
	},
	"settings": {
		{Label: "API keys", Path: "/settings/keys"},
		{Label: "Organizations", Path: "/settings/organizations"},
		{Label: "Contacts", Path: "/settings/contacts"},
		{Label: "Terms", Path: "/settings/terms"},
		{Label: "Operators", Path: "/settings/operators"},
		{Label: "Passkeys", Path: passkeysPath},
		{Label: "Lists", Path: "/settings/lists"},
		{Label: "Providers and models", Path: "/settings/models"},
		{Label: "Alerts", Path: "/settings/channels"},
	},
}

// navLink is an entry as one page shows it.
type navLink struct {
	entry
	Current bool
	Count   navCount
}

// Navigation returns the entries that are always visible.
func (p *page) Navigation() []navLink { return p.listNavLinks(false) }

// FoldedNavigation returns the entries below "More".
func (p *page) FoldedNavigation() []navLink { return p.listNavLinks(true) }

// IsInFold reports whether the page belongs to a folded entry.
func (p *page) IsInFold() bool { return slices.Contains(p.unused, p.Nav) }

func (p *page) listNavLinks(folded bool) (links []navLink) {
	for _, e := range navigation {
		if slices.Contains(p.unused, e.Name) == folded && mayOpen(p.Me, e.Path) {
			links = append(links, navLink{e, e.Name == p.Nav, p.CountFor(e.Name)})
		}
	}
	return links
}

// Tabs returns the tabs of the page's entry, with the one that has the given label marked as current.
func (p *page) Tabs(current string) []tab {
	tabs := slices.Clone(tabsByEntry[p.Nav])
	for i := range tabs {
		tabs[i].Current = tabs[i].Label == current
	}
	return slices.DeleteFunc(tabs, func(t tab) bool { return p.isUnusedTab(t) || !mayOpen(p.Me, t.Path) })
}

// navCount is the number beside an entry of the navigation.
type navCount struct {
	N             int
	Tone, Meaning string
}

// CountFor returns the number beside an entry.
func (p *page) CountFor(name string) navCount {
	switch name {
	case "triage":
		return navCount{p.newCases, "", "new"}
	case "incidents":
		return navCount{genuine(p.Overview), "bad", "open"}
	case "corrections":
		return navCount{p.Overview.InForce, "", "active"}
	case "approvals":
		return navCount{p.pendingApprovals, "warn", "pending"}
	case "gateways":
		return navCount{silent(p.Overview.Points), "warn", "not up to date"}
	}
	return navCount{}
}

// countedCases is how many new cases the navigation reads, so that it counts a provider's outage once, as the queue does.
const countedCases = "10"

// countQueues reads the numbers of the navigation that the overview lacks. A page does not fail without them.
func (v *visit) countQueues(p *page) {
	newCases := ops.Call(ops.ListCases).With("status", "new").With("exercise", "false").With("limit", countedCases)
	if list, err := fetch(v, newCases); err == nil {
		p.newCases = list.Total - len(list.Cases) + len(groupOutages(list.Cases))
	}
	if list, err := fetch(v, ops.Call(ops.ListApprovals).With("state", "open")); err == nil {
		p.pendingApprovals = len(list.Approvals)
	}
	if list, err := v.fetchHolds(); err == nil {
		p.pendingApprovals += len(list.Holds)
	}
}

// Initials returns the first characters of the first two parts of the reader's name.
func (p *page) Initials() (initials string) {
	parts := strings.FieldsFunc(p.Me.Name, func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) })
	for _, part := range parts[:min(len(parts), 2)] {
		initials += string(unicode.ToUpper([]rune(part)[0]))
	}
	return initials
}

// findPages returns the pages whose name contains a text in lower case.
func findPages(text string) (found []hit) {
	for _, e := range slices.Concat(navigation, []entry{
		{Name: "settings", Label: "Settings", Path: "/settings/keys"},
		{Label: "New correction", Path: "/corrections/new"},
		{Label: "Restore access", Path: "/restorations/new"},
	}) {
		if containsText(e.Label, text) {
			found = append(found, hit{Says: e.Label, Kind: "Page", At: e.Path})
		}
		for _, t := range tabsByEntry[e.Name] {
			if containsText(t.Label, text) {
				found = append(found, hit{Says: t.Label, Kind: e.Label, At: t.Path})
			}
		}
	}
	return found
}
