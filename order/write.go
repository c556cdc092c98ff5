package order

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"andon/internal/lib/durable"
)

// Write is what a [Follower] has accepted and not stored yet. [Write.Run] uses nothing of the follower, so a gateway
// can go on enforcing orders while its disk is slow or hangs.
type Write struct {
	dir      string
	revision uint64

	emergencies map[string][]byte // by ID
	successions Successions       // empty if those on disk are current
	kept        []*Kept
	download    *Download // the state that replaces the one on disk, or nil
	orders      [][]byte  // that follow the state
	keptNames   []string  // all that is still kept
	adopted     []string  // the emergency orders whose files can go

	// Run sets these.
	isTailClean    bool
	hasEmergencies bool
	hasPolicy      bool
	err            error
}

// Persist makes all accepted changes durable. Call it before acknowledging a revision. After an error it can be called
// again; what was durable before still is.
func (f *Follower) Persist() error {
	w := f.BeginWrite()
	w.Run()
	return f.FinishWrite(w)
}

// BeginWrite is the first step of Persist. Do not begin another write before [Follower.FinishWrite].
func (f *Follower) BeginWrite() *Write {
	w := &Write{
		dir:         f.dir,
		revision:    f.state.Revision,
		emergencies: map[string][]byte{},
		kept:        slices.Clone(f.unkeptKept),
		download:    f.resynced,
		orders:      slices.Clone(f.pending),
		isTailClean: f.clean,
	}
	for id, signed := range f.raw {
		if !f.holdsEmergency(id) {
			w.adopted = append(w.adopted, id)
		} else if slices.Contains(f.unkept, id) {
			w.emergencies[id] = signed
		}
	}
	if f.unkeptLinks {
		w.successions = Successions{slices.Clone(f.line.raw)}
	}
	for _, k := range f.kept {
		w.keptNames = append(w.keptNames, k.Name())
	}
	return w
}

// FinishWrite records what a write that has run has stored, and returns its error. Changes since BeginWrite need
// another write.
func (f *Follower) FinishWrite(w *Write) error {
	f.clean = w.isTailClean
	if w.hasEmergencies {
		f.unkept = slices.DeleteFunc(f.unkept, func(id string) bool { return w.emergencies[id] != nil })
	}
	if !w.hasPolicy {
		return w.err
	}
	f.unkeptLinks = f.unkeptLinks && len(w.successions.Successions) != len(f.line.raw)
	f.unkeptKept = slices.DeleteFunc(f.unkeptKept, func(k *Kept) bool { return slices.Contains(w.kept, k) })
	if w.download != nil {
		f.tail = 0
	}
	f.tail += len(w.orders)
	if f.resynced == w.download { // Otherwise a later download has replaced the pending orders.
		f.pending = slices.Clone(f.pending[len(w.orders):])
		f.resynced = nil
	}
	if w.err == nil {
		for _, id := range w.adopted {
			delete(f.raw, id)
		}
		f.unkept = slices.DeleteFunc(f.unkept, func(id string) bool { return f.raw[id] == nil })
	}
	return w.err
}

// Run writes the files, and waits until they are durable. Call it once, on any goroutine.
func (w *Write) Run() {
	err := w.writeEmergencies()
	w.hasEmergencies = err == nil
	if failure := w.writePolicy(); failure != nil {
		w.err = errors.Join(err, fmt.Errorf("cannot store policy revision %d: %w", w.revision, failure))
		return
	}
	w.hasPolicy = true
	w.err = errors.Join(err, w.removeTaken(), w.removeAdopted())
}

func (w *Write) path(names ...string) string { return filepath.Join(w.dir, filepath.Join(names...)) }

func (w *Write) writeEmergencies() error {
	for id, signed := range w.emergencies {
		if err := durable.WriteFile(w.path(emergencyDir, id), signed, 0o600); err != nil {
			return fmt.Errorf("cannot store emergency order %s: %w", id, err)
		}
	}
	return nil
}

// writePolicy begins with the successions, without which nothing that the new keys have signed could be verified
// again. What is kept comes before the state that lacks it.
func (w *Write) writePolicy() error {
	if err := w.writeSuccessions(); err != nil {
		return err
	}
	if err := w.writeKept(); err != nil {
		return err
	}
	if w.download != nil {
		return w.writeState()
	}
	if len(w.orders) > 0 {
		return w.appendTail()
	}
	return nil
}

func (w *Write) writeSuccessions() error {
	if len(w.successions.Successions) == 0 {
		return nil
	}
	data, err := canonical(w.successions)
	if err != nil {
		return err
	}
	for _, name := range []string{linksFile, linksCopy} {
		if err := durable.WriteFile(w.path(name), data, 0o600); err != nil {
			return err
		}
	}
	return nil
}

func (w *Write) writeKept() error {
	for _, k := range w.kept {
		data, err := canonical(k)
		if err != nil {
			return err
		}
		if err := os.MkdirAll(w.path(keptDir), 0o700); err != nil {
			return err
		}
		if err := durable.WriteFile(w.path(keptDir, k.Name()), data, 0o600); err != nil {
			return err
		}
		if err := durable.SyncDir(w.dir); err != nil {
			return err
		}
	}
	return nil
}

func (w *Write) appendTail() error {
	path := w.path(tailFile)
	_, err := os.Stat(path)
	isNew := errors.Is(err, fs.ErrNotExist)
	if !w.isTailClean && !isNew { // An earlier write has failed halfway.
		data, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		_, good := splitTail(data)
		if err := os.Truncate(path, int64(good)); err != nil {
			return err
		}
	}
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	w.isTailClean = false
	_, err = file.Write(encodeTail(w.orders))
	if err = errors.Join(err, file.Sync(), file.Close()); err != nil {
		return err
	}
	if isNew {
		if err := durable.SyncDir(w.dir); err != nil {
			return err
		}
	}
	w.isTailClean = true
	return nil
}

// writeState replaces the state, then its copy, and then the tail. The tail is replaced in one step, because the
// orders after the state may have been acknowledged already.
func (w *Write) writeState() (err error) {
	for i := range stateFiles {
		if err := w.download.storeFile(i); err != nil {
			return err
		}
	}
	if len(w.orders) == 0 {
		err = remove(w.path(tailFile))
	} else {
		err = durable.WriteFile(w.path(tailFile), encodeTail(w.orders), 0o600)
	}
	w.isTailClean = w.isTailClean || err == nil
	return err
}

// removeTaken removes the files of what is no longer kept. The state must be durable by then.
func (w *Write) removeTaken() error {
	entries, _ := os.ReadDir(w.path(keptDir)) // Files that stay are recognized when they are loaded.
	for _, e := range entries {
		if slices.Contains(w.keptNames, e.Name()) || strings.HasSuffix(e.Name(), brokenSuffix) {
			continue
		}
		if err := remove(w.path(keptDir, e.Name())); err != nil {
			return fmt.Errorf("cannot store policy revision %d: %w", w.revision, err)
		}
	}
	return nil
}

// removeAdopted removes the files of emergency orders that the control plane has adopted. If a file reappears after a
// crash, it is recognized when it is loaded.
func (w *Write) removeAdopted() error {
	for _, id := range w.adopted {
		if err := remove(w.path(emergencyDir, id)); err != nil {
			return fmt.Errorf("cannot delete the stored emergency order %s: %w", id, err)
		}
	}
	return nil
}
