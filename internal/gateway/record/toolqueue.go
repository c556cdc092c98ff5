package record

import (
	"context"
	"time"

	"andon/internal/gateway/calledtools"
	"andon/internal/gateway/conduct"
)

// maxUnchecked is how many calls can wait for their tool calls to be checked.
const maxUnchecked = 1024

// uncheckedCall is a call with the copy of its tool calls.
type uncheckedCall struct {
	call    Call
	capture *calledtools.Capture

	skipsRecord bool // only the callback of CheckTools gets the call
}

// AddWithTools records a call once a worker has checked its tool calls, and releases the capture. It never waits for
// that worker: if too many calls do, it records the tools as unchecked.
func (r *Recorder) AddWithTools(c *Call, capture *calledtools.Capture) {
	r.queueCheck(&uncheckedCall{call: *c, capture: capture})
}

// CheckWithoutRecord is AddWithTools for tool calls that are not recorded now. The callback of CheckTools gets a call
// that has only its step and its tools.
func (r *Recorder) CheckWithoutRecord(step *conduct.Step, capture *calledtools.Capture) {
	r.queueCheck(&uncheckedCall{call: Call{Step: step}, capture: capture, skipsRecord: true})
}

func (r *Recorder) queueCheck(waiting *uncheckedCall) {
	r.checksBegun.Add(1)
	select {
	case r.unchecked <- waiting:
	default:
		r.addListed(waiting, waiting.capture.ListNames())
	}
}

func (r *Recorder) addListed(u *uncheckedCall, tools calledtools.List) {
	u.capture.Release()
	u.call.Tools = tools
	if !u.skipsRecord {
		r.Add(&u.call)
	}
	r.checksEnded.Add(1)
}

// awaitChecks lets a question see the calls that have just ended, although their tool calls are checked first. It does
// not wait for a worker that is far behind.
func (r *Recorder) awaitChecks() {
	const maxBehind = maxUnchecked / 8
	begun := r.checksBegun.Load()
	if begun-r.checksEnded.Load() > maxBehind {
		return
	}
	deadline := time.Now().Add(time.Second)
	for r.checksEnded.Load() < begun && time.Now().Before(deadline) {
		time.Sleep(time.Millisecond)
	}
}

// CheckTools checks the tool calls of recorded calls until ctx ends. onChecked gets each call with its result.
func (r *Recorder) CheckTools(ctx context.Context, onChecked func(*Call)) {
	if r == nil {
		return
	}
	for ctx.Err() == nil {
		r.checkNext(ctx, onChecked)
	}
}

func (r *Recorder) checkNext(ctx context.Context, onChecked func(*Call)) {
	r.checking.Lock()
	defer r.checking.Unlock()
	select {
	case <-ctx.Done():
	case u := <-r.unchecked:
		tools := calledtools.List{Incomplete: true}
		defer func() { // Even after a panic, the call is recorded.
			r.addListed(u, tools)
			onChecked(&u.call)
		}()
		tools = u.capture.Check()
		origin := calledtools.Origin{Org: u.call.Request.Org, Session: u.call.Session, IsHook: u.call.Hook != ""}
		tools.IsRepeat = r.repeats.Note(origin, &tools)
	}
}

// addUnchecked records the calls that still wait when the gateway stops.
func (r *Recorder) addUnchecked() {
	r.checking.Lock()
	defer r.checking.Unlock()
	for len(r.unchecked) > 0 {
		u := <-r.unchecked
		r.addListed(u, u.capture.ListNames())
	}
}
