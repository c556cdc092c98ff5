package job

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"andon/order"
)

// slowestPace is the longest delay between retries.
const slowestPace = 5 * time.Minute

// Ask sends a request without a body to a job's provider. It returns an error if there is no answer.
type Ask func(ctx context.Context, j *Job, method, path string) (status int, a Report, err error)

// Undecided reports whether a job has begun since the last call of Decide.
func (s *Store) Undecided() bool { return s.fresh.Load() }

// Decide marks the running jobs for cancellation that a revision forbids, and unmarks the others.
// forbids returns the id of the correction that forbids a job, or "".
func (s *Store) Decide(revision uint64, forbids func(*Job) string) {
	s.fresh.Store(false)
	for _, j := range s.Running() {
		id := forbids(j)
		s.mu.Lock()
		stop, by := j.Stop, j.Correction
		s.mu.Unlock()
		switch {
		case id == "" && (stop == "" || stop == order.StopCancelled):
		case id == "": // lifted before it was cancelled
			s.change(j, func() { j.Stop, j.Correction, j.Error, j.Attempts = "", "", "", 0 })
		case stop == "":
			s.change(j, func() {
				j.Correction, j.Stop, j.next = id, order.StopPending, time.Time{}
				switch {
				case j.Cancel == "":
					j.Stop = order.StopNoCall
				case !j.Own:
					j.Stop = order.StopCaller
				}
			})
		case by != id && stop != order.StopCancelled:
			s.change(j, func() { j.Correction = id })
		}
	}
	s.judged.Store(revision + 1)
}

// CancelDue starts the cancellations that are due, and asks about those that the provider is
// still processing. start runs each in a goroutine, four at most at a time.
func (s *Store) CancelDue(ctx context.Context, ask Ask, start func(func())) {
	now := time.Now()
	var due []*Job
	s.mu.Lock()
	for j := range s.ending {
		if !j.busy && !now.Before(j.next) {
			due = append(due, j)
		}
	}
	s.mu.Unlock()
	for _, j := range due {
		select {
		case s.slots <- struct{}{}:
		default:
			return // the rest follows later
		}
		s.mu.Lock()
		j.busy = true
		s.mu.Unlock()
		start(func() {
			defer func() {
				s.mu.Lock()
				j.busy = false
				s.mu.Unlock()
				<-s.slots
			}()
			s.cancel(ctx, ask, j)
		})
	}
}

// cancel asks the provider once to cancel a job.
func (s *Store) cancel(ctx context.Context, ask Ask, j *Job) {
	s.mu.Lock()
	told, n, by := j.Stop == order.StopCancelled, j.Attempts+1, j.Correction
	if !s.ending[j] { // lifted meanwhile
		s.mu.Unlock()
		return
	}
	s.mu.Unlock()
	status, a, err := 0, Report{}, error(nil)
	if !told {
		if status, a, err = ask(ctx, j, http.MethodPost, j.Cancel); ctx.Err() != nil {
			return
		}
		if err == nil && status/100 == 2 {
			s.cancelled(j, a.Status(), by, n)
			return
		}
	}
	if j.Read != "" && (told || err == nil) {
		if s.lookUp(ctx, ask, j, told, status); ctx.Err() != nil {
			return
		}
	}
	s.change(j, func() {
		j.next = time.Now().Add(min(s.Pace<<min(n-1, 20), slowestPace))
		if j.Attempts = n; j.Stop == "" {
			j.Attempts = 0
		}
		if j.over() || told || j.Stop == "" {
			return // or the correction was lifted meanwhile
		}
		j.Stop = order.StopFailing
		if j.Error = fmt.Sprintf("the provider responded with status %d", status); err != nil {
			j.Error = err.Error()
		}
	})
}

// cancelled notes that the provider has accepted attempt n to cancel a job for the correction by.
func (s *Store) cancelled(j *Job, status, by string, n int) {
	state := j.StateOf(status)
	s.change(j, func() {
		j.Stop, j.Correction, j.Error, j.Attempts, j.Status = order.StopCancelled, by, "", n, status
		if j.State = order.WorkCancelling; state == order.WorkCancelled || status == "" {
			j.State = order.WorkCancelled
		}
		j.next = time.Now().Add(s.Pace)
	})
	s.disk.log.Info("background job canceled at its provider", "kind", j.Kind, "id", j.ID, "upstream", j.Upstream, "correction", by)
}

// lookUp asks the provider whether a job has ended. Unless the provider has accepted a cancellation
// (told), refusal is the status with which it has refused one.
func (s *Store) lookUp(ctx context.Context, ask Ask, j *Job, told bool, refusal int) {
	switch status, a, err := ask(ctx, j, http.MethodGet, j.Read); {
	case err != nil || ctx.Err() != nil:
	case status == http.StatusOK:
		s.Update(j, &a)
	case (status == http.StatusNotFound || status == http.StatusGone) && (told || status == refusal):
		s.change(j, func() {
			if j.State, j.Status = order.WorkEnded, "not found"; !told {
				j.Stop, j.Error = order.StopEnded, ""
			}
		})
	}
}
