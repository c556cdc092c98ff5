// Package ratings matches ratings with their requests, keeps them beside the other marks of responses, and reports the
// rises that package quality finds.
//
// Guarantees:
//   - A rating counts only if its sender may rate the request.
//   - The signal log is the queue, and the position in it is saved with the table. A crash repeats work, and loses only
//     the ratings whose gateways are gone by then.
//   - It restricts nobody, and holds the state's lock only to read a few facts.
package ratings

import (
	"bytes"
	"context"
	"encoding/gob"
	"sync"
	"sync/atomic"
	"time"

	"andon/internal/control/core"
	"andon/internal/control/monitoring/signallog"
	"andon/internal/control/platform/registry"
	"andon/internal/control/platform/traffic"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/quality"
	"andon/internal/lib/store"
	"andon/internal/ops"
	"andon/order"
)

const (
	tableFile = signallog.Folder + "/quality-1"
	keptFor   = 7 * 24 * time.Hour // unless the plan has a rule for requests

	judgeEvery = 5 * time.Second
	tidyEvery  = time.Minute

	// Totals can be read again from the signal log, so only new ratings are saved soon. A large table waits longer.
	saveTotalsEvery  = 10 * time.Minute
	saveRatingsEvery = 10 * time.Second
	savedPerSecond   = 10_000
)

// Service is this package's part of a control plane.
type Service struct {
	*core.Core
	registry *registry.Service
	signals  *signallog.Service
	traffic  *traffic.Service

	mu     sync.Mutex // It guards stored, and is never held together with the state's lock. Only the job changes stored.
	stored stored

	problems atomic.Pointer[[]quality.Problem] // a copy, so that cases wait for no lock
}

// stored is the content of tableFile.
type stored struct {
	Table    quality.Table
	Position uint64 // in the signal log
	Waiting  []sent // whose requests were not found yet

	Signals   int             // how many of the ledger's signals have been read
	Reports   map[string]bool // the IDs of the recent public reports that have been counted
	Outcomes  [2]tally        // of the ratings of this hour, and of the one before
	HourBegan time.Time
}

// tally counts what has become of ratings.
type tally struct{ Matched, Dropped int64 }

// New returns the service.
func New(c *core.Core, registry *registry.Service, signals *signallog.Service, traffic *traffic.Service) *Service {
	return &Service{Core: c, registry: registry, signals: signals, traffic: traffic}
}

// Module returns the package's routes and job.
func (c *Service) Module() core.Module {
	return core.Module{
		Routes: []core.Route{core.HandleBody(ops.SendRatings, c.acceptRatings), core.Handle(ops.GetQuality, c.getQuality)},
		Jobs:   []core.Job{{Name: "ratings", Run: c.run}},
	}
}

// job is the state of the goroutine that changes the table.
type job struct {
	*Service
	isLoaded bool

	judgedAt, tidiedAt, savedAt, retriedAt time.Time
	size                                   int
	savedPosition                          uint64
	hasNews                                bool // It has something that the signal log cannot give again.
	erasures                               int  // how many have been applied
}

func (c *Service) run(ctx context.Context) {
	j := &job{Service: c}
	core.Every(ctx, time.Second, func(ctx context.Context) {
		if err := j.work(ctx); ctx.Err() == nil {
			c.NoteFault("ratings and marks cannot be counted or stored; retrying", err)
		}
	})
	if j.hasNews {
		_ = j.save() // After a failure, the next start reads the signal log again.
	}
}

func (j *job) work(ctx context.Context) error {
	if j.signals.Last() == 0 { // The log is empty, or has not been read yet.
		return nil
	}
	if err := j.load(); err != nil {
		return err
	}
	if err := j.readSignals(ctx); err != nil {
		return err
	}
	now := j.Cfg.Now()
	if now.Sub(j.judgedAt).Abs() >= judgeEvery {
		j.judgedAt = now
		if err := j.readReports(ctx); err != nil {
			return err
		}
		if err := j.judge(ctx); err != nil {
			return err
		}
	}
	if err := j.retryWaiting(ctx); err != nil {
		return err
	}
	j.tidy(now)
	age := now.Sub(j.savedAt).Abs()
	isDue := j.hasNews && age >= saveRatingsEvery+time.Duration(j.size/savedPerSecond)*time.Second
	if isDue || age >= saveTotalsEvery && j.stored.Position != j.savedPosition {
		return j.save()
	}
	return nil
}

// load reads the table once. A missing or damaged one is learned again from the signal log.
func (j *job) load() error {
	if j.isLoaded {
		return nil
	}
	var loaded stored
	if j.Cfg.Store != nil {
		data, err := j.Cfg.Store.Read(tableFile)
		if store.IsUnavailable(err) {
			return err
		}
		if gob.NewDecoder(bytes.NewReader(data)).Decode(&loaded) != nil {
			loaded = stored{}
		}
	}
	j.change(func(s *stored) { *s = loaded })
	j.isLoaded = true
	j.savedAt = j.Cfg.Now()
	j.publishProblems()
	return nil
}

func (j *job) save() error {
	var data bytes.Buffer
	err := gob.NewEncoder(&data).Encode(&j.stored)
	if err == nil && j.Cfg.Store != nil {
		err = j.Cfg.Store.Write(tableFile, data.Bytes())
	}
	if err == nil {
		j.savedAt = j.Cfg.Now()
		j.savedPosition = j.stored.Position
		j.hasNews = false
	}
	return err
}

func (c *Service) change(edit func(*stored)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	edit(&c.stored)
}

// tidy applies erasures at once, and the retention period from time to time.
func (j *job) tidy(now time.Time) {
	erasures := core.Read(j.Core, func(s *state.State) []order.ErasedUser { return s.Disclosures.Erasures() })
	if len(erasures) != j.erasures {
		j.erasures = len(erasures)
		j.change(func(s *stored) { s.erase(order.IndexErasedUsers(erasures)) })
		j.hasNews = true
		j.savedAt = time.Time{}
	}
	if now.Sub(j.tidiedAt).Abs() < tidyEvery {
		return
	}
	j.tidiedAt = now
	oldest := j.signals.FindOldestKept(keptFor)
	j.change(func(s *stored) {
		j.size = s.Table.Tidy(oldest, now)
		if now.Sub(s.HourBegan).Abs() >= time.Hour {
			s.Outcomes = [2]tally{1: s.Outcomes[0]}
			s.HourBegan = now
		}
	})
}
