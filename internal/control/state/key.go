package state

import (
	"fmt"
	"time"

	"andon/api"
	"andon/internal/control/entry"
	"andon/ledger"
	"andon/order"
)

// KeyRecord is a caller's key with its history.
type KeyRecord struct {
	order.Key
	CreatedAt time.Time
	CreatedBy string
	RevokedAt time.Time
	Revision  uint64 // of the order with its last change

	RevokedIn uint64 // the ledger entry that revoked it
}

func foldKey(s *State, e ledger.Entry, b entry.KeyBody, o *order.Order) (func(), error) {
	if b.Key.ID == "" || s.Keys[b.Key.ID] != nil || s.KeyHashes[b.Key.Hash] {
		return nil, fmt.Errorf("API key %q already exists: %w", b.Key.ID, api.ErrInconsistent)
	}
	o.PutKeys = []order.Key{s.KeyForOrder(b.Key)}
	return func() {
		k := &KeyRecord{Key: b.Key, CreatedAt: e.At.UTC(), CreatedBy: e.Actor, Revision: s.Revision}
		s.Keys[k.ID] = k
		s.KeyList = append(s.KeyList, k)
		s.KeyHashes[k.Hash] = true
		s.Weight += EncodedSize(s.KeyForOrder(k.Key))
		s.NKeys = max(s.NKeys, Number(k.ID, "k-"))
	}, nil
}

func foldRevoked(s *State, e ledger.Entry, b entry.RevokedBody, o *order.Order) (func(), error) {
	k := s.Keys[b.ID]
	if k == nil || !k.RevokedAt.IsZero() {
		return nil, fmt.Errorf("API key %q is not active: %w", b.ID, api.ErrInconsistent)
	}
	o.DropKeys = []string{b.ID}
	return func() {
		k.RevokedAt = e.At.UTC()
		k.RevokedIn = e.Seq
		k.Revision = s.Revision
		s.Weight -= EncodedSize(s.KeyForOrder(k.Key))
	}, nil
}

// OrgOfKey returns the organization to which an API key was issued; empty if there is no such key.
func (s *State) OrgOfKey(id string) string {
	if k := s.Keys[id]; k != nil {
		return k.Org
	}
	return ""
}
