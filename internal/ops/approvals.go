package ops

import (
	"andon/api"
	"andon/authority"
)

// Approval requests and reviews.

// MaxListedReviews is the largest page of reviews.
const MaxListedReviews = 500

var (
	mayReadAuthority = allow("authority.read", authority.All)
	mayReadApprovals = allow("approval.read", Readers)
)

var GetAuthority = declare[None, api.Authority](Spec{
	Route:      "GET /authority",
	ID:         "getAuthority",
	Summary:    "Get the approval rules",
	Permission: mayReadAuthority,
	Returns:    "The rules of the active plan, or the built-in rules",
})

var AskAuthority = declare[api.AuthorityQuestion, api.AuthorityAnswer](Spec{
	Route:      "POST /authority/ask",
	ID:         "askAuthority",
	Summary:    "Check which roles and approvals an action needs, and who can perform it",
	Permission: mayReadAuthority,
	ReadOnly:   true,
	Returns:    "What the rules require",
})

var ListApprovals = declare[None, api.ApprovalList](Spec{
	Route:      "GET /approvals",
	ID:         "listApprovals",
	Summary:    "List up to 500 approval requests, newest first",
	Permission: mayReadApprovals,
	Params: []Param{
		query("state", "only approval requests in this state; carried means approved and applied, and lapsed means expired", "open", "carried", "declined", "withdrawn", "lapsed", "failed"),
	},
})

var GetApproval = declare[None, api.PendingAct](Spec{
	Route:      "GET /approvals/{id}",
	ID:         "getApproval",
	Summary:    "Get an approval request",
	Permission: mayReadApprovals,
	Params:     []Param{approvalID},
})

var GiveApproval = declare[api.Approve, api.PendingAct](Spec{
	Route:       "POST /approvals/{id}/approve",
	ID:          "approve",
	Summary:     "Approve a request. The last required approval applies the change in the same transaction",
	Permission:  allow("approval.give", Readers),
	Params:      []Param{approvalID},
	AcceptsWait: true,
})

var DeclineApproval = declare[api.Lift, api.PendingAct](Spec{
	Route:      "POST /approvals/{id}/decline",
	ID:         "decline",
	Summary:    "Decline and close an approval request. The requester can ask again",
	Permission: allow("approval.decline", Readers),
	Params:     []Param{approvalID},
})

var WithdrawApproval = declare[api.Lift, api.PendingAct](Spec{
	Route:      "POST /approvals/{id}/withdraw",
	ID:         "withdrawApproval",
	Summary:    "Withdraw your own approval request",
	Permission: allow("approval.withdraw", Readers),
	Params:     []Param{approvalID},
})

var ListReviews = declare[None, api.ReviewList](Spec{
	Route:      "GET /reviews",
	ID:         "listReviews",
	Summary:    "List hard stops and uses of break-glass with their reviews, newest first, at most 500",
	Permission: allow("review.read", authority.All),
	Params: []Param{
		query("state", "only reviews in this state", "open", "concluded"),
		number("limit", "maximum number of reviews to return", 1, MaxListedReviews),
	},
})

var ConcludeReview = declare[api.Conclusion, api.Review](Spec{
	Route:      "POST /reviews/{id}",
	ID:         "concludeReview",
	Summary:    "Record whether another operator's hard stop or use of break-glass was justified",
	Permission: allow("review.conclude", Overseers),
	Params:     []Param{inPath("id", "ID of the review, such as v-1")},
})
