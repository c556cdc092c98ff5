package gateway

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/puzpuzpuz/xsync/v4"

	"andon/internal/domain/counts"
	"andon/internal/gateway/limit"
	"andon/internal/lib/bus"
	"andon/internal/lib/durable"
	"andon/order"
)

// usageKeeper shares the counts of rate corrections with other gateways, and stores them on disk.
//
// Messages from other gateways are not signed. Their counts are added to this gateway's own
// and never subtracted from them. So a forged message can tighten a limit, or undo what
// another gateway's message had tightened, but every gateway stays within the limit by its own
// exact count. Package limit describes what that guarantees, and what a network partition
// costs.
//
// Counts in windows of a minute and longer are written once a second while they change, and
// when the gateway stops. The previous file is kept. So a crash loses at most a second, and
// the other gateways know that second: they send it to a gateway that has restarted. If
// neither file can be read, the gateway logs an error and starts at zero, with what the other
// gateways report. It refuses no calls for that.
//
// The names of the other gateways are stored, too. After a restart, calls under a limit wait
// until these have sent their counts.
//
// The control plane keeps the counts of gateways that are gone: see countSaver.
//
// Only the control plane's clock, which leases carry, tells how long the gateway was down.
// Until a lease arrives, none of the restored counts expire.
type usageKeeper struct {
	g       *Gateway
	node    *limit.Node              // nil without a bus
	inbox   chan func()              // calls of node, which only the goroutine of share may make
	updates *xsync.MPMCQueue[[]byte] // of sessions, for the other gateways
	updated chan struct{}            // there are updates
	peers   atomic.Int64
	path    string
	kept    int64         // wall time at which the restored counts were stored; 0: none, or see passed
	every   time.Duration // shortest time between two writes
	failed  bool          // the last write failed

	sessions sessionStore
	catchUp  sessionCatchUp
	saver    countSaver

	known  atomic.Pointer[string] // the content that peersFile should have; nil: not known yet
	stored string                 // the content that it has
}

const (
	usageFile   = "usage.bin"
	usageBefore = "usage.prev.bin"
	peersFile   = "usage.peers" // a name on each line
	usageInbox  = 1 << 12
	keepEvery   = time.Second
)

// open restores the counts that this gateway stored before it restarted.
func (u *usageKeeper) open(g *Gateway) {
	u.g, u.path, u.every = g, g.cfg.Data, keepEvery
	u.sessions.restore(g)
	u.saver.open(u, u.restoreCounts())
}

// restoreCounts reads the newest intact file of counts. It reports whether the gateway has all that its previous
// process has stored.
func (u *usageKeeper) restoreCounts() bool {
	complete := u.g.agent.Whole() // Without a file, a gateway that has kept its disk has counted nothing.
	for _, name := range []string{usageFile, usageBefore} {
		path := filepath.Join(u.path, name)
		data, err := os.ReadFile(path)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err == nil {
			if u.kept, err = u.g.limits.Restore(data, u.g.clock.Mono()); err == nil {
				return true
			}
		}
		complete = false
		u.g.log.Error("cannot read the stored rate limit counters; other gateways still have their copies", "file", name, "error", err)
		if errors.Is(err, limit.ErrBroken) {
			os.Rename(path, path+".broken")
		}
	}
	u.g.limits.Passed(u.g.clock.Mono(), 2*counts.MaxWindow) // Counts from before the start need a past to lie in.
	return complete
}

// store writes the counts to disk. No request waits for it.
func (u *usageKeeper) store() {
	if !u.g.limits.Changed() {
		return
	}
	start := time.Now()
	now, mono := u.g.clock.Span()
	data := u.g.limits.Keep(nil, u.g.limits.Now(mono), now.Late)
	path := filepath.Join(u.path, usageFile)
	f, err := durable.Create(path, 0o600)
	if err == nil {
		defer f.Discard()
		if _, err = f.Write(data); err == nil {
			if err = os.Rename(path, filepath.Join(u.path, usageBefore)); errors.Is(err, fs.ErrNotExist) {
				err = nil
			}
		}
		if err == nil {
			err = f.Commit()
		}
	}
	if err != nil && !u.failed {
		u.g.log.Error("cannot store the rate limit counters on disk", "error", err)
	}
	u.failed = err != nil
	u.every = max(keepEvery, 20*time.Since(start)) // uses at most a twentieth of a core and of the disk
}

