package order

// MaxSenders limits the entries of a SenderReport.
const MaxSenders = 1000

// SenderReport says who has sent which prompts to a gateway, so that the control plane can count campaigns across
// gateways. Ages are milliseconds before the report, so the clocks need not agree. A repeated entry counts once.
type SenderReport struct {
	HistoryAge int64    `json:"history_age,omitzero"` // The gateway has stored its callers for this long.
	Senders    []Sender `json:"senders,omitempty"`
}

// Sender is one request of a caller. It has no text and no user's name.
type Sender struct {
	Caller   uint64 `json:"caller"`          // It is a hash of Org, Key and User.
	User     string `json:"user,omitempty"`  // It is a pseudonym.
	Prompt   uint64 `json:"prompt,omitzero"` // It is a keyed hash, or 0 if the prompt is short or unknown.
	Org      string `json:"org,omitempty"`
	Key      string `json:"key,omitempty"`
	Model    string `json:"model,omitempty"`
	Request  string `json:"request,omitempty"` // It is empty if the gateway has restarted since the request.
	Age      int64  `json:"age"`
	FirstAge int64  `json:"first_age"` // It is the age of the caller's first request to this gateway.

	Response *CheckedResponse `json:"response,omitempty"`
}

// MaxSenderMarks limits the passages of a CheckedResponse. A longer prompt contributes its first and last ones.
const MaxSenderMarks = 16

// CheckedResponse says whether the model has declined a prompt.
type CheckedResponse struct {
	MarkKey    string `json:"mark_key"`        // It is the ID of the key of Marks.
	Marks      []byte `json:"marks,omitempty"` // It is the prompt's fingerprint.
	IsDeclined bool   `json:"declined,omitzero"`
}

// SenderReceipt answers a SenderReport.
type SenderReceipt struct {
	// Counter identifies the control plane's count. When it changes, the gateway reports its last hour again.
	Counter   string `json:"counter"`
	IsCounted bool   `json:"counted,omitzero"` // If it is false, the gateway repeats the report.
}
