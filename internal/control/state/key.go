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

	RetiredHashes []string // of its earlier secrets, oldest first
	RotatedIn     uint64   // the ledger entry that last changed its secrets

	position int // in State.KeyList
}

// IsValid reports whether the key is neither revoked nor expired.
func (k *KeyRecord) IsValid(now time.Time) bool {
	return k.RevokedAt.IsZero() && (k.ExpiresAt.IsZero() || now.Before(k.ExpiresAt))
}

// AcceptsSecret reports whether the secret with a hash works.
func (k *KeyRecord) AcceptsSecret(hash string, now time.Time) bool {
	return k.IsValid(now) && slices.ContainsFunc(k.ListSecrets(), func(secret order.Secret) bool {
		return secret.Hash == hash && (secret.ExpiresAt.IsZero() || now.Before(secret.ExpiresAt))
	})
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
	s.KeyHashes[k.Identity()] = &k
	for _, secret := range k.ListSecrets() {
		s.KeyHashes[secret.Hash] = &k
	}
	for _, hash := range k.RetiredHashes {
		s.KeyHashes[hash] = &k
	}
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

func foldSecretRotated(s *State, e ledger.Entry, b entry.KeyRotatedBody, o *order.Order) (func(), error) {
	if k := s.Keys[b.ID]; k == nil || k.Identity() != b.Secrets.Rotation.First {
		return nil, fmt.Errorf("API key %q has other secrets: %w", b.ID, api.ErrInconsistent)
	}
	return s.foldSecrets(e, b.Secrets, o)
}

// foldSecrets gives a key that has not been revoked new secrets.
func (s *State) foldSecrets(e ledger.Entry, secrets order.Secrets, o *order.Order) (func(), error) {
	k := s.KeyHashes[secrets.Rotation.First]
	if k == nil || !k.RevokedAt.IsZero() {
		return nil, fmt.Errorf("the rotated API key is not active: %w", api.ErrInconsistent)
	}
	rotated := *k
	rotated.Key = k.WithSecrets(secrets)
	rotated.RotatedIn = e.Seq
	if secrets.Hash != k.Hash {
		rotated.RetiredHashes = append(slices.Clip(k.RetiredHashes), k.Hash)
	}
	o.PutKeys = slices.DeleteFunc(o.PutKeys, func(put order.Key) bool { return put.ID == k.ID })
	o.PutKeys = append(o.PutKeys, s.KeyForOrder(rotated.Key))
	return func() {
		s.storeKey(rotated)
		s.Weight += EncodedSize(s.KeyForOrder(rotated.Key)) - EncodedSize(s.KeyForOrder(k.Key))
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
