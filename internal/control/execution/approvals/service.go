// Package approvals manages requests for approval and their answers, and the reviews of
// hard stops and of uses of break-glass.
package approvals

import (
	"context"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/execution/correct"
	"andon/internal/control/execution/namedlist"
	"andon/internal/control/execution/preview"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/records/retention"
	"andon/internal/control/state"
)

// Service is this package's part of a control plane.
type Service struct {
	*core.Core

	// AddBundle adds its contents to a request to send a bundle to a peer.
	AddBundle func(context.Context, *api.PendingAct) error

	correct   *correct.Service
	fleet     *fleet.Service
	namedlist *namedlist.Service
	preview   *preview.Service
	retention *retention.Service
	stale     stale // used only by EndStale
	byState   core.Derived[map[string][]string]

	// AddDocument adds the filing that a request would finalize. It is called without locks.
	AddDocument func(v *api.PendingAct)
	// AddStageTraffic adds what the stages of a restoration can expect to its request. It is called without locks.
	AddStageTraffic func(ctx context.Context, request *state.PendingAct, v *api.PendingAct)
}

// New returns the service.
func New(c *core.Core, correct *correct.Service, fleet *fleet.Service, namedlist *namedlist.Service, preview *preview.Service, retention *retention.Service) *Service {
	return &Service{Core: c, correct: correct, fleet: fleet, namedlist: namedlist, preview: preview, retention: retention}
}

// Module returns the package's routes and clock.
func (c *Service) Module() core.Module {
	return core.Module{
		Routes: []core.Route{
			core.Get("/api/v1/authority", "authority.read", c.getAuthority).
				Doc("getAuthority", "Get the approval rules").
				Gives(200, api.Authority{}, "The rules of the active plan, or the built-in rules"),
			core.PostBody("/api/v1/authority/ask", "", c.postAsk).For("authority.read").
				Doc("askAuthority", "Check which roles and approvals an action needs, and who can perform it").
				Gives(200, api.AuthorityAnswer{}, "What the rules require"),
			core.Get("/api/v1/approvals", "approval.read", c.getApprovals).
				Doc("listApprovals", "List up to 500 approval requests, newest first").
				Query("state", "only approval requests in this state; carried means approved and applied, and lapsed means expired", "open", "carried", "declined", "withdrawn", "lapsed", "failed").Gives(200, api.ApprovalList{}),
			core.Get("/api/v1/approvals/{id}", "approval.read", c.getApproval).
				Doc("getApproval", "Get an approval request").In("id", "ID of the approval request, such as a-1").Gives(200, api.PendingAct{}),
			core.Post("/api/v1/approvals/{id}/approve", "approval.give", c.postApprove).
				Doc("approve", "Approve a request. The last required approval applies the change in the same transaction").In("id", "ID of the approval request, such as a-1").Takes(api.Approve{}).
				Gives(200, api.PendingAct{}),
			core.Post("/api/v1/approvals/{id}/decline", "approval.decline", c.postDecline).
				Doc("decline", "Decline and close an approval request. The requester can ask again").In("id", "ID of the approval request, such as a-1").Takes(api.Lift{}).Gives(200, api.PendingAct{}),
			core.Post("/api/v1/approvals/{id}/withdraw", "approval.withdraw", c.postWithdraw).
				Doc("withdrawApproval", "Withdraw your own approval request").In("id", "ID of the approval request, such as a-1").Takes(api.Lift{}).Gives(200, api.PendingAct{}),
			core.Get("/api/v1/reviews", "review.read", c.getReviews).
				Doc("listReviews", "List hard stops and uses of break-glass with their reviews, newest first, at most 500").
				Query("state", "only reviews in this state", "open", "concluded").Number("limit", "maximum number of reviews to return", 1, maxShown).Gives(200, api.ReviewList{}),
			core.PostBody("/api/v1/reviews/{id}", "review.conclude", c.postReview).
				Doc("concludeReview", "Record whether another operator's hard stop or use of break-glass was justified").In("id", "ID of the review, such as v-1").Gives(200, api.Review{}),
		},
		Clock: c.AuthorityClock,
	}
}
