package entry

import "cmp"

// TypeAcknowledged is the type of an acknowledgement; it makes a revision.
const TypeAcknowledged = "use.acknowledged"

// KeyID is the prefix of a key's id when a caller without an org acknowledges.
const KeyID = "key:"

// AcknowledgedBody is an acknowledgement. An org acknowledges for all its keys.
type AcknowledgedBody struct {
	ID         string `json:"id"`
	Correction string `json:"correction"`
	Org        string `json:"org,omitempty"`
	Key        string `json:"key,omitempty"`
	Statement  string `json:"statement"`
	Gateway    string `json:"gateway,omitempty"` // that received it; "": an operator entered it
	By         string `json:"by,omitempty"`      // that operator, if approvals were needed
}

// Who returns the org or key that a correction lists as having acknowledged.
func (b *AcknowledgedBody) Who() string {
	return cmp.Or(b.Org, KeyID+b.Key)
}

// TypeShared changes a correction's share in place. Subjects are drawn by the correction's
// id, so those in a smaller share are also in a larger one.

const TypeShared = "correction.shared" // revision

// TypeExcepted adds an exception to a correction, or takes users out of its scope. It stays in
// force for all others.
const TypeExcepted = "correction.excepted" // revision
