// Package signing is the history of the keys that sign orders and the ledger's checkpoints,
// computed from the ledger. Each key follows exactly one other, and no key for orders is used twice.
//
// A method that takes an entry checks it and returns the function that applies it, which cannot
// fail. The package does no I/O and has only public keys.
package signing

import (
	"fmt"
	"slices"
	"time"

	"andon/api"
	"andon/internal/control/entry"
	"andon/ledger"
	"andon/order"
)

// Keys is the history of the keys.
type Keys struct {
	Chosen  *Chosen
	Links   []Link
	Revoked map[string]Revocation // by key

	Rekeyed []ledger.RekeyedBody // replacements of the ledger's own key, oldest first
}

// Chosen is the next signing key.
type Chosen struct {
	entry.ChosenBody
	By string
	At time.Time
}

// Link is a completed rotation.
type Link struct {
	order.Succession
	Source string
	Signed []byte
	Reason string
	By     string
	Entry  uint64
}

// Revocation says why a former key is no longer trusted.
type Revocation struct {
	Reason string
	By     string
	At     time.Time
}

// Current returns the signing key and its source, or zero values if the first key was never
// replaced.
func (s *Keys) Current() (order.PublicKey, string) {
	if len(s.Links) == 0 {
		return order.PublicKey{}, ""
	}
	last := &s.Links[len(s.Links)-1]
	return last.To, last.Source
}

// Known reports whether a key is or was in use.
func (s *Keys) Known(k order.PublicKey) bool {
	return slices.ContainsFunc(s.Links, func(l Link) bool { return l.From == k || l.To == k })
}

// Choose records the next signing key.
func (s *Keys) Choose(e ledger.Entry, b entry.ChosenBody) (func(), error) {
	if b.Key.ID() == "" || s.Known(b.Key) {
		return nil, fmt.Errorf("signing key %q has already been used: %w", b.Key.ID(), api.ErrInconsistent)
	}
	return func() { s.Chosen = &Chosen{b, e.Actor, e.At.UTC()} }, nil
}

// Rotate makes the chosen key the signing key. The former key has to end at the newest order, at.
func (s *Keys) Rotate(e ledger.Entry, b entry.RotatedBody, at order.Position) (func(), error) {
	l := Link{Source: b.Source, Signed: b.Succession, Entry: e.Seq}
	var err error
	if l.Succession, err = order.OpenSuccession(b.Succession); err != nil {
		return nil, err
	}
	last, _ := s.Current()
	switch c := s.Chosen; {
	case l.N != uint64(len(s.Links))+1, last.ID() != "" && l.From != last, s.Known(l.To), c == nil, c.Key != l.To, c.Source != b.Source:
		return nil, fmt.Errorf("signing key %q is not a valid successor of %q: %w", l.To.ID(), l.From.ID(), api.ErrInconsistent)
	case l.Revision != at.Revision || l.Head != at.Head:
		return nil, fmt.Errorf("signing key %q was replaced at policy revision %d, but %d was expected: %w", l.From.ID(), l.Revision, at.Revision, api.ErrInconsistent)
	default:
		l.Reason, l.By = c.Reason, c.By
	}
	return func() {
		s.Links, s.Chosen = append(s.Links, l), nil
	}, nil
}

// Revoke records that a former key is no longer trusted.
func (s *Keys) Revoke(e ledger.Entry, b entry.DistrustedBody) (func(), error) {
	i := slices.IndexFunc(s.Links, func(l Link) bool { return l.From.ID() == b.Key })
	if _, twice := s.Revoked[b.Key]; i < 0 || twice {
		return nil, fmt.Errorf("signing key %q was never replaced or is already revoked: %w", b.Key, api.ErrInconsistent)
	}
	return func() {
		if s.Revoked == nil {
			s.Revoked = map[string]Revocation{}
		}
		s.Revoked[b.Key] = Revocation{b.Reason, e.Actor, e.At.UTC()}
	}, nil
}

// Rekey records that the ledger has another key. Verifiers of the ledger check who signed that.
func (s *Keys) Rekey(e ledger.Entry, b ledger.RekeyedBody) (func(), error) {
	if last := s.LedgerKey(); b.To == "" || b.To == last || last != "" && b.From != last {
		return nil, fmt.Errorf("the audit log's signing key %q is not a valid successor of %q: %w", b.To, b.From, api.ErrInconsistent)
	}
	return func() { s.Rekeyed = append(s.Rekeyed, b) }, nil
}

// LedgerKey returns the ledger's key according to its entries; "" if it is still the first.
func (s *Keys) LedgerKey() string {
	if len(s.Rekeyed) == 0 {
		return ""
	}
	return s.Rekeyed[len(s.Rekeyed)-1].To
}
