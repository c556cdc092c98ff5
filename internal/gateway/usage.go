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
// Only the control plane's clock, which leases carry, tells how long the gateway was down.
// Until a lease arrives, none of the restored counts expire.
type usageKeeper struct {
	g      *Gateway
	fleet  *limit.Fleet // nil without a bus
	inbox  chan order.Usage
	peers  atomic.Int64
	path   string
	kept   int64         // wall time at which the restored counts were stored; 0: none, or see passed
	every  time.Duration // shortest time between two writes
	failed bool          // the last write failed

	sessions sessionStore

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
	for _, name := range []string{usageFile, usageBefore} {
		path := filepath.Join(u.path, name)
		data, err := os.ReadFile(path)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err == nil {
			if u.kept, err = u.g.limits.Restore(data, u.g.clock.Mono()); err == nil {
				return
			}
		}
		u.g.log.Error("cannot read the stored rate limit counters; other gateways still have their copies", "file", name, "error", err)
		if errors.Is(err, limit.ErrBroken) {
			os.Rename(path, path+".broken")
		}
	}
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

// expectPeers makes the fleet wait for the gateways that took part before the restart.
func (u *usageKeeper) expectPeers() {
	data, err := os.ReadFile(filepath.Join(u.path, peersFile))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		u.g.log.Error("cannot read which gateways share rate limits, so this gateway uses only its own counters until they report", "error", err)
	}
	if u.stored = string(data); u.stored != "" {
		u.fleet.Expect(strings.Split(u.stored, "\n")...)
	}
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
	u.inbox = make(chan order.Usage, usageInbox)
	u.fleet = limit.NewFleet(u.g.limits, u.g.cfg.Name, u.g.boot, u.g.clock.Mono())
	u.expectPeers()
	var mu sync.Mutex
	own := map[string]bool{} // gateways that have sent messages under their own name
	for _, on := range []string{order.SubjectUsage, order.Named(order.SubjectUsage, "*")} {
		_, err := b.Subscribe(on, func(m bus.Msg) {
			w, err := order.OpenUsage(m.Data)
			if err != nil {
				return
			}
			speaker := order.Speaker(m.Subject, order.SubjectUsage)
			mu.Lock()
			if speaker == w.Gateway && len(own) < mostOwn {
				own[speaker] = true
			}
			believed := speaker == w.Gateway || speaker == "" && !own[w.Gateway]
			mu.Unlock()
			if !believed {
				return
			}
			select {
			case u.inbox <- w:
			default: // lost messages are requested again
			}
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// mostOwn limits how many names are stored, since gateways that share a token can use any
// name.
const mostOwn = 1 << 14

// share exchanges counts with the other gateways. It sends changes every 10 ms while a call
// waits for this gateway's part of a limit, every 100 ms while anything is counted, and
// otherwise every second.
func (u *usageKeeper) share(ctx context.Context, b Bus) {
	u.publish(b, u.fleet.Hello())
	t := time.NewTimer(0)
	defer t.Stop()
	var named time.Time // when u.known was last set
	for {
		hungry := false
		var words []limit.Word
		select {
		case <-ctx.Done():
			return
		case m := <-u.inbox:
			words = u.fleet.Take(heard(&m), u.g.clock.Mono())
		case <-u.fleet.Waiting():
			hungry = true
		case <-t.C:
		}
		u.expireDowntime(u.g.clock.Mono())
		words = append(words, u.fleet.Tick(u.g.clock.Mono(), hungry)...)
		for i := range words {
			u.publish(b, words[i])
		}
		if n := int64(u.fleet.Peers()); u.peers.Swap(n) != n || time.Since(named) >= keepEvery {
			named = time.Now()
			u.known.Store(new(strings.Join(u.fleet.Known(), "\n")))
		}
		if u.fleet.Busy() {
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
