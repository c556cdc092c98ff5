package requeststore

import (
	"context"
	"errors"
	"sync"
	"time"

	"andon/internal/control/state"
	"andon/internal/domain/record"
	"andon/internal/domain/record/warehouse"
	"andon/internal/lib/timex"
)

const (
	roundInterval = time.Second            // ClickHouse wants few, large inserts.
	gatherTime    = 600 * time.Millisecond // how long a round waits for the gateways that it has asked
	insertTimeout = 30 * time.Second

	roundBytes    = 16 << 20 // of records in one round, shared by the gateways
	minFetchBytes = 16 << 10 // a gateway's least share

	// idleSaveInterval is how often the progress of a gateway without traffic is saved.
	idleSaveInterval = 30 * time.Second
)

// delivery is the state of the job that moves records from gateways to ClickHouse. Only its goroutine uses it.
type delivery struct {
	*Service
	fetches    sync.WaitGroup
	results    chan *fetched
	isFetching map[string]bool   // by gateway
	lags       map[string]*lag   // by connected gateway that delivers
	restarted  map[string]string // by gateway: a Progress.Finished that is outdated, because another process has begun
	succeeded  time.Time         // the end of the latest successful round, or else the job's start
	hasAlarmed bool              // since then
}

// runDelivery runs rounds until ctx ends.
func (c *Service) runDelivery(ctx context.Context) {
	d := &delivery{Service: c, results: make(chan *fetched), isFetching: map[string]bool{}, restarted: map[string]string{}}
	d.succeeded = time.Now()
	ctx, cancel := context.WithCancel(ctx)
	defer d.fetches.Wait()
	defer cancel()
	for {
		next := time.Now().Add(roundInterval)
		isUrgent, err := d.runRound(ctx)
		if ctx.Err() != nil {
			return
		}
		d.reportHealth(err)
		if (err != nil || !isUrgent) && timex.Sleep(ctx, time.Until(next)) != nil {
			return
		}
	}
}

// runRound fetches and stores some records. The next round is urgent if a gateway has more, or waits to shut down.
func (d *delivery) runRound(ctx context.Context) (isUrgent bool, err error) {
	d.View(d.noteGateways)
	err = d.refreshProgress(ctx)
	if errors.Is(err, errReplicaBehind) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	err = d.saveMissing(ctx)
	if err != nil {
		return false, err
	}
	var rows []record.Row
	var changed, idle []warehouse.Progress
	for _, f := range d.gatherFetches(ctx) {
		before := d.disks.findDisk(f.gateway, f.progress.Store)
		if f.progress.Store == "" || f.progress.Version != before.Version {
			continue
		}
		rows = append(rows, f.rows...)
		if needsSaving(&before, &f.progress) {
			changed = append(changed, f.progress)
		} else {
			idle = append(idle, f.progress)
		}
		isUrgent = isUrgent || len(f.rows) > 0 && f.progress.Waiting > 0 || f.progress.Finished != before.Finished
	}
	ctx, cancel := context.WithTimeout(ctx, insertTimeout)
	defer cancel()
	if len(rows) > 0 {
		err = d.insertRows(ctx, rows)
		if err != nil {
			return false, err
		}
	}
	err = d.saveProgress(ctx, changed)
	if err != nil {
		return false, err
	}
	d.putProgress(idle)
	d.inserted.Add(int64(len(rows)))
	return isUrgent, d.saveProgress(ctx, d.listInterrupted())
}

// noteGateways updates which gateways deliver, and which have restarted since their last delivery.
func (d *delivery) noteGateways(s *state.State) {
	lags := map[string]*lag{}
	for _, point := range d.registry.Live() {
		name := point.Gateway
		latest := d.disks.findLatest(name)
		isSameDisk := point.RecordStore == latest.Store
		if isSameDisk && latest.Finished != "" && point.Boot() != "" && point.Boot() != latest.Finished {
			d.restarted[name] = latest.Finished
		}
		// HasDeliveredAll compares times with the ledger's, so a disk delivers only once the ledger has it.
		recorded := s.Points[name]
		if recorded == nil || recorded.RecordStore != point.RecordStore || !point.RecordsRequests() {
			continue
		}
		lags[name] = d.lags[name]
		if lags[name] == nil {
			lags[name] = &lag{caughtUp: d.Cfg.Now()}
		}
	}
	d.lags = lags
}

