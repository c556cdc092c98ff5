// Package reports stores what the public form receives, and shows it to operators.
//
// A report and its signal are one transaction. The signal contains nothing that the reporter wrote,
// and its severity is always one that wakes no operator. Reports are refused while too many wait
// for triage or the disk is nearly full, so they cannot take the space that commands need.
package reports

import (
	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/monitoring/casework"
	"andon/internal/control/platform/fleet"
	"andon/internal/domain/monitoring/report"
)

// Service is this package's part of a control plane.
type Service struct {
	*core.Core
	fleet *fleet.Service
	inbox *casework.Inbox
}

// New returns the service.
func New(c *core.Core, fleet *fleet.Service, inbox *casework.Inbox) *Service {
	return &Service{Core: c, fleet: fleet, inbox: inbox}
}

// Module returns the package's routes. The form has an address of its own, and is not among them.
func (c *Service) Module() core.Module {
	return core.Module{Routes: []core.Route{
		core.Get("/api/v1/reports", "signal.read", c.getReports).
			Doc("listReports", "List reports from the public form without their texts, newest first").
			Query("status", "only reports with this status", string(report.StatusReceived), string(report.StatusInReview), string(report.StatusClosed)).
			Query("case", "only reports in this case").Query("after", "page cursor: the after value from the previous page").
			Number("limit", "page size, default 50", 1, 500).Gives(200, api.ReportList{}),
		core.Get("/api/v1/reports/{id}", "signal.read", c.getReport).
			Doc("getReport", "Get a report with its text and contact").In("id", "ID of the report, such as rp-482019375561").Gives(200, api.Report{}),
	}}
}
