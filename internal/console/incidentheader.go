package console

import (
	"net/url"
	"slices"
	"strings"

	"andon/api"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/ops"
	"andon/internal/ops/kinds"
)

// IncidentTabs returns the tabs of the page's incident.
func (p *page) IncidentTabs() []tab {
	base := kinds.Incident.Link(p.Incident.ID)
	tabs := []tab{{Label: "Summary", Path: base, Current: p.Tab == "summary"}}
	for _, label := range []string{"Investigation", "Notices", "Filings", "Evals", "Restoration", "Postmortem"} {
		name := strings.ToLower(label)
		tabs = append(tabs, tab{Label: label, Path: base + "/" + name, Current: p.Tab == name})
	}
	return slices.DeleteFunc(tabs, p.isUnusedTab)
}

// OtherViewers returns the names of the other operators who have the page's incident open.
func (p *page) OtherViewers() (names []string) {
	for _, id := range p.Incident.Viewers {
		if id != p.Me.ID {
			names = append(names, p.Who(id))
		}
	}
	return names
}

// AddCorrectionPath returns the address of the form for a new correction of the page's incident.
func (p *page) AddCorrectionPath() string { return addCorrectionPath(&p.Incident.IncidentRow) }

// addCorrectionPath fills in only the incident, its models and the reason, so that no action or caller is preselected.
func addCorrectionPath(i *api.IncidentRow) string {
	q := url.Values{"incident": {i.ID}, "model": i.Subject.Models, "reason": {incident.SuggestedReason(i.Title, i.TLP, i.Restricted)}}
	return "/corrections/new?" + q.Encode()
}

// readDraftNotices returns the notices of an incident that have not been approved yet.
func (v *visit) readDraftNotices(id string) ([]api.Notice, error) {
	request := ops.Call(ops.ListNotices).With("waiting", "true").With("limit", "50").With("incident", id)
	list, err := fetch(v, request)
	return list.Notices, err
}

// countDraftNotices returns the number beside the Notices tab. A page does not fail without it.
func (v *visit) countDraftNotices(id string) int {
	drafts, _ := v.readDraftNotices(id)
	return len(drafts)
}
