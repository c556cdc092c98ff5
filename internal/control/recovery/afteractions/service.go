// Package afteractions serves after-action reviews. A review is drafted from the ledger whenever it is
// read, from what its reader may see; only what operators add is written. Packages afteraction and
// afteraction/draft have the rules, and package alerts reminds of what is overdue.
//
// An export leaves out the texts of personal notes and of entries with a need-to-know of their own, since
// a file is passed on and cannot be erased.
package afteractions

import (
	"andon/api"
	"andon/api/openapi"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/monitoring/casework"
	"andon/internal/control/platform/fleet"
	"andon/internal/domain/execution/notice"
)

// Service is this package's part of a control plane.
type Service struct {
	*core.Core
	casework *casework.Service
	fleet    *fleet.Service
	refusals refusals
	listings listings

	// Silent returns the contacts that got a notice and have not answered it. It is called without locks.
	Silent func(*notice.Notice) []string
	// NoContact returns the orgs that corrections affect and that have no contact. It is called without locks.
	NoContact func([]*correction.Correction) []string
}

// New returns the service.
func New(c *core.Core, casework *casework.Service, fleet *fleet.Service) *Service {
	return &Service{Core: c, casework: casework, fleet: fleet}
}

// Module returns the package's routes and its job.
func (c *Service) Module() core.Module {
	const at, read, id = "/api/v1/after-actions", "after_action.read", "ID of the incident or, if there is none, of the correction or the use of break-glass"
	return core.Module{
		Routes: []core.Route{
			core.Get(at, read, c.getReviews).
				Doc("listAfterActions", "List required or started postmortems: open ones by due date, then the rest, newest first").
				Flag("waiting", "if true, list only postmortems that need attention now").Number("limit", "maximum number of results (default 100)", 1, maxListed).Gives(200, api.AfterActionList{}),
			core.Get(at+"/actions", read, c.getActions).
				Doc("listCorrectiveActions", "List the open action items of all postmortems, earliest due date first").
				Flag("late", "if true, list only overdue action items").Gives(200, api.CorrectiveActionList{}),
			core.Get(at+"/causes", read, c.getCauses).
				Doc("countCauses", "Count the causes and threats in the past year's postmortems").Gives(200, api.CauseList{}),
			core.Get(at+"/{id}", read, c.getReview).
				Doc("getAfterAction", "Get a postmortem, drafted from the audit log", "Every incident and every correction has a postmortem draft, even if none is required.").
				In("id", id).Gives(200, api.AfterAction{}),
			core.Get(at+"/{id}/export", read, c.getExport).
				Doc("exportAfterAction", "Export a postmortem or its proposed plan change", "The export leaves out personal notes and entries with their own need-to-know restriction.").
				In("id", id).Query("format", "export format (default markdown); patch is a unified diff for the plan folder", "markdown", "html", "json", "patch").
				Gives(200, openapi.Raw{Type: "text/markdown"}, "The exported file, with the media type of the chosen format"),
			core.PostBody(at+"/{id}/findings", "after_action.answer", c.postFindings).
				Doc("answerAfterAction", "Add causes and lessons to a postmortem").In("id", id).Gives(200, api.AfterAction{}),
			core.PostBody(at+"/{id}/actions", "after_action.action", c.postAction).
				Doc("setCorrectiveAction", "Add or update an action item of a postmortem", "An action item without an owner or a due date is listed as an idea, and causes no reminders.").
				In("id", id).Gives(200, api.CorrectiveAction{}),
			core.PostBody(at+"/{id}/disclosure", "after_action.disclose", c.postDisclosure).
				Doc("decideDisclosure", "Record whether and how an incident will be disclosed", "Recording the decision sends nothing. A public text is refused if it names a caller involved in the incident, or repeats a pattern from the incident's filters.").
				In("id", id).Gives(200, api.AfterAction{}),
			core.PostBody(at+"/{id}/complete", "after_action.complete", c.postComplete).
				Doc("completeAfterAction", "Complete or waive a postmortem", "You can still change action items and the disclosure decision afterward. Later audit log entries appear in changed_since until you complete the postmortem again.").In("id", id).Gives(200, api.AfterAction{}),
		},
		Jobs: []core.Job{{Name: "refused commands", Run: c.recordRefusals}},
	}
}
