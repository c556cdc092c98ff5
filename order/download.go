package order

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"

	"andon/correction"
	"andon/internal/lib/durable"
)

// Download is a full state on its way to a [Follower]. Verifying, parsing and writing a large state takes long, so
// another goroutine can do that with [Download.Prepare] while the follower keeps applying orders.
type Download struct {
	follower *Follower
	earlier  splitState     // the follower's state when the download began
	orders   []appliedOrder // what the follower has applied since then; only its goroutine uses this
	isClosed atomic.Bool

	signed []byte
	state  splitState
	by     PublicKey
	err    error // why the state cannot be used

	files [len(stateFiles)]atomic.Pointer[durable.File] // written, but not yet under their final names
}

// appliedOrder is a verified order.
type appliedOrder struct {
	order  *Order
	head   Hash
	by     PublicKey
	signed []byte
}

// BeginDownload starts a download. Call it before you request the state, and close the result when you are done.
// A follower has one download at a time.
func (f *Follower) BeginDownload() *Download {
	f.download = &Download{follower: f, earlier: f.state, err: fmt.Errorf("the policy is %w: it was not downloaded", ErrMalformed)}
	return f.download
}

// Prepare verifies and parses a signed state, and writes it to temporary files. Call it once, on any goroutine, and
// do not change signed afterward. [Follower.FinishDownload] reports its errors.
func (d *Download) Prepare(signed []byte) {
	d.openState(signed)
	if d.err != nil {
		return
	}
	_ = durable.Bound(d.follower.path(stateFile), d.writeFiles) // Persist tries again, and reports the error.
}

func (d *Download) writeFiles() error {
	defer func() {
		if d.isClosed.Load() { // The disk has been slower than the download.
			d.Close()
		}
	}()
	for i, name := range stateFiles {
		file, err := durable.Create(d.follower.path(name), 0o600)
		if err != nil {
			return err
		}
		_, err = file.Write(d.signed)
		if err = errors.Join(err, file.Sync()); err != nil {
			file.Discard()
			return err
		}
		d.files[i].Store(file)
	}
	return nil
}

// Close removes the temporary files that Persist has not used. It is safe for concurrent use.
func (d *Download) Close() {
	d.isClosed.Store(true)
	for i := range d.files {
		if file := d.files[i].Swap(nil); file != nil {
			file.Discard()
		}
	}
}

// openState verifies and parses a state. The result shares its unchanged keys and corrections with the earlier state,
// so that a gateway does not compile them again.
func (d *Download) openState(signed []byte) {
	trust := d.follower.Trust()
	var s State
	s, d.by, d.err = openState(signed, trust.Control, trust.early())
	if d.err != nil {
		return
	}
	known := d.earlier.Corrections
	for i, c := range s.Corrections {
		at, found := slices.BinarySearchFunc(known, c.ID, func(c *correction.Correction, id string) int { return strings.Compare(c.ID, id) })
		if found && reflect.DeepEqual(known[at], c) {
			s.Corrections[i] = known[at]
		}
	}
	d.signed = signed
	d.state = splitKeys(s, d.earlier.keys)
}

// storeFile makes the signed state durable under one of the names in stateFiles.
func (d *Download) storeFile(i int) error {
	if file := d.files[i].Swap(nil); file != nil {
		defer file.Discard()
		if file.Commit() == nil {
			return nil
		}
	}
	return durable.WriteFile(d.follower.path(stateFiles[i]), d.signed, 0o600)
}

// catchUp returns the state after the orders that have overtaken it, and those orders. If they belong to another
// history, it returns the state as it was downloaded.
func (d *Download) catchUp() (splitState, []appliedOrder) {
	first := slices.IndexFunc(d.orders, func(o appliedOrder) bool { return o.order.Revision > d.state.Revision })
	if first < 0 {
		return d.state, nil
	}
	s := d.state
	for _, o := range d.orders[first:] {
		next, err := s.applyOrder(o.order, o.head)
		if err != nil {
			return d.state, nil
		}
		s = next
	}
	return s, d.orders[first:]
}

// noteForDownload remembers an applied order for as long as a download runs.
func (f *Follower) noteForDownload(o appliedOrder) {
	if f.download == nil || f.download.isClosed.Load() {
		f.download = nil
		return
	}
	f.download.orders = append(f.download.orders, o)
}

// FinishDownload replaces the state by a prepared download. It refuses an older revision, or the same revision with
// another head, with [ErrRollback]. It accepts a state that orders have overtaken since the download began, and keeps
// those orders.
//
// If the descent says that the state does not continue the current one, what the state lacks stays in force (see
// [Follower.InForce]) until a state's Adopted says that the control plane has taken it over. [ErrMismatch] means that
// the descent does not match the current state, so request the state again. A nil descent claims nothing.
func (f *Follower) FinishDownload(d *Download, descent *Descent) error {
	f.download = nil
	if d.err != nil {
		return d.err
	}
	if !slices.Contains(f.Trust().Control, d.by) { // The key was retired during the download.
		return fmt.Errorf("cannot sync to policy revision %d: %w: it is signed by %q, %w", d.state.Revision, ErrSignature, d.by.id, ErrUntrusted)
	}
	s, later := d.catchUp()
	held := f.state.Position()
	switch {
	case descent != nil && descent.State != d.state.Position():
		return fmt.Errorf("cannot sync to policy revision %d, because the proof of its history is for revision %d: %w", d.state.Revision, descent.State.Revision, ErrMismatch)
	case s.Position() == held:
	case descent != nil && descent.Held != held:
		return fmt.Errorf("cannot sync to policy revision %d, because the proof of its history starts at revision %d while revision %d is active: %w", s.Revision, descent.Held.Revision, held.Revision, ErrMismatch)
	case s.Revision <= held.Revision:
		return fmt.Errorf("cannot replace policy revision %d with revision %d: %w", held.Revision, s.Revision, ErrRollback)
	case descent != nil && !descent.Descends && held.Revision > 0:
		f.keepMissing(s.joinKeys(), descent)
	}
	f.setState(s, d.by)
	f.resynced = d
	f.pending = nil
	for _, o := range later {
		f.by = o.by
		f.pending = append(f.pending, o.signed)
	}
	f.dropAdopted()
	return nil
}
