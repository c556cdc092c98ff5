package observe

import (
	"encoding/json/v2"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"andon/internal/lib/durable"
	"andon/order"
)

// spool is the outbox's folder. Each queued batch is a file with its message, whose ages count back from the
// message's Clock. The marker file "running" exists until the gateway shuts down cleanly. It says up to when nothing
// would be lost if the gateway were killed.
type spool struct {
	dir      string
	lastFile uint64    // lastFile is the number of the newest batch's file.
	marked   time.Time // marked is when the marker file was last written.
	failing  bool      // The last write failed.
}

const (
	batchSuffix    = ".batch"
	runningFile    = "running"
	markerInterval = 5 * time.Second
	blockBytes     = 4 << 10 // Every file takes at least this much space.
)

func (s *spool) batchPath(q *queuedBatch) string {
	return filepath.Join(s.dir, fmt.Sprintf("%016d%s", q.file, batchSuffix))
}

// recoverBatches queues the batches that an earlier run has left. It reports a gap if that run was killed.
func (o *outbox) recoverBatches() {
	now := time.Now()
	entries, err := os.ReadDir(o.dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		o.log.Error("cannot read the monitoring signals that were queued before the gateway restarted", "error", err)
	}
	for _, e := range entries {
		name, ours := strings.CutSuffix(e.Name(), batchSuffix)
		number, err := strconv.ParseUint(name, 10, 64)
		if info, missing := e.Info(); ours && err == nil && missing == nil {
			q := &queuedBatch{
				file:   number,
				onDisk: max(info.Size(), blockBytes),
				sealed: info.ModTime(), complete: info.ModTime(),
			}
			o.queue = append(o.queue, q)
			o.lastFile = number
			o.accountBytes(q, 1)
		} else if strings.HasSuffix(e.Name(), durable.Suffix) {
			os.Remove(filepath.Join(o.dir, e.Name())) // If this fails, the next start tries again.
		}
	}
	if data, err := os.ReadFile(filepath.Join(o.dir, runningFile)); err == nil {
		from := now.UnixMilli()
		to := now.UnixMilli()
		fmt.Sscan(string(data), &from, &to) // If the file is incomplete, the gap is at the time of this start.
		o.reportLoss(order.GapKilled, time.UnixMilli(from), time.UnixMilli(to).Add(markerInterval+spoolAfter))
		o.spoolBatches(time.Now()) // The gap must be on disk before the marker file is replaced.
	}
	o.writeMarker(now)
	o.updateRoom()
}

// reportLoss reports that an unknown number of signals was lost between two times.
func (o *outbox) reportLoss(cause string, from, to time.Time) {
	now := time.Now()
	g := order.SignalGap{Cause: cause, From: max(now.Sub(from).Milliseconds(), 0), To: max(now.Sub(to).Milliseconds(), 0)}
	o.addBatch(batch{gaps: []order.SignalGap{g}, size: gapBytes, sealed: now, complete: o.complete, final: o.final})
}

// writeMarker updates the marker file, at most once in markerInterval.
func (o *outbox) writeMarker(now time.Time) {
	if !o.marked.IsZero() && now.Sub(o.marked) < markerInterval {
		return
	}
	o.marked = now
	safe := o.complete
	for _, q := range o.queue {
		if !q.unsavedSince.IsZero() {
			b := o.buildMessage(q, now)
			for _, s := range b.Signals {
				if at := now.Add(-time.Duration(s.Age) * time.Millisecond); at.Before(safe) {
					safe = at
				}
			}
			break
		}
	}
	if os.MkdirAll(o.dir, 0o700) == nil { // Errors are ignored here, because spoolBatches reports a disk that cannot be written.
		marker := fmt.Appendln(nil, now.UnixMilli()-now.Sub(safe).Milliseconds(), now.UnixMilli())
		os.WriteFile(filepath.Join(o.dir, runningFile), marker, 0o600)
	}
}

// removeMarker records that the gateway has shut down cleanly and has lost nothing.
func (o *outbox) removeMarker() {
	os.Remove(filepath.Join(o.dir, runningFile)) // If this fails, the next start reports a false gap.
}

// spoolBatches writes the batches that have been unsaved since a time or earlier, and reports whether it succeeded.
func (o *outbox) spoolBatches(before time.Time) bool {
	for i, q := range o.queue {
		if !q.unsavedSince.IsZero() && !q.unsavedSince.After(before) {
			now := time.Now()
			q.rebaseAges(now) // The ages in the file must count back from q.sealed.
			data, err := json.Marshal(o.buildMessage(q, now))
			if err == nil {
				err = durable.WriteFile(o.batchPath(q), data, 0o600)
			}
			if err != nil && !o.failing {
				o.log.Error("cannot write queued monitoring signals to disk; they stay in memory", "error", err)
			}
			o.failing = err != nil
			if o.failing {
				return false
			}
			o.accountBytes(q, -1)
			q.unsavedSince = time.Time{}
			q.onDisk = max(int64(len(data)), blockBytes)
			o.accountBytes(q, 1)
		}
		// Only the first batch is sent soon and only the last one grows, so the others need not stay in memory.
		if q.unsavedSince.IsZero() && i > 0 && i < len(o.queue)-1 {
			q.signals = nil
			q.gaps = nil
		}
	}
	return true
}

// readBatch reads the content of the oldest batch from its file. If it cannot, it drops the batch and reports a gap.
func (o *outbox) readBatch(q *queuedBatch) bool {
	data, err := os.ReadFile(o.batchPath(q))
	var m order.SignalBatch
	if err == nil {
		m, err = order.OpenSignals(data)
	}
	if err != nil || m.Complete == nil || len(m.Signals)+len(m.Gaps) == 0 {
		o.log.Error("cannot read a file of queued monitoring signals, so they will not reach the control plane", "file",
			o.batchPath(q), "error", err)
		o.dropOldest()
		o.reportLoss(order.GapDamaged, q.sealed.Add(-trafficPeriod), q.sealed)
		return false
	}
	if q.boot == "" { // Only the wall clock can tell how long ago an earlier run wrote the file.
		now := time.Now()
		q.sealed = now.Add(-max(now.Sub(time.UnixMilli(m.Clock)), 0))
		q.boot = m.Boot
		q.number = m.Number
		q.complete = q.sealed.Add(-time.Duration(*m.Complete) * time.Millisecond)
	}
	q.signals = m.Signals
	q.gaps = m.Gaps
	return true
}

// dropOldest deletes the oldest batch.
func (o *outbox) dropOldest() {
	q := o.queue[0]
	if q.onDisk > 0 {
		os.Remove(o.batchPath(q)) // If this fails, the next start sends the batch again, and it still counts once.
	}
	o.accountBytes(q, -1)
	o.queue[0] = nil
	o.queue = o.queue[1:]
}
