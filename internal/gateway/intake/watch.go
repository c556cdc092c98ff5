package intake

import (
	"io"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"andon/internal/gateway/budget"
)

const (
	checkEvery  = time.Second // well below budget.MaxWait, so that a waiting request gets the freed bytes
	minProgress = 8 << 10     // bytes between two checks, below which a client has stalled
)

// watchedBody is a body whose reading is interrupted if its client is slow while others wait for memory.
type watchedBody struct {
	body       io.Reader
	writer     http.ResponseWriter
	claim      *budget.Claim
	progress   atomic.Int64 // bytes since the last check
	hasYielded atomic.Bool

	mu    sync.Mutex
	timer *time.Timer // nil: the watch has ended
}

// fillWatched is fillBuffer for the request's body. It returns ErrOverloaded if the client has to yield.
func (in *Reader) fillWatched(buf []byte) ([]byte, error) {
	w := &watchedBody{body: in.Request.Body, writer: in.Writer, claim: in.Claim}
	w.startWatch()
	buf, err := fillBuffer(buf, w)
	w.stopWatch()
	if w.hasYielded.Load() {
		in.Claim.CountRefusal()
		return nil, ErrOverloaded
	}
	return buf, err
}

// Read reads from the body and counts the progress.
func (w *watchedBody) Read(p []byte) (int, error) {
	if w.hasYielded.Load() {
		return 0, ErrOverloaded
	}
	n, err := w.body.Read(p)
	w.progress.Add(int64(n))
	return n, err
}

// startWatch schedules the first check.
func (w *watchedBody) startWatch() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.timer = time.AfterFunc(checkEvery, w.checkProgress)
}

// stopWatch ends the checks. Afterwards, none of them uses the writer or the claim.
func (w *watchedBody) stopWatch() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.timer.Stop()
	w.timer = nil
}

// checkProgress interrupts the read if the client has to yield. It does so again at each check, because the server
// may have extended the deadline just then.
func (w *watchedBody) checkProgress() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.timer == nil {
		return
	}
	hasStalled := w.progress.Swap(0) < minProgress
	if w.hasYielded.Load() || w.claim.ShouldYield(hasStalled) {
		w.hasYielded.Store(true)
		http.NewResponseController(w.writer).SetReadDeadline(time.Unix(1, 0))
	}
	w.timer.Reset(checkEvery)
}
