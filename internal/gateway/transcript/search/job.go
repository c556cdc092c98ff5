package search

import (
	"context"
	"fmt"
	"maps"
	"runtime"
	"slices"
	"sync"
	"time"

	"andon/internal/gateway/transcript"
	"andon/internal/lib/words"
	"andon/order"
)

// maxKindsOfGap limits the different reasons that a search gives for sessions that it could not search.
const maxKindsOfGap = 10

// job is one running search. It holds at most one page of results, however many sessions there are.
type job struct {
	*Service
	ask       order.SearchAsk
	lifetime  context.Context    // ends when nobody waits for the results
	abandon   context.CancelFunc // ends the lifetime
	stop      context.CancelFunc // ends the searching, but not the listing
	expiry    *time.Timer
	pageFull  chan struct{} // has an element when news cannot list another session
	pageTaken chan struct{} // has an element when a full page has been taken
	done      chan struct{}

	mu       sync.Mutex
	news     order.SearchProgress  // not sent yet
	sent     *order.SearchProgress // the last page, in case it was lost
	nextPage int
	matches  int
	gaps     []string         // of the whole search
	skipped  map[string]int64 // numbers of sessions that were not searched completely, by reason
}

// startJob starts a search in the background.
func startJob(s *Service, ask *order.SearchAsk) *job {
	lifetime, abandon := context.WithCancel(context.Background())
	searching, stop := context.WithCancel(lifetime)
	j := &job{
		Service:   s,
		ask:       *ask,
		lifetime:  lifetime,
		abandon:   abandon,
		stop:      stop,
		pageFull:  make(chan struct{}, 1),
		pageTaken: make(chan struct{}, 1),
		done:      make(chan struct{}),
		skipped:   map[string]int64{},
	}
	go j.run(searching)
	return j
}

// takePage returns the news since the previous page.
func (j *job) takePage(number int) *order.SearchProgress {
	select {
	case <-j.done:
	case <-j.pageFull:
	case <-time.After(order.SearchWait):
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	if number == j.nextPage-1 && j.sent != nil {
		return j.sent
	}
	if number != j.nextPage {
		return &order.SearchProgress{Gateway: j.ask.Gateway, Gaps: []string{"some of the gateway's results were lost"}, IsDone: true}
	}
	page := j.news
	page.Gateway = j.ask.Gateway
	page.Gaps = slices.Clone(j.gaps)
	for _, why := range slices.Sorted(maps.Keys(j.skipped)) {
		page.Gaps = append(page.Gaps, fmt.Sprintf("%s could not be searched completely: %s", words.Plural(j.skipped[why], "session"), why))
	}
	if len(page.Listed) == order.MaxSearchPage {
		signal(j.pageTaken)
	}
	j.news = order.SearchProgress{IsListed: page.IsListed, Oldest: page.Oldest, Coverage: page.Coverage, IsDone: page.IsDone}
	j.sent = &page
	j.nextPage++
	return &page
}

// signal puts an element into a channel, unless it has one.
func signal(channel chan<- struct{}) {
	select {
	case channel <- struct{}{}:
	default:
	}
}

func (j *job) run(ctx context.Context) {
	err := j.guard.Do("searching transcripts", func() { j.search(ctx) })
	if err != nil {
		j.addGaps("the search failed because of an internal error, which is in the gateway's log")
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	j.news.IsDone = true
	close(j.done)
}

func (j *job) search(ctx context.Context) {
	j.store.Flush()
	switch {
	case j.ask.Question != "":
		j.askAboutSessions(ctx)
	case j.ask.IsPreview:
		j.listSessions()
	default:
		j.scanSessions(ctx)
	}
}

// listSessions lists the sessions without searching them.
func (j *job) listSessions() {
	j.visitSessions(j.lifetime, func(transcript.Session) {})
}

// visitSessions lists the sessions, newest first, and passes each one on until ctx ends.
func (j *job) visitSessions(ctx context.Context, visit func(transcript.Session)) {
	err := j.store.Scan(j.lifetime, j.ask.Since, func(session transcript.Session) bool {
		j.listSession(session)
		if ctx.Err() == nil {
			visit(session)
		}
		return true
	})
	if err != nil { // The job was abandoned.
		return
	}
	j.addGaps(j.store.Gaps(j.ask.Since)...)
	oldest := j.store.Oldest()
	coverage := j.store.Coverage(j.ask.Since)

	j.mu.Lock()
	defer j.mu.Unlock()
	j.news.IsListed = true
	j.news.Oldest = oldest
	j.news.Coverage = coverage
}

// listSession adds a session to the news. If that fills the page, it waits until the page is taken.
func (j *job) listSession(session transcript.Session) {
	j.mu.Lock()
	j.news.Listed = append(j.news.Listed, order.DigestSession(session.Org, session.ID))
	isFull := len(j.news.Listed) == order.MaxSearchPage
	j.mu.Unlock()
	if !isFull {
		return
	}
	signal(j.pageFull)
	select {
	case <-j.pageTaken:
	case <-j.lifetime.Done():
	}
}

// maxPause limits how long a search sleeps at a time for the sake of other work.
const maxPause = 20 * time.Millisecond

// atLowPriority runs work, unless ctx ends first. All searches together use at most one core, and about a quarter of
// that while requests are waiting for a core. Lowering a thread's priority would not do, because a goroutine that the
// system does not run still occupies one of Go's processors.
func (s *Service) atLowPriority(ctx context.Context, work func()) {
	if !acquire(ctx, s.processor) {
		return
	}
	defer func() { <-s.processor }()
	started := time.Now()
	work()
	finished := time.Now()
	runtime.Gosched()
	if time.Since(finished) < 200*time.Microsecond {
		s.waitsInARow = 0
		return
	}
	s.waitsInARow++
	if s.waitsInARow >= 3 { // Fewer waits can come from the garbage collector.
		time.Sleep(min(3*finished.Sub(started), maxPause))
	}
}

// finding is the result of searching one session.
type finding struct {
	match  *order.TranscriptMatch
	gaps   []string
	tokens int64
}

func newMatch(session transcript.Session, request *transcript.Request, excerpt string) *order.TranscriptMatch {
	return &order.TranscriptMatch{
		Session: session.ID,
		Org:     session.Org,
		Key:     request.Key,
		User:    order.Pseudonym(request.User),
		Request: request.ID,
		At:      request.At,
		Excerpt: excerpt,
	}
}

// report adds a session's result to the news.
func (j *job) report(session transcript.Session, f finding) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.news.Tokens += f.tokens
	if len(f.gaps) == 0 && !j.ask.IsPreview {
		j.news.Searched = append(j.news.Searched, order.DigestSession(session.Org, session.ID))
	}
	if len(f.gaps) > 0 {
		why := words.Clause(f.gaps[len(f.gaps)-1])
		if j.skipped[why] == 0 && len(j.skipped) >= maxKindsOfGap {
			why = "they have other gaps"
		}
		j.skipped[why]++
	}
	if f.match != nil {
		j.news.Matches = append(j.news.Matches, *f.match)
		j.matches++
		if j.matches >= j.ask.Limit {
			j.stop()
		}
	}
}

func (j *job) addGaps(gaps ...string) {
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, gap := range gaps {
		gap = words.Clause(gap)
		if !slices.Contains(j.gaps, gap) {
			j.gaps = append(j.gaps, gap)
		}
	}
}
