package reconcile

import (
	"slices"
	"sync"
	"time"

	"andon/internal/control/entry"
	"andon/internal/control/state"
	"andon/internal/domain/execution/actuator"
	"andon/ledger"
)

// The files of erasures and revocations belong on another disk than the ledger, such as a network share. That disk can
// hang while the ledger works, so no lock of the control plane is held while they are written.

// outsideWait is how long a command waits for those files. The write then continues without it.
const outsideWait = 2 * time.Second

const hungWriteFault = "A write to the files of erased data and revoked access does not finish, so restoring a backup could bring back " +
	"what you have just erased or revoked. Stops are not affected. Check the disk that contains control.erasures"

// hungWrites counts the writes that have exceeded outsideWait, and still run.
type hungWrites struct {
	mu    sync.Mutex
	count int
}

// PrepareOutsideWrites returns a function that stores the erasures, revocations and notes about actuators among
// entries that were just applied, or nil if there are none. Call that function while no lock is held.
func (c *Service) PrepareOutsideWrites(s *state.State, entries []ledger.Entry) func() {
	c.notePolicyChange()
	var revoked []revocation
	for _, e := range entries {
		r, ok := c.revocationOf(s, e)
		if ok && c.revocations.set.Load() != nil {
			revoked = append(revoked, r)
		}
	}
	isNoted := func(e ledger.Entry) bool { return entry.Erases(e.Type) || e.Type == actuator.TypeCommanded }
	if len(revoked) == 0 && !slices.ContainsFunc(entries, isNoted) {
		return nil
	}
	return func() {
		c.writeOutside(func() {
			c.noteErasures(entries)
			if len(revoked) > 0 {
				c.keepRevocations(revoked...)
				c.shareRevocations(revoked...)
			}
		})
	}
}

// writeOutside runs write, and waits at most outsideWait for it. The status shows a write that takes longer. A shutdown
// does not wait for it either, and the next start repeats it from the ledger.
func (c *Service) writeOutside(write func()) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		c.Guard.Do("the files of erasures and revocations", write)
	}()
	select {
	case <-done:
	case <-time.After(outsideWait):
		c.countHungWrites(1)
		go func() {
			<-done
			c.countHungWrites(-1)
		}()
	}
}

func (c *Service) countHungWrites(change int) {
	c.hungWrites.mu.Lock()
	defer c.hungWrites.mu.Unlock()
	c.hungWrites.count += change
	text := ""
	if c.hungWrites.count > 0 {
		text = hungWriteFault
	}
	c.SetFault(hungWriteFault, text)
}
