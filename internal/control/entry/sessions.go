package entry

import "andon/correction"

// TypeReached adds sessions to a correction that names their ancestor. It makes a revision.
const TypeReached = "correction.reached"

// ReachedBody holds sessions that were reported after their correction was accepted.
type ReachedBody struct {
	ID       string               `json:"id"`
	Sessions []correction.Session `json:"sessions,omitempty"`
	More     bool                 `json:"more,omitzero"` // there are further ones, beyond the correction's bounds
}
