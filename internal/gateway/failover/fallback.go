package failover

// A fallback that returns errors costs a request little, because that request then tries its own model. One that hangs
// costs it everything. So requests stop skipping their model while the fallback hangs, and move only if the model fails.

// maxMisses is how many requests in a row may wait long at the fallback.
const maxMisses = 3

// NoteFallbackMiss notes that a moved request has waited long without progress. t may be nil.
func (t *Tracker) NoteFallbackMiss() {
	if t.Cause() != "" {
		t.misses.Add(1)
	}
}

// NoteFallbackSuccess notes that the fallback has served a moved request. t may be nil.
func (t *Tracker) NoteFallbackSuccess() {
	if t != nil && t.misses.Load() != 0 {
		t.misses.Store(0)
	}
}

// IsFallbackHanging reports whether requests should try their own model first, although the failover covers them.
func (t *Tracker) IsFallbackHanging() bool { return t.misses.Load() >= maxMisses }
