package entry

import (
	"andon/authority"
)

const (
	TypeGlass     = "authority.glass_broken" // in the same transaction as the command's entries
	TypeReviewed  = "review.concluded"
	TypeReviewDue = "review.overdue"
)

// BreakGlassBody records a command that was carried out without the required approvals.
type BreakGlassBody struct {
	Act     authority.Act    `json:"act"`
	Do      string           `json:"do"`
	Subject string           `json:"subject,omitempty"`
	Says    string           `json:"says"`
	Reason  string           `json:"reason"`
	Takes   authority.Answer `json:"takes"` // required approvals

	Subjects []string `json:"subjects,omitempty"` // all, if there are several; Subject is the first
	Skips    Check    `json:"skips,omitempty"`
}

// ReviewedBody concludes a review.
type ReviewedBody struct {
	ID        string `json:"id"`
	Finding   string `json:"finding"`
	Statement string `json:"statement"`
}

type ReviewDueBody struct {
	ID string `json:"id"`
}
