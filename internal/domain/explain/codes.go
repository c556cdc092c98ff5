package explain

import (
	"net/http"

	"andon/internal/domain/record"
	"andon/order"
)

// Codes of errors that no correction has caused.
const (
	CodeInvalidKey        = "invalid_api_key"
	CodeStale             = "andon_stale"
	CodeShuttingDown      = "andon_shutting_down"
	CodeGatewayRevoked    = "andon_gateway_revoked"
	CodeOverloaded        = "andon_overloaded"
	CodeRepaired          = "conversation_repaired"
	CodeHolderUnavailable = "conversation_unavailable"
	CodeTimeout           = "upstream_timeout"
	CodeStalled           = "upstream_stalled"
	CodeWithdrawn         = "upstream_withdrawn"
	CodeFailing           = "upstream_failing"
)

// KeyGone tells callers and operators why a running request has ended with CodeInvalidKey.
const KeyGone = "The API key of this request was revoked or has expired."

var descriptions = map[string]string{
	CodeInvalidKey: KeyGone + " The error code was " + CodeInvalidKey + ".",
	CodeStale: "The request failed with error " + CodeStale + ", because the gateway had lost contact with its control plane. " +
		"See the model's on_stale setting.",
	CodeShuttingDown:   "The gateway shut down before the request was complete. See gateway.drain_timeout.",
	CodeGatewayRevoked: "An operator had revoked the gateway's credential.",
	CodeOverloaded:     "The gateway had no memory left for the request or its response. See gateway.max_buffered.",
	CodeRepaired: "The provider rejected the signed reasoning of earlier turns. " +
		"This endpoint cannot resend a request, so the client was told to retry.",
	CodeHolderUnavailable: "The conversation is stored with another model, which could not serve the request.",
	CodeTimeout:           "The provider did not respond in time. See the upstream's answer_within setting.",
	CodeStalled:           "The provider had stopped making progress, so a failover ended the request.",
	CodeWithdrawn:         "The provider has withdrawn the requested model.",
	CodeFailing:           "The provider of the requested model was failing.",

	"upstream_unreachable": "The gateway could not connect to the provider, or got no valid response. " +
		"Search the gateway's log for this request's ID to see the cause.",
	"upstream_broke_off":   "The provider closed the connection before its response was complete.",
	"upstream_error_event": "The provider's response contained an error.",
	"upstream_incomplete":  "The provider's response was empty, was not JSON, or ended early.",
	"provider_refused":     "The provider refused the request for safety reasons.",

	record.UnknownModel: "The model is not in the gateway's configuration.",
	record.UnknownRoute: "The gateway does not know the route of this request.",
	record.Unreadable:   "The gateway could not read the body of this request.",
}

// DescribeCode describes an error that no correction has caused.
func DescribeCode(code string) string {
	if text, ok := descriptions[code]; ok {
		return text
	}
	return "The request failed with error " + code + "."
}

// FromRecord returns the decision on a request of which only the record is left. It returns nil if r is nil.
func FromRecord(gateway, requestID string, r *order.RecordedRequest) *order.Decision {
	if r == nil {
		return nil
	}
	d := &order.Decision{
		RequestID:   requestID,
		Gateway:     gateway,
		At:          r.At,
		Model:       r.Model,
		Org:         r.Org,
		Key:         r.Key,
		User:        r.User,
		Action:      r.Outcome,
		Status:      r.Status,
		Corrections: r.Corrections,
		ServedBy:    r.ServedBy,
	}
	AddDetails(d, r)
	if r.Code == CodeShuttingDown || r.Code == CodeOverloaded { // The record has the status with which a stream began, not that of its error.
		d.Status = http.StatusServiceUnavailable
	}
	switch {
	case r.Outcome == order.OutcomeChanged:
		d.Action = order.ActionClamped
	case r.Outcome == order.OutcomeServed && len(r.Shadows) > 0:
		d.Action = order.ActionShadow
		d.Corrections = r.Shadows
	case r.Code != "":
		d.Detail = DescribeCode(r.Code)
	case r.Outcome == order.OutcomeFailed && r.Status != 0:
		d.Detail = order.DescribeProviderStatus(r.Status) + "."
	}
	return d
}

// AddDetails adds to a decision what only the request's record has.
func AddDetails(d *order.Decision, r *order.RecordedRequest) {
	d.Hook = r.Hook
	d.ServedVersion = r.ServedVersion
	d.SystemPrompt = r.SystemPrompt
	d.Declined = r.Declined
	d.Trouble = r.Trouble
	d.Session = r.Session
	d.Tools = r.Tools
	d.ToolsIncomplete = r.ToolsIncomplete
}
