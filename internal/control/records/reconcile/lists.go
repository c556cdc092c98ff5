package reconcile

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"sync"

	named "andon/internal/lib/list"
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
	if c.namedlist.Store.Dir == "" {
		return nil
	}
	h := &c.heldLists
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.wanted == nil {
		h.wanted, h.lost = map[order.Hash]int64{}, map[order.Hash]bool{}
	}
	for _, l := range refs {
		if info, err := os.Stat(c.namedlist.Store.Path(l.Digest) + heldSuffix); c.namedlist.Store.Lost(l.Digest) == nil || h.lost[l.Digest] || err == nil && info.Size() == l.Bytes {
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
	f, err := os.OpenFile(c.namedlist.Store.Path(p.Digest)+heldSuffix, os.O_WRONLY|os.O_CREATE, 0o600)
	if err != nil {
		return fmt.Errorf("cannot store a caller list recovered from a gateway: %w", err)
	}
	_, err = f.WriteAt(p.Data, p.Offset)
	if err == nil {
		err = f.Truncate(p.Offset + int64(len(p.Data)))
	}
	if err = errors.Join(err, f.Close()); err != nil {
		return fmt.Errorf("cannot store a caller list recovered from a gateway: %w", err)
	}
	return nil
}

// storeRecoveredLists stores the received contents whose digests match. Until release is called, no
// other command can change lists.
func (c *Service) storeRecoveredLists(ctx context.Context, refs []order.ListRef) (release func(), err error) {
	if len(refs) == 0 || c.namedlist.Store.Dir == "" {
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
		if err := c.storeRecoveredList(l); err != nil && !errors.Is(err, fs.ErrNotExist) { // otherwise it is lost, which raises an alarm
			release()
			return nil, fmt.Errorf("cannot store the caller list %s recovered from a gateway: %w", l.Name, err)
		}
	}
	return release, nil
}

func (c *Service) storeRecoveredList(l order.ListRef) error {
	path := c.namedlist.Store.Path(l.Digest) + heldSuffix
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer os.Remove(path) // it is stored, or has to be sent again
	defer f.Close()
	set, err := named.Decode(bufio.NewReaderSize(f, 256<<10))
	if err != nil {
		return err
	}
	if order.Hash(set.Manifest().Digest()) != l.Digest {
		return errors.New("the gateway's copy of the list does not match its checksum")
	}
	_, err = c.namedlist.Store.Put(set)
	return err
}
