// Package savedcounts keeps the counts of rate limits, and the withdrawals of models, for gateways that start later.
// Package counts has the rules. This one answers the gateways, and keeps the book in the control plane's store.
//
// Changes are stored once a second. A gateway's last request is answered only when it is stored. After a restart or
// a failover, the running gateways send all their counts again.
//
// It also keeps the list of package reviewed.
package savedcounts

import (
	"cmp"
	"context"
	"encoding/json/v2"
	"errors"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
	"andon/internal/domain/counts"
	"andon/internal/domain/execution/reviewed"
	"andon/internal/lib/bus"
	"andon/internal/lib/store"
)

const (
	fileName    = "limit-counts.jsonl"
	storeEvery  = time.Second
	tidyEvery   = time.Minute
	minAppended = 4 << 20 // bytes that may be appended before the file is rewritten, unless it is larger
)

// Service is this package's part of a control plane.
type Service struct {
	*core.Core
	registry *registry.Service

	storing  sync.Mutex // held while the file is written; taken before mu
	size     int        // of the file when it was last rewritten; 0: there is no file
	appended int        // since then
	failed   bool       // the last write failed, so the file has to be rewritten

	mu   sync.Mutex // no lock of Core is taken while it is held
	book *counts.Book

	losses   atomic.Pointer[[]counts.Loss] // a copy of the book's
	sessions reviewedSessions
}

// New returns the service, with the stored counts read.
func New(c *core.Core, registry *registry.Service) *Service {
	s := &Service{Core: c, registry: registry}
	s.loadReviewed()
	var data []byte
	var err error
	if c.Cfg.Store != nil {
		data, err = c.Cfg.Store.Read(fileName)
	}
	s.book = counts.DecodeBook(data, c.Cfg.Now())
	s.size = len(data)
	if err != nil && !errors.Is(err, store.ErrNotFound) && !c.NoteUnread(err) {
		c.Log.Error("cannot read the saved counts of rate limits, so those of gateways that have left are lost", "error", err)
		s.book.NoteDamage(c.Cfg.Now())
		s.failed = true
	}
	return s
}

// Module returns the package's message handlers and jobs.
func (c *Service) Module() core.Module {
	return core.Module{
		Bus:  map[string]func(bus.Msg){counts.Subject: c.answerGateway, reviewed.Subject: c.answerReviewed},
		Jobs: []core.Job{{Name: "saved counts of rate limits", Run: c.run}, {Name: "list of reviewed sessions", Run: c.keepReviewedStored}},
	}
}

func (c *Service) answerGateway(m bus.Msg) {
	request, err := counts.DecodeRequest(m.Data)
	if err != nil {
		if c.Complaints.First("saved counts " + err.Error()) {
			c.Log.Warn("ignored a gateway's counts of rate limits", "error", err)
		}
		return
	}
	if !c.Speaks(m, counts.Subject, request.Gateway) {
		return
	}
	var retries map[string]uint64
	if request.Load || request.LoadModels {
		c.View(func(s *state.State) { retries = maps.Clone(s.Failovers.Retries) })
	}
	c.mu.Lock()
	reply := c.book.Apply(request, c.EarliestNow(), retries)
	c.mu.Unlock()
	if request.Final && !c.storeChanges(false) {
		return // The gateway tries again, and keeps its counts on its disk.
	}
	data, err := json.Marshal(reply)
	if err != nil {
		c.Log.Error("cannot encode the saved counts of rate limits", "error", err)
		return
	}
	c.Answer(m, data)
}

func (c *Service) run(ctx context.Context) {
	var tidied time.Time
	core.Every(ctx, storeEvery, func(context.Context) {
		if now := c.EarliestNow(); now.Sub(tidied) >= tidyEvery {
			tidied = now
			c.tidy(now)
		}
		c.storeChanges(c.observeGateways())
	})
	c.storeChanges(false)
}

// observeGateways tells the book which gateways run, and reports whether there is a limit whose counts are saved.
func (c *Service) observeGateways() (limited bool) {
	var running []counts.Process
	c.View(func(s *state.State) {
		for _, r := range s.Unended {
			limited = limited || r.Kind == correction.Rate && time.Duration(r.Params.Window) >= counts.MinWindow || counts.CapsSessions(&r.Correction)
		}
		for _, p := range c.registry.Live() {
			if !p.Seen.IsZero() {
				running = append(running, counts.Process{Name: p.Gateway, Boot: p.Boot(), Seen: p.Seen})
			}
		}
	})
	now := c.EarliestNow()
	ahead := c.Cfg.Now().Round(0).Sub(now).Round(time.Second) // after the clock has jumped
	for i := range running {
		running[i].Seen = running[i].Seen.Round(0).Add(-ahead)
	}
	c.mu.Lock()
	c.book.Observe(running, now)
	losses := c.book.ListLosses()
	c.mu.Unlock()
	c.losses.Store(&losses)
	return limited
}

// ListLostCounts returns why limits lack counts, latest first. It takes no lock, so that a verdict never waits for one.
func (c *Service) ListLostCounts() []counts.Loss {
	if losses := c.losses.Load(); losses != nil {
		return *losses
	}
	return nil
}

// SumUse returns what all gateways have counted under some rules, by rule and bucket. They report within a second.
func (c *Service) SumUse(rules map[string]bool) map[string]map[[16]byte]counts.Use {
	now := c.EarliestNow()
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.book.SumUse(rules, now)
}

// tidy deletes the counts that no limit needs any more.
func (c *Service) tidy(now time.Time) {
	c.mu.Lock()
	ended := c.book.ListRules()
	c.mu.Unlock()
	capsSessions := false
	isCounting := map[string]bool{}
	c.View(func(s *state.State) {
		for _, r := range s.Unended {
			capsSessions = capsSessions || counts.CapsSessions(&r.Correction)
			isCounting[cmp.Or(r.Counter, r.ID)] = true
		}
		for name := range ended {
			id := correction.TrimMonth(name)
			ended[name] = !isCounting[id] && s.Correction(id) != nil // An unknown name can belong to an emergency order, or to a restoration.
		}
	})
	c.mu.Lock()
	defer c.mu.Unlock()
	c.book.Tidy(now, ended)
	c.book.TidySessions(now, capsSessions)
}

// storeChanges writes what has changed, and reports whether that has succeeded. It creates the file only if there
// is something to keep, or if create is set.
func (c *Service) storeChanges(create bool) bool {
	c.storing.Lock()
	defer c.storing.Unlock()
	c.mu.Lock()
	if c.size == 0 && !create && !c.failed && c.book.IsEmpty() {
		c.mu.Unlock()
		return true
	}
	whole := c.size == 0 || c.failed || c.appended > max(c.size, minAppended) || c.book.NeedsRewrite()
	changes := c.book.TakeChanges(whole)
	c.mu.Unlock()

	data := changes.Encode()
	var err error
	switch {
	case c.Cfg.Store == nil:
	case whole:
		err = c.Cfg.Store.Write(fileName, data)
		c.size, c.appended = len(data), 0
	case len(data) > 0:
		_, err = c.Cfg.Store.Append(fileName, data)
		c.appended += len(data)
	}
	if err != nil && !c.failed && c.Cfg.Leading() {
		c.Log.Error("cannot store the counts of rate limits, so a restart of the control plane would lose those of gateways that have left", "error", err)
	}
	c.failed = err != nil
	return err == nil
}
