package issuers

import (
	"context"
	"errors"
	"net/http"
	"time"

	"andon/internal/domain/explain"
	"andon/internal/domain/monitoring/outcomes"
	"andon/internal/gateway/identity"
	"andon/internal/wire"
)

// The error codes of refused tokens. A token of an issuer that is not configured counts as an unknown API key.
const (
	CodeInvalid      = "invalid_token"
	CodeNotPermitted = "token_not_permitted"
	CodeUnavailable  = outcomes.CauseIssuerUnavailable
	CodeBusy         = "andon_token_queue_full"
)

// Refusal has the response to a token that does not pass. It is zero for one that does.
type Refusal struct {
	Problem *wire.Problem
	// Sender has the client and the organization of a token that its issuer has signed, and is nil for any other token.
	// Not everyone can send such a token, so many refusals of them point to a wrong setting.
	Sender *identity.Caller
}

// Error returns what the caller is told.
func (r Refusal) Error() string { return r.Problem.Detail }

// unknownKeyError means that a token may be valid if its issuer has a key that the gateway lacks.
type unknownKeyError struct {
	issuer     *issuer
	hasKnownID bool // The gateway has a key with the token's kid, which a few issuers give to their next key too.
}

// refuse returns the response once fetching the keys has not helped.
func (e *unknownKeyError) refuse() *wire.Problem {
	if e.hasKnownID {
		return refuseInvalid("its signature is wrong. Get a new token, and send it unchanged")
	}
	return e.issuer.refuseUnknownKey()
}

func (*unknownKeyError) Error() string { return "the token's signing key is unknown" }

func refuseInvalid(because string) *wire.Problem {
	return &wire.Problem{Status: http.StatusUnauthorized, Code: CodeInvalid, Title: "Invalid token", Detail: "The token is not valid, because " + because + "."}
}

func refuseUnpermitted(because string) *wire.Problem {
	return &wire.Problem{Status: http.StatusForbidden, Code: CodeNotPermitted, Title: "Token not permitted",
		Detail: "The token does not permit the use of this gateway, because " + because + ". Ask the gateway's operator for access."}
}

func refuseForeign(because string) *wire.Problem {
	return &wire.Problem{Status: http.StatusUnauthorized, Code: explain.CodeInvalidKey, Title: "Invalid API key",
		Detail: "This is no known API key, and no token that the gateway accepts, because " + because + ". Ask the gateway's operator which credential to use."}
}

// refuseBusy returns the response for a request whose wait has ended with an error of its context.
func refuseBusy(ended error) *wire.Problem {
	status := http.StatusServiceUnavailable
	if errors.Is(ended, context.Canceled) { // The caller has left, which must not count as the gateway's failure.
		status = http.StatusRequestTimeout
	}
	return &wire.Problem{Status: status, Code: CodeBusy, Title: "Gateway busy", Retry: true, RetryAfter: time.Second,
		Detail: "The gateway has not verified the token, because too many new tokens are waiting. Send the request again shortly."}
}

// refuseUnknownKey returns the response for a token that none of the issuer's known keys has signed.
func (i *issuer) refuseUnknownKey() *wire.Problem {
	if !i.keys.hasKeys() || i.keys.failure.Load() != nil {
		return &wire.Problem{Status: http.StatusServiceUnavailable, Code: CodeUnavailable, Title: "Token issuer unavailable", Retry: true, RetryAfter: retryInterval,
			Detail: "The gateway cannot check the token's signature, because it cannot get the current keys of the issuer " + i.Name + ". Send the request again shortly."}
	}
	p := refuseInvalid("its signature is not by a key that the issuer " + i.Name + " has published. Get a new token")
	// Someone else may have used up this minute's fetch just before a rotation. SDKs then succeed after the pause.
	p.Retry = true
	p.RetryAfter = max(time.Until(i.keys.findNextDemand()), time.Second)
	return p
}
