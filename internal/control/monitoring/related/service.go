// Package related finds the callers that have something in common with a request, a signal or an
// incident, makes named lists of them, notices who comes back after a block, and reveals the name
// behind a pseudonym. Gateways hold the traits and the names (gateway/trait); this package asks
// them, and stores only the key for fingerprints of prompts, and the fingerprints that filters match.
//
// Guarantees:
//   - An answer says which gateways are missing from it, and since when each knows its callers.
//   - A search restricts no caller. A list takes effect only through a correction that names it.
//   - A name leaves the control plane only under the rules for the act unmask. Each unmasking,
//     look-up by name and search of prompts is in the ledger before it is answered, with
//     pseudonyms and without the text.
package related

import (
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/execution/namedlist"
	"andon/internal/control/monitoring/signallog"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/platform/traffic"
	"andon/internal/control/state/disclosure"
	"andon/internal/lib/bus"
	"andon/order"
)

// Service is this package's part of a control plane.
type Service struct {
	*core.Core
	fleet   *fleet.Service
	traffic *traffic.Service
	lists   *namedlist.Service
	signals *signallog.Service

	turns    chan struct{} // bounds the searches that run at once
	searches searches
	key      markKey
}

// New returns the service.
func New(c *core.Core, fleet *fleet.Service, traffic *traffic.Service, lists *namedlist.Service, signals *signallog.Service) *Service {
	return &Service{Core: c, fleet: fleet, traffic: traffic, lists: lists, signals: signals, turns: make(chan struct{}, 2), searches: searches{at: map[searchKey]time.Time{}}}
}

// Module returns the package's routes, actions, message handlers and jobs.
func (c *Service) Module() core.Module {
	return core.Module{
		Routes: []core.Route{
			traffic.RequestsRoute(c.getRequests).
				Query("like", "instead of requests, list the callers that have something in common with "+likeWhat+". It takes by, common, incident, org, limit (default 100) and since (default 7d; also a duration)").
				Query("by", "with like: the kinds of traits to compare, separated by commas: filter, prompt, tools, network, account, use; default: all").
				Flag("common", "with like, true: include callers who share only widespread traits").
				Query("incident", "with like: ID of the open incident that the search belongs to").
				Query("format", "jsonl: export every matching request, including those on disk, as JSON Lines. The audit log records the export. Each Andon-Missing header names a gap; if more gaps appear, a last line lists them as missing and the connection is cut", "json", "jsonl"),
			traffic.UsageRoute(c.getUsage),
			core.PostBody("/api/v1/requests/like", "", c.postLike).For("request.explain").
				Doc("findRelatedCallers", "List the callers that have something in common with a request, a signal, an incident or a text", "A search that compares prompts is recorded in the audit log, without the text.").
				Gives(200, api.RequestList{}, "The related callers, most similar first, without their requests"),
			core.PostBody("/api/v1/requests/like/list", "list.put", c.postList).
				Doc("listRelatedCallers", "Save all related callers as a named list", "Users are listed by pseudonym. The list restricts no caller until a correction names it.").
				Gives(201, api.LikeLists{}, "The new lists"),
			core.PostBody("/api/v1/users/unmask", "user.unmask", c.postUnmask).
				Doc("unmaskUser", "Reveal the user name behind a pseudonym, subject to the approval rules for unmask", "If approval is required, send the request again after it is given. The audit log records the pseudonym and the reason, but not the name. You can see the name for 24 hours.").
				Gives(200, api.Unmasking{}, "The name").MayWait(),
			core.PostBody("/api/v1/users/erase", "user.erase", c.postErase).
				Doc("eraseUser", "Erase an end user's name, traits and prompt fingerprints on all gateways, subject to the approval rules for unmask").
				Gives(200, api.UserErasure{}, "Gateways erase the data within seconds, or when they reconnect").MayWait(),
		},
		Actions: map[string]core.Action{"unmask": entry[disclosure.Unmasked](disclosure.TypeUnmasked), "erase_user": core.TypedAction(c.draftErasure)},
		Bus:     map[string]func(bus.Msg){order.SubjectTraitTerms: c.onTerms},
		Jobs:    []core.Job{{Name: "displaced callers", Run: c.watch}, {Name: "fingerprints of filters", Run: c.keepFingerprints}},
	}
}
