package console

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"andon/api"
	problems "andon/internal/domain/monitoring/problem"
	"andon/internal/domain/monitoring/triage"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/internal/ops/kinds"
)

// place returns the page on which an item can be resolved; "" if only its command does that.
func place(t api.WaitingItem) string {
	probed, aboutCorrection := strings.CutPrefix(t.Route, ops.GetCorrection.Spec.RequestLine(""))
	switch {
	case t.Case != "":
		return kinds.TriageCase.Link(t.Case)
	case t.Kind == problems.Task.Name: // its ID counts within the incident, which the action names
		return kinds.Incident.Link(t.Action.ID) + "#tasks"
	case t.Kind == problems.Probe.Name && aboutCorrection:
		return kinds.Correction.Link(probed)
	case t.Kind == problems.Confirmation.Name && t.Yours && t.Action.Is(words.Ratify):
		return kinds.Correction.Link(t.ID) + "/ratify"
	case t.Kind == problems.Notice.Name && t.Action.Is(words.ApproveNotice):
		return kinds.Notice.Link(t.ID)
	}
	return problems.Find(t.Kind).Link(t.ID)
}

// item is something that needs attention.
type item struct {
	api.WaitingItem
	Place string
}

// Line returns the item's first line, without what its title and its button already say.
func (t item) Line() string {
	if t.Case != "" {
		return t.Title
	}
	return cmp.Or(t.Summary, t.Says)
}

// Recommendation returns the button of a case or an outage, or nil. A case's action is confirmed on the case's page.
func (t item) Recommendation() *nextStep {
	if t.Step == nil || t.Case == "" && t.Kind != problems.Outage.Name {
		return nil
	}
	next := &nextStep{Button: triage.LabelAction(t.Step.Action), Path: t.Place}
	if t.Step.Action != nil && (listPages[t.Step.Action.Verb] != "" || t.Step.Action.Is(words.ShowChange)) {
		next.Path = cmp.Or(linkToAction(t.Step.Action), t.Place)
	}
	return next
}

// Subject returns Line as the title of a row. Some kinds can begin with a name, which keeps its spelling.
func (t item) Subject() string {
	if t.Kind == problems.Case.Name || t.Kind == problems.Outage.Name || t.Kind == problems.Unlisted.Name {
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

// attentionRow is one case, or the items of one kind. Its button leads to the first, which is the most urgent.
type attentionRow struct {
	*problems.Kind
	Title string
	First item
	Rest  []item
	Late  bool // any of the items

	IsMain bool // the row has the page's main button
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

// casesWithOwnRow is how many cases the overview shows apart. Further ones share a row, unless their harm goes on.
const casesWithOwnRow = 3

// groupAttention returns the rows in the API's order. A row stands where its first item does.
// The API has left out items of the truncated kinds.
func groupAttention(waiting []api.WaitingItem, truncated map[string]bool) (rows []attentionRow) {
	var groups [][]item
	groupOfKind := map[*problems.Kind]int{}
	cases := 0
	for _, t := range waiting {
		entry := item{t, place(t)}
		kind := problems.Find(t.Kind)
		at, hasGroup := groupOfKind[kind]
		switch {
		case entry.Recommendation() != nil && (t.Late || cases < casesWithOwnRow):
			cases++
			groups = append(groups, []item{entry})
		case hasGroup && t.Kind != problems.Unlisted.Name: // Each of those has its own line to add.
			groups[at] = append(groups[at], entry)
		default:
			groupOfKind[kind] = len(groups)
			groups = append(groups, []item{entry})
		}
	}
	for _, items := range groups {
		rows = append(rows, newAttentionRow(items, truncated[items[0].Kind]))
	}
	return rows
}

func newAttentionRow(items []item, isTruncated bool) attentionRow {
	// A row shows only its first item, and a missed reporting deadline matters more than the reader's own drafts.
	if i := slices.IndexFunc(items, func(t item) bool { return t.Kind == problems.Filing.Name && t.Late }); i > 0 {
		items = slices.Concat(items[i:i+1], items[:i], items[i+1:])
	}
	kind := problems.Find(items[0].Kind)
	row := attentionRow{
		Kind:  kind,
		Title: words.Plural(int64(len(items)), kind.Noun),
		First: items[0],
		Rest:  items[1:],
		Late:  slices.ContainsFunc(items, func(t item) bool { return t.Late }),
	}
	if len(items) == 1 {
		row.Title = words.Join(" ", kind.Headline, row.First.Case)
	} else if isTruncated {
		row.Title = "At least " + row.Title
	}
	return row
}

// mine returns the items that the reader can resolve, without chores.
func mine(all []api.WaitingItem) []api.WaitingItem {
	return slices.DeleteFunc(slices.Clone(all), func(t api.WaitingItem) bool { return !t.Yours || t.Chore })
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
