package client

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"time"

	"andon/internal/lib/timex"
)

// Event is one server-sent event of /api/v1/events.
type Event struct {
	ID, Name string
	Data     []byte
}

// maxEvent limits the size of an event; a longer one is an error.
const maxEvent = 4 << 20

// Events calls fn for each event after the one with the id last. If the connection is lost, it
// calls lost and continues after the last event. It returns nil when ctx ends, and an error if
// the control plane refuses the request.
func (c *Client) Events(ctx context.Context, last string, fn func(Event) error, lost func(error)) error {
	const least, most = 200 * time.Millisecond, 5 * time.Second
	for pause := least; ; pause = min(2*pause, most) {
		err := c.follow(ctx, last, func(e Event) error {
			last, pause = e.ID, least
			return fn(e)
		})
		if ctx.Err() != nil {
			return nil
		}
		if p, ok := errors.AsType[*Problem](err); ok && p.Status/100 == 4 {
			return err
		}
		lost(err)
		if timex.Sleep(ctx, pause) != nil {
			return nil
		}
	}
}

func (c *Client) follow(ctx context.Context, last string, fn func(Event) error) error {
	h := http.Header{"Accept": {"text/event-stream"}}
	if last != "" {
		h.Set("Last-Event-ID", last)
	}
	resp, err := c.Send(ctx, http.MethodGet, "/events", h, nil)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if err = readEvents(resp.Body, fn); err == nil {
		err = io.ErrUnexpectedEOF
	}
	return err
}

// readEvents calls fn for each event until the stream ends.
func readEvents(r io.Reader, fn func(Event) error) error {
	in := bufio.NewScanner(r)
	in.Buffer(nil, maxEvent)
	var e Event
	for in.Scan() {
		line := in.Bytes()
		if len(line) == 0 {
			if e.Data != nil {
				if err := fn(e); err != nil {
					return err
				}
			}
			e = Event{ID: e.ID}
			continue
		}
		name, value, _ := bytes.Cut(line, []byte(":"))
		value = bytes.TrimPrefix(value, []byte(" "))
		switch string(name) {
		case "id":
			e.ID = string(value)
		case "event":
			e.Name = string(value)
		case "data":
			if e.Data != nil {
				e.Data = append(e.Data, '\n')
			}
			e.Data = append(e.Data, value...)
			if e.Data == nil {
				e.Data = []byte{}
			}
		}
	}
	return in.Err()
}
