package counters

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/puzpuzpuz/xsync/v4"

	"andon/internal/domain/limit"
	"andon/internal/lib/bus"
	"andon/order"
)

const (
	inboxSize    = 1 << 12
	busyInterval = 5 * time.Millisecond // between two ticks of a node that has work to do
)

// sharer connects the gateway's limit.Node to the bus. Only the goroutine of run may use the node, so the others send
// it functions.
type sharer struct {
	cfg      *Config
	saver    *saver
	peerFile *peerFile

	node       *limit.Node
	inbox      chan func()
	updates    *xsync.MPMCQueue[[]byte] // of sessions, for the other gateways
	hasUpdates chan struct{}
	peerCount  atomic.Int64
	restoredAt int64 // the wall time at which the restored counts were stored; 0 if there are none, or after expireDowntime
	recalledAt int64 // the same for the restored counts of other gateways
	senders    senders
	catchUp    catchUp
}

// join creates the node, which expects the gateways from before the restart.
func (s *sharer) join(earlierPeers []string) {
	self := limit.Process{Name: s.cfg.Name, Boot: s.cfg.Boot}
	s.node = limit.NewNode(s.cfg.Limits, self, s.cfg.Clock.Mono(), earlierPeers...)
	s.inbox = make(chan func(), inboxSize)
	s.updates = xsync.NewMPMCQueue[[]byte](inboxSize)
	s.hasUpdates = make(chan struct{}, 1)
	s.senders.verified = map[string]bool{}
	s.catchUp.waiting = make(chan string, maxWaitingForSnapshot)
}

func (s *sharer) subscribe() error {
	s.cfg.Bus.OnReconnect(func() { s.enqueue(s.node.Reconnected) })
	if err := s.subscribeTo(order.SubjectUsage, s.receiveUsage); err != nil {
		return err
	}
	if err := s.subscribeTo(order.SubjectQuota, s.receiveMessage); err != nil {
		return err
	}
	return s.subscribeTo(order.Named(order.SubjectQuotaTo, s.cfg.Name), s.receiveMessage)
}

