package order

import (
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/json/v2"
	"errors"
	"fmt"
	"strconv"
	"time"
)

// The payload types. The signature covers the type, so no message can pass as another type.
const (
	TypeOrder     = "application/vnd.andon.order+json"
	TypeState     = "application/vnd.andon.state+json"
	TypeLease     = "application/vnd.andon.lease+json"
	TypeEmergency = "application/vnd.andon.emergency+json"
)

// maxSignatures limits the work that an unauthenticated envelope can cause.
const maxSignatures = 16

// Trust holds the keys whose signatures count: the control plane's keys for orders, states and
// leases, and the emergency keys only for emergency orders. To replace a key, add the new one
// everywhere before removing the old one.
//
// A [Follower] follows changes of the control plane's key by itself; [Follower.Trust] returns
// the keys that it trusts now.
// [Follower.Trust] says whom it trusts now.
type Trust struct {
	Control   []PublicKey `json:"control,omitempty"`
	Emergency []PublicKey `json:"emergency,omitempty"`

	// Early returns the earliest time that it can be now. It decides when warrants end. nil
	// means time.Now.
	Early func() time.Time `json:"-"`
}

func (t *Trust) early() time.Time {
	if t.Early == nil {
		return time.Now()
	}
	return t.Early()
}

// envelope is DSSE 1.0 (github.com/secure-systems-lab/dsse).
type envelope struct {
	PayloadType string      `json:"payloadType"`
	Payload     []byte      `json:"payload"` // standard base64 in JSON
	Signatures  []signature `json:"signatures"`
	Warrant     []byte      `json:"warrant,omitempty"` // a signed Warrant for the signing key; nil if the key is trusted itself
}

type signature struct {
	KeyID string `json:"keyid"`
	Sig   []byte `json:"sig"`
}

// pae returns DSSE's pre-authentication encoding, which is what is signed.
func pae(payloadType string, payload []byte) []byte {
	b := make([]byte, 0, len(payloadType)+len(payload)+40)
	b = append(b, "DSSEv1 "...)
	b = strconv.AppendInt(b, int64(len(payloadType)), 10)
	b = append(b, ' ')
	b = append(b, payloadType...)
	b = append(b, ' ')
	b = strconv.AppendInt(b, int64(len(payload)), 10)
	b = append(b, ' ')
	return append(b, payload...)
}

// Message is any type of signed message.
type Message interface {
	Order | State | Lease | Emergency | Release | SnapshotAsk | Descent | Erasure | Probe | TranscriptAsk | SearchAsk | SharedJobs
}

func typeOf[M Message](m *M) string {
	switch any(m).(type) {
	case *Order:
		return TypeOrder
	case *State:
		return TypeState
	case *Lease:
		return TypeLease
	case *Release:
		return TypeRelease
	case *SnapshotAsk:
		return TypeSnapshotAsk
	case *TranscriptAsk:
		return TypeTranscriptAsk
	case *SearchAsk:
		return TypeSearchAsk
	case *SharedJobs:
		return TypeSharedJobs
	case *Descent:
		return TypeDescent
	case *Erasure:
		return TypeErasure
	case *Probe:
		return TypeProbe
	default:
		return TypeEmergency
	}
}

// Sign returns the signed envelope of a message, as JSON. It fails if a remote signer fails;
// then nothing was signed.
func Sign[M Message](m M, s Signer) ([]byte, error) {
	kind := typeOf(&m)
	payload, err := canonical(&m)
	if err != nil {
		return nil, fmt.Errorf("cannot sign a message of type %s: %w", kind, err)
	}
	return seal(kind, payload, s.warrant, s)
}

// seal signs a payload with each of the signers.
func seal(kind string, payload, warrant []byte, by ...Signer) ([]byte, error) {
	e := envelope{PayloadType: kind, Payload: payload, Warrant: warrant}
	for _, s := range by {
		sig, err := s.sign(pae(kind, payload))
		if err != nil {
			return nil, fmt.Errorf("cannot sign a message of type %s: %w", kind, err)
		}
		e.Signatures = append(e.Signatures, signature{s.public.id, sig})
	}
	data, err := canonical(e)
	if err != nil {
		return nil, fmt.Errorf("cannot sign a message of type %s: %w", kind, err)
	}
	return data, nil
}

// open verifies an envelope before it reads anything in its payload. It refuses payloads with
// unknown members instead of ignoring them, since such a member might make a correction
// stricter.
func open[M Message](data []byte, keys []PublicKey, early time.Time) (m M, payload []byte, err error) {
	m, payload, _, err = openBy[M](data, keys, early)
	return m, payload, err
}

