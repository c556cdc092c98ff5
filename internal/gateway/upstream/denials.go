package upstream

import (
	"sync/atomic"
	"time"
)

// denialTime is how long a denial waits for another caller's to confirm it.
const denialTime = 10 * time.Minute

// Denials tells a key that a provider no longer accepts from a request that it forbids. Both get the status 403, so only
// the fate of other callers' requests shows the difference. The zero value is ready, and safe for concurrent use.
type Denials struct {
	hasServed atomic.Bool
	last      atomic.Pointer[denial] // nil: the denied model has served a request since
}

// denial is replaced, never changed.
type denial struct {
	model      string
	caller     uint64
	at         time.Time
	isCommon   bool // Several callers were denied in a row.
	isOneModel bool // Another model has served a request since.
}

// HasServed reports whether the provider has ever served a request of this process.
func (d *Denials) HasServed() bool { return d.hasServed.Load() }

// NoteServed records that the provider has served a request for a model.
func (d *Denials) NoteServed(model string) {
	if !d.hasServed.Load() {
		d.hasServed.Store(true)
	}
	switch last := d.last.Load(); {
	case last == nil:
	case last.model == model:
		d.last.CompareAndSwap(last, nil)
	case !last.isOneModel:
		next := *last
		next.isOneModel = true
		d.last.CompareAndSwap(last, &next)
	}
}

// NoteDenied records a response with the status 403, and reports whether other callers get it too.
func (d *Denials) NoteDenied(model string, caller uint64, now time.Time) (isCommon bool) {
	last := d.last.Load()
	continues := last != nil && now.Sub(last.at) < denialTime && (last.model == model || !last.isOneModel)
	isCommon = continues && (last.isCommon || last.caller != caller)
	d.last.Store(&denial{model: model, caller: caller, at: now, isCommon: isCommon})
	return isCommon
}
