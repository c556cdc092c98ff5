package entry

import "time"

// Types of the entries about operators' Slack accounts.
const (
	TypeSlackLinked   = "operator.slack_linked"
	TypeSlackUnlinked = "operator.slack_unlinked"
)

// SlackLinkBody lets the clicks of a Slack account act as an operator.
type SlackLinkBody struct {
	Operator   string    `json:"operator"`
	User       string    `json:"slack_user"`
	Workspaces []string  `json:"workspaces"`          // those of the Slack apps when the link was made
	ExpiresAt  time.Time `json:"expires_at,omitzero"` // only with single sign-on; each login renews it in the state
}

// HasExpired reports whether the operator has not logged in for too long.
func (b SlackLinkBody) HasExpired(now time.Time) bool {
	return !b.ExpiresAt.IsZero() && !now.Before(b.ExpiresAt)
}
