package console

import (
	"cmp"
	"net/url"
	"slices"
	"strings"

	"andon/api"
	"andon/correction"
	"andon/internal/lib/words"
	"andon/internal/ops/kinds"
	"andon/order"
)

// relatedRow is a related caller that the reader can select for a block.
type relatedRow struct {
	api.RelatedCaller
	Selected bool

	isReported bool
}

// Name returns the caller's pseudonym, or its API key if it names no user.
func (r *relatedRow) Name() string { return cmp.Or(order.Pseudonym(r.User), r.Key) }

// Value identifies the caller in the form. Two organizations can have a user with the same pseudonym.
func (r *relatedRow) Value() string { return r.Name() + " " + r.Org }

func (r *relatedRow) shares(kind string) bool {
	return slices.ContainsFunc(r.Shares, func(s api.Shared) bool { return s.Kind == kind && s.Links })
}

// listRows returns one row for each user, even if the user has called with several API keys.
func (d *relatedData) listRows() (rows []*relatedRow) {
	byValue := map[string]*relatedRow{}
	for _, c := range d.List.Like.Callers {
		r := &relatedRow{RelatedCaller: c}
		if same := byValue[r.Value()]; same != nil {
			same.Requests, same.NotServed = same.Requests+c.Requests, same.NotServed+c.NotServed
			same.Subject, same.Selected = same.Subject || c.Subject, same.Selected || d.selects(r)
			continue
		}
		r.Selected = d.selects(r)
		r.isReported = r.Value() == d.Reported
		byValue[r.Value()], rows = r, append(rows, r)
	}
	// The API orders equal callers by their last request, which would move rows while the reader selects them.
	slices.SortFunc(rows, func(a, b *relatedRow) int {
		return cmp.Or(cmp.Compare(a.rank(), b.rank()), strings.Compare(a.Value(), b.Value()))
	})
	return rows
}

// rank orders rows by the strength of their evidence.
func (r *relatedRow) rank() int {
	return slices.Index([]bool{r.isReported, r.Subject, r.Displaced, r.shares(order.TraitPrompt), r.shares(order.TraitFilter), true}, true)
}

// selects reports whether a row is selected. Until the reader chooses, these are the users with the same prompt or
// filter match who are not blocked yet. A search that starts from a whole organization or API key compares all of
// its prompts, so a similar prompt then means nothing.
func (d *relatedData) selects(r *relatedRow) bool {
	if d.Form.Is("block") {
		return slices.Contains(d.Form.Values["caller"], r.Value())
	}
	blocked := slices.ContainsFunc(d.List.Corrections, func(c api.Correction) bool {
		return c.Correction.Action() == correction.ActionBlock && slices.Contains(r.InForce, c.ID)
	})
	narrow := d.List.Like.Subjects <= int64(max(1, len(d.named)))
	hasPrompt := r.shares(order.TraitPrompt) && !d.MayHaveCustomers()
	return r.User != "" && !blocked && (r.shares(order.TraitFilter) || narrow && (r.Subject || hasPrompt))
}

// callerGroup is the selected callers that one block can name exactly: users, or API keys, of one organization.
type callerGroup struct {
	Field, Org string // Field is user or key
	Names      []string
}

// Value identifies the group's button.
func (g *callerGroup) Value() string { return g.Field + " " + g.Org }

// Label returns the text of the group's button.
func (g *callerGroup) Label() string {
	noun := "user"
	if g.Field == "key" {
		noun = "API key"
	}
	if len(g.Names) == 1 {
		return "Block this " + noun
	}
	return "Block these " + words.Plural(int64(len(g.Names)), noun)
}

// groupCallers groups the values of selected rows.
func groupCallers(values []string) (groups []*callerGroup) {
	byValue := map[string]*callerGroup{}
	for _, value := range values {
		name, org, _ := strings.Cut(value, " ")
		if name == "" {
			continue
		}
		g := &callerGroup{Field: "key", Org: org}
		if correction.IsPseudonym(name) {
			g.Field = "user"
		}
		if byValue[g.Value()] == nil {
			byValue[g.Value()], groups = g, append(groups, g)
		}
		g = byValue[g.Value()]
		g.Names = append(g.Names, name)
	}
	return groups
}

// Groups returns the blocks that the selection needs.
func (d *relatedData) Groups() []*callerGroup {
	var values []string
	for _, r := range d.Rows {
		if r.Selected {
			values = append(values, r.Value())
		}
	}
	return groupCallers(values)
}

// blockAddress returns the form that blocks the selected callers.
func (d *relatedData) blockAddress() (string, error) {
	groups := groupCallers(d.Form.Values["caller"])
	if chosen := d.Form.Values.Get("group"); chosen != "" {
		groups = slices.DeleteFunc(groups, func(g *callerGroup) bool { return g.Value() != chosen })
	}
	if len(groups) == 0 {
		return "", problem("invalid_field", "Select at least one caller to block.")
	}
	if len(groups) > 1 {
		return "", problem("invalid_field", "The selected callers need separate blocks. Choose which ones to block first.")
	}
	g, q := groups[0], d.origin()
	q.Set("do", "block")
	if q[g.Field] = g.Names; g.Org != "" {
		q.Set("org", g.Org)
	}
	if d.Incident == "" { // otherwise the incident provides the reason
		q.Set("reason", "Related to "+d.Like.Like)
	}
	return "/corrections/new?" + q.Encode(), nil
}

// origin returns the parameters that carry the incident and the case to the next page.
func (d *relatedData) origin() url.Values {
	q := url.Values{}
	if d.Incident != "" {
		q.Set("incident", d.Incident)
	} else if strings.HasPrefix(d.Like.Like, kinds.TriageCase.Prefix) {
		q.Set("case", d.Like.Like)
	}
	return q
}
