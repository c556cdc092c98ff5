package api

// NewRedaction removes a text or a field from an incident's filings, exports, peer bundles and notices to outsiders.
type NewRedaction struct {
	Text       string   `json:"text,omitempty"`  // the text to remove, in any case; at most 4096 bytes
	Field      string   `json:"field,omitempty"` // the field to remove, instead of a text
	Category   string   `json:"category" enum:"personal,trade_secret,security,privileged"`
	Recipients []string `json:"recipients,omitempty"` // regimes and peers; missing: all recipients
	Reason     string   `json:"reason"`               // why; at most 4096 bytes
}
