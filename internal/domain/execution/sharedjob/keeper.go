package sharedjob

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"andon/internal/lib/slicesx"
	"andon/internal/lib/timex"
)

// MaxSilence is how long a gateway keeps its jobs without a report.
const MaxSilence = 3 * ReportInterval

// member is a gateway's last report about itself.
type member struct {
	seen     time.Time
	revision uint64
	accounts map[string]string
	observes bool
	hasLeft  bool
}

// handover is the move of a job whose new keeper has not reported a decision on it yet.
type handover struct {
	from     string // the last keeper that has decided the job
	position uint64 // of the move
}

// findDeciderLocked returns the gateway whose decision on a job the book has.
func (b *Book) findDeciderLocked(j *Job) string {
	return cmp.Or(b.handovers[key{j.Upstream, j.ID}].from, j.Keeper)
}

// confirmHandoversLocked ends the handovers that a report covers, and those of deleted jobs.
func (b *Book) confirmHandoversLocked(report *Report) {
	if report.IsDeciding || report.Epoch != b.epoch {
		return
	}
	for id, move := range b.handovers {
		e := b.byKey[id]
		if e == nil || e.Value.(entry).job.Keeper == report.Gateway && report.After >= move.position {
			delete(b.handovers, id)
			b.summary = nil
		}
	}
}

// fitness says how well a gateway can keep a job. A higher value is better.
type fitness int

const (
	isAbsent fitness = iota
	onlyObserves
	lacksUpstream // It can still tell which corrections refuse the job.
	hasUpstream
	hasAccount
)

// rate returns how well the gateway can keep a job.
func (m member) rate(j *Job, now time.Time) fitness {
	account, isConfigured := m.accounts[j.Upstream]
	switch {
	case m.hasLeft || now.Sub(m.seen) > MaxSilence:
		return isAbsent
	case m.observes:
		return onlyObserves
	case !isConfigured:
		return lacksUpstream
	case account != j.Account:
		return hasUpstream
	}
	return hasAccount
}

// Tidy deletes old jobs, and finds a keeper for each job that needs another one.
func (b *Book) Tidy(connected []string, now time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.summary = nil
	maps.DeleteFunc(b.members, func(_ string, m member) bool { return now.Sub(m.seen) > time.Hour })
	for i, j := range b.listLocked(0) {
		if !IsShared(&j.Work, now) {
			b.removeLocked(j)
			continue
		}
		if j.Bill == nil && (j.IsDeleted || IsOver(&j.Work)) {
			continue
		}
		if keeper := b.chooseKeeperLocked(j, connected, i, now); keeper != j.Keeper {
			moved := *j
			moved.Keeper = keeper
			b.putLocked(&moved)
			b.handovers[key{j.Upstream, j.ID}] = handover{from: b.findDeciderLocked(j), position: b.position}
		}
	}
}

// chooseKeeperLocked returns the gateway that should keep a job. turn spreads jobs over equally fit gateways.
func (b *Book) chooseKeeperLocked(j *Job, connected []string, turn int, now time.Time) string {
	current, hasReported := b.members[j.Keeper]
	best := current.rate(j, now)
	isStarter := j.Keeper == j.Gateway
	switch {
	case best == hasAccount:
		return j.Keeper
	case isStarter && best == onlyObserves:
		return j.Keeper
	case !hasReported && now.Sub(b.opened) < MaxSilence && slices.Contains(connected, j.Keeper):
		return j.Keeper
	}
	keeper := j.Keeper
	for i := range connected {
		name := connected[(turn+i)%len(connected)]
		if rating := b.members[name].rate(j, now); rating > best {
			best = rating
			keeper = name
		}
	}
	return keeper
}

// IsOverdue reports whether a connected gateway should be reminded to report.
func (b *Book) IsOverdue(gateway string, now time.Time) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return now.Sub(b.members[gateway].seen) > 2*ReportInterval
}

// FindDecided returns the revision by which a gateway has decided its jobs.
func (b *Book) FindDecided(gateway string) uint64 {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.members[gateway].revision
}

// Summary describes the jobs that may still run. It is never changed.
type Summary struct {
	Uncanceled map[string]map[string]int // by correction and by order.Work.Stop
	Keepers    map[string]time.Time      // their keepers, each with the last change of one of its jobs; during a handover, the former keeper
	BareModels map[string][]string       // by the same keepers: the models of jobs that were shared without details
	HasLost    bool                      // The book lacks some, because it was full or damaged.
}

// Summarize returns the summary. It is computed at most once after each change and each call of Tidy.
func (b *Book) Summarize(now time.Time) *Summary {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.summary != nil {
		return b.summary
	}
	s := &Summary{Uncanceled: map[string]map[string]int{}, Keepers: map[string]time.Time{}, BareModels: map[string][]string{}, HasLost: now.Before(b.lostUntil)}
	for _, j := range b.listLocked(0) {
		if !j.mayRun(now) {
			continue
		}
		keeper := b.findDeciderLocked(j)
		s.Keepers[keeper] = timex.Later(s.Keepers[keeper], j.Changed)
		if j.Details == nil {
			s.BareModels[keeper] = slicesx.SortUnique(append(s.BareModels[keeper], j.Models...))
		}
		for _, id := range j.Forbidding {
			if s.Uncanceled[id] == nil {
				s.Uncanceled[id] = map[string]int{}
			}
			s.Uncanceled[id][j.Stop]++
		}
	}
	b.summary = s
	return s
}
