package peers

import (
	"context"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"strings"
	"time"

	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/execution/delivery"
	"andon/internal/domain/execution/delivery/channel"
	"andon/internal/domain/execution/notice"
	"andon/internal/domain/execution/notice/thread"
	"andon/internal/domain/monitoring/advisory"
	"andon/internal/lib/store"
	"andon/plan"
)

// Bundles use the delivery queue of notices, with its retries and its pause after a restore, in a folder of their own.
// Each version is one message to one recipient, whose address is read from the active plan at each attempt.

func listRecipients(b *advisory.Bundle) []thread.Recipient {
	return []thread.Recipient{{Contact: b.Peer, Audience: notice.Peers, Thread: b.ID, Channels: []thread.Channel{{Kind: channel.Webhook}}}}
}

func newMessage(b *advisory.Bundle) *notice.Notice {
	n := &notice.Notice{WrittenAt: b.ChangedAt, ReleasedAt: b.ChangedAt, Order: b.Entry}
	n.ID, n.Count = fmt.Sprintf("%s.%d", b.ID, b.Entry), 1
	n.Recipients, _ = delivery.Digest(listRecipients(b))
	return n
}

func (c *Service) openOutbox() (*delivery.Outbox, error) {
	c.opening.Lock()
	defer c.opening.Unlock()
	if outbox := c.outbox.Load(); outbox != nil {
		return outbox, nil
	}
	outbox, err := delivery.Open(delivery.Config{Files: store.Sub(c.Cfg.Store, "peers/outbox"), Now: c.Cfg.Now,
		Addresses: func(int) (map[string][]string, error) { return nil, nil },
		Unsaved:   func(err error) { c.logFault("cannot save the delivery result of a bundle", err) },
		Send: func(ctx context.Context, a *delivery.Attempt) error {
			err := errors.New("the bundle was not sent because of an internal error")
			c.Guard.Do("sending a bundle", func() { err = c.postEnvelope(ctx, a.To.Thread) })
			return err
		}})
	c.outbox.Store(outbox)
	return outbox, err
}

func (c *Service) runDeliveries(ctx context.Context) {
	queued := map[string]bool{}
	core.Every(ctx, time.Second, func(ctx context.Context) {
		c.logFault("cannot queue a bundle for delivery and will retry", c.queueBundles(queued))
		if len(queued) > 0 {
			c.logFault("cannot record the delivery of a bundle and will retry", c.recordDeliveries(ctx, queued))
		}
	})
	if outbox := c.outbox.Load(); outbox != nil {
		_ = outbox.Close() // A lost result only repeats a delivery, which the peer ignores.
	}
	c.client.CloseIdleConnections()
}

// isPaused reports whether nothing may be sent. The caller holds the read lock.
func (c *Service) isPaused(s *state.State) bool { return c.Cfg.Notices.Paused || s.Notices.Paused }

func (c *Service) queueBundles(queued map[string]bool) error {
	var pending []advisory.Bundle
	var paused bool
	var stale uint64
	c.View(func(s *state.State) {
		paused = c.isPaused(s)
		stale = s.Notices.Stale
		for id := range s.Bundles.Pending {
			pending = append(pending, *s.Bundles.Get(id))
		}
	})
	if len(pending) == 0 {
		return nil
	}
	outbox, err := c.openOutbox()
	if err != nil {
		return err
	}
	outbox.Pause(paused)
	for _, b := range pending {
		message := newMessage(&b)
		if paused || queued[message.ID] {
			continue
		}
		if _, err = outbox.Save(listRecipients(&b)); err != nil {
			return err
		}
		if b.Entry < stale && !b.Revoked {
			err = outbox.Abandon(message, "the bundle was still queued when the restored backup was made, so it may since have been sent or revoked")
		} else {
			err = outbox.Add(message)
		}
		if err != nil {
			return err
		}
		queued[message.ID] = true
	}
	return nil
}

func (c *Service) recordDeliveries(ctx context.Context, queued map[string]bool) error {
	outbox := c.outbox.Load()
	finished, err := outbox.Finished()
	if err != nil {
		return err
	}
	for message, totals := range finished {
		id, _, _ := strings.Cut(message, ".")
		_, err := c.Execute(ctx, core.System, func(s *state.State, _ time.Time) ([]core.Draft, error) {
			b := s.Bundles.Get(id)
			if newMessage(b).ID != message { // A revocation has replaced this version.
				return nil, nil
			}
			result := advisory.Change{ID: id, Incident: b.Incident, Delivery: advisory.Delivered}
			if totals.Failed > 0 {
				result.Delivery = advisory.Failed
			}
			return []core.Draft{{Kind: advisory.TypeDelivered, Body: result}}, nil
		})
		if err != nil {
			return err
		}
		outbox.Forget(message)
		delete(queued, message)
	}
	return nil
}

// postEnvelope makes one attempt. It always sends the latest version, so a revoked bundle's contents no longer leave.
func (c *Service) postEnvelope(ctx context.Context, id string) error {
	c.Priority.Yield(ctx)
	var h advisory.Header
	var peer *plan.Peer
	var obstacle string
	c.View(func(s *state.State) {
		h = s.Bundles.Get(id).Header
		peer = core.Planned(s).Peer(h.Peer)
		obstacle = findObstacle(s, h.Incident, h.FromRed)
	})
	if obstacle != "" && !h.Revoked {
		return channel.Unusable("%s", obstacle)
	}
	if peer == nil || peer.URL == "" {
		return channel.Unusable("the plan no longer has a URL for this peer")
	}
	envelope, err := c.buildEnvelope(ctx, &h)
	if errors.Is(err, errErased) {
		return channel.Unusable("%v", err)
	} else if err != nil {
		return err
	}
	if _, err = channel.Post(ctx, c.client, peer.URL, jsontext.Value(envelope), nil); err != nil && channel.AsFailure(err).Gone() {
		return channel.Unusable("%v", err) // The queue would otherwise refuse all later bundles.
	}
	return err
}

// explainDelivery returns why a bundle has not arrived, as far as that is known.
func (c *Service) explainDelivery(b *advisory.Bundle) string {
	if b.Delivery != advisory.Pending && b.Delivery != advisory.Failed {
		return ""
	}
	paused := core.Read(c.Core, func(s *state.State) bool {
		return c.isPaused(s)
	})
	if paused && b.Delivery == advisory.Pending {
		return "nothing is sent while notices are paused"
	}
	if outbox, err := c.openOutbox(); err == nil {
		if status, err := outbox.Status(newMessage(b)); err == nil {
			return status[0].Best().Cause
		}
	}
	return ""
}
