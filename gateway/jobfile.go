package gateway

import (
	"bufio"
	"bytes"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/go-json-experiment/json"

	"andon/durable"
	"andon/order"
	"andon/wire/wires"
)

// jobFile stores works in a file of JSON lines: one for each state of a job, of which the
// last one counts. The file is rewritten when most of its lines are outdated.
//
// Lines of running jobs are written at once, so that they survive a crash of the process. The
// others, and syncing to disk, follow within a second.
type jobFile struct {
	log  *slog.Logger
	path string

	mu     sync.Mutex
	file   *os.File // nil: not opened yet
	closed bool
	buf    []byte
	lines  int
	dirty  bool // written since the last sync
	failed bool
	synced time.Time
}

const jobFileName = "works.jsonl"

// deletedJob is the line of a job that was deleted.
type deletedJob struct {
	Upstream string `json:"upstream"`
	ID       string `json:"id"`
	Gone     bool   `json:"gone"`
}

// openJobs reads the stored jobs. It logs and skips lines that it cannot read.
func (g jobRunner) openJobs() {
	s := newJobStore()
	g.jobs = s
	d := &s.disk
	d.log, d.path = g.log, filepath.Join(g.cfg.Data, jobFileName)
	data, err := os.ReadFile(d.path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		g.log.Error("cannot read the stored background jobs: corrections no longer cancel them", "error", err)
	}
	bad := 0
	for line := range bytes.Lines(data) {
		d.lines++
		var gone deletedJob
		w := &job{}
		if err := json.Unmarshal(line, &gone); err == nil && gone.Gone {
			s.dropLocked(jobKey{gone.Upstream, gone.ID})
		} else if err := json.Unmarshal(line, w); err != nil || w.ID == "" || w.Kind == "" {
			bad++
		} else {
			if wires.MakesSandbox(w.API) && w.State == order.WorkRunning { // release 4d5ee7b stored it as running
				w.State, w.Stop, w.Correction = order.WorkKept, "", ""
			}
			s.putLocked(w)
		}
	}
	if bad > 0 {
		g.log.Error("cannot read some of the stored background jobs: corrections no longer cancel those", "lines", bad)
	}
	if len(data) > 0 && data[len(data)-1] != '\n' {
		d.buf = append(d.buf, '\n') // the process ended while it wrote the last line
	}
	for _, w := range s.open() {
		s.changed[w] = true
	}
	s.fresh.Store(true)
}

// save writes the state of a job.
func (d *jobFile) save(s *jobStore, w *job) {
	s.mu.Lock()
	line, err := encode(w)
	urgent := !w.over()
	s.mu.Unlock()
	if err != nil {
		d.log.Error("cannot store a background job", "error", err)
		return
	}
	d.append(line, urgent)
}

func (d *jobFile) append(line []byte, urgent bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.buf = append(append(d.buf, line...), '\n')
	d.lines++
	if urgent || len(d.buf) > 1<<20 {
		d.writeLocked()
	}
}

// forget deletes a job.
func (s *jobStore) forget(w *job) {
	s.mu.Lock()
	s.dropLocked(jobKey{w.Upstream, w.ID})
	s.mu.Unlock()
	if line, err := encode(deletedJob{w.Upstream, w.ID, true}); err == nil {
		s.disk.append(line, false)
	}
}

func (d *jobFile) writeLocked() {
	if d.closed || len(d.buf) == 0 {
		return
	}
	if d.file == nil {
		var err error
		if d.file, err = os.OpenFile(d.path, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600); err != nil {
			d.toldLocked(err)
			return
		}
	}
	n, err := d.file.Write(d.buf)
	d.buf = d.buf[:copy(d.buf, d.buf[n:])]
	d.dirty = true
	d.toldLocked(err)
}

// toldLocked logs the first of several write errors. While writing fails, it limits the
// buffer.
func (d *jobFile) toldLocked(err error) {
	if err != nil && !d.failed {
		d.log.Error("cannot store background jobs: after a restart, corrections would not cancel them", "error", err)
	}
	if d.failed = err != nil; d.failed && len(d.buf) > 8<<20 {
		d.buf = d.buf[:0]
	}
}

// flush writes and syncs what is pending, and rewrites the file if that is due.
func (d *jobFile) flush(s *jobStore, now time.Time) {
	s.mu.Lock()
	known := len(s.byID)
	s.mu.Unlock()
	d.mu.Lock()
	compact := d.lines > 2*known+1000
	sync := now.Sub(d.synced) >= time.Second
	if sync && !compact {
		d.writeLocked()
		if d.dirty {
			d.synced, d.dirty = now, false
			d.toldLocked(d.file.Sync())
		}
	}
	d.mu.Unlock()
	if compact {
		d.compact(s)
	}
}

// compact rewrites the file with one line for each job. Calls of save wait meanwhile.
func (d *jobFile) compact(s *jobStore) {
	d.mu.Lock()
	defer d.mu.Unlock()
	f, err := durable.Create(d.path, 0o600)
	lines := 0
	if err == nil {
		defer f.Discard()
		out := bufio.NewWriterSize(f, 1<<16)
		for _, line := range s.lines() {
			out.Write(line)
			out.WriteByte('\n')
			lines++
		}
		if err = out.Flush(); err == nil {
			err = f.Commit()
		}
	}
	var file *os.File
	if err == nil {
		file, err = os.OpenFile(d.path, os.O_WRONLY|os.O_APPEND, 0o600)
	}
	if err != nil {
		if d.file != nil { // it may be the old file, which will not be read again
			d.file.Close()
			d.file = nil
		}
		d.toldLocked(err)
		d.lines = 0 // tried again after as many further lines
		return
	}
	if d.file != nil {
		d.file.Close()
	}
	// Lines in the buffer may be in the file already. Duplicates do no harm.
	d.file, d.lines, d.dirty = file, lines, false
	d.writeLocked()
}

// lines returns the lines of all jobs, the oldest of each kind first.
func (s *jobStore) lines() (all [][]byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, k := range s.kinds {
		for _, over := range [...]bool{true, false} {
			for e := k.list(over).Front(); e != nil; e = e.Next() {
				if line, err := encode(e.Value.(*job)); err == nil {
					all = append(all, line)
				}
			}
		}
	}
	return all
}

func (d *jobFile) close() {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.writeLocked(); d.file != nil {
		d.file.Sync()
		d.file.Close()
	}
	d.file, d.closed = nil, true
}
