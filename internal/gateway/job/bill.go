package job

import (
	"context"
	"maps"
	"net/http"
	"slices"
	"time"

	"andon/internal/domain/limit"
	"andon/internal/domain/spend"
	"andon/internal/gateway/estimate"
	"andon/internal/wire"
	"andon/internal/wire/wires"
	"andon/order"
)

// Bill holds what a background response has reserved, until its usage is known.
//
// One gateway has the bill, and closes it once: the one that started the response, or the one to which a pod has handed
// it. It learns the usage when a client fetches the response through any gateway, or by asking the provider. If neither
// works, the reservations become the charge.
type Bill struct {
	Tariff       spend.Tariff  `json:"tariff"`
	Input        int64         `json:"input"` // estimated tokens of the prompt
	Reservations []Reservation `json:"reservations,omitempty"`
	Sessions     []uint64      `json:"sessions,omitempty"`     // hashed IDs of the capped agent sessions
	SessionSpend float64       `json:"session_spend,omitzero"` // US dollars that each of them has reserved

	// These are guarded by the Store's lock.
	next   time.Time // when to ask the provider
	asking bool
	misses int // answers in a row without usage, in which the response had ended or was missing
}

// Reservation is what a bill holds under one limit.
type Reservation struct {
	Metric string       `json:"metric"`
	Ticket limit.Ticket `json:"ticket"`
	Grant  limit.Grant  `json:"-"`
}

// Use is what a background response has used.
type Use struct {
	Usage     wire.Usage // If the provider reports none, it has only an estimate of the output.
	ToolCalls int64
	Failed    bool // the provider has returned only an error
}

const (
	maxMisses    = 3              // Providers can be late to show a new response, or the usage of a canceled one.
	maxBillAge   = 24 * time.Hour // after which the reservations become the charge
	maxPollPaces = 15             // the longest delay between two questions, in units of Store.Pace
	maxPolls     = 8              // at the same time
)

// HasEnded reports whether a report says that the job no longer runs.
func (j *Job) HasEnded(a *Report) bool {
	state := j.StateOf(a.Status())
	return a.About(j) && (state == order.WorkEnded || state == order.WorkCancelled)
}

