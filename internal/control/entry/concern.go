package entry

const (
	TypeConcern        = "concern.raised"
	TypeConcernStatus  = "concern.status"
	TypeConcernMessage = "concern.message"
)

// ConcernBody raises a concern. Text, About and Contact are commitments.
type ConcernBody struct {
	ID      string `json:"id"` // k-1
	Topic   string `json:"topic"`
	Receipt string `json:"receipt_sha256"`
	Text    string `json:"text"`
	About   string `json:"about,omitempty"`
	Contact string `json:"contact,omitempty"`
	By      string `json:"by,omitempty"` // commitment to the id of an operator who gave their name, since more people can read the ledger than handle concerns
}

// ConcernMessageBody is a message of the reporter, or of an operator who handles the
// concern.
type ConcernMessageBody struct {
	ID    string `json:"id"`
	Text  string `json:"text,omitempty"` // commitment
	State string `json:"state,omitempty"`
}
