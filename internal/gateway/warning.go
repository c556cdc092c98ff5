package gateway

import (
	"net/http"
	"sync/atomic"
	"time"
)

// warningTime is how long operators see the warning that a request has caused.
const warningTime = 15 * time.Minute

// A recentWarning says what a recent request has shown to be wrong with another program's setup. The zero value
// has no warning.
type recentWarning struct{ last atomic.Pointer[datedText] }

type datedText struct {
	text string
	at   time.Time
}

// current returns the warning, or "" if no request has caused it recently.
func (w *recentWarning) current(now time.Time) string {
	if last := w.last.Load(); last != nil && now.Sub(last.at) <= warningTime {
		return last.text
	}
	return ""
}

// warn logs a warning about r and shows it in the gateway's status. Only the first request of each minute
// builds the text and writes to shared memory.
func (g *Gateway) warn(w *recentWarning, r *http.Request, describe func() string) {
	now, last := time.Now(), w.last.Load()
	if last != nil && now.Sub(last.at) < time.Minute {
		return
	}
	if next := (&datedText{describe(), now}); w.last.CompareAndSwap(last, next) {
		g.log.Warn(next.text, "proxy", peer(r).String())
		g.agent.Announce()
	}
}
