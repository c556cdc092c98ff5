package notice

import "slices"

// Access says what happens to a customer's requests for one model. Several outcomes can be set, because requests differ.
type Access struct {
	Model   string   `json:"model"`
	Served  bool     `json:"served,omitzero"`   // the model itself answers
	Capped  bool     `json:"capped,omitzero"`   // it does so under the rate limit of a restoration's stage
	Instead []string `json:"instead,omitempty"` // the fallbacks that answer, sorted
	Refused bool     `json:"refused,omitzero"`

	// A notice mentions these when the model returns. They make no notice due.
	Versions []string `json:"-"` // that answer by default; "" stands for an unknown version
	Stopped  []string `json:"-"` // the versions that stay stopped
}

// IsFull reports whether the model itself answers all requests.
func (a Access) IsFull() bool { return a.Served && !a.Refused && len(a.Instead) == 0 }

// HasSameOutcome reports whether a customer would notice no difference between a and other.
func (a Access) HasSameOutcome(other Access) bool {
	return a.Served == other.Served && a.Capped == other.Capped && a.Refused == other.Refused && slices.Equal(a.Instead, other.Instead)
}
