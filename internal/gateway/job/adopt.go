package job

import (
	"slices"

	"andon/internal/domain/execution/sharedjob"
)

// Adopt takes over what the control plane knows about a job in an epoch. gateway is the name of this gateway.
func (s *Store) Adopt(shared *sharedjob.Job, gateway, epoch string) {
	received := decodeShared(shared, gateway)
	s.mu.Lock()
	j := s.mergeLocked(received)
	if j == nil {
		s.mu.Unlock()
		return
	}
	j.epoch = epoch
	if !j.IsCopy() && shared.Bill != nil && j.offered == nil {
		s.takeBillLocked(j, shared)
	}
	if j.isAheadOf(received) {
		s.markUnsavedLocked(j)
	}
	use := j.Use
	s.mu.Unlock()
	if use != nil {
		s.closeBill(j, use)
	}
	if shared.IsDeleted {
		s.remove(j)
	} else {
		s.disk.save(s, j)
	}
}

// decodeShared returns a shared job as the gateway with this name stores it.
func decodeShared(shared *sharedjob.Job, gateway string) *Job {
	j := &Job{Work: shared.Work, Account: shared.Account, Forbidding: shared.Forbidding, Use: decodePart[Use](shared.Use)}
	if shared.Keeper != gateway {
		j.OtherKeeper = shared.Keeper
	}
	if details := decodePart[Details](shared.Details); details != nil {
		j.Details = *details
		return j
	}
	for _, model := range j.Models {
		j.Facts = append(j.Facts, Fact{Model: model, Generates: true, N: 1, Unknown: true})
	}
	return j
}

// mergeLocked returns the stored job after it has learned what was received, or nil if that is outdated. Requests read
// a job's details without a lock, so better details replace the whole job.
func (s *Store) mergeLocked(received *Job) *Job {
	j := s.findLocked(received.Upstream, received.ID)
	switch {
	case j == nil || sharedjob.Replaces(&received.Work, &j.Work):
	case j.RequestID != received.RequestID:
		return nil
	case !received.lacksDetails() && (j.lacksDetails() || j.InputFile != "" && received.InputFile == ""):
	default:
		s.updateLocked(j, received)
		return j
	}
	s.putLocked(received)
	if !received.IsCopy() {
		s.takeovers.Add(1)
	}
	if !received.IsCopy() || received.Kind == File { // A running batch may wait for this file.
		s.fresh.Store(true)
	}
	return received
}

// updateLocked gives a stored job the progress and the keeper of a received one.
func (s *Store) updateLocked(j, received *Job) {
	if received.lacksDetails() && !j.lacksDetails() && !j.IsCopy() && received.IsCopy() {
		received.OtherKeeper = "" // No other gateway could cancel it.
		s.markUnsavedLocked(j)
	}
	if j.IsCopy() && !received.IsCopy() {
		s.takeovers.Add(1)
		s.fresh.Store(true)
	}
	isFromKeeper := j.IsCopy() || received.IsCopy()
	s.changeLocked(j, func() {
		sharedjob.Merge(&j.Work, &received.Work, isFromKeeper)
		j.OtherKeeper = received.OtherKeeper
		if isFromKeeper {
			j.Forbidding = received.Forbidding
			j.Exempting = received.Exempting
		}
		if j.Use == nil {
			j.Use = received.Use
		}
	})
}

// isAheadOf reports whether the job has something that the control plane has not sent, and would accept.
func (j *Job) isAheadOf(received *Job) bool {
	if j.State != received.State || j.Use != nil && received.Use == nil {
		return true
	}
	return !j.IsCopy() && (j.Stop != received.Stop || !slices.Equal(j.Forbidding, received.Forbidding) ||
		j.lacksDetails() != received.lacksDetails() || j.InputFile != received.InputFile)
}

// takeBillLocked takes over the bill of a departed pod, unless it has done so before.
func (s *Store) takeBillLocked(j *Job, shared *sharedjob.Job) {
	s.markUnsavedLocked(j)
	bill := decodePart[Bill](shared.Bill)
	if bill == nil || j.Bill != nil || j.BillID == shared.BillID {
		return
	}
	s.Reserve(bill)
	j.Bill = bill
	j.BillID = shared.BillID
	s.billed[j] = true
}

// FindBatchFile returns the file with an ID if its requests are known, and otherwise nil.
func (s *Store) FindBatchFile(upstream, id string) *Job {
	f := s.Find(upstream, id)
	if f == nil || f.Kind != File || len(f.Facts) == 0 || f.AnyModel || f.lacksDetails() {
		return nil
	}
	return f
}

// learnFile returns a batch with the requests of its file, if another gateway has shared that since the batch started.
// Otherwise it returns j.
func (s *Store) learnFile(j *Job) *Job {
	f := s.FindBatchFile(j.Upstream, j.InputFile)
	if f == nil {
		return j
	}
	s.mu.Lock()
	if s.findLocked(j.Upstream, j.ID) != j || j.busy {
		s.fresh.Store(true) // The next decision tries again.
		s.mu.Unlock()
		return j
	}
	known := new(*j)
	known.Facts = f.Facts
	known.Models = f.Models
	known.AnyModel = false
	known.InputFile = ""
	s.putLocked(known)
	s.markUnsavedLocked(known)
	s.mu.Unlock()
	s.disk.save(s, known)
	return known
}
