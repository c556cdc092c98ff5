package gateway

import (
	"container/list"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"andon/correction"
	"andon/order"
)

// jobStore stores what calls have started at providers and what continues, or stays stored there,
// after the call: batches, files, fine-tuning jobs, runs, and responses that run in the
// background or are stored. The manual calls them background jobs. The gateway learns of them
// from the answers that it forwards. It stores them on disk (jobfile.go), and cancels those
// that a correction forbids (jobstop.go). Levels L0 and L1 and an expired lease cancel
// nothing.
//
// A call that starts such a job is not broken off, even if a correction has ended it or its
// caller has disconnected: the gateway waits for the answer, so that it knows of everything
// that runs at the provider.
//
// For each kind, the newest 100,000 are stored; those that have ended are deleted first. Only
// the gateway that forwarded the call knows of the job.
//
// On disk and in reports, end users are pseudonyms. So after a restart, corrections apply to
// jobs by users that they name, but not by named lists of users or expressions on them.
type jobStore struct {
	mu      sync.Mutex
	byID    map[jobKey]*list.Element // of *job
	kinds   map[string]*jobKind
	changed map[*job]bool // not reported yet
	ending  map[*job]bool // those to cancel, or to ask the provider about
	running int

	fresh  atomic.Bool   // whether a job has begun since the last decision on all jobs
	judged atomic.Uint64 // revision of that decision, plus 1
	masked atomic.Pointer[maskedPolicy]
	disk   jobFile
	pace   time.Duration // the delay before the first retry of a cancellation
	slots  chan struct{} // limits the cancellations at the same time
}

type jobKey struct{ upstream, id string }

// jobKind holds all jobs of a kind, in the order in which they began.
type jobKind struct{ open, over list.List }

// maxJobs is how many jobs of one kind are stored.
const maxJobs = 100_000

// mostFacts is how many different requests of a job are stored separately.
const mostFacts = 64

// job is one such object at a provider. Its exported fields are stored on disk. jobStore.mu
// guards the fields that change after it has begun.
type job struct {
	order.Work
	Wire     string   `json:"wire"`
	Cancel   string   `json:"cancel_path,omitempty"` // "": the provider cannot cancel it
	Read     string   `json:"read_path,omitempty"`
	Query    string   `json:"query,omitempty"`
	Beta     string   `json:"beta,omitempty"` // from the request that started it: see wire.Traits.BetaHeader
	Own      bool     `json:"own"`            // whether this gateway has credentials for its account
	Facts    []fact   `json:"facts"`
	Screened []string `json:"screened,omitempty"` // corrections whose filters have checked its texts

	Tier       string   `json:"tier,omitempty"`
	Surface    string   `json:"surface,omitempty"`
	Country    string   `json:"country,omitempty"`
	Attributes []string `json:"attributes,omitempty"`
	UseCases   []string `json:"use_cases,omitempty"`
	Sessions   []string `json:"sessions,omitempty"`

	ClaimedUsers int `json:"claimed_users,omitzero"` // as in correction.Request
	ClaimedUses  int `json:"claimed_uses,omitzero"`

	users  []string // names; empty after a restart of the gateway
	folded []string // as in correction.Request; empty after a restart
	busy   bool     // a cancellation or a question to the provider is running
	next   time.Time
}

// fact describes the requests that a job makes, as far as decisions depend on them. Equal
// requests share one fact.
type fact struct {
	Model      string              `json:"model"`
	Version    string              `json:"version,omitempty"`
	Derivative string              `json:"derivative,omitempty"`
	MadeOf     string              `json:"made_of,omitempty"` // of a fine-tune: see model
	Features   correction.Features `json:"features,omitzero"`
	Tools      []string            `json:"tools,omitempty"`
	Users      []string            `json:"users,omitempty"` // pseudonyms
	Generates  bool                `json:"generates,omitzero"`
	N          int64               `json:"n"`                // number of requests
	Unknown    bool                `json:"unknown,omitzero"` // it is unknown which requests it makes

	Input, Output int64   `json:",omitzero"` // estimated tokens of all requests
	Context       int64   `json:",omitzero"` // of the largest request
	Bound         int64   `json:",omitzero"` // the largest maximum of output tokens; 0: a request sets none
	Choices       int64   `json:",omitzero"`
	Messages      int64   `json:",omitzero"`
	Temperature   float64 // the highest; below 0: a request sets none
	Reasoning     int64   `json:",omitzero"`
	Effort        bool    `json:",omitzero"`

	model  *model
	users  []string
	folded []string
}