// HasBill reports whether the job may have an open bill, here or at another gateway. j may be nil.
func (s *Store) HasBill(j *Job) bool {
	if j == nil || j.Kind != Background {
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return j.Bill != nil || j.isBilledElsewhere()
}

// isBilledElsewhere reports whether another gateway may wait for the usage of a job that has no bill here.
func (j *Job) isBilledElsewhere() bool { return j.IsBilled && !j.isCharged && j.Use == nil }

// ResumeBills gives the bills of an earlier process their reservations. Call it before the store is used.
func (s *Store) ResumeBills(limits *limit.Limiter, now int64) {
	for j := range s.billed {
		for i := range j.Bill.Reservations {
			r := &j.Bill.Reservations[i]
			r.Grant = limits.Resume(&r.Ticket, now)
		}
		s.disk.save(s, j)
	}
}

// ChargeResponse closes the job's bill if a response that a client has fetched says that the job has ended.
// If the usage is missing and the gateway can ask the provider for it, the bill stays open.
func (s *Store) ChargeResponse(j *Job, body []byte) {
	use, reported := j.readUse(body)
	if use != nil && (reported || !j.canPoll()) {
		s.closeBill(j, use)
	}
}

// ChargeEvent closes the job's bill if the data of a stream's event has the final usage.
func (s *Store) ChargeEvent(j *Job, data []byte) {
	if use, reported := j.readUse(data); reported {
		s.closeBill(j, use)
	}
}

func (j *Job) canPoll() bool { return j.Own && j.Read != "" }

// readUse returns what the job has used, or nil if data does not say that the job has ended.
func (j *Job) readUse(data []byte) (use *Use, reported bool) {
	w := wires.ByName(j.Wire)
	report, ok := ReadReport(data)
	if w == nil || !ok || !j.HasEnded(&report) {
		return nil, false
	}
	use = new(Use)
	rt := wire.Route{API: j.API, Op: wire.OpGenerate}
	var outcome wire.Outcome
	w.Outcome(rt, report.object, &outcome)
	w.Usage(rt, data, &use.Usage)
	use.ToolCalls = max(outcome.ToolCalls, use.Usage.Tools)
	if use.Usage.Output > 0 {
		return use, true
	}
	var text estimate.Text
	text.AddBody(w, rt, data)
	use.Failed = report.Status() == "failed" && use.Usage.Input == 0 && !text.HasText()
	use.Usage.Output = text.Tokens()
	return use, false
}

// closeBill charges the job's bill, unless it is closed already. The file changes first, so that a crash cannot
// return a reservation twice. If another gateway has the bill, that one gets the usage.
func (s *Store) closeBill(j *Job, use *Use) {
	s.mu.Lock()
	bill := j.Bill
	if bill != nil {
		j.isCharged = true
	} else if use != nil && j.isBilledElsewhere() {
		j.Use = use
		s.markUnsavedLocked(j)
	}
	j.Bill = nil
	delete(s.billed, j)
	isStored := s.findLocked(j.Upstream, j.ID) == j
	s.mu.Unlock()
	if bill == nil {
		return
	}
	if isStored {
		s.disk.save(s, j)
	}
	s.Charge(bill, use)
}

// PollBills asks the providers about the jobs whose bills are due. start runs each question in a goroutine.
func (s *Store) PollBills(ctx context.Context, ask Ask, start func(func())) {
	for _, j := range s.takeDueBills(time.Now()) {
		start(func() {
			defer s.schedulePoll(j)
			s.pollBill(ctx, ask, j)
		})
	}
}

// takeDueBills returns the jobs to ask about now, those that have waited longest first.
func (s *Store) takeDueBills(now time.Time) []*Job {
	s.mu.Lock()
	defer s.mu.Unlock()
	due := slices.DeleteFunc(slices.Collect(maps.Keys(s.billed)), func(j *Job) bool {
		if j.Bill.next.IsZero() {
			j.Bill.next = now.Add(s.Pace)
		}
		return j.Bill.asking || now.Before(j.Bill.next)
	})
	slices.SortFunc(due, func(a, b *Job) int { return a.Bill.next.Compare(b.Bill.next) })
	due = due[:min(len(due), maxPolls-s.polls)]
	for _, j := range due {
		j.Bill.asking = true
	}
	s.polls += len(due)
	return due
}

// schedulePoll sets when to ask again. The longer a job runs, the less often the provider is asked.
func (s *Store) schedulePoll(j *Job) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.polls--
	if j.Bill != nil {
		delay := min(max(time.Since(j.Created)/10, s.Pace), maxPollPaces*s.Pace)
		j.Bill.next = time.Now().Add(delay)
		j.Bill.asking = false
	}
}

func (s *Store) pollBill(ctx context.Context, ask Ask, j *Job) {
	if j.canPoll() {
		status, report, err := ask(ctx, j, http.MethodGet, j.Read)
		if ctx.Err() != nil {
			return
		}
		if err == nil {
			s.chargePolled(j, status, &report)
		}
	}
	if time.Since(j.Created) > maxBillAge {
		s.closeBill(j, nil)
	}
}

// chargePolled closes the job's bill if the provider's answer has the usage, or if no answer will have it.
func (s *Store) chargePolled(j *Job, status int, report *Report) {
	use, reported := j.readUse(report.object)
	missing := status == http.StatusNotFound || status == http.StatusGone
	if report.About(j) {
		s.Update(j, report)
	}
	if reported || s.countMiss(j, use != nil || missing) >= maxMisses {
		s.closeBill(j, use)
	}
}

// countMiss counts an answer that should have had the usage, and returns how many came in a row.
func (s *Store) countMiss(j *Job, missed bool) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	if j.Bill == nil {
		return 0
	}
	j.Bill.misses++
	if !missed {
		j.Bill.misses = 0
	}
	return j.Bill.misses
}