// readPeers returns the gateways that took part before the restart.
func (u *usageKeeper) readPeers() []string {
	data, err := os.ReadFile(filepath.Join(u.path, peersFile))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		u.g.log.Error("cannot read which gateways share rate limits, so this gateway uses only its own counters until they report", "error", err)
	}
	if u.stored = string(data); u.stored != "" {
		return strings.Split(u.stored, "\n")
	}
	return nil
}

// storePeers stores the names of the other gateways, if they have changed.
func (u *usageKeeper) storePeers() {
	if known := u.known.Load(); known != nil && *known != u.stored {
		if err := durable.WriteFile(filepath.Join(u.path, peersFile), []byte(*known), 0o600); err != nil {
			u.g.log.Debug("cannot store the list of gateways that share rate limits", "error", err) // tried again in a second
			return
		}
		u.stored = *known
	}
}

// run stores the counts regularly, and ends the calls of sessions that have run for too
// long.
func (u *usageKeeper) run(ctx context.Context) {
	t := time.NewTicker(watchEvery)
	defer t.Stop()
	next, swept := time.Now().Add(keepEvery), time.Now()
	for {
		select {
		case <-ctx.Done():
			u.store()
			u.storePeers()
			u.sessions.write(u.g)
			u.saver.finish()
			return
		case <-t.C:
		}
		u.g.deadlines.watch(u.g)
		now := time.Now()
		if now.After(next) {
			u.store()
			u.storePeers()
			next = now.Add(u.every)
		}
		if now.After(u.sessions.next) {
			u.sessions.write(u.g)
		}
		if now.Sub(swept) > time.Minute {
			swept = now
			u.g.autonomy.Sweep(u.g.clock.Mono())
		}
	}
}

// listen subscribes to the counts of the other gateways.
func (u *usageKeeper) listen(b Bus) error {
	u.inbox, u.updates, u.updated = make(chan func(), usageInbox), xsync.NewMPMCQueue[[]byte](usageInbox), make(chan struct{}, 1)
	u.node = limit.NewNode(u.g.limits, limit.Process{Name: u.g.cfg.Name, Boot: u.g.boot}, u.g.clock.Mono(), u.readPeers()...)
	u.saver.adoptStoredCopy()
	u.catchUp.waiting = make(chan string, maxCatchUpWaiting)
	b.OnReconnect(func() { u.enqueue(u.node.Reconnected) })
	senders := senders{own: map[string]bool{}}
	for _, subject := range []string{order.SubjectUsage, order.SubjectQuota, order.Named(order.SubjectQuotaTo, u.g.cfg.Name)} {
		receive := func(m bus.Msg) {
			speaker := order.Speaker(m.Subject, subject)
			if subject == order.SubjectUsage {
				if w, err := order.OpenUsage(m.Data); err == nil && senders.accept(speaker, w.Gateway) {
					u.enqueue(func() { u.node.TakeWord(heard(&w), u.g.clock.Mono()) })
				}
			} else if q, err := limit.DecodeMessage(m.Data); err == nil && senders.accept(speaker, q.From.Name) {
				u.enqueue(func() { u.takeMessage(q) })
			}
		}
		for _, on := range []string{subject, order.Named(subject, "*")} {
			if _, err := b.Subscribe(on, receive); err != nil {
				return err
			}
		}
	}
	return nil
}

func (u *usageKeeper) enqueue(f func()) {
	select {
	case u.inbox <- f:
	default: // lost messages are requested again
	}
}

// senders remembers the gateways that have sent messages with their own credential.
type senders struct {
	mu  sync.Mutex
	own map[string]bool
}

// accept reports whether a message in a gateway's name counts. speaker is the name that the bus has
// verified; "" for the shared token.
func (s *senders) accept(speaker, gateway string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if speaker == gateway && len(s.own) < mostOwn {
		s.own[speaker] = true
	}
	return speaker == gateway || speaker == "" && !s.own[gateway]
}