func newJobStore() *jobStore {
	return &jobStore{byID: map[jobKey]*list.Element{}, kinds: map[string]*jobKind{}, changed: map[*job]bool{}, ending: map[*job]bool{}, pace: time.Second, slots: make(chan struct{}, 4)}
}

// over reports whether the job no longer runs.
func (w *job) over() bool { return w.State != order.WorkRunning && w.State != order.WorkCancelling }

func (k *jobKind) list(over bool) *list.List {
	if over {
		return &k.over
	}
	return &k.open
}

// put stores a job. It replaces the one with the same id.
func (s *jobStore) put(w *job) {
	s.mu.Lock()
	s.putLocked(w)
	s.changed[w] = true
	over := w.over()
	s.mu.Unlock()
	if !over {
		s.fresh.Store(true)
	}
}

func (s *jobStore) putLocked(w *job) {
	key := jobKey{w.Upstream, w.ID}
	s.dropLocked(key)
	k := s.kinds[w.Kind]
	if k == nil {
		k = &jobKind{}
		s.kinds[w.Kind] = k
	}
	if k.open.Len()+k.over.Len() >= maxJobs {
		oldest := k.over.Front()
		if oldest == nil {
			oldest = k.open.Front()
		}
		old := oldest.Value.(*job)
		s.dropLocked(jobKey{old.Upstream, old.ID})
	}
	s.byID[key] = k.list(w.over()).PushBack(w)
	if !w.over() {
		s.running++
	}
	s.endLocked(w)
}

// endLocked notes whether the job still has to be cancelled, or the provider asked about it.
func (s *jobStore) endLocked(w *job) {
	if w.Stop == order.StopPending || w.Stop == order.StopFailing || w.Stop == order.StopCancelled && w.State == order.WorkCancelling {
		s.ending[w] = true
	} else {
		delete(s.ending, w)
	}
}

func (s *jobStore) dropLocked(key jobKey) *job {
	e := s.byID[key]
	if e == nil {
		return nil
	}
	w := e.Value.(*job)
	s.kinds[w.Kind].list(w.over()).Remove(e)
	if delete(s.byID, key); !w.over() {
		s.running--
	}
	delete(s.changed, w)
	delete(s.ending, w)
	return w
}

// find returns the job with an id; nil if there is none.
func (s *jobStore) find(upstream, id string) *job {
	if id == "" {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if e := s.byID[jobKey{upstream, id}]; e != nil {
		return e.Value.(*job)
	}
	return nil
}

// change changes a job by f, and stores it.
func (s *jobStore) change(w *job, f func()) {
	s.mu.Lock()
	key := jobKey{w.Upstream, w.ID}
	e := s.byID[key]
	if e == nil || e.Value.(*job) != w { // deleted meanwhile
		s.mu.Unlock()
		return
	}
	was := w.over()
	f()
	w.Changed = time.Now().UTC()
	if is := w.over(); is != was {
		k := s.kinds[w.Kind]
		k.list(was).Remove(e)
		s.byID[key] = k.list(is).PushBack(w)
		if is {
			s.running--
		} else {
			s.running++
		}
	}
	s.endLocked(w)
	s.changed[w] = true
	s.mu.Unlock()
	s.disk.save(s, w)
}

func (s *jobStore) count() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.running
}

// open returns the running jobs.
func (s *jobStore) open() (all []*job) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, k := range s.kinds {
		for e := k.open.Front(); e != nil; e = e.Next() {
			all = append(all, e.Value.(*job))
		}
	}
	return all
}

