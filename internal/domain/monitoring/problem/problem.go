// Package problem declares each kind of problem once, in table.go: how urgent it is, what it is called, where an
// operator handles it, and whether it alerts or pages.
//
// Only the control plane finds problems, and lists them as api.WaitingItem. The CLI, the console, chats and pagers look
// up an item's kind here, and keep no lists of their own.
package problem

import (
	"cmp"
	"net/url"
	"slices"

	"andon/api"
	"andon/internal/domain/monitoring/alertevent"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

// Rank is a group of equally urgent problems. Lower ranks come first.
type Rank int

// The ranks. Only what stands in the way of ending a harm comes before RankHarm.
const (
	RankControl     Rank = iota // The control plane may be unable to act.
	RankHeld                    // A caller waits, and is refused within minutes.
	RankContainment             // A correction takes effect only after an approval.
	RankFailed                  // A correction does not work, although someone relies on it.
	RankHarm                    // Traffic, users or data are being harmed.
	RankRecords                 // The control plane may have lost some of its records.
	RankApproval                // Another operator waits, or a correction lapses unless it is confirmed.
	RankDegraded                // Something has failed, but no harm is known.
	RankOther                   // Someone should act, but nothing has failed.
	RankUnlisted                // Any caller can cause these with a typing error.
	RankChore                   // Nothing is harmed while these wait.
)

// Kind is one row of the table.
type Kind struct {
	Name     string            // the value of api.WaitingItem.Kind; never change a released one
	Rank     Rank              // a single problem can have another, for example while its harm goes on
	Severity incident.Severity // of a problem that has no severity of its own

	Noun     string // names one problem, such as "held request"
	Headline string // labels a single problem; by default, the noun
	Topic    string // names its problems in the line of chores; by default, the noun's plural
	Icon     string // the console's icon

	InWatch bool // whether andon status --watch prints it below its tables of gateways and corrections

	List      *words.Action          // the command that lists its problems, or nil
	Page      string                 // the console's page that lists them, or ""
	link      func(id string) string // returns the page of one problem; nil if there is none
	HandledBy *ops.Spec              // whoever may call this can handle its problems; nil means administrators

	Event string // the alert event that reports it; "" if it sends nothing
	Pages bool   // whether a pager gets it by default
}

// table has all kinds, in the order of their declarations.
var table []*Kind

// declare fills in a kind's defaults, and adds it to the table.
func declare(kind Kind) *Kind {
	kind.Severity = cmp.Or(kind.Severity, incident.Sev3)
	kind.Headline = cmp.Or(kind.Headline, words.Capital(kind.Noun))
	kind.Topic = cmp.Or(kind.Topic, kind.Noun+"s")
	table = append(table, &kind)
	return &kind
}

// ListKinds returns all kinds.
func ListKinds() []*Kind { return slices.Clone(table) }

// unknown stands for the kinds that only a newer control plane knows.
var unknown = &Kind{Rank: RankOther, Severity: incident.Sev3, Noun: "other item", Headline: "Warning", Topic: "other items", Icon: "alert"}

// Find returns the kind with this name. For an unknown name, it returns a general kind whose Name is empty.
func Find(name string) *Kind {
	for _, kind := range table {
		if kind.Name == name {
			return kind
		}
	}
	return unknown
}

// Link returns the console's page for one problem, or else the page of its kind. It returns "" if there is neither.
func (k *Kind) Link(id string) string {
	if k.link == nil || id == "" {
		return k.Page
	}
	return k.link(id)
}

// linkBelow returns the link function for pages whose paths end with a name.
func linkBelow(prefix string) func(string) string {
	return func(name string) string { return prefix + url.PathEscape(name) }
}

// MarkChores marks the items whose kinds are always chores, and gives each chore its topic.
func MarkChores(items []api.WaitingItem) {
	for i := range items {
		item := &items[i]
		kind := Find(item.Kind)
		item.Chore = item.Chore || kind.Rank == RankChore && !item.Exercise
		if item.Chore {
			item.Topic = cmp.Or(item.Topic, kind.Topic)
		}
	}
}

// ListPagedEvents returns the default events of a pager: those of the kinds that page, alarms, and the pages that
// replace a case's alerts where a roster exists.
func ListPagedEvents() []string {
	return slicesx.Filter(alertevent.Resolvable, func(event string) bool {
		isPaged := slices.ContainsFunc(table, func(kind *Kind) bool { return kind.Pages && kind.Event == event })
		return isPaged || event == alertevent.Alarm || event == alertevent.Page
	})
}