// mostOwn limits how many names are stored, since gateways that share a token can use any
// name.
const mostOwn = 1 << 14

// share exchanges counts with the other gateways. It sends changes every 10 ms while a call
// waits for this gateway's part of a limit, and otherwise every 100 ms.
func (u *usageKeeper) share(ctx context.Context, b Bus) {
	var answering sync.WaitGroup
	defer answering.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	answering.Go(func() { u.sendSnapshots(ctx, b) })
	answering.Go(func() { u.g.guard.Keep(ctx.Done(), "saved counts", func() { u.saver.run(ctx) }) })
	t := time.NewTimer(0)
	defer t.Stop()
	var named time.Time // when u.known was last set
	for {
		hungry := false
		select {
		case <-ctx.Done():
			u.deliver(b, u.node.Finish(u.g.clock.Mono()))
			return
		case take := <-u.inbox:
			take()
		case <-u.updated:
			for update, ok := u.updates.TryDequeue(); ok; update, ok = u.updates.TryDequeue() {
				u.node.Spread(update)
			}
		case <-u.node.Waiting():
			hungry = true
		case <-t.C:
		}
		u.expireDowntime(u.g.clock.Mono())
		u.deliver(b, u.node.Tick(u.g.clock.Mono(), hungry))
		u.saver.noteRoster(u.node.Roster())
		if n := int64(u.node.Peers()); u.peers.Swap(n) != n || time.Since(named) >= keepEvery {
			named = time.Now()
			u.requestSnapshots(b)
			u.known.Store(new(strings.Join(u.node.Known(), "\n")))
		}
		if u.node.Busy() {
			t.Reset(firstLook)
		} else {
			t.Reset(limit.Pace)
		}
	}
}

// expireDowntime expires the counts that left their windows while the gateway was down. It does so
// when the control plane's clock has told how long that was.
func (u *usageKeeper) expireDowntime(mono int64) {
	if u.kept == 0 {
		return
	}
	if at, ok := u.g.clock.Control(mono); ok {
		u.g.limits.Passed(mono, time.Duration(at-mono-u.kept))
		u.kept = 0
		u.saver.dated.Store(true)
	}
}

// deliver sends the node's messages, and applies the updates of sessions that it has received.
func (u *usageKeeper) deliver(b Bus, out limit.Output) {
	for _, w := range out.Words {
		u.publish(b, w)
	}
	for _, m := range out.Messages {
		publishMessage(b, m)
	}
	for _, update := range out.Notes {
		u.g.autonomy.ApplyUpdate(update, &u.g.sessions.recent, u.g.clock.Mono())
	}
}

func publishMessage(b Bus, m limit.Message) {
	subject := order.SubjectQuota
	if m.To.Name != "" {
		subject = order.Named(order.SubjectQuotaTo, m.To.Name)
	}
	if data, err := m.Encode(); err == nil {
		b.Publish(subject, data) // reports are repeated until they are answered
	}
}

func (u *usageKeeper) publish(b Bus, w limit.Word) {
	m := order.Usage{Gateway: w.Gateway, Boot: w.Boot, To: w.To, Ask: w.Ask, All: w.All, Round: w.Round, Prev: w.Prev, Part: w.Part, Parts: w.Parts,
		Buckets: make([]order.UsageBucket, len(w.Counts))}
	for i, c := range w.Counts {
		m.Buckets[i] = order.UsageBucket{Hash: c.Hash, N: c.N, Window: int64(c.Window), Values: c.Values, Seen: c.Seen}
	}
	b.Publish(order.SubjectUsage, m.Append(nil)) // lost messages are requested again
}

func heard(m *order.Usage) limit.Word {
	w := limit.Word{Gateway: m.Gateway, Boot: m.Boot, To: m.To, Ask: m.Ask, All: m.All, Round: m.Round, Prev: m.Prev, Part: m.Part, Parts: m.Parts,
		Counts: make([]limit.Count, len(m.Buckets))}
	for i, b := range m.Buckets {
		w.Counts[i] = limit.Count{Hash: b.Hash, N: b.N, Window: time.Duration(b.Window), Values: b.Values, Seen: b.Seen}
	}
	return w
}
