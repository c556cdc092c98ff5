package callers

import (
	"context"
	"encoding/json/v2"
	"errors"
	"slices"
	"sync"
	"time"

	"andon/internal/control/core"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
	"andon/internal/domain/execution/sharedjob"
	"andon/internal/lib/bus"
	"andon/internal/lib/store"
	"andon/order"
)

const (
	jobsFileName = "background-jobs.jsonl"
	minAppended  = 4 << 20        // bytes that may be appended before the file is rewritten, unless it is larger
	rewriteEvery = 24 * time.Hour // so that old jobs also leave the file
)

// jobSharer passes background jobs between gateways, and stores them. Package sharedjob has the rules.
//
// Changes are stored once a second, since gateways send again what a crash loses. A gateway that leaves gets its answer
// only when its jobs are stored.
type jobSharer struct {
	*core.Core
	registry *registry.Service
	book     *sharedjob.Book

	publishing sync.Mutex
	published  uint64 // a position in the book

	storing   sync.Mutex // guards the fields below
	stored    uint64     // a position in the book
	rewritten time.Time  // zero: the next write has to replace the file
	size      int        // of the file at that time
	appended  int        // since then
}

// openJobSharer reads the stored jobs.
func openJobSharer(c *core.Core, registry *registry.Service) *jobSharer {
	var data []byte
	var err error
	if c.Cfg.Store != nil {
		data, err = c.Cfg.Store.Read(jobsFileName)
	}
	s := &jobSharer{Core: c, registry: registry, book: sharedjob.DecodeBook(data, c.Cfg.Now())}
	if err != nil && !errors.Is(err, store.ErrNotFound) && !c.NoteUnread(err) {
		c.Log.Error("cannot read the stored background jobs, so only those that a gateway still knows can be canceled", "error", err)
		s.book.NoteDamage(c.Cfg.Now())
	}
	_, s.published = s.book.Position()
	return s
}

// SharedJobs returns the background jobs of all gateways.
func (c *Service) SharedJobs() *sharedjob.Book { return c.jobs.book }

// answerGateway records a gateway's report, and answers with the changes that it lacks.
func (c *jobSharer) answerGateway(m bus.Msg) {
	var report sharedjob.Report
	if len(m.Data) > sharedjob.MaxReport || json.Unmarshal(m.Data, &report) != nil {
		if c.Complaints.First("unreadable " + m.Subject) {
			c.Log.Warn("ignored a gateway's report of background jobs, because it is malformed or too large", "subject", m.Subject)
		}
		return
	}
	if !c.Speaks(m, order.SubjectJobs, report.Gateway) {
		return
	}
	isArriving := c.book.FindDecided(report.Gateway) == 0 && report.Revision > 0
	c.book.Apply(&report, c.Cfg.Now())
	if isArriving || report.IsLeaving {
		c.book.Tidy(c.listGateways(), c.Cfg.Now())
	}
	c.publishChanges()
	if report.IsLeaving && c.storeChanges() != nil {
		return // The gateway tries again.
	}
	updates := c.book.ReadUpdates(report.Epoch, report.After)
	updates.Nonce = report.Nonce
	data, err := updates.Sign(c.Signer())
	if err != nil {
		c.Log.Debug("cannot sign the background jobs for a gateway; it will ask again", "error", err)
		return
	}
	c.Answer(m, data)
}

// publishChanges sends the latest changes to all gateways. They ask for whatever does not reach them this way.
func (c *jobSharer) publishChanges() {
	c.publishing.Lock()
	defer c.publishing.Unlock()
	epoch, position := c.book.Position()
	if position == c.published {
		return
	}
	data, err := c.book.ReadUpdates(epoch, c.published).Sign(c.Signer())
	c.published = position
	if err == nil {
		c.publish(data)
	}
}

// publish sends a message to all gateways.
func (c *jobSharer) publish(data []byte) {
	if c.Cfg.Bus != nil && c.Cfg.Leading() {
		c.Cfg.Bus.Publish(order.SubjectJobUpdates, data)
	}
}

// run moves the jobs of silent gateways to others, and stores changes, until ctx ends.
func (c *jobSharer) run(ctx context.Context) {
	core.Every(ctx, time.Second, func(context.Context) {
		now := c.Cfg.Now()
		connected := c.listGateways()
		c.book.Tidy(connected, now)
		c.publishChanges()
		if slices.ContainsFunc(connected, func(name string) bool { return c.book.IsOverdue(name, now) }) {
			c.publish(nil)
		}
		c.NoteFault("background jobs cannot be stored, so a restart of the control plane and all gateways would lose them", c.storeChanges())
	})
	c.storeChanges()
}

// storeChanges writes what has changed.
func (c *jobSharer) storeChanges() error {
	c.storing.Lock()
	defer c.storing.Unlock()
	now := c.Cfg.Now()
	_, position := c.book.Position()
	mustRewrite := now.Sub(c.rewritten) > rewriteEvery || c.appended > max(c.size, minAppended)
	if c.Cfg.Store == nil || position == 0 || position == c.stored && !mustRewrite {
		return nil
	}
	if mustRewrite {
		c.stored = 0
	}
	data, until, err := c.book.Encode(c.stored)
	switch {
	case err != nil:
	case mustRewrite:
		err = c.Cfg.Store.Write(jobsFileName, data)
		c.rewritten = now
		c.size = len(data)
		c.appended = 0
	default:
		_, err = c.Cfg.Store.Append(jobsFileName, data)
		c.appended += len(data)
	}
	c.stored = until
	if err != nil {
		c.rewritten = time.Time{}
	}
	return err
}

// listGateways returns the sorted names of the connected gateways.
func (c *jobSharer) listGateways() (connected []string) {
	c.View(func(*state.State) {
		for _, p := range c.registry.Live() {
			connected = append(connected, p.Gateway)
		}
	})
	slices.Sort(connected)
	return connected
}
