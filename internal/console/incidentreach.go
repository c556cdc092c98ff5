package console

import (
	"net/url"
	"strings"

	"andon/api"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/internal/ops/kinds"
)

// listLookBackSteps returns the steps that lead to the customers from before the incident.
func (d *incidentData) listLookBackSteps() (steps incidentSteps) {
	for _, step := range d.OtherSteps {
		listsRecords := step.Action.Is(words.ListRequests) && step.Action.Has("answered") // No page has that table.
		if !step.Action.Is(words.ListCustomers) && !listsRecords {
			continue
		}
		query := url.Values{}
		for _, name := range []string{"model", "since", "until"} {
			query[name] = step.Action.List(name)
		}
		model := words.Shorten(query.Get("model"), maxRowText)
		s := newLinkStep("Check who used "+model, "View customers", "/customers?"+query.Encode())
		s.Object = "of " + model
		s.Advice = "Callers may have used the capability before anyone noticed it."
		steps = append(steps, s.requiring(ops.GetCustomerUsage.Spec))
	}
	return steps
}

// DescribeUrgent returns a warning that names the untold safety-critical customers, or "" if there are none.
func (d *incidentData) DescribeUrgent() string {
	var names []string
	for _, row := range d.Told {
		if row.Urgent {
			names = append(names, row.Name)
		}
	}
	if len(names) == 0 {
		return ""
	}
	return "Urgent: no notice has reached these safety-critical customers: " + strings.Join(names, ", ") + "."
}

// LinkToMessage returns the path of a notice, a filing or a peer bundle.
func (d *incidentData) LinkToMessage(id string) string {
	if found := kinds.Find(id); len(found) > 0 {
		return found[0].Link(id)
	}
	return ""
}

// LinkToStop returns the page on which a model is stopped as part of the incident.
func (d *incidentData) LinkToStop(model string) string {
	query := url.Values{"incident": {d.ID}, "reason": {incident.SuggestedReason(d.Title, d.TLP, d.Restricted)}}
	return stopAbout(query, []string{model}, nil, nil, nil)
}

// LinkToAction returns the page on which a suggested action is taken.
func (d *incidentData) LinkToAction(a *api.Action) string { return linkToAction(a) }

// ToneOfReach returns the style of a route's badge.
func (d *incidentData) ToneOfReach(row api.ReachRow) string {
	switch {
	case row.State == api.ReachStopped || row.State == api.ReachConfirmed:
		return "ok"
	case row.State == api.ReachAsked:
		return "info"
	}
	return "warn"
}
