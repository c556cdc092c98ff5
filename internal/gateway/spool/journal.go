package spool

import (
	"errors"
	"io/fs"
	"log/slog"
	"path/filepath"
	"time"

	"andon/internal/lib/durable"
	"andon/order"
)

const (
	journalFile = "record-losses.json"

	// maxLosses limits the journal. Beyond it, the two oldest periods become one.
	maxLosses = 16
)

// journal keeps the losses that the record files do not show: crashes, and requests that were never recorded. Its file
// exists once a control plane has wanted the records.
type journal struct {
	IsRunning bool               `json:"running"` // If the next process reads this, the previous one has crashed.
	Losses    []order.RecordLoss `json:"losses"`  // oldest first

	path    string
	log     *slog.Logger
	dropped int64     // the requests of this process that Losses accounts for
	updated time.Time // when they were counted
}

// openJournal reads the journal in a folder, and notes a crash of the previous process. lastEnd is the time of the
// newest record on disk.
func openJournal(dir string, lastEnd time.Time, log *slog.Logger) *journal {
	j := &journal{}
	path := filepath.Join(dir, journalFile)
	err := durable.ReadJSON(path, j)
	j.path = path
	j.log = log
	j.updated = time.Now()
	if errors.Is(err, fs.ErrNotExist) {
		return j
	}
	if err != nil || j.IsRunning {
		j.addLoss(order.RecordLoss{Cause: order.LossCrash, Since: lastEnd, Until: j.updated})
	}
	j.IsRunning = true
	j.save()
	return j
}

// update starts the journal, and notes a loss if the number of dropped requests has risen.
func (j *journal) update(dropped int64) {
	now := time.Now()
	hasChanged := !j.IsRunning || dropped > j.dropped
	if dropped > j.dropped {
		j.addLoss(order.RecordLoss{Cause: order.LossOverflow, Since: j.updated, Until: now})
	}
	j.IsRunning = true
	j.dropped = dropped
	j.updated = now
	if hasChanged {
		j.save()
	}
}

// close notes an orderly shutdown, if the journal has been started.
func (j *journal) close(dropped int64) {
	if j.IsRunning {
		j.update(dropped)
		j.IsRunning = false
		j.save()
	}
}

// addLoss appends a loss, within maxLosses.
func (j *journal) addLoss(loss order.RecordLoss) {
	j.Losses = append(j.Losses, loss)
	if len(j.Losses) > maxLosses {
		j.Losses[1].Since = j.Losses[0].Since
		j.Losses = j.Losses[1:]
	}
}

// listLosses returns the losses that had ended at a time.
func (j *journal) listLosses(through time.Time) (losses []order.RecordLoss) {
	for _, loss := range j.Losses {
		if !loss.Until.After(through) {
			losses = append(losses, loss)
		}
	}
	return losses
}

// save writes the journal's file.
func (j *journal) save() {
	err := durable.WriteJSON(j.path, j)
	if err != nil {
		j.log.Warn("cannot save the list of lost request records, so a crash may not be reported as a gap", "error", err)
	}
}
