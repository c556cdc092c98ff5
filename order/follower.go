package order

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"
)

// Step is the result of offering an order to a Follower.
type Step int

// The steps.
const (
	Applied   Step = iota + 1 // the state is now one revision newer
	Duplicate                 // the order was applied before; nothing changed
	Gap                       // revisions are missing in between; nothing changed: resync
)

// String returns the name of the step.
func (s Step) String() string {
	return [...]string{"none", "applied", "duplicate", "gap"}[min(max(s, 0), 3)]
}

// tailLimit is the number of orders in the tail file after which a newer state should replace
// them.
const tailLimit = 256

// itemsPerTailOrder lets the tail of a large policy grow by one order for so many keys and corrections. Each order
// then bears the same share of the cost of a full state, whatever the policy's size.
const itemsPerTailOrder = 8

// Follower is a gateway's copy of what is in force: the last valid state, the signed orders
// since, and the emergency orders that the control plane has not adopted yet. Offer and FinishDownload
// change the state in memory, and Persist makes it durable. Call Persist before acknowledging a
// revision.
//
// Only Trust is safe for concurrent use. A State that was returned never changes, so it can be
// shared.
type Follower struct {
	dir   string
	line  lineage
	trust atomic.Pointer[Trust] // the keys trusted now
	state splitState
	by    PublicKey // the key that signed the held state or gave the warrant

	download *Download // the one that is running, or nil

	unkeptLinks bool // the successions on disk are outdated

	pending  [][]byte  // signed orders applied in memory, not yet in the tail file
	resynced *Download // the state adopted in memory, not yet on disk
	tail     int       // number of orders in the tail file
	clean    bool      // the tail file ends where a new record can begin

	emergencies []Emergency
	raw         map[string][]byte // signed emergencies by id
	unkept      []string          // ids of emergencies that are not on disk yet
	damage      error
	lost        bool

	kept       []*Kept // what the control plane has lost, and stays in force
	unkeptKept []*Kept // the part of kept that is not on disk yet

	// These are computed on first use.
	whole         *State  // the result of State
	merged        *State  // the result of InForceWithoutKeys
	wholeMerged   *State  // the result of InForce
	mergedKeys    APIKeys // the last result of KeysInForce
	hasMergedKeys bool    // mergedKeys is up to date
}

// State returns the current state. It is read-only; later changes make a new one. The first call after a change
// copies all API keys, which [Follower.StateWithoutKeys] avoids.
func (f *Follower) State() *State {
	if f.whole == nil {
		f.whole = f.state.joinKeys()
	}
	return f.whole
}

// StateWithoutKeys is [Follower.State] with an empty list of API keys.
func (f *Follower) StateWithoutKeys() *State { return f.state.State }

// setState replaces the state, and forgets what was computed from it. by is the key that signed it.
func (f *Follower) setState(s splitState, by PublicKey) {
	f.hasMergedKeys = f.hasMergedKeys && s.keys == f.state.keys
	f.state = s
	f.by = by
	f.whole = nil
	f.merged = nil
	f.wholeMerged = nil
}

// Damage describes the broken data that OpenFollower found on disk and ignored; nil if there
// was none. The state may then be older than the one accepted last, so the caller should treat
// its lease as expired until it has downloaded the state.
func (f *Follower) Damage() error { return f.damage }

// Lost reports whether the damage may have removed an accepted correction: the tail, an
// emergency order or both copies of the state were broken. A gateway that cannot reach the
// control plane should then refuse all requests.
func (f *Follower) Lost() bool { return f.lost }

// NeedsState reports whether so many orders are on disk that the caller should resync, which
// replaces them by one state.
func (f *Follower) NeedsState() bool {
	items := f.state.keys.Len() + len(f.state.Corrections)
	return f.tail+len(f.pending) > max(tailLimit, items/itemsPerTailOrder)
}

// Offer applies a signed order. The errors are [ErrSignature], [ErrMalformed], [ErrRollback],
// and [ErrMismatch] if a resync is needed. On error, and for every Step except Applied, nothing
// has changed.
func (f *Follower) Offer(signed []byte) (Step, error) {
	return f.OfferWith(signed, func(*Order, Hash) {})
}

