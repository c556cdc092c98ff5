package order

import "time"

// MaxOrigins limits the answer to an OriginsAsk.
const MaxOrigins = 2000

// OriginsAsk asks for the kinds of requests that an API key has sent, so that Andon can tell new traffic from old.
type OriginsAsk struct {
	Since time.Time `json:"since"` // The requests that began from then on are recent. RequestsAsk.Until ends them.
}

// Origins answers an OriginsAsk from the records in a gateway's memory.
type Origins struct {
	All       []Origin `json:"all"`
	Truncated bool     `json:"truncated,omitzero"`
}

// Origin adds up the requests that are alike in their model, their network and their kind of user.
type Origin struct {
	Model   string   `json:"model"`
	Network string   `json:"network,omitempty"` // the /16 of an IPv4 address, or the /32 of an IPv6 address
	User    UserKind `json:"user,omitzero"`

	Earlier      int64     `json:"earlier,omitzero"` // the requests before the recent ones
	Recent       int64     `json:"recent,omitzero"`
	RecentTokens int64     `json:"recent_tokens,omitzero"`
	First        time.Time `json:"first"` // when the first of all these began
}

// UserKind says how a request names its end user.
type UserKind uint8

// The kinds of users.
const (
	NoUser       UserKind = iota
	ClaimedUser           // Only the request itself names one, so a block of requests without a user refuses it too.
	VerifiedUser          // The API key, a token or a proxy does.
)
