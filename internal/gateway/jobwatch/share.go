package jobwatch

import (
	"context"
	"crypto/rand"
	"errors"
	"log/slog"
	"sync"
	"time"

	"andon/internal/domain/execution/sharedjob"
	"andon/internal/gateway/follow"
	"andon/internal/gateway/job"
	"andon/internal/lib/bus"
	"andon/internal/lib/timex"
	"andon/order"
)

const (
	reportTimeout = 3 * time.Second
	retryPause    = 250 * time.Millisecond
	leaveTimeout  = 6 * time.Second // how long a pod tries to save its last changes; longer than a failover
)

// Sharer exchanges jobs with the control plane. Package sharedjob has the rules. Set its fields, and then call Listen.
type Sharer struct {
	Name        string // of the gateway
	Observes    bool
	IsEphemeral bool
	Gateway     Gateway
	Jobs        *job.Store
	Bus         follow.Bus
	Trust       func() order.Trust
	Log         *slog.Logger
	FreeBill    func(*job.Bill) // returns the reservations of a bill that another gateway takes over

	leaving      context.Context // It ends when Leave is called.
	startLeaving context.CancelFunc
	turn         chan struct{} // Run fills it, so that Leave reports last.

	mu        sync.Mutex
	isInvited bool   // The control plane is known to share jobs. That of a release does not.
	epoch     string // with position: the last updates that were adopted
	position  uint64
	isLoaded  bool // All jobs of the epoch have arrived.
}

// Listen receives the updates that the control plane sends to all gateways.
func (s *Sharer) Listen() error {
	s.leaving, s.startLeaving = context.WithCancel(context.Background())
	s.turn = make(chan struct{}, 1)
	_, err := s.Bus.Subscribe(order.SubjectJobUpdates, s.receiveUpdates)
	return err
}

// receiveUpdates adopts updates that continue the last ones. Any other message only causes a report.
func (s *Sharer) receiveUpdates(m bus.Msg) {
	updates, err := sharedjob.OpenUpdates(m.Data, s.Trust())
	s.mu.Lock()
	defer s.mu.Unlock()
	s.isInvited = true
	if err != nil || updates.Epoch != s.epoch || updates.After > s.position {
		s.Jobs.RequestReport()
		return
	}
	s.adoptLocked(updates)
}

// adoptLocked passes updates to the store, unless later ones have overtaken them.
func (s *Sharer) adoptLocked(updates *sharedjob.Updates) {
	if updates.Epoch != s.epoch {
		s.epoch = updates.Epoch
		s.position = 0
		s.isLoaded = false
	}
	if updates.Until > s.position {
		s.position = updates.Until
		for _, j := range updates.Jobs {
			if s.leaving.Err() != nil {
				j.Bill = nil // The next keeper takes it.
			}
			s.Jobs.Adopt(j, s.Name, s.epoch)
		}
	}
	if updates.HasMore {
		s.Jobs.RequestReport()
	} else if !s.isLoaded {
		s.isLoaded = true
		s.Jobs.ResendMissing(s.epoch)
	}
}

// readProgress returns isInvited and isLoaded.
func (s *Sharer) readProgress() (isInvited, isLoaded bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.isInvited, s.isLoaded
}

// Run reports each change at once, until ctx ends or Leave is called. If its first report gets no answer, it waits for
// a message from the control plane.
func (s *Sharer) Run(ctx context.Context) {
	s.turn <- struct{}{}
	defer func() { <-s.turn }()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(s.leaving, cancel)()
	tidying := time.NewTicker(time.Hour)
	defer tidying.Stop()
	for mayReport := true; s.leaving.Err() == nil; mayReport, _ = s.readProgress() {
		if mayReport {
			s.reportOrPause(ctx)
		}
		select {
		case <-ctx.Done():
			return
		case <-tidying.C:
			s.Jobs.DropOldCopies()
		case <-s.Jobs.ReportDue():
		case <-time.After(sharedjob.ReportInterval):
		}
	}
}

// reportOrPause sends one report. After a failure, it pauses and asks for the next one.
func (s *Sharer) reportOrPause(ctx context.Context) {
	if err := s.sendReport(ctx, false); err != nil {
		s.Log.Debug("cannot exchange background jobs with the control plane", "error", err)
		timex.Sleep(ctx, time.Second)
		s.Jobs.RequestReport()
	}
}

// sendReport exchanges one page of changes in each direction.
func (s *Sharer) sendReport(ctx context.Context, isLeaving bool) error {
	report := sharedjob.Report{
		Gateway: s.Name, Nonce: rand.Text(),
		Accounts: map[string]string{}, Observes: s.Observes, IsLeaving: isLeaving,
	}
	for name, endpoint := range s.Gateway.Catalog().Endpoints {
		report.Accounts[name] = IdentifyAccount(endpoint)
	}
	s.mu.Lock()
	report.Epoch = s.epoch
	report.After = s.position
	s.mu.Unlock()
	page := s.Jobs.ListUnsaved(s.Name) // It is read after the position, so it covers all jobs up to there.
	report.Jobs = page.Jobs
	report.Revision = page.Revision
	report.IsDeciding = page.IsDeciding
	updates, err := s.requestUpdates(ctx, &report)
	if err != nil {
		return err
	}
	for _, bill := range s.Jobs.MarkSaved(page) {
		s.FreeBill(bill)
	}
	if page.HasMore {
		s.Jobs.RequestReport()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.isInvited = true
	s.adoptLocked(updates)
	return nil
}

// requestUpdates sends a report, and returns the verified reply.
func (s *Sharer) requestUpdates(ctx context.Context, report *sharedjob.Report) (*sharedjob.Updates, error) {
	data, err := follow.Encode(report)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, reportTimeout)
	defer cancel()
	data, err = s.Bus.Request(ctx, order.SubjectJobs, data)
	if err != nil {
		return nil, err
	}
	updates, err := sharedjob.OpenUpdates(data, s.Trust())
	if err == nil && updates.Nonce != report.Nonce {
		return nil, errors.New("the reply belongs to another report")
	}
	return updates, err
}

// Leave hands the jobs of a gateway that has stopped serving to the others. Call it before the last counts of limits
// are saved. s may be nil.
func (s *Sharer) Leave() {
	if s == nil || s.leaving.Err() != nil {
		return
	}
	s.startLeaving()
	s.turn <- struct{}{}
	defer func() { <-s.turn }()
	if isInvited, _ := s.readProgress(); !isInvited {
		return
	}
	if s.IsEphemeral {
		s.Jobs.OfferBills()
	}
	mustRetry := s.IsEphemeral && s.Jobs.HasUnsaved()
	timeout := retryPause
	if s.Jobs.HasUnsaved() || s.Jobs.Count() > 0 {
		timeout = time.Second
	}
	if mustRetry {
		timeout = leaveTimeout
	}
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	err := s.sendLastReports(ctx)
	for err != nil && mustRetry && timex.Sleep(ctx, retryPause) == nil {
		err = s.sendLastReports(ctx)
	}
	if err != nil && mustRetry {
		s.Log.Warn("cannot hand the latest background jobs to the control plane, so corrections may not cancel them", "error", err)
	}
}

// sendLastReports reports until the control plane has stored everything.
func (s *Sharer) sendLastReports(ctx context.Context) error {
	for {
		err := s.sendReport(ctx, true)
		_, isLoaded := s.readProgress()
		if err != nil || isLoaded && !s.Jobs.HasUnsaved() {
			return err
		}
	}
}