// OfferWith is [Follower.Offer], and calls accept with a valid order and its head just before the order is applied.
// accept may read and persist the follower, but must not change the order.
func (f *Follower) OfferWith(signed []byte, accept func(o *Order, head Hash)) (Step, error) {
	t := f.Trust()
	o, head, by, err := openOrder(signed, t.Control, t.early())
	if err != nil {
		return 0, err
	}
	switch {
	case o.Revision == f.state.Revision && head == f.state.Head:
		return Duplicate, nil
	case o.Revision > f.state.Revision+1:
		return Gap, nil
	case o.Revision == f.state.Revision && o.Empty():
		return Duplicate, nil // a reminder for gateways that did not apply this revision
	}
	next, err := f.state.applyOrder(&o, head)
	if err != nil {
		return 0, err
	}
	accept(&o, head)
	signed = slices.Clone(signed)
	f.setState(next, by)
	f.pending = append(f.pending, signed)
	f.noteForDownload(appliedOrder{order: &o, head: head, by: by, signed: signed})
	f.dropAdopted()
	return Applied, nil
}

// Emergencies returns the emergency orders in force, by id: accepted, and not yet adopted by
// the control plane. They have the form of [Emergency.Unadopted]. The result is read-only.
func (f *Follower) Emergencies() (active []Emergency) {
	for i := range f.emergencies {
		if e, ok := f.emergencies[i].Unadopted(f.state.Adopted); ok {
			active = append(active, e)
		}
	}
	return active
}

// holdsEmergency reports whether the order that was signed with this id is in force and not adopted.
func (f *Follower) holdsEmergency(id string) bool {
	return slices.ContainsFunc(f.emergencies, func(e Emergency) bool { return e.ID == id })
}

// Signed returns the signed envelope of an emergency order, to send it to the control plane;
// nil if there is no such order.
func (f *Follower) Signed(id string) []byte { return f.raw[id[:min(len(id), emergencyIDLength)]] }

// OfferEmergency accepts a signed emergency order at the time now, and writes it to disk. The
// errors are [ErrSignature], [ErrMalformed], [ErrExpired] if its window is over, [ErrAdopted]
// if the control plane has adopted it, and [ErrForged] if its id is in use with other contents;
// then nothing has changed. With [ErrDuplicate], it returns the order that it has already.
// [ErrNotKept] means that the order is in force, but only in memory: Persist tries again to
// write it.
func (f *Follower) OfferEmergency(signed []byte, now time.Time) (Emergency, error) {
	e, err := f.AcceptEmergency(signed, now)
	if err != nil {
		return e, err
	}
	if err := f.Persist(); !f.HasStored(e.ID) {
		return e, fmt.Errorf("emergency order %s is %w: %w", e.ID, ErrNotKept, err)
	}
	return e, nil
}

// HasStored reports whether an accepted emergency order is on disk, or no longer has to be.
func (f *Follower) HasStored(id string) bool {
	return !slices.Contains(f.unkept, id[:min(len(id), emergencyIDLength)])
}

// AcceptEmergency is [Follower.OfferEmergency], but leaves the disk to the next write.
func (f *Follower) AcceptEmergency(signed []byte, now time.Time) (Emergency, error) {
	e, err := OpenEmergency(signed, f.Trust())
	if err != nil {
		return Emergency{}, err
	}
	form, unadopted := e.Unadopted(f.state.Adopted)
	if !unadopted {
		return Emergency{}, fmt.Errorf("cannot accept emergency order %s: %w", e.ID, ErrAdopted)
	}
	at, held := slices.BinarySearchFunc(f.emergencies, e.ID, func(e Emergency, id string) int { return cmp.Compare(e.ID, id) })
	if held {
		old, _ := canonical(f.emergencies[at])
		if same, err := canonical(e); err != nil || string(old) != string(same) {
			return Emergency{}, fmt.Errorf("cannot accept emergency order %s: %w", e.ID, ErrForged)
		}
		return form, fmt.Errorf("emergency order %s %w", e.ID, ErrDuplicate)
	}
	if now.After(e.NotAfter) {
		return Emergency{}, fmt.Errorf("cannot accept emergency order %s: %w (the deadline was %s)", e.ID, ErrExpired, e.NotAfter.Format(time.RFC3339))
	}
	f.emergencies = slices.Insert(slices.Clone(f.emergencies), at, e)
	f.raw[e.ID] = slices.Clone(signed)
	f.unkept = append(f.unkept, e.ID)
	return form, nil
}

// dropAdopted removes emergency orders that the state says are in the ledger with the same content. From now on their
// corrections are part of the state, or were lifted.
func (f *Follower) dropAdopted() {
	keep := f.emergencies[:0:0]
	for _, e := range f.emergencies {
		if _, unadopted := e.Unadopted(f.state.Adopted); unadopted {
			keep = append(keep, e)
		}
	}
	f.emergencies = keep // the next Persist removes their files, after the state is durable
	f.dropTaken()
}

// note adds an error to Damage.
func (f *Follower) note(format string, args ...any) {
	f.damage = errors.Join(f.damage, fmt.Errorf(format, args...))
}
