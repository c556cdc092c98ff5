// Package passkey verifies the responses of WebAuthn authenticators. It keeps no state, and is the only package that
// links go-webauthn.
//
// Every response must show that the authenticator has verified its user, for example with a PIN or a fingerprint,
// because a passkey is used without a password. The maker of an authenticator is not checked.
package passkey

import (
	"context"
	"encoding/base64"
	"encoding/json/v2"
	"errors"
	"fmt"

	"github.com/go-webauthn/webauthn/protocol"
	"github.com/go-webauthn/webauthn/protocol/webauthncose"

	"andon/api"
)

const (
	maxValueLength = 16 << 10 // of each value of a response, in base64url

	allowCrossOrigin    = false
	requireVerification = true
	requirePresence     = true
)

// Verifier implements core.PasskeyVerifier.
type Verifier struct{}

// Algorithms returns the COSE identifiers of ES256, EdDSA and RS256.
func (Verifier) Algorithms() []int {
	return []int{int(webauthncose.AlgES256), int(webauthncose.AlgEdDSA), int(webauthncose.AlgRS256)}
}

// VerifyRegistration returns the public key of a new passkey, in base64url.
func (v Verifier) VerifyRegistration(origin, rpID string, response api.NewPasskey) (publicKey string, signCount uint32, err error) {
	var d decoder
	raw := protocol.CredentialCreationResponse{PublicKeyCredential: d.decodeCredential(response.CredentialID)}
	raw.AttestationResponse.ClientDataJSON = d.decode("client_data", response.ClientData)
	raw.AttestationResponse.AttestationObject = d.decode("attestation", response.Attestation)
	if d.err != nil {
		return "", 0, d.err
	}
	parsed, err := parseRegistration(raw)
	if err != nil {
		return "", 0, err
	}
	var accepted []protocol.CredentialParameter
	for _, algorithm := range v.Algorithms() {
		accepted = append(accepted, protocol.CredentialParameter{
			Type:      protocol.PublicKeyCredentialType,
			Algorithm: webauthncose.COSEAlgorithmIdentifier(algorithm),
		})
	}
	ctx := context.Background() // Without a source of metadata, the library sends no request.
	_, err = parsed.Verify(ctx, response.Challenge, rpID, []string{origin}, nil, nil, protocol.TopOriginExplicitVerificationMode,
		allowCrossOrigin, requireVerification, requirePresence, nil, accepted, protocol.AttestationPolicy{}, signaturePolicy)
	if err != nil {
		return "", 0, err
	}
	data := parsed.Response.AttestationObject.AuthData
	if _, err := webauthncose.ParsePublicKey(data.AttData.CredentialPublicKey); err != nil {
		return "", 0, fmt.Errorf("the public key is not valid: %w", err)
	}
	return base64.RawURLEncoding.EncodeToString(data.AttData.CredentialPublicKey), data.Counter, nil
}

// parseRegistration also accepts the authenticators that do not sort the keys of their CBOR maps. The library has that
// option only for a response in JSON.
func parseRegistration(raw protocol.CredentialCreationResponse) (*protocol.ParsedCredentialCreationData, error) {
	encoded, err := json.Marshal(raw)
	if err != nil {
		return nil, err
	}
	policy := protocol.ResponsePolicy{AllowNonCanonicalKeyOrder: true}
	return protocol.ParseCredentialCreationResponseBytes(encoded, protocol.WithResponsePolicy(policy))
}

var signaturePolicy = protocol.SignaturePolicy{ECDSAEncoding: protocol.ECDSASignatureEncodingDER}

// VerifyAssertion checks a signature with a key from VerifyRegistration.
func (Verifier) VerifyAssertion(origin, rpID, publicKey string, response api.PasskeyAssertion) (signCount uint32, err error) {
	var d decoder
	key := d.decode("the public key", publicKey)
	raw := protocol.CredentialAssertionResponse{PublicKeyCredential: d.decodeCredential(response.CredentialID)}
	raw.AssertionResponse.ClientDataJSON = d.decode("client_data", response.ClientData)
	raw.AssertionResponse.AuthenticatorData = d.decode("authenticator_data", response.AuthenticatorData)
	raw.AssertionResponse.Signature = d.decode("signature", response.Signature)
	if d.err != nil {
		return 0, d.err
	}
	parsed, err := raw.Parse()
	if err != nil {
		return 0, err
	}
	err = parsed.Verify(response.Challenge, rpID, "", []string{origin}, nil, nil, protocol.TopOriginExplicitVerificationMode,
		allowCrossOrigin, requireVerification, requirePresence, key, signaturePolicy)
	if err != nil {
		return 0, err
	}
	return parsed.Response.AuthenticatorData.Counter, nil
}

// decoder decodes values in base64url, and keeps the first error.
type decoder struct{ err error }

func (d *decoder) decode(name, text string) []byte {
	if d.err != nil {
		return nil
	}
	if text == "" || len(text) > maxValueLength {
		d.err = errors.New(name + " must have 1 byte to 16 KiB")
		return nil
	}
	data, err := base64.RawURLEncoding.DecodeString(text)
	// Each value must have only one spelling, because credential IDs are compared as text.
	if err != nil || base64.RawURLEncoding.EncodeToString(data) != text {
		d.err = errors.New(name + " is not base64url without padding")
	}
	return data
}

func (d *decoder) decodeCredential(id string) protocol.PublicKeyCredential {
	return protocol.PublicKeyCredential{
		ID: id, Type: string(protocol.PublicKeyCredentialType),
		RawID: d.decode("credential_id", id),
	}
}
