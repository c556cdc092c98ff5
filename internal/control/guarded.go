package control

import (
	"net/http"
	"time"
)

// stuckFor is how long a writer waits for the state after a panic before a reader counts as
// lost. Readers only work in memory, for milliseconds.
const stuckFor = 5 * time.Second

// releaseReadLock makes the state writable again after a panic between mu.RLock and mu.RUnlock;
// otherwise every later command would wait forever. The guard calls it. Writers unlock by
// defer, so only a read lock can be left behind.
func (c *Control) releaseReadLock() {
	c.unsticking.Lock() // each call sees what the previous one has released
	defer c.unsticking.Unlock()
	free := make(chan struct{})
	go func() { // ends at the latest when the lost lock is released
		c.Lock()
		defer c.Unlock()
		close(free)
	}()
	for range stuckFor / (100 * time.Millisecond) { // several short timers, since one long timer would also count the time that the machine was asleep
		select {
		case <-free:
			return
		case <-time.After(100 * time.Millisecond):
		}
	}
	c.Log.Warn("released a lock on the control plane's state that an internal error had left behind")
	c.RUnlock()
}

// guarded answers a request with a problem if its handler panics.
func (c *Control) guarded(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		sent := &sentHead{ResponseWriter: w}
		defer func() {
			p := recover()
			if p == nil {
				return
			}
			if p == http.ErrAbortHandler {
				panic(p)
			}
			err := c.Guard.Caught("request to the API", p)
			if sent.done {
				panic(http.ErrAbortHandler) // a partial answer must not look complete
			}
			c.fail(w, r, err)
		}()
		next.ServeHTTP(sent, r)
	})
}

// sentHead records whether an answer has begun.
type sentHead struct {
	http.ResponseWriter
	done bool
}

func (w *sentHead) WriteHeader(status int) {
	w.done = true
	w.ResponseWriter.WriteHeader(status)
}

func (w *sentHead) Write(p []byte) (int, error) {
	w.done = true
	return w.ResponseWriter.Write(p)
}

// Unwrap is used by http.ResponseController.
func (w *sentHead) Unwrap() http.ResponseWriter { return w.ResponseWriter }
