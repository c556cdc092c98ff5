package related

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/execution/namedlist"
	"andon/internal/control/state"
	"andon/internal/ops"
	"andon/order"
)

// mostOrgs is how many orgs of a list are named.
const mostOrgs = 20

func (c *Service) listRoutes() []core.Route {
	return []core.Route{
		core.HandleBody(ops.ListRelatedCallers, c.listRelatedCallers),
	}
}

// listRelatedCallers makes named lists of all related callers: of their pseudonyms, and of the keys of those
// without a user.
func (c *Service) listRelatedCallers(cl *core.Call, x api.NewLikeList) (api.LikeLists, error) {
	if err := api.ReasonGiven(x.Reason); err != nil {
		return api.LikeLists{}, err
	}
	if err := c.lists.Free(x.Name); err != nil {
		return api.LikeLists{}, err
	}
	if len(x.Callers) > 0 {
		return c.listGivenCallers(cl, x)
	}
	q, err := c.check(cl.Op, &x.Like)
	if err != nil {
		return api.LikeLists{}, err
	}
	q.within = listTime
	w, found, err := c.search(cl, q)
	if err != nil {
		return api.LikeLists{}, err
	}
	for _, m := range found {
		x.Callers = append(x.Callers, api.ListedCaller{Org: m.Org, Key: m.Key, User: m.User})
	}
	lists, err := c.createLists(cl, x, w)
	if err != nil {
		return lists, err
	}
	w.saveFinding(cl, w.summarize(found), true)
	lists.Notes = w.notes
	return lists, nil
}

// listGivenCallers makes named lists of the callers in the request.
func (c *Service) listGivenCallers(cl *core.Call, x api.NewLikeList) (api.LikeLists, error) {
	if x.Like.Like != "" || x.Text != "" {
		return api.LikeLists{}, api.BadField("callers", "A list is made either of the callers that you pass, or of those that like or text finds. Remove one of them.")
	}
	if len(x.Callers) > order.MaxSearchMatches {
		return api.LikeLists{}, api.BadField("callers", fmt.Sprintf("You can pass at most %d callers. Upload a longer list as a file.", order.MaxSearchMatches))
	}
	if slices.ContainsFunc(x.Callers, func(k api.ListedCaller) bool { return strings.ContainsAny(k.Key+k.User, "\r\n") }) {
		return api.LikeLists{}, api.BadField("callers", "A caller's key or user contains a line break. Pass one caller in each element.")
	}
	err := core.Read(c.Core, func(s *state.State) error { return openIncident(s, cl.Op, x.Incident) })
	if err != nil {
		return api.LikeLists{}, err
	}
	return c.createLists(cl, x, &search{incident: x.Incident})
}

// createLists saves x.Callers. w is the search that has found them.
func (c *Service) createLists(cl *core.Call, x api.NewLikeList, w *search) (api.LikeLists, error) {
	found := x.Callers
	v := api.LikeLists{Missing: w.missing, Incident: cmp.Or(w.incident, c.findIncident(cl.Op, w.like))}
	users := map[string]bool{}
	keys := map[string]bool{}
	orgs := map[string]bool{}
	for _, m := range found {
		switch {
		case m.User != "":
			users[m.User] = true
		case m.Key != "":
			keys[m.Key] = true
		default:
			continue
		}
		v.Callers++
		orgs[m.Org] = true
	}
	if len(orgs) <= mostOrgs && !orgs[""] {
		v.Orgs = slices.Sorted(maps.Keys(orgs))
	}
	if len(orgs) > 1 { // Otherwise the block names the one organization.
		clear(users)
		for _, m := range found {
			if m.User != "" {
				users[correction.JoinPair(m.Org, m.User)] = true
			}
		}
	}
	if slices.ContainsFunc(found, func(m api.ListedCaller) bool { return m.User != "" && m.Org == "" }) {
		w.note("Some users of list %s have no organization, so blocking it also blocks users who have the same name in any organization.", x.Name)
	}
	if left := int64(len(found)) - v.Callers; left > 0 {
		w.note("The list omits %d of the callers, because they have neither a user ID nor an API key.", left)
	}
	var lists []namedlist.Content
	if len(users) > 0 {
		lists = append(lists, namedlist.Content{Name: x.Name, Dimension: "users", Entries: slices.Collect(maps.Keys(users)), Orgs: v.Orgs, UsersByOrg: countUsersByOrg(found, v.Orgs)})
		v.Lists = append(v.Lists, api.LikeList{Name: x.Name, Dimension: "users", Entries: int64(len(users))})
	}
	if len(keys) > 0 {
		name := x.Name
		if len(users) > 0 {
			name += "-keys"
		}
		w.note("List %s contains the API keys of callers who sent no user ID. Blocking the list blocks every user of those keys.", name)
		lists = append(lists, namedlist.Content{Name: name, Dimension: "keys", Entries: slices.Collect(maps.Keys(keys))})
		v.Lists = append(v.Lists, api.LikeList{Name: name, Dimension: "keys", Entries: int64(len(keys))})
	}
	if len(lists) == 0 {
		detail := fmt.Sprintf("No list was created, because the search found no caller with a user ID or an API key (callers found: %d).", len(found))
		return api.LikeLists{}, c.addNextStep(cl.R.Context(), api.NewProblem("not_found", detail), cl.Op, w.like)
	}
	overturned, err := c.lists.Create(cl, x.Reason, lists...)
	if err != nil {
		return api.LikeLists{}, err
	}
	for _, o := range overturned {
		v.Overturned = append(v.Overturned, o.Appeal)
		w.note("%s", o.Says())
	}
	for _, warning := range c.fleet.ListWarnings(x.Name) {
		w.note("%s", warning.Detail)
	}
	v.Notes = w.notes
	v.CommonText = w.widespread
	return v, nil
}

// countUsersByOrg counts the different users that each of some organizations has among callers.
func countUsersByOrg(callers []api.ListedCaller, orgs []string) map[string]int64 {
	counts := map[string]int64{}
	seen := map[api.ListedCaller]bool{}
	for _, caller := range callers {
		caller.Key = ""
		if caller.User != "" && !seen[caller] && slices.Contains(orgs, caller.Org) {
			seen[caller] = true
			counts[caller.Org]++
		}
	}
	return counts
}
