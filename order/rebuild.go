package order

import "time"

// RebuiltRequest is a recorded request as its caller sent it, for a replay.
type RebuiltRequest struct {
	ID    string `json:"id"`
	Model string `json:"model,omitempty"`
	Path  string `json:"path,omitempty"`
	Body  string `json:"body,omitempty"`
	Why   string `json:"why,omitempty"` // why it cannot be replayed, without any text of the caller; it then has no body

	Origin *RequestOrigin `json:"origin,omitempty"`
}

// RequestOrigin says whose erasure applies to a recorded request.
type RequestOrigin struct {
	At    time.Time `json:"at"` // when it began
	Org   string    `json:"org,omitempty"`
	Users []string  `json:"users,omitempty"` // the pseudonyms of its session's end users
}
