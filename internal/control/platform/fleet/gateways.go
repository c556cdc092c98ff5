package fleet

import (
	"encoding/json/v2"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/state"
	"andon/internal/lib/bus"
	"andon/internal/lib/syncx"
	"andon/order"
)

// WatchLeases notifies watchers of gateways whose lease has run out.
func (c *Service) WatchLeases() {
	c.Update(func(s *state.State) {
		now := c.Cfg.Now()
		for _, p := range c.registry.Points {
			c.show(s, p, now)
		}
		c.registry.WatchForNoneLeft(now)
		for _, t := range c.trackers {
			c.complete(s, t, now)
		}
	})
}

// unrecorded drafts entries for new, changed or departed gateways, and for completed measurements.
// The caller holds mu.
func (c *Service) unrecorded(s *state.State, now time.Time) []core.Draft {
	out := c.registry.DraftChanges(s, now)
	for _, t := range c.trackers {
		for _, part := range t.done {
			out = append(out, core.Draft{Kind: entry.TypeMeasured, Body: part})
		}
	}
	slices.SortStableFunc(out, func(a, b core.Draft) int { return strings.Compare(a.Kind, b.Kind) })
	return slices.Concat(out, c.draftDepartures(s), c.registry.DraftNoneLeft(s), c.draftFailovers(s), c.draftReviewDoubts(s, now))
}

// Forget drops what the ledger now has.
func (c *Service) Forget(s *state.State) {
	c.registry.MarkRecorded(s)
	for rev, t := range c.trackers {
		t.corrections = slices.DeleteFunc(t.corrections, func(id string) bool {
			r := s.Correction(id)
			return r == nil || r.Revision != rev || r.Measured != nil
		})
		if len(t.corrections) == 0 {
			delete(c.trackers, rev)
		}
	}
}

// Repeat sends the last order again. A gateway that missed it applies it, or notices a gap
// and asks for the state; all others ignore the duplicate.
func (c *Service) Repeat() {
	c.View(func(*state.State) {
		if c.Lifetime.Err() == nil {
			c.Send(c.Last)
		}
	})
}

func (c *Service) onHeartbeat(m bus.Msg) {
	b, ok := c.registry.ReadHeartbeat(m)
	if !ok {
		return
	}
	c.audit.NoteWitness(b.Gateway, b.Witness)
	c.audit.Forks(b.Gateway, b.Witness.Key, b.Forks)
	broken := core.Read(c.Core, func(*state.State) error {
		return c.Broken
	})
	if broken != nil || !c.Cfg.Leading() { // a lease would state that the gateway enforces everything in the ledger
		return
	}
	lease := c.Heartbeat(b)
	lease.Term = c.Cfg.Term
	lease.Nodes = c.listNodes()
	c.audit.Attest(&lease)
	lease.Witnesses = c.audit.NamedWitnesses(b.Peers)
	signed, err := order.Sign(lease, c.Signer())
	if err != nil {
		c.Log.Error("cannot sign the lease that tells a gateway its policy is current", "error", err)
		return
	}
	c.Answer(m, signed)
	if lease.Nodes != nil {
		c.announcements.told.Store(b.Gateway, lease.Nodes)
	}
}

func (c *Service) onAck(m bus.Msg) {
	var a order.Ack
	if err := json.Unmarshal(m.Data, &a); err != nil {
		c.Log.Warn("ignored a gateway's acknowledgement of a policy update, because it cannot be parsed", "error", err)
		return
	}
	if c.Speaks(m, order.SubjectAck, a.Gateway) {
		c.ack(a)
	}
}

// stateCache keeps the signed state of the current revision, since many gateways ask for it after an outage.
type stateCache struct {
	mu     sync.Mutex
	at     order.Position
	by     order.PublicKey
	signed []byte

	sending syncx.LongMutex // see sendState
}

func (c *Service) onSync(m bus.Msg) {
	signed, descent, err := c.signForSync(m.Data)
	if err != nil {
		c.Log.Error("cannot answer a gateway's request for the policy, so it keeps its last policy", "error", err)
		return
	}
	c.sendState(m, func() []byte { return order.WithDescent(signed, descent, c.audit.Newest()) })
}

// AnswerSync returns the answer to an encoded order.SyncRequest that did not come over the bus.
func (c *Service) AnswerSync(request []byte) ([]byte, error) {
	signed, descent, err := c.signForSync(request)
	if err != nil {
		return nil, err
	}
	return order.WithDescent(signed, descent, nil), nil
}

// sendState builds and sends the whole policy for one gateway at a time. Orders share the connection to the bus, so a
// stop would otherwise wait behind the copies for a whole fleet.
func (c *Service) sendState(m bus.Msg, buildReply func() []byte) {
	c.syncs.sending.Lock()
	defer c.syncs.sending.Unlock()
	c.Answer(m, buildReply())
}

// signForSync returns the signed policy, and the signed statement whether it continues the gateway's.
func (c *Service) signForSync(request []byte) (signed, descent []byte, err error) {
	var q order.SyncRequest
	if err := json.Unmarshal(request, &q); err != nil {
		return nil, nil, fmt.Errorf("cannot parse the request: %w", err)
	}
	signed, at, err := c.SignedState()
	if err != nil {
		return nil, nil, fmt.Errorf("cannot sign the policy: %w", err)
	}
	descent, err = c.descent(&q, at)
	if err != nil {
		return nil, nil, fmt.Errorf("cannot sign the proof that the current policy follows from the gateway's: %w", err)
	}
	return signed, descent, nil
}

// SignedState returns the whole signed policy, and its position. It is at least as new as the call, so gateways that
// wait for each other share one result even while the policy keeps changing.
func (c *Service) SignedState() ([]byte, order.Position, error) {
	wanted := c.RevisionNow()
	c.syncs.mu.Lock()
	defer c.syncs.mu.Unlock()
	var signer order.Signer
	var completeFull func() order.State
	c.View(func(s *state.State) {
		signer = c.Signer() // gateways do not accept a state signed by a replaced key
		if c.syncs.signed == nil || c.syncs.at.Revision < wanted || c.syncs.by != signer.Public() {
			completeFull = captureFull(s)
		}
	})
	if completeFull == nil {
		return c.syncs.signed, c.syncs.at, nil
	}
	full := completeFull()
	signed, err := order.Sign(full, signer)
	if err != nil {
		return nil, order.Position{}, err
	}
	c.syncs.at = full.Position()
	c.syncs.by = signer.Public()
	c.syncs.signed = signed
	return signed, c.syncs.at, nil
}
