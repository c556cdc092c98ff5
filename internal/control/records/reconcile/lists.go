package reconcile

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"andon/internal/lib/store"
	"andon/order"
)

// heldSuffix is the suffix of files with a list's content that a gateway is still sending.
// Leftovers are deleted with the next change of a list.
const heldSuffix = ".held"

// heldLists has the lists whose contents are requested from gateways, since the backup
// lacked them.
type heldLists struct {
	mu     sync.Mutex
	wanted map[order.Hash]int64 // bytes
	lost   map[order.Hash]bool  // the gateway cannot read it either
}

// wantedLists returns the lists whose content is neither stored nor completely received.
func (c *Service) wantedLists(refs []order.ListRef) (out []order.Hash) {
	if c.namedlist.Store.Files == nil {
		return nil
	}
	h := &c.heldLists
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.wanted == nil {
		h.wanted, h.lost = map[order.Hash]int64{}, map[order.Hash]bool{}
	}
	for _, l := range refs {
		if c.namedlist.Store.Lost(l.Digest) == nil || h.lost[l.Digest] {
			continue
		}
		if size, err := store.Size(c.namedlist.Store.Files, l.Digest.String()+heldSuffix); err == nil && size == l.Bytes {
			continue
		}
		h.wanted[l.Digest] = l.Bytes
		out = append(out, l.Digest)
	}
	return out
}

// takeListPart writes a received part of a list's content.
func (c *Service) takeListPart(p *order.HeldList) error {
	h := &c.heldLists
	h.mu.Lock()
	defer h.mu.Unlock()
	size, wanted := h.wanted[p.Digest]
	if !wanted || p.Offset < 0 || p.Offset+int64(len(p.Data)) > size {
		return fmt.Errorf("the gateway sent %d bytes at offset %d of caller list %.12s that were not requested", len(p.Data), p.Offset, p.Digest)
	}
	if p.Last && p.Offset == 0 && len(p.Data) == 0 {
		h.lost[p.Digest] = true
		return nil
	}
	files, name := c.namedlist.Store.Files, p.Digest.String()+heldSuffix
	err := store.Truncate(files, name, p.Offset) // A part can be sent again.
	if err == nil || errors.Is(err, store.ErrNotFound) {
		_, err = files.Append(name, p.Data) // After a gap the file is too short, so the list is requested again.
	}
	if err != nil {
		return fmt.Errorf("cannot store a caller list recovered from a gateway: %w", err)
	}
	return nil
}

// storeRecoveredLists stores the received contents whose digests match. Until release is called, no
// other command can change lists.
func (c *Service) storeRecoveredLists(ctx context.Context, refs []order.ListRef) (release func(), err error) {
	if len(refs) == 0 || c.namedlist.Store.Files == nil {
		return func() {}, nil
	}
	select {
	case c.namedlist.Store.Turn <- struct{}{}:
		release = func() { <-c.namedlist.Store.Turn }
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	for _, l := range refs {
		if c.namedlist.Store.Lost(l.Digest) == nil {
			continue
		}
		if err := c.storeRecoveredList(l); err != nil && !errors.Is(err, store.ErrNotFound) { // otherwise it is lost, which raises an alarm
			release()
			return nil, fmt.Errorf("cannot store the caller list %s recovered from a gateway: %w", l.Name, err)
		}
	}
	return release, nil
}

func (c *Service) storeRecoveredList(l order.ListRef) error {
	lists, name := c.namedlist.Store, l.Digest.String()+heldSuffix
	set, err := lists.ReadSet(name, l.Digest)
	if err == nil {
		_, err = lists.Put(set)
	}
	if !store.IsUnavailable(err) {
		_ = lists.Files.Remove(name) // It is stored, or has to be sent again.
	}
	return err
}
