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
	"andon/internal/domain/execution/notice"
)

// Service is this package's part of a control plane.
type Service struct {
	*core.Core
	casework *casework.Service
	refusals refusals
	listings listings

	// Silent returns the contacts that got a notice and have not answered it. It is called without locks.
	Silent func(*notice.Notice) []string
	// NoContact returns the orgs that corrections affect and that have no contact. It is called without locks.
	NoContact func([]*correction.Correction) []string
}

// New returns the service.
func New(c *core.Core, casework *casework.Service) *Service {
	return &Service{Core: c, casework: casework}
}

// Module returns the package's routes and its job.
func (c *Service) Module() core.Module {
	const at, read, id = "/api/v1/after-actions", "after_action.read", "of the incident; without one, of the correction or the use of break-glass"
	return core.Module{
		Routes: []core.Route{
			core.Get(at, read, c.getReviews).
				Doc("listAfterActions", "List the after-action reviews that are required or were begun: open ones by their date, then the others, newest first").
				Flag("waiting", "true: only those that an operator should work on now").Number("limit", "at most so many, default 100", 1, maxListed).Gives(200, api.AfterActionList{}),
			core.Get(at+"/actions", read, c.getActions).
				Doc("listCorrectiveActions", "List the open actions of all reviews, the earliest date first").
				Flag("late", "true: only those that are overdue").Gives(200, api.CorrectiveActionList{}),
			core.Get(at+"/causes", read, c.getCauses).
				Doc("countCauses", "Count the causes and threats in the reviews of the last year").Gives(200, api.CauseList{}),
			core.Get(at+"/{id}", read, c.getReview).
				Doc("getAfterAction", "Get an after-action review, drafted from the ledger", "Every incident and every correction has one, whether or not it is required.").
				In("id", id).Gives(200, api.AfterAction{}),
			core.Get(at+"/{id}/export", read, c.getExport).
				Doc("exportAfterAction", "Export an after-action review, or its change of the plan", "Personal notes and entries with a need-to-know of their own are left out.").
				In("id", id).Query("format", "default markdown; patch is a unified diff for the plan's folder", "markdown", "html", "json", "patch").
				Gives(200, openapi.Raw{Type: "text/markdown"}, "The file, in the format's media type"),
			core.PostBody(at+"/{id}/findings", "after_action.answer", c.postFindings).
				Doc("answerAfterAction", "Add causes and findings to a review").In("id", id).Gives(200, api.AfterAction{}),
			core.PostBody(at+"/{id}/actions", "after_action.action", c.postAction).
				Doc("setCorrectiveAction", "Add an action to a review, or change one", "Without an owner or a date it is an idea, of which no operator is reminded.").
				In("id", id).Gives(200, api.CorrectiveAction{}),
			core.PostBody(at+"/{id}/disclosure", "after_action.disclose", c.postDisclosure).
				Doc("decideDisclosure", "Decide what is disclosed, and to whom", "It sends nothing. A public text is refused if it names a caller of the incident or repeats a pattern of its filters.").
				In("id", id).Gives(200, api.AfterAction{}),
			core.PostBody(at+"/{id}/complete", "after_action.complete", c.postComplete).
				Doc("completeAfterAction", "Complete a review, or waive it", "Its actions and its disclosure can still be changed. Later entries are listed in changed_since until it is completed again.").In("id", id).Gives(200, api.AfterAction{}),
		},
		Jobs: []core.Job{{Name: "refused commands", Run: c.recordRefusals}},
	}
}
