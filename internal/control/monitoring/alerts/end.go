package alerts

import (
	"context"
	"encoding/hex"
	"net/http"
	"time"

	"andon/correction"
	"andon/internal/domain/controlconfig"
	"andon/internal/domain/execution/delivery/channel"
	"andon/internal/domain/execution/delivery/egress"
)

// Message is an alert as it is sent. It is short, since the recipient can look up the rest.
type Message struct {
	Type      string    `json:"type"` // alert.pull; alert.pull.over when it is over
	Timestamp time.Time `json:"timestamp"`
	Data      alertData `json:"data"`
}

type alertData struct {
	Entry      *uint64 `json:"entry,omitempty"` // of the ledger; missing: a test
	Key        string  `json:"key,omitempty"`   // identifies the problem until it is over; missing: a test
	Over       bool    `json:"over,omitempty"`  // the problem is over
	Says       string  `json:"says"`
	By         string  `json:"by"`
	Correction string  `json:"correction,omitempty"`
	Filing     string  `json:"filing,omitempty"`
	Hold       string  `json:"hold,omitempty"`
	Count      int     `json:"count,omitzero"`
	Link       string  `json:"link,omitempty"` // to the details, for a browser

	Actuator string `json:"actuator,omitempty"` // of alert.actuator

	Page *pageData `json:"page,omitempty"` // of alert.page

	// Of alert.failover.
	Model    string `json:"model,omitempty"`
	Fallback string `json:"fallback,omitempty"`
	Cause    string `json:"cause,omitempty"`

	// Of alert.correction.
	Change    string            `json:"change,omitempty"`
	Kind      correction.Kind   `json:"kind,omitempty"`
	Scope     *correction.Scope `json:"scope,omitzero"`
	Except    *correction.Scope `json:"except,omitzero"`
	ExpiresAt time.Time         `json:"expires_at,omitzero"`
}

// hook sends signed messages to one address (Standard Webhooks 1.0).
type hook struct {
	URL  string
	key  []byte
	HTTP *http.Client
}

// NewHook returns a hook for a valid endpoint. Package egress says where it connects.
func NewHook(e *controlconfig.AlertEndpoint) (*hook, error) {
	u, err := e.Address()
	if err != nil {
		return nil, err
	}
	key, err := e.Key()
	if err != nil {
		return nil, err
	}
	return &hook{URL: u.String(), key: key, HTTP: egress.Policy{Configured: true}.Client(channel.Timeout)}, nil
}

// Send makes one attempt. A response other than 2xx is a *channel.Failure.
func (h *hook) Send(ctx context.Context, id string, now time.Time, m *Message) (status int, err error) {
	return channel.Post(ctx, h.HTTP, h.URL, m, &channel.Signature{Key: h.key, ID: id, At: now})
}

// messageID derives an alert's id from the hash of its entry, so that it is the same after
// a restart.
func messageID(hash [32]byte) string { return "msg_" + hex.EncodeToString(hash[:16]) }
