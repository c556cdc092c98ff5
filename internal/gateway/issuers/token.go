package issuers

import (
	"cmp"
	"encoding/base64"
	"encoding/json/v2"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/go-jose/go-jose/v4"

	"andon/internal/wire"
)

// MaxTokenBytes limits the size of a token.
const MaxTokenBytes = 16 << 10

// clockSkew is how far the clocks of an issuer and the gateway may differ.
const clockSkew = time.Minute

// maxKeysTried limits the signatures that one token costs, if it names no key or several keys have its ID.
const maxKeysTried = 8

// algorithms are those with a key pair. With a shared secret, anyone who can check a token could also sign one.
var algorithms = []jose.SignatureAlgorithm{jose.RS256, jose.RS384, jose.RS512, jose.PS256, jose.PS384, jose.PS512, jose.ES256, jose.ES384, jose.ES512, jose.EdDSA}

// signedToken is a token whose signature was checked.
type signedToken struct {
	issuer     *issuer
	key        *signingKey
	claims     claims
	validUntil time.Time
}

// checkSignature returns a token that a configured issuer has signed. Its error is a Refusal or an unknownKeyError.
func (s *Set) checkSignature(token string) (*signedToken, error) {
	unverified, ok := readPayload(token)
	if !ok {
		return nil, Refusal{Problem: refuseForeign("its claims cannot be read")}
	}
	t := &signedToken{issuer: s.findIssuer(unverified.readText("iss"))}
	if t.issuer == nil {
		return nil, Refusal{Problem: refuseForeign("its issuer (iss) is not configured")}
	}
	signed, err := jose.ParseSignedCompact(token, algorithms)
	if _, is := errors.AsType[*jose.ErrUnexpectedSignatureAlgorithm](err); is {
		return nil, Refusal{Problem: refuseInvalid("it is unsigned, or its signature's algorithm (alg) does not use a public key. Send a token that is signed with RS256, ES256 or a similar algorithm")}
	}
	if err != nil {
		return nil, Refusal{Problem: refuseInvalid("its header or its signature cannot be read. Check that the whole token was sent")}
	}
	t.key, err = t.issuer.findSigner(signed)
	if err != nil {
		return nil, err
	}
	t.claims = unverified
	return t, nil
}

// readPayload decodes the claims of a token, as its signature covers them. It rejects a repeated claim, which two
// programs could read differently.
func readPayload(token string) (c claims, ok bool) {
	_, rest, _ := strings.Cut(token, ".")
	encoded, _, _ := strings.Cut(rest, ".")
	payload, err := base64.RawURLEncoding.DecodeString(encoded)
	return c, err == nil && json.Unmarshal(payload, &c) == nil
}

// findSigner returns the issuer's key that has signed a token.
func (i *issuer) findSigner(signed *jose.JSONWebSignature) (*signingKey, error) {
	header := signed.Signatures[0].Protected
	tried := 0
	for _, key := range i.keys.list() {
		if header.KeyID != "" && key.KeyID != header.KeyID {
			continue
		}
		isForAlgorithm := key.Algorithm == "" || key.Algorithm == header.Algorithm
		if isForAlgorithm && signed.DetachedVerify(signed.UnsafePayloadWithoutVerification(), key.Key) == nil {
			return key, nil
		}
		tried++
		if tried == maxKeysTried {
			break
		}
	}
	return nil, &unknownKeyError{issuer: i, hasKnownID: tried > 0 && header.KeyID != ""}
}

func (t *signedToken) checkAudience() *wire.Problem {
	claim := cmp.Or(t.issuer.AudienceClaim, "aud")
	audiences := t.claims.listValues(claim)
	switch {
	case len(audiences) == 0:
		return refuseInvalid("it names no audience (" + claim + "). Ask the issuer for a token with the audience " + t.issuer.Audience +
			", or the gateway's operator to set audience_claim")
	case !slices.Contains(audiences, t.issuer.Audience):
		return refuseInvalid("it is for another audience (" + claim + "). Ask the issuer for a token with the audience " + t.issuer.Audience)
	}
	return nil
}

// noticeExpiryWithin is how long the refusals of an expired token count as unintended.
const noticeExpiryWithin = 24 * time.Hour

// hasExpiredLongAgo reports whether sending the token is the caller's own mistake.
func (t *signedToken) hasExpiredLongAgo(now time.Time) bool {
	expires, ok := t.claims.readTime("exp")
	return ok && now.Sub(expires) > noticeExpiryWithin
}

// checkLifetime sets validUntil, and returns a refusal if the token is not valid now.
func (t *signedToken) checkLifetime(now time.Time) *wire.Problem {
	expires, ok := t.claims.readTime("exp")
	if !ok {
		return refuseInvalid("it has no valid expiration time (exp). Ask the issuer for a token that expires")
	}
	t.validUntil = expires.Add(clockSkew)
	if !now.Before(t.validUntil) {
		return refuseInvalid("it has expired (exp). Get a new token")
	}
	if t.claims["nbf"] == nil {
		return nil
	}
	begins, ok := t.claims.readTime("nbf")
	if !ok || now.Add(clockSkew).Before(begins) {
		return refuseInvalid("its lifetime has not begun (nbf). Check the clocks of the issuer and the gateway")
	}
	return nil
}
