// Package filings serves regulatory reports. Package filing has the rules. Andon never sends a filing.
//
// Drafts, deadlines and reminders are computed outside the command lock, and the read lock is held for one incident
// at a time, so that open filings do not delay a stop.
package filings

import (
	"sync"

	"andon/api"
	"andon/api/openapi"
	"andon/internal/control/core"
	"andon/internal/control/records/evidence"
	"andon/internal/control/recovery/afteractions"
	"andon/internal/domain/execution/filing"
)

// Service is this package's part of a control plane.
type Service struct {
	*core.Core
	evidence    *evidence.Service
	postmortems *afteractions.Service

	opening     sync.Mutex // guards the fields below
	started     bool
	changesSeen int
	planSeen    int
	queue       []filing.Change
}

// New returns the service.
func New(c *core.Core, evidence *evidence.Service, postmortems *afteractions.Service) *Service {
	return &Service{Core: c, evidence: evidence, postmortems: postmortems}
}

// Module returns the package's routes, actions and job.
func (c *Service) Module() core.Module {
	const at, id = "/api/v1/filings", "ID of the filing"
	return core.Module{
		Routes: []core.Route{
			core.Get("/api/v1/regimes", "plan.read", c.getRegimes).
				Doc("listRegimes", "List the plan's reporting regimes and the built-in ones").Gives(200, api.RegimeList{}),
			core.PostBody("/api/v1/incidents/{id}/regimes/{name}", "filing.decide", c.postDecision).
				Doc("decideRegime", "Record whether a regime applies to an incident", "The answer no stops the regime's deadlines, so it follows the approval rules for disclose.").
				In("id", "ID of the incident, or none for periodic reports").In("name", "name of the regime").Gives(200, api.FilingList{}, "The incident's filings under the regime").MayWait(),
			core.Get(at, "filing.read", c.getFilings).
				Doc("listFilings", "List filings in every state, earliest deadline first").Query("incident", "list only the filings of this incident").
				Flag("waiting", "if true, list only filings that are unsent, or have lacked a reference for a day").
				Flag("brief", "if true, leave out the fields, which is much faster").Gives(200, api.FilingList{}),
			core.Get(at+"/{id}", "filing.read", c.getFiling).Doc("getFiling", "Get a filing").In("id", id).Gives(200, api.Filing{}),
			core.Get(at+"/{id}/document", "filing.read", c.getDocument).
				Doc("exportFiling", "Get a filing as its recipient reads it").In("id", id).Query("format", "document format (default markdown)", "markdown", "json").
				Flag("unredacted", "if true, apply no redactions").Gives(200, openapi.Raw{Type: "text/markdown"}, "The document. In JSON, fields is an object from name to text"),
			core.PostBody(at+"/{id}/fields", "filing.write", c.postField).
				Doc("writeFilingField", "Write one field of a filing", "An approved filing becomes a draft again, and a pending approval fails.").In("id", id).Gives(200, api.Filing{}),
			core.Post(at+"/{id}/finalize", "filing.finalize", c.postFinalize).
				Doc("finalizeFiling", "Freeze a filing and store it as evidence").In("id", id).Gives(200, api.Filing{}).MayWait(),
			core.PostBody(at+"/{id}/sent", "filing.sent", c.postSent).
				Doc("recordFilingSent", "Record that an approved filing was submitted", "Repeat the request without at to add the receipt.").In("id", id).Gives(200, api.Filing{}),
			core.Post(at+"/{id}/amend", "filing.amend", c.postAmend).
				Doc("amendFiling", "Create a draft that corrects a sent filing").In("id", id).Gives(201, api.Filing{}),
		},
		Actions: map[string]core.Action{filing.ActFinalize: core.TypedAction(doFinalize), filing.ActRuleOut: core.TypedAction(doRuleOut)},
		Jobs:    []core.Job{{Name: "filings", Run: c.watchDeadlines}},
	}
}
