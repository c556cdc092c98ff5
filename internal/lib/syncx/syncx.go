// Package syncx has a lock for work that waits.
package syncx

import "sync"

// LongMutex is a mutex that may be held while its holder waits for a timer, the network or a command of the control
// plane. Use a sync.Mutex for everything else. The zero value is unlocked.
//
// It is built on a channel, because package synctest does not let time pass while a goroutine waits for a sync.Mutex.
// A holder that waits for a timeout would then never return.
type LongMutex struct {
	setUp sync.Once
	slot  chan struct{} // It is full while the mutex is locked.
}

func (m *LongMutex) findSlot() chan struct{} {
	m.setUp.Do(func() { m.slot = make(chan struct{}, 1) })
	return m.slot
}

// Lock waits until the mutex is free, and locks it.
func (m *LongMutex) Lock() { m.findSlot() <- struct{}{} }

// TryLock locks the mutex if it is free, and reports whether it has.
func (m *LongMutex) TryLock() bool {
	select {
	case m.findSlot() <- struct{}{}:
		return true
	default:
		return false
	}
}

// Unlock unlocks the mutex. It panics if the mutex is not locked.
func (m *LongMutex) Unlock() {
	select {
	case <-m.findSlot():
	default:
		panic("syncx: unlock of an unlocked mutex")
	}
}
