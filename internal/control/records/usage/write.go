package usage

import (
	"context"
	"encoding/json/v2"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"andon/internal/control/monitoring/signallog"
	"andon/internal/lib/store"
	"andon/internal/lib/timex"
	"andon/internal/lib/usagetable"
)

// progress is saved with each change of the table.
type progress struct {
	Signal   uint64    `json:"signal"`            // the number of the last signal that was read
	Received time.Time `json:"received,omitzero"` // when that signal arrived
	Since    time.Time `json:"since,omitzero"`    // Earlier requests were never counted, or have been deleted.
	Gaps     []gap     `json:"gaps,omitempty"`

	Departures int       `json:"departures,omitzero"` // how many departures of gateways were checked for a gap
	LostDisk   time.Time `json:"lost_disk,omitzero"`  // the latest loss of a disk that was checked

	HasKeyUse bool `json:"has_key_use,omitzero"` // The last use of each API key includes the rows of earlier releases.
}

// catchUp adds the signals that the log has now, and returns the progress after that.
func (c *Service) catchUp(ctx context.Context) (progress, error) {
	target := c.signals.Last()
	var reached progress
	for isDone := false; !isDone; {
		var added []usagetable.Row
		err := c.changeTable(ctx, func(change *usagetable.Change) error {
			if err := c.loadLatest(ctx); err != nil {
				return err
			}
			c.noteDeletedSignals()
			records, err := c.readSignals()
			if err != nil {
				return err
			}
			added = buildRows(records)
			change.Add = added
			change.IndexesKeys = !c.progress.HasKeyUse
			c.progress.HasKeyUse = true
			c.noteGaps(records)
			isDone = len(records) == 0 || c.progress.Signal >= target
			reached = c.progress
			reached.Gaps = slices.Clone(reached.Gaps)
			return nil
		})
		if err != nil {
			return reached, err
		}
		c.latest.add(added)
	}
	return reached, nil
}

// readSignals returns the next signals of the log, and advances the progress. writing is held.
func (c *Service) readSignals() ([]signallog.Record, error) {
	var records []signallog.Record
	p := &c.progress
	for len(records) < usagetable.PageRows {
		last := c.signals.Last()
		next, err := c.follower.Next()
		switch {
		case store.IsUnavailable(err):
			return nil, err
		case err != nil: // The follower continues behind the damaged file.
			p.addGap(gap{Gateway: allGateways, Cause: causeLost, From: p.Received, To: c.Cfg.Now()})
		case len(next) == 0:
			p.Signal = max(p.Signal, last)
			return records, nil
		}
		for i := range next {
			p.Signal = next[i].N
			p.Received = timex.Later(p.Received, next[i].At)
		}
		records = append(records, next...)
	}
	return records, nil
}

// changeTable saves what build puts into a change and into c.progress. After an error, the next call continues from
// what the table has.
func (c *Service) changeTable(ctx context.Context, build func(*usagetable.Change) error) error {
	c.writing.Lock()
	defer c.writing.Unlock()
	isSaved := false
	defer func() {
		if !isSaved {
			c.follower = nil
		}
	}()
	if err := c.loadProgress(ctx); err != nil {
		return err
	}
	var change usagetable.Change
	if err := build(&change); err != nil {
		return err
	}
	err := c.saveChange(ctx, change)
	isSaved = err == nil
	return err
}

// loadProgress reads the progress, unless it is known. A new table starts with all that the signal log has.
func (c *Service) loadProgress(ctx context.Context) error {
	if c.follower != nil {
		return nil
	}
	if err := c.signals.Load(); err != nil {
		return err
	}
	saved, err := c.table.ReadProgress(ctx)
	if err != nil {
		return err
	}
	c.saved = saved
	c.progress = progress{}
	if saved.Data != "" {
		if err := json.Unmarshal([]byte(saved.Data), &c.progress); err != nil {
			return fmt.Errorf("cannot read the table's progress: %w", err)
		}
	} else if !c.isNew {
		c.progress.Since = c.signals.Since()
	}
	if c.Cfg.Restored != "" && !c.lastRecorded.IsZero() {
		c.progress.addGap(gap{Gateway: allGateways, Cause: causeRestored, From: c.lastRecorded.Add(-reportDelay), To: c.startedAt})
	}
	c.progress.Signal = min(c.progress.Signal, c.signals.Last())
	c.follower = c.signals.FollowAfter(c.progress.Signal)
	return nil
}

// saveChange writes a change with c.progress, unless nothing is new.
func (c *Service) saveChange(ctx context.Context, change usagetable.Change) error {
	data, err := json.Marshal(c.progress)
	if err != nil {
		return err
	}
	if string(data) == c.saved.Data && change.DeleteThrough == nil {
		return nil
	}
	if len(change.Add) > 0 && change.DeleteThrough == nil {
		free, isKnown := store.FreeSpace(c.Cfg.Store)
		if isKnown && free < signallog.ReservedBytes {
			return errors.New("the remaining disk space is reserved for the audit log")
		}
	}
	c.saved.Data = string(data)
	change.Progress = c.saved
	c.saved.Revision++
	return c.table.Apply(ctx, change)
}

// tidy deletes the rows that are past their retention period, and adds old hours to their days.
func (c *Service) tidy(ctx context.Context) error {
	c.latest.forgetBefore(c.findOldestHourly())
	for _, hours := range []int64{usagetable.Day, usagetable.Hour} {
		for {
			hasChanged, err := c.tidyPage(ctx, hours)
			if err != nil {
				return err
			}
			if !hasChanged {
				break
			}
		}
	}
	return nil
}

// tidyPage deletes or moves one page of the oldest hour or day, if that is due. It yields to readers, because all
// further readers would have to wait behind it.
func (c *Service) tidyPage(ctx context.Context, hours int64) (hasChanged bool, err error) {
	bucket, found, err := c.table.FindFirstBucket(ctx, hours, math.MinInt64)
	if err != nil || !found {
		return false, err
	}
	end := time.UnixMilli(bucket.End()).UTC()
	isExpired := !end.After(c.signals.FindOldestKept(keptFor))
	isOldHour := hours == usagetable.Hour && c.EarliestNow().Sub(end) >= hourlyFor
	if !isExpired && !isOldHour || !c.moving.TryLock() {
		return false, nil
	}
	defer c.moving.Unlock()
	return true, c.changeTable(ctx, func(change *usagetable.Change) error {
		page, err := c.table.ReadFirstPage(ctx, bucket)
		if err != nil || len(page) == 0 {
			return err
		}
		change.DeleteThrough = new(page[len(page)-1])
		if isExpired {
			c.progress.forgetBefore(end)
			change.ForgetsBefore = bucket.End()
			return nil
		}
		for i := range page {
			page[i].Bucket = usagetable.FindBucket(usagetable.Day, bucket.Start)
		}
		change.Add = page
		return nil
	})
}
