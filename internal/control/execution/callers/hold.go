package callers

import (
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/go-json-experiment/json"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/state"
	"andon/internal/lib/bus"
	"andon/internal/wire/toolcall"
	"andon/order"
)

// holdGone is how long a held request is shown after the last message about it.
const holdGone = 6 * time.Second

// maxHolds is how many held requests the control plane stores.
const maxHolds = 10_000

// heldCall is a request that waits at a gateway for an operator's decision.
type heldCall struct {
	order.Hold
	Heard  time.Time // when its gateway last reported it
	Closed bool      // it was decided, or has ended; kept for a while, since an older report may still arrive
}

// holds are the requests that wait for a person. They are only kept in memory: gateways
// repeat them while they wait, and their content is not stored.
type holds struct {
	mu  sync.Mutex
	all map[string]*heldCall
}

func (c *Service) onHold(m bus.Msg) {
	var h order.Hold
	if err := json.Unmarshal(m.Data, &h); err != nil || h.ID == "" || len(h.ID) > 200 || len(h.Excerpt) > 4096 || len(h.Tool) > 4096 || len(h.Arguments) > toolcall.MaxBytes {
		c.Log.Warn("cannot read a gateway's report of a held request", "error", err)
		return
	}
	if !c.Speaks(m, order.SubjectHold, h.Gateway) {
		return
	}
	if count := c.storeHold(h); count > 0 {
		c.alertHold(&h, count)
	}
}

// alertHold records the alert about a new hold, unless its caller and correction had one recently.
func (c *Service) alertHold(h *order.Hold, count int) {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %q %q", h.Correction, h.Org, h.Key))
	body := entry.HoldAlertBody{ID: h.ID, Correction: h.Correction, Group: fmt.Sprintf("%x", sum[:12]), Count: count}
	ctx, cancel := context.WithTimeout(c.Lifetime, 30*time.Second)
	defer cancel()
	_, err := c.Execute(ctx, core.System, func(s *state.State, now time.Time) ([]core.Draft, error) {
		if !s.IsHoldAlertDue(body.Group, now) || s.Correction(h.Correction) == nil {
			return nil, nil
		}
		return []core.Draft{{Kind: entry.TypeHoldAlert, Body: body}}, nil
	})
	if err != nil {
		c.Log.Warn("cannot record the alert about a held request", "hold", h.ID, "error", err)
	}
}

// storeHold stores a gateway's report. For a new hold, it returns how many requests its correction is holding.
func (c *Service) storeHold(h order.Hold) (count int) {
	c.holds.mu.Lock()
	defer c.holds.mu.Unlock()
	if c.holds.all == nil {
		c.holds.all = map[string]*heldCall{}
	}
	if known := c.holds.all[h.ID]; known != nil && known.Gateway != h.Gateway {
		return 0
	} else if known != nil {
		known.Heard, known.Closed = c.Cfg.Now(), known.Closed || h.Over()
		known.ClientGone = h.ClientGone
		return 0
	}
	c.holds.sweepLocked(c.Cfg.Now())
	if len(c.holds.all) < maxHolds && !h.Over() {
		c.holds.all[h.ID] = &heldCall{Hold: h, Heard: c.Cfg.Now()}
		c.Log.Info("a content filter is holding a request until an operator allows or rejects it", "hold", h.ID, "correction", h.Correction, "until", h.Until)
		for _, other := range c.holds.all {
			if !other.Closed && other.Correction == h.Correction {
				count++
			}
		}
	}
	return count
}

func (h *holds) sweepLocked(now time.Time) {
	maps.DeleteFunc(h.all, func(_ string, one *heldCall) bool { return now.Sub(one.Heard) > holdGone })
}

func (c *Service) getHolds(cl *core.Call) error {
	list := api.HoldList{Holds: []order.Hold{}}
	c.holds.mu.Lock()
	c.holds.sweepLocked(c.Cfg.Now())
	for _, h := range c.holds.all {
		if !h.Closed {
			list.Holds = append(list.Holds, h.Hold)
		}
	}
	c.holds.mu.Unlock()
	c.View(func(s *state.State) {
		for i := range list.Holds {
			if h := &list.Holds[i]; s.HiddenFrom(cl.Op, h.Correction) { // The excerpt has the filter's pattern.
				h.Excerpt, h.MatchFrom, h.MatchTo, h.Tool, h.Arguments = state.HiddenText, 0, 0, "", ""
			}
		}
	})
	slices.SortFunc(list.Holds, func(a, b order.Hold) int {
		if d := a.Since.Compare(b.Since); d != 0 {
			return d
		}
		return strings.Compare(a.ID, b.ID)
	})
	return cl.Reply(http.StatusOK, list)
}

func (c *Service) postRelease(cl *core.Call, b api.Lift) error { return c.decideHold(cl, b, true) }
func (c *Service) postReject(cl *core.Call, b api.Lift) error  { return c.decideHold(cl, b, false) }

// decideHold records a person's decision about a held request, and then sends it to the
// gateway.
func (c *Service) decideHold(cl *core.Call, b api.Lift, let bool) error {
	if err := api.ReasonGiven(b.Reason); err != nil {
		return err
	}
	id := cl.R.PathValue("id")
	c.holds.mu.Lock()
	c.holds.sweepLocked(c.Cfg.Now())
	h := c.holds.all[id]
	waits := h != nil && !h.Closed
	if waits {
		h.Closed = true // the first decision counts
	}
	c.holds.mu.Unlock()
	if !waits {
		return api.NewProblem("not_found", "No request with this ID is waiting to be allowed or rejected. It may have been decided already, timed out or been ended by a correction, or the filter was lifted or the caller disconnected.")
	}
	_, err := c.Execute(cl.R.Context(), cl.Op.ID, func(*state.State, time.Time) ([]core.Draft, error) {
		return []core.Draft{{Kind: entry.TypeHold, Body: entry.HoldBody{ID: id, Gateway: h.Gateway, RequestID: h.RequestID, Correction: h.Correction, Direction: h.Direction,
			Let: let, Reason: b.Reason}}}, nil
	})
	if err == nil {
		var signed []byte
		signed, err = order.Sign(order.Release{Hold: id, Gateway: h.Gateway, Let: let, By: cl.Op.ID, At: c.Cfg.Now().UTC()}, c.Signer())
		if err == nil {
			err = c.Cfg.Bus.Publish(order.SubjectRelease, signed)
		}
	}
	if err != nil {
		c.holds.mu.Lock()
		h.Closed, c.holds.all[id] = false, h // it still waits
		c.holds.mu.Unlock()
		return err
	}
	cl.W.WriteHeader(http.StatusNoContent)
	return nil
}
