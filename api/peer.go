package api

import (
	"time"

	"andon/correction"
)

// Peer is another organization with which you exchange warnings.
type Peer struct {
	Name string `json:"name"`
	Key  string `json:"key"`           // public key that signs its bundles
	URL  string `json:"url,omitempty"` // address of its inbox; missing: bundles travel as files
}

// PeerList has the peers of the active plan.
type PeerList struct {
	Key   string `json:"key"` // this installation's public key, which your peers list in their plans
	Peers []Peer `json:"peers"`
}

// NewPeerBundle asks to send a warning to a peer.
type NewPeerBundle struct {
	To         string              `json:"to"`                   // name of a peer in the plan
	Incident   string              `json:"incident"`             // ID of the incident whose redactions apply; the peer does not get it
	Title      string              `json:"title"`                // one line, at most 200 bytes
	Text       string              `json:"text"`                 // what happened; at most 64 KiB
	Indicators []string            `json:"indicators,omitempty"` // texts to look for; at most 1,000 of 1 to 1,024 bytes each
	Advise     string              `json:"advise,omitempty"`     // ID of a filter, disabled feature, clamp, rate limit, prohibited use or stop; the peer gets only its kind and parameters
	TLP        string              `json:"tlp,omitempty"`        // CLEAR, GREEN, AMBER or AMBER+STRICT; default: the incident's. Required if that is RED
	For        correction.Duration `json:"for,omitzero"`         // time until the bundle expires, at most 366d; default 30d
}

// PeerAdvice is a correction that a bundle advises. The receiver chooses its scope.
type PeerAdvice struct {
	Kind   correction.Kind   `json:"kind" enum:"capability,rate"`
	Params correction.Params `json:"params"`
}

// Directions of a PeerBundle.
const (
	BundleSent     = "sent"
	BundleReceived = "received"
)

// PeerBundle is a signed warning to or from a peer.
type PeerBundle struct {
	ID        string    `json:"id"` // x-1
	Direction string    `json:"direction" enum:"sent,received"`
	Peer      string    `json:"peer"`
	Title     string    `json:"title"`
	TLP       string    `json:"tlp" enum:"AMBER+STRICT,AMBER,GREEN,CLEAR"`
	Version   uint64    `json:"version,omitzero"` // grows when the sender replaces or revokes the bundle
	Revoked   bool      `json:"revoked"`
	Case      string    `json:"case"`               // ID of the case that a received bundle opened; empty for a sent one
	Incident  string    `json:"incident,omitempty"` // ID of the incident that a sent bundle is about
	At        time.Time `json:"at"`                 // when it was approved or first received
	ExpiresAt time.Time `json:"expires_at,omitzero"`
	Expired   bool      `json:"expired,omitzero"`

	Delivery      string   `json:"delivery,omitempty" enum:"file,pending,delivered,failed"` // of the latest version of a sent bundle; file: the peer has no URL
	DeliveryError string   `json:"delivery_error,omitempty"`                                // why the last attempt failed
	Corrections   []string `json:"corrections,omitempty"`                                   // IDs of the corrections that operators made from its advice

	Text       string      `json:"text,omitempty"`       // not in lists
	Indicators []string    `json:"indicators,omitempty"` // not in lists
	Advice     *PeerAdvice `json:"advice,omitempty"`     // not in lists
	Erased     bool        `json:"erased,omitzero"`      // its contents are no longer stored; not in lists
}

// PeerBundleList has bundles, newest first.
type PeerBundleList struct {
	Bundles []PeerBundle `json:"bundles"`
	Next    string       `json:"next,omitempty"` // value of the parameter after for the next page
}

// PeerApplication makes a correction from the advice of a received bundle.
type PeerApplication struct {
	Scope   correction.Scope `json:"scope"`
	Mode    correction.Mode  `json:"mode,omitzero" enum:"enforce,shadow"` // shadow only counts what it would do; default enforce
	Reason  string           `json:"reason"`
	Version uint64           `json:"version,omitzero"` // of the bundle as you read it; the request fails if the peer has replaced that version
}

// PeerRevocation revokes a sent bundle.
type PeerRevocation struct {
	Reason string `json:"reason"` // for your audit log; the peer does not get it
}
