package job

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"andon/internal/domain/execution/sharedjob"
	"andon/order"
)

// slowestPace is the longest delay between retries.
const slowestPace = 5 * time.Minute

// Ask sends a request without a body to a job's provider. It returns an error if there is no answer.
type Ask func(ctx context.Context, j *Job, method, path string) (status int, a Report, err error)

// mustCancel reports whether the job's provider has yet to accept its cancellation.
func (j *Job) mustCancel() bool { return j.Stop == order.StopPending || j.Stop == order.StopFailing }

// CancelDue starts the cancellations that are due, and asks about those that the provider is
// still processing, and about forbidden jobs that cannot be canceled.
// start runs each in a goroutine, four at most at a time.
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
	onlyAsks, n, by := !j.mustCancel(), j.Attempts+1, j.Correction
	if !s.ending[j] { // lifted meanwhile
		s.mu.Unlock()
		return
	}
	s.mu.Unlock()
	status, a, err := 0, Report{}, error(nil)
	if !onlyAsks {
		if status, a, err = ask(ctx, j, http.MethodPost, j.Cancel); ctx.Err() != nil {
			return
		}
		if err == nil && status/100 == 2 {
			s.cancelled(j, a.Status(), by, n)
			return
		}
	}
	if j.Read != "" && (onlyAsks || err == nil) {
		if s.lookUp(ctx, ask, j, onlyAsks, status); ctx.Err() != nil {
			return
		}
	}
	s.change(j, func() {
		if onlyAsks && j.mustCancel() {
			return // A new correction must not wait for the next question.
		}
		j.next = time.Now().Add(min(s.Pace<<min(n-1, 20), slowestPace))
		if j.Attempts = n; j.Stop == "" {
			j.Attempts = 0
		}
		if j.over() || !j.mustCancel() {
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

// lookUp asks the provider whether a job has ended. Unless onlyAsks is set, refusal is the status with which
// it has just refused a cancellation.
func (s *Store) lookUp(ctx context.Context, ask Ask, j *Job, onlyAsks bool, refusal int) {
	switch status, a, err := ask(ctx, j, http.MethodGet, j.Read); {
	case err != nil || ctx.Err() != nil:
	case status == http.StatusOK:
		s.Update(j, &a)
	case (status == http.StatusNotFound || status == http.StatusGone) && (onlyAsks || status == refusal):
		s.change(j, func() {
			j.State = order.WorkEnded
			j.Status = "not found"
			sharedjob.ConcludeStop(&j.Work)
		})
	}
}
