package order

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"andon/internal/lib/durable"
)

// keptDir has what is kept in force although the control plane has lost it: one file for each
// position in another history, with the name that [Position.Name] returns.
const keptDir = "forgotten"

// keepMissing keeps in force what the current state has, and a state of another history lacks.
func (f *Follower) keepMissing(s *State, d *Descent) {
	hashes := func(list []string) func(*Key) bool {
		set := make(map[string]bool, len(list))
		for _, hash := range list {
			set[hash] = true
		}
		return func(k *Key) bool { return set[k.Identity()] }
	}
	kept := Forgotten(f.State(), s, Since{Ended: d.Ended, IsNew: hashes(d.Keys), Revoked: hashes(d.Revoked),
		List: func(l ListRef) string { return Suffixed(l.Name, f.state.Revision, maxListName) }})
	if held, err := f.Held(); err == nil { // Otherwise it stays in force, but cannot be proved to the control plane.
		kept.Held = held
	}
	// If the lost orders only loosened something, nothing stays in force. The control plane must still get the proof.
	if (!kept.Empty() || !kept.Held.Empty()) && !slices.Contains(s.Adopted, kept.Name()) {
		f.setKept(append(slices.Clone(f.kept), &kept))
		f.unkeptKept = append(f.unkeptKept, &kept)
	}
}

// setKept replaces what is kept, and forgets what was computed from it.
func (f *Follower) setKept(kept []*Kept) {
	f.kept = kept
	f.merged = nil
	f.wholeMerged = nil
	f.mergedKeys = APIKeys{}
	f.hasMergedKeys = false
}

// Kept returns what stays in force although the state lacks it. The result is read-only.
func (f *Follower) Kept() []*Kept { return f.kept }

// InForce returns what a gateway enforces, apart from emergency orders: the state together with
// what is kept beside it. Like State, it is read-only.
func (f *Follower) InForce() *State {
	if f.wholeMerged == nil {
		f.wholeMerged = f.State().With(f.kept)
	}
	return f.wholeMerged
}

// InForceWithoutKeys is [Follower.InForce] with an empty list of API keys. [Follower.KeysInForce] has those.
func (f *Follower) InForceWithoutKeys() *State {
	if len(f.kept) == 0 {
		return f.state.State
	}
	if f.merged == nil {
		f.merged = f.state.With(f.kept)
		f.merged.Keys = nil
	}
	return f.merged
}

// KeysInForce returns the API keys of [Follower.InForce]. It copies nothing, except after a change of keys while the
// control plane has yet to take over other changes of keys that it has lost.
func (f *Follower) KeysInForce() APIKeys {
	changesKeys := func(k *Kept) bool { return len(k.Keys)+len(k.Revoked)+len(k.Uses) > 0 }
	if !slices.ContainsFunc(f.kept, changesKeys) {
		return f.state.keys
	}
	if !f.hasMergedKeys {
		f.mergedKeys = f.state.keys.replace(f.InForce().Keys)
		f.hasMergedKeys = true
	}
	return f.mergedKeys
}

// Held returns the current state's proof.
func (f *Follower) Held() (Held, error) {
	var h Held
	if f.resynced != nil {
		h.State = f.resynced.signed
	} else {
		data, err := os.ReadFile(f.path(stateFile))
		if errors.Is(err, fs.ErrNotExist) {
			data, err = os.ReadFile(f.path(copyFile))
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return Held{}, err
		}
		h.State = data
		if data, err = os.ReadFile(f.path(tailFile)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return Held{}, err
		}
		records, _ := splitTail(data)
		for _, r := range records {
			h.Orders = append(h.Orders, jsontext.Value(r))
		}
	}
	for _, p := range f.pending {
		h.Orders = append(h.Orders, jsontext.Value(p))
	}
	s, err := h.Open(f.line.all())
	if err == nil && s.Position() != f.state.Position() {
		err = fmt.Errorf("the policy on disk has revision %d, but revision %d is active", s.Revision, f.state.Revision)
	}
	return h, err
}

// dropTaken removes what the control plane has taken over, according to the state. From now on
// it is part of the state, or was lifted.
func (f *Follower) dropTaken() {
	taken := func(k *Kept) bool {
		_, ok := slices.BinarySearch(f.state.Adopted, k.Name())
		return ok
	}
	if slices.ContainsFunc(f.kept, taken) {
		f.setKept(slices.DeleteFunc(slices.Clone(f.kept), taken))
		f.unkeptKept = slices.DeleteFunc(slices.Clone(f.unkeptKept), taken)
	}
}

// loadKept reads what was kept before a restart.
func (f *Follower) loadKept() {
	entries, err := os.ReadDir(f.path(keptDir)) // sorted by name
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		f.lost = true
		f.note("cannot read the policy folder %s: %w", keptDir, err)
	}
	for _, e := range entries {
		path := filepath.Join(f.path(keptDir), e.Name())
		if strings.HasSuffix(e.Name(), durable.Suffix) || strings.HasSuffix(e.Name(), brokenSuffix) {
			continue
		}
		var k Kept
		err := durable.ReadJSON(path, &k, json.RejectUnknownMembers(true))
		if err == nil {
			err = f.proven(&k)
		}
		if err == nil && k.Name() != e.Name() {
			err = fmt.Errorf("the file contains a different policy, %s", k.Name())
		}
		if err != nil {
			f.lost = true
			f.setAside(filepath.Join(keptDir, e.Name()), err)
			continue
		}
		f.kept = append(f.kept, &k)
	}
	f.dropTaken()
}

// proven verifies what was kept with the signatures of the state that it comes from, if they
// were stored with it.
func (f *Follower) proven(k *Kept) error {
	if k.Held.Empty() {
		return nil
	}
	s, err := k.Held.Open(f.line.all())
	if err == nil && s.Position() != k.Position {
		err = fmt.Errorf("the stored proof belongs to a different policy (revision %d)", s.Revision)
	}
	return err
}
