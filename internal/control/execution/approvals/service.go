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
	correct   *correct.Service
	fleet     *fleet.Service
	namedlist *namedlist.Service
	preview   *preview.Service
	retention *retention.Service
	stale     stale // used only by EndStale
	byState   core.Derived[map[string][]string]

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
				Doc("getAuthority", "Get the authority rules").
				Gives(200, api.Authority{}, "The rules of the plan in force, or the built-in rules"),
			core.PostBody("/api/v1/authority/ask", "", c.postAsk).For("authority.read").
				Doc("askAuthority", "Check which roles and approvals an act would need, and who could do it").
				Gives(200, api.AuthorityAnswer{}, "What the rules require"),
			core.Get("/api/v1/approvals", "approval.read", c.getApprovals).
				Doc("listApprovals", "List requests for approval, newest first, at most 500").
				Query("state", "only those in this state", "open", "carried", "declined", "withdrawn", "lapsed", "failed").Gives(200, api.ApprovalList{}),
			core.Get("/api/v1/approvals/{id}", "approval.read", c.getApproval).
				Doc("getApproval", "Get a request for approval").In("id", "of the request, such as a-1").Gives(200, api.PendingAct{}),
			core.Post("/api/v1/approvals/{id}/approve", "approval.give", c.postApprove).
				Doc("approve", "Approve a request. With the last missing approval, the command is carried out in the same transaction").In("id", "of the request, such as a-1").Takes(api.Approve{}).
				Gives(200, api.PendingAct{}),
			core.Post("/api/v1/approvals/{id}/decline", "approval.decline", c.postDecline).
				Doc("decline", "Decline a request. This closes it; the command can be sent again").In("id", "of the request, such as a-1").Takes(api.Lift{}).Gives(200, api.PendingAct{}),
			core.Post("/api/v1/approvals/{id}/withdraw", "approval.withdraw", c.postWithdraw).
				Doc("withdrawApproval", "Withdraw your own request").In("id", "of the request, such as a-1").Takes(api.Lift{}).Gives(200, api.PendingAct{}),
			core.Get("/api/v1/reviews", "review.read", c.getReviews).
				Doc("listReviews", "List hard stops and uses of break-glass with their reviews, newest first, at most 500").
				Query("state", "only those in this state", "open", "concluded").Number("limit", "at most so many", 1, maxShown).Gives(200, api.ReviewList{}),
			core.PostBody("/api/v1/reviews/{id}", "review.conclude", c.postReview).
				Doc("concludeReview", "Conclude a review. You cannot review your own action").In("id", "of the review, such as v-1").Gives(200, api.Review{}),
		},
		Clock: c.AuthorityClock,
	}
}
