package state

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/internal/control/entry"
	"andon/internal/lib/slicesx"
	"andon/ledger"
	"andon/order"
)

// KeyRecord is a caller's key with its history. A fold replaces the record and never changes it, so you can keep
// it after releasing the state's lock.
type KeyRecord struct {
	order.Key
	CreatedAt time.Time
	CreatedBy string
	RevokedAt time.Time
	Revision  uint64 // of the order with its last change

	RevokedIn uint64 // the ledger entry that revoked it

	position int // in State.KeyList
}

// IsValid reports whether the key is neither revoked nor expired.
func (k *KeyRecord) IsValid(now time.Time) bool {
	return k.RevokedAt.IsZero() && (k.ExpiresAt.IsZero() || now.Before(k.ExpiresAt))
}

// InsertKey adds the API key that an entry creates. Only folds and tests call it.
func (s *State) InsertKey(key order.Key, e ledger.Entry) {
	s.KeyList = append(s.KeyList, nil)
	s.storeKey(KeyRecord{Key: key, CreatedAt: e.At.UTC(), CreatedBy: e.Actor, position: len(s.KeyList) - 1})
	s.Weight += EncodedSize(s.KeyForOrder(key))
	s.NKeys = max(s.NKeys, Number(key.ID, "k-"))
}

// storeKey stores the record of a key that the current revision has changed.
func (s *State) storeKey(k KeyRecord) {
	k.Revision = s.Revision
	s.Keys[k.ID] = &k
	s.KeyHashes[k.Hash] = &k
	s.KeyList[k.position] = &k
	if s.KeyIndex != nil {
		s.KeyIndex.put(&k)
	}
}

// CaptureKeys returns a function that lists the unrevoked keys of this revision as gateways get them, sorted by ID.
// Capturing copies only pointers. Call the function once, after releasing the state's lock.
func (s *State) CaptureKeys() func() []order.Key {
	records := slices.Clone(s.KeyList)
	apps := &State{Apps: maps.Clone(s.Apps)}
	return func() []order.Key {
		records = slices.DeleteFunc(records, func(k *KeyRecord) bool { return !k.RevokedAt.IsZero() })
		if len(records) == 0 {
			return nil
		}
		slices.SortFunc(records, func(a, b *KeyRecord) int { return strings.Compare(a.ID, b.ID) })
		return slicesx.Map(records, func(k *KeyRecord) order.Key { return apps.KeyForOrder(k.Key) })
	}
}

func foldKey(s *State, e ledger.Entry, b entry.KeyBody, o *order.Order) (func(), error) {
	if b.Key.ID == "" || s.Keys[b.Key.ID] != nil || s.KeyHashes[b.Key.Hash] != nil {
		return nil, fmt.Errorf("API key %q already exists: %w", b.Key.ID, api.ErrInconsistent)
	}
	o.PutKeys = []order.Key{s.KeyForOrder(b.Key)}
	return func() { s.InsertKey(b.Key, e) }, nil
}

func foldRevoked(s *State, e ledger.Entry, b entry.RevokedBody, o *order.Order) (func(), error) {
	k := s.Keys[b.ID]
	if k == nil || !k.RevokedAt.IsZero() {
		return nil, fmt.Errorf("API key %q is not active: %w", b.ID, api.ErrInconsistent)
	}
	o.DropKeys = []string{b.ID}
	return func() {
		revoked := *k
		revoked.RevokedAt = e.At.UTC()
		revoked.RevokedIn = e.Seq
		s.storeKey(revoked)
		s.Weight -= EncodedSize(s.KeyForOrder(k.Key))
	}, nil
}

// OrgOfKey returns the organization to which an API key was issued, or to which all callers of a token's client
// belong. It is empty for any other ID.
func (s *State) OrgOfKey(id string) string {
	if k := s.Keys[id]; k != nil {
		return k.Org
	}
	return s.findOrgOfClient(id)
}

// CopyOwner returns a record with only the ID and the organization of a key, or nil if OrgOfKey knows none. In the Keys
// of an otherwise empty state, it lets OrgOfKey answer without the lock.
func (s *State) CopyOwner(id string) *KeyRecord {
	org := s.OrgOfKey(id)
	if org == "" {
		return nil
	}
	return &KeyRecord{ID: id, Org: org}
}