// gatherFetches asks each gateway that is not being asked, and returns the results that come within gatherTime.
func (d *delivery) gatherFetches(ctx context.Context) (all []*fetched) {
	awaited := map[string]bool{}
	for gateway, share := range d.divideRound() {
		if !d.isFetching[gateway] {
			awaited[gateway] = true
			d.startFetch(ctx, gateway, share)
		}
	}
	waiting, stopWaiting := context.WithTimeout(ctx, gatherTime)
	defer stopWaiting()
	for {
		if len(awaited) == 0 {
			stopWaiting()
		}
		f := d.receiveFetch(waiting)
		if f == nil {
			return all
		}
		delete(awaited, f.gateway)
		delete(d.isFetching, f.gateway)
		if lag := d.lags[f.gateway]; lag != nil {
			lag.err = f.err
		}
		all = append(all, f)
	}
}

// divideRound returns each gateway's share of roundBytes. Half goes to those with a backlog, so that one busy gateway
// among many does not cause a stream of small inserts.
func (d *delivery) divideRound() map[string]int {
	shares := map[string]int{}
	var behind []string
	for gateway := range d.lags {
		shares[gateway] = max(roundBytes/2/len(d.lags), minFetchBytes)
		if d.disks.findLatest(gateway).Waiting > 0 {
			behind = append(behind, gateway)
		}
	}
	for _, gateway := range behind {
		shares[gateway] += roundBytes / 2 / len(behind)
	}
	return shares
}

// receiveFetch returns the next result, or nil if ctx has ended and none is ready.
func (d *delivery) receiveFetch(ctx context.Context) *fetched {
	select {
	case f := <-d.results:
		return f
	case <-ctx.Done():
	}
	select {
	case f := <-d.results:
		return f
	default:
		return nil
	}
}

// startFetch asks a gateway for its share of a round, in the background.
func (d *delivery) startFetch(ctx context.Context, gateway string, share int) {
	d.isFetching[gateway] = true
	known := d.disks[gateway]
	d.fetches.Go(func() {
		f := &fetched{gateway: gateway}
		d.Guard.Do("fetching of request records", func() { d.fetchRecords(ctx, f, known, share) })
		select {
		case d.results <- f:
		case <-ctx.Done():
		}
	})
}

// needsSaving reports whether more has changed than a few seconds of a gateway without traffic.
func needsSaving(before, after *warehouse.Progress) bool {
	return before.Place != after.Place || before.Finished != after.Finished || !before.Abandoned.IsZero() ||
		!before.LastLoss.Equal(after.LastLoss) ||
		!before.LastSeen.Truncate(idleSaveInterval).Equal(after.LastSeen.Truncate(idleSaveInterval))
}

// listInterrupted returns the new progress of the disks whose last delivery has turned out to be missing.
func (d *delivery) listInterrupted() (changed []warehouse.Progress) {
	d.View(func(*state.State) {
		for gateway, disks := range d.disks {
			count := len(changed)
			for _, p := range disks {
				if p.Finished != "" && p.Finished == d.restarted[gateway] {
					p.Finished = ""
					changed = append(changed, p)
				} else if p.Abandoned.IsZero() && d.isAbandoned(&p) {
					p.Abandoned = d.Cfg.Now()
					changed = append(changed, p)
				}
			}
			if len(changed) == count {
				delete(d.restarted, gateway)
			}
		}
	})
	return changed
}

// saveProgress saves the next version of some disks' progress.
func (c *Service) saveProgress(ctx context.Context, all []warehouse.Progress) error {
	if len(all) == 0 {
		return nil
	}
	for i := range all {
		all[i].Version++
	}
	err := c.store.SaveProgress(ctx, all)
	if err == nil {
		c.putProgress(all)
	}
	return err
}

// putProgress lets questions rely on some disks' progress.
func (c *Service) putProgress(all []warehouse.Progress) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.disks.putAll(all)
}
