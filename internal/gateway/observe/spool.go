package observe

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/go-json-experiment/json"

	"andon/internal/lib/durable"
	"andon/order"
)

// spool is the outbox's folder. Each batch that waits is a file with the message, whose ages count
// back from its Clock. The file "running" exists until the gateway stops in order, and says up to
// when nothing is lost if it is killed.
type spool struct {
	dir     string
	files   uint64    // number of the newest batch's file
	marked  time.Time // when the file "running" was written
	failing bool      // the last write failed
}

const (
	batchSuffix = ".batch"
	runningFile = "running"
	markEvery   = 5 * time.Second
	blockBytes  = 4 << 10 // the least that a file takes
)

func (s *spool) path(w *waiting) string {
	return filepath.Join(s.dir, fmt.Sprintf("%016d%s", w.file, batchSuffix))
}

// recover queues the batches that an earlier start has left, and reports a gap if it was killed.
func (o *outbox) recover() {
	now := time.Now()
	entries, err := os.ReadDir(o.dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		o.log.Error("cannot read the monitoring signals that were queued before the gateway restarted", "error", err)
	}
	for _, e := range entries {
		name, ours := strings.CutSuffix(e.Name(), batchSuffix)
		number, err := strconv.ParseUint(name, 10, 64)
		if info, missing := e.Info(); ours && err == nil && missing == nil {
			w := &waiting{file: number, onDisk: max(info.Size(), blockBytes), batch: batch{sealed: info.ModTime(), complete: info.ModTime()}}
			o.queue, o.files = append(o.queue, w), number
			o.account(w, 1)
		} else if strings.HasSuffix(e.Name(), durable.Suffix) {
			os.Remove(filepath.Join(o.dir, e.Name())) // else the next start tries again
		}
	}
	if data, err := os.ReadFile(filepath.Join(o.dir, runningFile)); err == nil {
		from, to := now.UnixMilli(), now.UnixMilli()
		fmt.Sscan(string(data), &from, &to) // a file that was being written gives a gap at this start
		o.lose(order.GapKilled, time.UnixMilli(from), time.UnixMilli(to).Add(markEvery+storeAfter))
		o.store(time.Now()) // before the file is replaced
	}
	o.mark(now)
	o.measure()
}

// lose reports that an unknown number of signals is lost between two times.
func (o *outbox) lose(cause string, from, to time.Time) {
	now := time.Now()
	g := order.SignalGap{Cause: cause, From: max(now.Sub(from).Milliseconds(), 0), To: max(now.Sub(to).Milliseconds(), 0)}
	o.put(batch{gaps: []order.SignalGap{g}, size: gapBytes, sealed: now, complete: o.complete, final: o.final})
}

// mark renews the file "running".
func (o *outbox) mark(now time.Time) {
	if !o.marked.IsZero() && now.Sub(o.marked) < markEvery {
		return
	}
	o.marked = now
	safe := o.complete
	for _, w := range o.queue {
		if !w.since.IsZero() {
			b := o.message(w, now)
			for _, s := range b.Signals {
				if at := now.Add(-time.Duration(s.Age) * time.Millisecond); at.Before(safe) {
					safe = at
				}
			}
			break
		}
	}
	if os.MkdirAll(o.dir, 0o700) == nil { // store reports a disk that cannot be written
		os.WriteFile(filepath.Join(o.dir, runningFile), fmt.Appendln(nil, now.UnixMilli()-now.Sub(safe).Milliseconds(), now.UnixMilli()), 0o600)
	}
}

// unmark notes that the gateway has stopped in order, and has lost nothing.
func (o *outbox) unmark() {
	os.Remove(filepath.Join(o.dir, runningFile)) // else the next start reports a gap that is none
}

// store writes the batches that have waited since a time, and reports whether it could.
func (o *outbox) store(before time.Time) bool {
	for i, w := range o.queue {
		if !w.since.IsZero() && !w.since.After(before) {
			now := time.Now()
			w.age(now) // so that the file's ages count back from w.sealed
			data, err := json.Marshal(o.message(w, now))
			if err == nil {
				err = durable.WriteFile(o.path(w), data, 0o600)
			}
			if err != nil && !o.failing {
				o.log.Error("cannot write queued monitoring signals to disk; they stay in memory", "error", err)
			}
			if o.failing = err != nil; o.failing {
				return false
			}
			o.account(w, -1)
			w.since, w.onDisk = time.Time{}, max(int64(len(data)), blockBytes)
			o.account(w, 1)
		}
		if w.since.IsZero() && i > 0 && i < len(o.queue)-1 { // it is neither sent nor added to soon
			w.signals, w.gaps = nil, nil
		}
	}
	return true
}

// read reads the content of the oldest batch from its file. If it cannot, it drops the batch and
// reports a gap.
func (o *outbox) read(w *waiting) bool {
	data, err := os.ReadFile(o.path(w))
	var m order.SignalBatch
	if err == nil {
		m, err = order.OpenSignals(data)
	}
	if err != nil || m.Complete == nil || len(m.Signals)+len(m.Gaps) == 0 {
		o.log.Error("cannot read a file of queued monitoring signals, so they will not reach the control plane", "file", o.path(w), "error", err)
		o.drop()
		o.lose(order.GapDamaged, w.sealed.Add(-callsPeriod), w.sealed)
		return false
	}
	if w.boot == "" { // only the wall clock knows how long ago that start wrote it
		now := time.Now()
		w.sealed = now.Add(-max(now.Sub(time.UnixMilli(m.Clock)), 0))
		w.boot, w.number, w.complete = m.Boot, m.Number, w.sealed.Add(-time.Duration(*m.Complete)*time.Millisecond)
	}
	w.signals, w.gaps = m.Signals, m.Gaps
	return true
}

// drop deletes the oldest batch.
func (o *outbox) drop() {
	w := o.queue[0]
	if w.onDisk > 0 {
		os.Remove(o.path(w)) // else the next start sends it again, and it counts once
	}
	o.account(w, -1)
	o.queue[0], o.queue = nil, o.queue[1:]
}
