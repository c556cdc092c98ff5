// Package appeals stores the appeals of restricted callers, finds the requests that they name, and
// lets operators decide them.
//
// Gateways are asked about a request only after its appeal was answered, so neither the answer nor
// its timing tells an appellant anything about a request. A decision changes no correction: an
// overturned appeal proposes an exception, a lift or a removal from a list, which needs the same
// approvals as any other. Appeals are refused while too many wait or the disk is nearly full.
package appeals

import (
	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/execution/namedlist"
	"andon/internal/control/platform/fleet"
	"andon/internal/domain/recovery/appeal"
)

// Service is this package's part of a control plane.
type Service struct {
	*core.Core
	fleet   *fleet.Service
	lists   *namedlist.Service
	listed  listings
	arrived chan struct{} // wakes the job that looks requests up
}

// New returns the service.
func New(c *core.Core, fleet *fleet.Service, lists *namedlist.Service) *Service {
	return &Service{Core: c, fleet: fleet, lists: lists, arrived: make(chan struct{}, 1)}
}

// Module returns the package's routes and its job. Appeals arrive at the address of the public
// forms, which is not among the routes.
func (c *Service) Module() core.Module {
	const id = "ID of the appeal, such as ap-482019375561"
	return core.Module{
		Routes: []core.Route{
			core.Get("/api/v1/appeals", "appeal.read", c.getAppeals).
				Doc("listAppeals", "List appeals from restricted callers, newest first and without their text").
				Query("status", "list only appeals with this status", appeal.Waiting, appeal.Upheld, appeal.Overturned).
				Query("correction", "list only appeals against this correction").
				Flag("remedies", "if true, list only successful appeals whose caller is still restricted").
				Query("order", "sort order (default: newest first)", "newest", "oldest").Query("after", "the \"after\" value from the previous page").
				Number("limit", "page size, default 50", 1, 500).Gives(200, api.AppealList{}),
			core.Get("/api/v1/appeals/outcomes", "appeal.read", c.getOutcomes).
				Doc("getAppealOutcomes", "Count upheld and overturned appeals for each detector and trigger").
				Query("since", "count only appeals decided at or after this time, such as 2026-11-20T12:00:00Z (default: all)").Gives(200, api.AppealOutcomes{}),
			core.Get("/api/v1/appeals/{id}", "appeal.read", c.getAppeal).
				Doc("getAppeal", "Get an appeal with its text and contact").In("id", id).Gives(200, api.Appeal{}),
			core.PostBody("/api/v1/appeals/{id}/decide", "appeal.decide", c.postDecision).
				Doc("decideAppeal", "Uphold or overturn the restriction that an appeal is about", "Deciding an appeal does not change any correction. If you overturn the restriction, the response suggests how to restore the caller's access.").
				In("id", id).Gives(200, api.Appeal{}),
		},
		Jobs: []core.Job{{Name: "looking up appealed requests", Run: c.lookUpAll}},
	}
}