// openBy is open, and also returns the trusted key: for a warranted key, the one that gave the
// warrant.
func openBy[M Message](data []byte, keys []PublicKey, early time.Time) (m M, payload []byte, by PublicKey, err error) {
	kind := typeOf(&m)
	e, err := readEnvelope(data, kind)
	if err != nil {
		return m, nil, by, fmt.Errorf("cannot verify a message of type %s: %w: %w", kind, ErrSignature, err)
	}
	if by, err = e.authority(keys, early); err != nil {
		return m, nil, by, fmt.Errorf("cannot verify a message of type %s: %w: %w", kind, ErrSignature, err)
	}
	if err := json.Unmarshal(e.Payload, &m, json.RejectUnknownMembers(true)); err != nil {
		return *new(M), nil, by, fmt.Errorf("cannot verify a message of type %s: %w: %w", kind, ErrMalformed, err)
	}
	return m, e.Payload, by, nil
}

func readEnvelope(data []byte, kind string) (e envelope, err error) {
	if err := json.Unmarshal(data, &e, json.RejectUnknownMembers(true)); err != nil {
		return e, err
	}
	if e.PayloadType != kind {
		return e, fmt.Errorf("the signed message has the unexpected type %.80q", e.PayloadType)
	}
	return e, nil
}

// authority verifies e and returns the trusted key behind it: the key that signed, or the one
// that gave the warrant.
func (e *envelope) authority(keys []PublicKey, early time.Time) (PublicKey, error) {
	if e.Warrant == nil {
		return e.verify(keys)
	}
	w, by, err := openWarrant(e.Warrant, keys)
	if err != nil {
		return PublicKey{}, err
	}
	if err := w.covers(e.PayloadType, early); err != nil {
		return PublicKey{}, err
	}
	_, err = e.verify([]PublicKey{w.Key})
	return by, err
}

// verify returns the first of the keys that signed e.
func (e *envelope) verify(keys []PublicKey) (PublicKey, error) {
	if len(e.Signatures) == 0 || len(e.Signatures) > maxSignatures {
		return PublicKey{}, fmt.Errorf("the message has %d signatures, but must have 1 to %d", len(e.Signatures), maxSignatures)
	}
	signed := pae(e.PayloadType, e.Payload)
	known := false
	for _, s := range e.Signatures {
		for _, k := range keys {
			if k.id == "" || s.KeyID != k.id {
				continue
			}
			known = true
			if len(s.Sig) == ed25519.SignatureSize && ed25519.Verify(k.key[:], signed, s.Sig) {
				return k, nil
			}
		}
	}
	if !known {
		return PublicKey{}, fmt.Errorf("the message is signed by %.16q, %w", e.Signatures[0].KeyID, ErrUntrusted)
	}
	return PublicKey{}, errors.New("the signature does not match the contents")
}

// OpenOrder verifies and parses a signed order. It also returns the order's head.
func OpenOrder(data []byte, trust Trust) (Order, Hash, error) {
	o, head, _, err := openOrder(data, trust.Control, trust.early())
	return o, head, err
}

func openOrder(data []byte, keys []PublicKey, early time.Time) (Order, Hash, PublicKey, error) {
	o, payload, by, err := openBy[Order](data, keys, early)
	if err == nil && o.Revision == 0 {
		err = fmt.Errorf("the policy update is %w: revisions must start at 1", ErrMalformed)
	}
	if err != nil {
		return Order{}, Hash{}, PublicKey{}, err
	}
	return o, sha256.Sum256(payload), by, nil
}

// OpenState verifies and parses a signed state.
func OpenState(data []byte, trust Trust) (State, error) {
	s, _, err := openState(data, trust.Control, trust.early())
	return s, err
}

func openState(data []byte, keys []PublicKey, early time.Time) (State, PublicKey, error) {
	s, _, by, err := openBy[State](data, keys, early)
	if err == nil {
		err = s.Check()
	}
	if err != nil {
		return State{}, PublicKey{}, err
	}
	return s, by, nil
}

// OpenLease verifies and parses a signed lease. The caller compares gateway, nonce, revision
// and head with its own.
func OpenLease(data []byte, trust Trust) (Lease, error) {
	l, _, err := open[Lease](data, trust.Control, trust.early())
	if err == nil && l.TTL <= 0 {
		return Lease{}, fmt.Errorf("the gateway's lease is %w: its TTL of %v is not positive", ErrMalformed, l.TTL)
	}
	return l, err
}

// OpenEmergency verifies, parses and validates a signed emergency order. It does not check the
// time; [Follower.OfferEmergency] checks the window, too.
func OpenEmergency(data []byte, trust Trust) (Emergency, error) {
	e, _, err := open[Emergency](data, trust.Emergency, time.Time{})
	if err != nil {
		return e, err
	}
	if e.Protocol > Protocol {
		return Emergency{}, fmt.Errorf("the emergency order is %w: it needs a newer release of Andon", ErrMalformed)
	}
	if err := e.Validate(); err != nil {
		return Emergency{}, fmt.Errorf("the emergency order is %w: %w", ErrMalformed, err)
	}
	return e, nil
}
