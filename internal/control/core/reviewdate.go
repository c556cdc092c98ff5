package core

import (
	"time"

	"andon/correction"
	"andon/internal/control/state"
)

// LongestUnreviewed is how long a correction with an expiry can restrict callers without a review date.
const LongestUnreviewed = 7 * 24 * time.Hour

// ReviewDate returns when a correction has to be reviewed: at its own date, else after a day if it has no
// expiry, or after LongestUnreviewed if it lasts longer; zero otherwise, and for standing policy. The end of a legal order is not an
// operator's to decide.
func ReviewDate(cor *correction.Correction, now time.Time) time.Time {
	begins := now
	if cor.StartsAt.After(now) {
		begins = cor.StartsAt
	}
	switch {
	case !cor.ReviewBy.IsZero():
		return cor.ReviewBy
	case cor.IsStanding():
		return time.Time{}
	case cor.ExpiresAt.IsZero():
		return now.Add(state.DefaultReview)
	case cor.ExpiresAt.Sub(begins) > LongestUnreviewed && cor.LegalOrder == "" && cor.Mode != correction.Shadow:
		return begins.Add(LongestUnreviewed)
	}
	return time.Time{}
}

// SetReviewDate gives a new correction its ReviewDate.
func SetReviewDate(cor *correction.Correction, now time.Time) {
	if cor.ReviewBy.IsZero() {
		cor.ReviewBy = ReviewDate(cor, now)
		cor.HasDefaultReview = !cor.ReviewBy.IsZero()
	}
}
