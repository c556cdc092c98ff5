package console

import (
	"net/url"
	"slices"

	"andon/api"
	"andon/correction"
	"andon/internal/domain/execution/commandline"
	"andon/internal/domain/monitoring/outage"
	"andon/internal/lib/words"
	"andon/internal/ops/kinds"
)

// correctionVerbs maps the verbs that create a correction to the action of the form that does the same.
// A case's page confirms these in place.
var correctionVerbs = map[words.Verb]string{
	words.Stop:     "stop",
	words.Block:    "block",
	words.Failover: "failover",
	words.Filter:   "filter",
}

// listPages maps verbs to pages that name their parameters like the command's flags.
var listPages = map[words.Verb]string{
	words.ListRequests:  "/requests",
	words.ListCustomers: "/customers",
	words.ListChanges:   "/changes",
	words.ListAgents:    "/agents",
	words.FindRelated:   "/related",
}

// buildActionQuery returns the values of an action that a page takes as parameters.
func buildActionQuery(a *api.Action) url.Values {
	query := url.Values{}
	for _, v := range a.ListValues() {
		query.Add(v.Name, v.Value)
	}
	query.Del("id")      // It belongs in the path.
	query.Del("preview") // The console always shows a preview.
	query.Del("callers") // It only chooses the CLI's table.
	return query
}

// fillCorrectionForm returns the values of the form that does exactly what an action does, or nil if there is none.
func fillCorrectionForm(a *api.Action) url.Values {
	all, ok := commandline.ReadActions(a)
	if !ok {
		return nil
	}
	n := all[0]
	do := correctionVerbs[a.Verb]
	form := url.Values{"do": {do}}
	for dimension := range correction.AllDims.Each() {
		if values := *n.Scope.Values(dimension); len(values) > 0 {
			form[dimension.Flag()] = values
		}
	}
	for name, value := range map[string]string{do + "_fallback": n.Fallback, "reason": n.Reason, "incident": n.Incident, "when": n.Scope.When} {
		if value != "" {
			form.Set(name, value)
		}
	}
	if further := a.List(words.OrgUsersFlag); len(further) > 0 {
		form[orgUsersField] = further
	}
	if n.For > 0 {
		form.Set("for", n.For.String())
	}
	if n.Mode == correction.Shadow {
		form.Set("shadow", "1")
	}
	if n.Params.Filter.UsesFingerprint() {
		addPromptFilter(form, &n)
	}
	return form
}

// addPromptFilter adds the values of a filter for similar prompts to a form.
func addPromptFilter(form url.Values, n *api.NewCorrection) {
	filter := n.Params.Filter
	form.Set("match", "like")
	form.Set("text", filter.Like)
	form.Set("direction", filter.Direction)
	form.Set("on_match", filter.Action)
	if n.Scope.All {
		form.Set("all", "1")
	}
	if n.Prompt.Common {
		form.Set("common", "1")
	}
}

// linkToAction returns the page on which an action is taken. It returns "" if there is none, or if the page
// depends on a case or an incident.
func linkToAction(a *api.Action) string {
	if a == nil {
		return ""
	}
	if path := linkToFailovers(a); path != "" {
		return path
	}
	if form := fillCorrectionForm(a); form != nil {
		return emptyCorrectionForm + "?" + form.Encode()
	}
	named := buildActionQuery(a)
	ids := a.ListIDs()
	switch {
	case a.Is(words.ShowTraffic) && a.Has("sources"):
		return "/sources"
	case a.Is(words.ReopenIncident):
		return kinds.Incident.Link(a.ID) + "/details?edit=reopen#edit-reopen"
	case a.Has(words.Unreadable):
		return ""
	case listPages[a.Verb] != "":
		named["who"] = ids
		return addQuery(listPages[a.Verb], named)
	case a.Is(words.DisableActuator):
		return addQuery("/actuators/"+url.PathEscape(a.ID)+"/disable", named)
	case len(ids) != 1:
		return ""
	case a.Is(words.RotateKey), a.Is(words.RevokeKey) && a.Has("old-secret"):
		return addQuery("/settings/keys/"+url.PathEscape(ids[0])+"/rotate", named)
	case a.Is(words.ShowAgent):
		return linkToAgent(ids[0], named.Get("org"))
	case a.Is(words.Restore) && slices.Contains(kinds.Find(a.ID), kinds.Correction):
		return kinds.Correction.Link(a.ID) + "/restore"
	case a.Is(words.Rollback):
		return addQuery("/changes/"+url.PathEscape(ids[0])+"/rollback", named)
	case a.Is(words.Lift):
		if named.Get("reason") == outage.LiftReason {
			return addQuery(kinds.Correction.Link(a.ID)+"/lift", named)
		}
		return kinds.Correction.Link(a.ID) + "/lift"
	case a.Is(words.ShowChange):
		return kinds.Change.Link(a.ID)
	case a.Is(words.ShowRestoration):
		return kinds.Restoration.Link(a.ID)
	}
	return ""
}

func addQuery(path string, query url.Values) string {
	return words.Join("?", path, query.Encode())
}

// linkToPin returns the address of the form that applies a suggested pin.
func linkToPin(a *api.Action) string {
	form := url.Values{"do": {"rollback"}, "model": {a.Get("model")}, "pin": {a.Get("version")}, "incident": {a.Get("incident")}, "reason": {a.Get("reason")}}
	return addQuery(emptyCorrectionForm, form)
}