// answer returns the jobs that match a question: running ones before the rest, newest first.
func (s *jobStore) answer(q *order.WorksAsk) (a order.WorksAnswer) {
	a.Works, a.States, a.Stops = []order.Work{}, map[string]int{}, map[string]int{}
	if r := s.judged.Load(); r > 0 {
		a.Revision = r - 1
	}
	limit := order.MaxWorks
	if q.Limit > 0 {
		limit = min(limit, q.Limit)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, over := range [...]bool{false, true} {
		for _, k := range s.kinds {
			for e := k.list(over).Back(); e != nil; e = e.Prev() {
				w := e.Value.(*job)
				if q.State != "" && q.State != w.State || q.Kind != "" && q.Kind != w.Kind || q.Org != "" && q.Org != w.Org ||
					q.Correction != "" && q.Correction != w.Correction || q.Model != "" && !slices.Contains(w.Models, q.Model) {
					continue
				}
				a.Total++
				a.States[w.State]++
				if w.Stop != "" {
					a.Stops[w.Stop]++
				}
				if len(a.Works) < 4*limit {
					a.Works = append(a.Works, w.Work)
				}
			}
		}
	}
	slices.SortStableFunc(a.Works, func(x, y order.Work) int { return y.Created.Compare(x.Created) })
	a.Works = slices.Clip(a.Works[:min(len(a.Works), limit)])
	return a
}

// told returns jobs that have changed since they were last reported, and marks them as
// reported.
func (s *jobStore) told(most int) (out []order.Work) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for w := range s.changed {
		if len(out) == most {
			break
		}
		delete(s.changed, w)
		if w.Kind != kindResponse && w.Kind != kindFile || w.Stop != "" { // stored files and responses are not reported
			out = append(out, w.Work)
		}
	}
	return out
}

// The kinds of jobs, as in the API.
const (
	kindBatch      = "batch"
	kindFile       = "file"
	kindJob        = "fine_tuning_job"
	kindBackground = "background_response"
	kindResponse   = "response"
	kindRun        = "run"
	kindMedia      = "media" // images and video that are generated in the background
	kindSession    = "realtime_session"
	kindCache      = "cached_content"
)

// request fills q with what a fact says of the job's requests. named reports whether the
// users are names and not pseudonyms.
func (w *job) request(q *correction.Request, f *fact) (named bool) {
	*q = correction.Request{Org: w.Org, Key: w.Key, Tier: w.Tier, Surface: w.Surface, Country: w.Country, Attributes: w.Attributes, UseCases: w.UseCases,
		Sessions: w.Sessions, ClaimedUses: w.ClaimedUses, ClaimedTools: true}
	users, own := w.Users, f.Users
	if named = len(w.users) == len(w.Users) && len(f.users) == len(f.Users); named {
		users, own = w.users, f.users
	}
	q.Users = slices.Concat(users, own)
	q.Users = q.Users[:min(len(q.Users), 4)]
	q.ClaimedUsers = max(len(q.Users)-len(users)+w.ClaimedUsers, 0)
	if named {
		q.Folded = slices.Concat(w.folded, f.folded)
	} else {
		q.Folded = marked(q.Users)
	}
	f.fill(q)
	return named
}

// marked returns stored pseudonyms as scopes and lists name them.
func marked(users []string) []string {
	out := make([]string, len(users))
	for i, u := range users {
		out[i] = "~" + u
	}
	return out
}

// fill adds to q what the fact says of requests.
func (f *fact) fill(q *correction.Request) {
	q.Model, q.Version, q.Derivative, q.BaseVersion = f.Model, f.Version, f.Derivative, f.MadeOf
	q.Features, q.Optional, q.Tools, q.OptionalTools, q.Generates = f.Features, 0, f.Tools, nil, f.Generates
	q.Brings = true
	q.InputTokens, q.OutputTokens, q.Choices, q.Messages = f.Context, f.Bound, f.Choices, f.Messages
	q.Temperature, q.Reasoning, q.Effort = f.Temperature, f.Reasoning, f.Effort
}