// subscribeTo receives a subject from all gateways. speaker is the name that the bus has verified, or "" for a gateway
// with the shared token.
func (s *sharer) subscribeTo(subject string, receive func(speaker string, data []byte)) error {
	for _, pattern := range []string{subject, order.Named(subject, "*")} {
		_, err := s.cfg.Bus.Subscribe(pattern, func(m bus.Msg) {
			receive(order.Speaker(m.Subject, subject), m.Data)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func (s *sharer) receiveUsage(speaker string, data []byte) {
	usage, err := order.OpenUsage(data)
	if err == nil && s.senders.accept(speaker, usage.Gateway) {
		s.enqueue(func() { s.node.TakeWord(convertToWord(&usage), s.cfg.Clock.Mono()) })
	}
}

func (s *sharer) receiveMessage(speaker string, data []byte) {
	m, err := limit.DecodeMessage(data)
	if err == nil && s.senders.accept(speaker, m.From.Name) {
		s.enqueue(func() { s.takeMessage(m) })
	}
}

// takeMessage handles the messages about snapshots, and passes all others to the node.
func (s *sharer) takeMessage(m limit.Message) {
	switch m.Kind {
	case limit.KindCatchUp:
		s.catchUp.addWaiting(m.From.Name)
	case limit.KindSnapshot:
		s.cfg.Sessions.ApplySnapshot(m.Sessions, s.cfg.Recent, s.cfg.Clock.Mono())
	default:
		s.node.Take(m, s.cfg.Clock.Mono())
	}
}

// enqueue drops f if the inbox is full, because the node asks for lost messages again.
func (s *sharer) enqueue(f func()) {
	select {
	case s.inbox <- f:
	default:
	}
}

// callNode runs f on the goroutine that owns the node, and waits for it.
func (s *sharer) callNode(ctx context.Context, f func(*limit.Node)) error {
	done := make(chan struct{})
	call := func() {
		defer close(done)
		f(s.node)
	}
	select {
	case s.inbox <- call:
	case <-ctx.Done():
		return ctx.Err()
	}
	select {
	case <-done:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// run drives the node until ctx ends. The node sends changes every 10 ms while a request waits for this gateway's part
// of a limit, and otherwise every 100 ms.
func (s *sharer) run(ctx context.Context) {
	clock := s.cfg.Clock
	timer := time.NewTimer(0)
	defer timer.Stop()
	var peersNotedAt time.Time
	for {
		isRequestWaiting := false
		select {
		case <-ctx.Done():
			s.deliver(s.node.Finish(clock.Mono()))
			return
		case f := <-s.inbox:
			f()
		case <-s.hasUpdates:
			s.spreadUpdates()
		case <-s.node.Waiting():
			isRequestWaiting = true
		case <-timer.C:
		}
		s.expireDowntime(clock.Mono())
		s.deliver(s.node.Tick(clock.Mono(), isRequestWaiting))
		s.saver.noteRoster(s.node.Roster())
		peers := int64(s.node.Peers())
		if s.peerCount.Swap(peers) != peers || time.Since(peersNotedAt) >= storeInterval {
			peersNotedAt = time.Now()
			s.requestSnapshots()
			s.peerFile.set(s.node.Known())
		}
		if s.node.Busy() {
			timer.Reset(busyInterval)
		} else {
			timer.Reset(limit.Pace)
		}
	}
}

func (s *sharer) spreadUpdates() {
	for {
		update, ok := s.updates.TryDequeue()
		if !ok {
			return
		}
		s.node.Spread(update)
	}
}

// expireDowntime expires the counts that left their windows while the gateway was down, as soon as the control plane's
// clock tells how long that was.
func (s *sharer) expireDowntime(mono int64) {
	now, ok := s.cfg.Clock.Control(mono)
	if !ok {
		return
	}
	if s.recalledAt != 0 {
		s.cfg.Limits.AgeRecalled(time.Duration(now - mono - s.recalledAt))
		s.recalledAt = 0
	}
	if s.restoredAt != 0 {
		s.cfg.Limits.Passed(mono, time.Duration(now-mono-s.restoredAt))
		s.restoredAt = 0
		s.saver.knowsAge.Store(true)
	}
}

// deliver sends the node's messages, and applies the updates of sessions that it has received. It ignores the errors of
// the bus, because lost messages are repeated or requested again.
func (s *sharer) deliver(out limit.Output) {
	for i := range out.Words {
		s.cfg.Bus.Publish(order.SubjectUsage, convertToUsage(&out.Words[i]).Append(nil))
	}
	for _, m := range out.Messages {
		s.publishMessage(m)
	}
	for _, update := range out.Notes {
		s.cfg.Sessions.ApplyUpdate(update, s.cfg.Recent, s.cfg.Clock.Mono())
	}
}

func (s *sharer) publishMessage(m limit.Message) {
	subject := order.SubjectQuota
	if m.To.Name != "" {
		subject = order.Named(order.SubjectQuotaTo, m.To.Name)
	}
	if data, err := m.Encode(); err == nil {
		s.cfg.Bus.Publish(subject, data)
	}
}

// maxVerifiedSenders limits how many names are stored, because gateways that share a token can use any name.
const maxVerifiedSenders = 1 << 14

// senders remembers the gateways that have sent messages with their own credential, so that nobody with the shared
// token can speak for them.
type senders struct {
	mu       sync.Mutex
	verified map[string]bool
}

// accept reports whether a message in a gateway's name counts.
func (s *senders) accept(speaker, gateway string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if speaker != gateway {
		return speaker == "" && !s.verified[gateway]
	}
	if len(s.verified) < maxVerifiedSenders {
		s.verified[speaker] = true
	}
	return true
}
