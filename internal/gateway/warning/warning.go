// Package warning keeps what recent requests have shown to be wrong with the setup of another program, such as a proxy
// or a provider, so that a gateway can report it in its status.
//
// Any number of requests can note the same problem. They take no lock, and only the first one of each minute builds the
// text and writes to shared memory.
package warning

import (
	"sync/atomic"
	"time"
)

const (
	shownFor     = 15 * time.Minute
	renewalPause = time.Minute
)

// Recent is one warning. The zero value has none.
type Recent struct {
	last atomic.Pointer[datedText]
}

type datedText struct {
	text string
	at   time.Time
}

// Renew replaces the warning by the result of describe, unless it is less than a minute old. It returns the new text,
// or "" if it has changed nothing.
func (w *Recent) Renew(now time.Time, describe func() string) string {
	last := w.last.Load()
	if last != nil && now.Sub(last.at) < renewalPause {
		return ""
	}
	next := &datedText{text: describe(), at: now}
	if !w.last.CompareAndSwap(last, next) {
		return ""
	}
	return next.text
}

// Clear removes the warning.
func (w *Recent) Clear() {
	if w.last.Load() != nil {
		w.last.Store(nil)
	}
}

// Current returns the warning, or "" if no request has caused it recently.
func (w *Recent) Current(now time.Time) string {
	if last := w.last.Load(); last != nil && now.Sub(last.at) <= shownFor {
		return last.text
	}
	return ""
}
