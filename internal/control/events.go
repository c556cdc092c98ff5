package control

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/execution/correct"
	"andon/internal/control/state"
	"andon/internal/ops"
	"andon/ledger"
)

const (
	heartbeat = 15 * time.Second // interval of comments, so that proxies keep the stream open and a dead client is noticed
)

func (c *Control) eventRoutes() []core.Route {
	return []core.Route{
		core.HandleRaw(ops.WatchEvents.Spec, c.watchEvents),
	}
}

// watchEvents streams events: ledger entries, each with its seq as id, and without id
// acknowledgements and changes of gateways. Last-Event-ID continues after that entry;
// without it the stream begins now. Entries about incidents that the operator may not see
// are left out.
//
// With beats=true there is an event every two seconds, so that a reader notices at once when
// the data is old. viewing names an incident that the reader has open: others who have it open see
// that, until the stream ends.
func (c *Control) watchEvents(cl *core.Call) error {
	beats, err := cl.Flag("beats", "true")
	if err != nil {
		return err
	}
	viewing := cl.Query().Get("viewing")
	var size uint64
	var w *core.Watcher
	c.View(func(s *state.State) { // Entries are sent under the lock, so none is missed or sent twice.
		if viewing != "" {
			if _, err = correct.Seen(s, cl.Op, viewing); err != nil {
				return
			}
		}
		size = s.Size
		w = c.Hub.Watch()
	})
	if err != nil {
		return err
	}
	defer c.Hub.Leave(w)
	if viewing != "" {
		c.Hub.View(w, cl.Op.ID, viewing)
	}

	from := size
	if last := cl.R.Header.Get("Last-Event-ID"); last != "" {
		n, err := strconv.ParseUint(last, 10, 64)
		if err != nil || n >= size {
			p := api.NewProblem("invalid_header", fmt.Sprintf("Last-Event-ID %q is not an entry number in the audit log, which has %d entries. Reconnect without this header.", api.Short(last), size))
			p.Field = "Last-Event-ID"
			return p
		}
		from = n + 1
	}
	s := &stream{w: cl.W, rc: http.NewResponseController(cl.W)}
	// The server's ReadTimeout would end the stream, since it applies to the connection.
	if err := s.rc.SetReadDeadline(time.Time{}); err != nil && !errors.Is(err, http.ErrNotSupported) {
		return err
	}
	h := cl.W.Header()
	h.Set("Content-Type", "text/event-stream")
	h.Set("X-Accel-Buffering", "no")
	cl.W.WriteHeader(http.StatusOK)
	if cl.R.Method == http.MethodHead {
		return nil
	}
	if err := s.write(": andon\nretry: 1000\n\n"); err != nil {
		return nil
	}
	if err := c.catchUpWatcher(cl.R.Context(), cl.Op, s, from, size); err != nil {
		c.Log.Info("an event stream ended early", "operator", cl.Op.ID, "error", err)
		return nil
	}
	c.follow(cl.R.Context(), cl.Op, s, w, beats)
	return nil // an error can no longer be sent, since the answer has begun
}

func (c *Control) catchUpWatcher(ctx context.Context, op *state.Operator, s *stream, from, to uint64) error {
	if from >= to {
		return nil
	}
	return c.Cfg.Log.Read(ctx, from, to, func(e ledger.Entry) error {
		if c.Lifetime.Err() != nil {
			return errors.New("the control plane is shutting down")
		}
		m := core.Read(c.Core, func(s *state.State) core.Message {
			return core.EntryMessage(s, e)
		})
		if err := m.Encode(); err != nil {
			return err
		}
		if !c.casework.Tells(op, &m) {
			return nil
		}
		return s.event(m)
	})
}

func (c *Control) follow(ctx context.Context, op *state.Operator, s *stream, w *core.Watcher, beats bool) {
	every, text := heartbeat, ":\n\n"
	if beats {
		every, text = 2*time.Second, "event: beat\ndata: {}\n\n"
	}
	beat := time.NewTicker(every)
	defer beat.Stop()
	for {
		var err error
		select {
		case <-ctx.Done():
			return
		case <-c.Lifetime.Done():
			return
		case <-w.Dropped:
			return // the client reconnects with Last-Event-ID
		case m := <-w.Messages:
			if c.operators.Gone(op) { // revoked, perhaps by this entry
				return
			}
			if c.casework.Tells(op, &m) {
				err = s.event(m)
			}
		case <-beat.C:
			if c.operators.Gone(op) { // expired or revoked
				return
			}
			err = s.write(text)
		}
		if err != nil {
			return
		}
	}
}

// stream writes server-sent events.
type stream struct {
	w  http.ResponseWriter
	rc *http.ResponseController
}

// event writes one message. Its data is JSON without line breaks.
func (s *stream) event(m core.Message) error {
	id := ""
	if m.Entry {
		id = "id: " + strconv.FormatUint(m.ID, 10) + "\n"
	}
	return s.write(id + "event: " + m.Name + "\ndata: " + string(m.Encoded) + "\n\n")
}

func (s *stream) write(text string) error {
	if err := s.rc.SetWriteDeadline(time.Now().Add(core.WriteTimeout)); err != nil && !errors.Is(err, http.ErrNotSupported) {
		return err
	}
	if _, err := s.w.Write([]byte(text)); err != nil {
		return err
	}
	return s.rc.Flush()
}
