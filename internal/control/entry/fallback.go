package entry

import "andon/api"

// These types have a FallbackBody.
const (
	TypeFallbackFailing = "fallback.failing"
	TypeFallbackSettled = "fallback.settled"
)

// FallbackBody records that a failover has the doubt api.DoubtFallbackFailing, or that this is over.
type FallbackBody struct {
	Correction string `json:"correction"`

	// Only with TypeFallbackFailing.
	Doubt  string      `json:"doubt,omitempty"` // Alerts repeat this text, so it names no caller and quotes no provider.
	Action *api.Action `json:"action,omitempty"`

	// Only with TypeFallbackSettled.
	HasEnded bool `json:"ended,omitzero"` // The failover has ended, so the fallback may still be failing.
}
