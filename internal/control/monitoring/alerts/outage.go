package alerts

import (
	"context"
	"crypto/rand"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/go-json-experiment/json"

	"andon/internal/control/core"
	"andon/internal/domain/controlconfig"
	"andon/internal/domain/execution/delivery/channel"
	"andon/internal/domain/monitoring/alertevent"
	"andon/internal/lib/blob"
	"andon/internal/lib/store"
	"andon/internal/lib/timex"
)

// Outage is a reason why a process cannot take stops. The zero value means that it can.
type Outage struct {
	Key   string `json:"key"`   // identifies the problem until it is over
	Began string `json:"-"`     // the text of the alert
	Ended string `json:"ended"` // the text for its end
}

// OutageWatch alerts the team while a process cannot take stops, and when it can again. It needs neither the database
// nor a running control plane.
type OutageWatch struct {
	Endpoints []controlconfig.AlertEndpoint
	Find      func(context.Context) Outage // returns the current outage
	Patience  time.Duration                // how long an outage must last before it is reported
	Notes     store.Store                  // on the local disk, for open alerts, so that the next process can end them
	Log       *slog.Logger

	mu       sync.Mutex
	settled  bool // current is known: there is no outage, or it has lasted for Patience
	current  Outage
	reported int    // counts the outages
	last     Outage // the latest of them, which may be over
}

// Run watches until ctx ends.
func (w *OutageWatch) Run(ctx context.Context) {
	var senders sync.WaitGroup
	defer senders.Wait()
	watched := false
	for _, e := range w.Endpoints {
		if len(e.Events) > 0 && !slices.Contains(e.Events, alertevent.Alarm) {
			continue
		}
		h, err := NewHook(&e)
		if err != nil {
			continue // The control plane refuses to start with such an endpoint, and says why.
		}
		watched = true
		senders.Go(func() { w.keepInformed(ctx, e.Label(), h) })
	}
	var since time.Time // when the outage began
	for watched && timex.Sleep(ctx, min(time.Second, w.Patience/4)) == nil {
		outage := w.Find(ctx)
		switch {
		case ctx.Err() != nil:
		case outage.Key == "":
			since = time.Time{}
			w.settle(outage)
		case since.IsZero():
			since = time.Now()
		case time.Since(since) >= w.Patience:
			w.settle(outage)
		}
	}
}

// settle records whether there is an outage. One keeps its first cause until it is over, so that it pages only once.
func (w *OutageWatch) settle(outage Outage) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.settled = true
	if outage.Key == "" {
		w.current = Outage{}
	} else if w.current.Key == "" {
		w.current = outage
		w.last = outage
		w.reported++
	}
}

// keepInformed sends an endpoint the beginning and the end of outages. If the endpoint is down too, it later gets those
// of the latest one.
func (w *OutageWatch) keepInformed(ctx context.Context, endpoint string, h *hook) {
	defer h.HTTP.CloseIdleConnections()
	note := "open-alert-" + blob.Digest([]byte(endpoint))[:16] + ".json"
	var open Outage
	if data, err := w.Notes.Read(note); err == nil {
		_ = json.Unmarshal(data, &open) // Without a readable note, no alert is open.
	}
	for sent := 0; timex.Sleep(ctx, min(alertPace, w.Patience/4)) == nil; {
		w.mu.Lock()
		settled, current, reported, last := w.settled, w.current, w.reported, w.last
		w.mu.Unlock()
		switch {
		case !settled:
		case open.Key != "" && open.Key != current.Key:
			if w.deliver(ctx, endpoint, h, alertData{Key: open.Key, Over: true, Says: open.Ended}) {
				open = Outage{}
				_ = w.Notes.Remove(note) // A note that stays only repeats the end.
			}
		case sent < reported:
			_ = w.Notes.Write(note, core.Body(last)) // The alert matters more than the note.
			if w.deliver(ctx, endpoint, h, alertData{Key: last.Key, Says: last.Began}) {
				open, sent = last, reported
			}
		}
	}
}

// deliver repeats a message until the endpoint has accepted it or is gone. It returns false if ctx ends first.
func (w *OutageWatch) deliver(ctx context.Context, endpoint string, h *hook, data alertData) bool {
	data.By = core.System
	m := Message{Type: "alert." + alertevent.Alarm, Timestamp: time.Now().UTC().Round(0), Data: data}
	if data.Over {
		m.Type += ".over"
	}
	id := "msg_" + rand.Text()
	for wait := alertPace; ; wait = min(2*wait, maxStorageRetry) {
		_, err := h.Send(ctx, id, time.Now(), &m)
		failure, refused := errors.AsType[*channel.Failure](err)
		if err == nil || refused && failure.Gone() {
			return true
		}
		if ctx.Err() == nil {
			w.Log.Warn("cannot deliver an alert about an outage of the control plane and will retry", "endpoint", endpoint, "error", err)
		}
		if timex.Sleep(ctx, wait) != nil {
			return false
		}
	}
}
