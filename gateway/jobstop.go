package gateway

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/go-json-experiment/json"

	"andon/bus"
	"andon/correction"
	httphead "andon/gateway/head"
	"andon/gateway/upstream"
	"andon/order"
	"andon/wire/wires"
)

const (
	tendEvery   = 100 * time.Millisecond
	cancelTime  = 30 * time.Second // for one request to a provider
	slowestPace = 5 * time.Minute  // longest delay between retries
	answerLimit = 1 << 20          // bytes of an answer about a job
)

// runJobs decides on the running jobs whenever the active policy changes, cancels what is
// forbidden, stores works on disk and reports their changes. No request waits for it.
func (g jobRunner) runJobs(ctx context.Context) {
	s := g.jobs
	t := time.NewTicker(tendEvery)
	defer t.Stop()
	var under *ruleset
	var change time.Time // when the verdict changes without a new order
	for {
		select {
		case <-ctx.Done():
			s.disk.close()
			return
		case <-t.C:
		}
		now, _ := g.clock.Span()
		late := time.Unix(0, now.Late)
		rl := g.current.Load()
		if m := s.masked.Load(); m != nil && m.of != rl {
			s.masked.CompareAndSwap(m, nil) // it would keep a replaced policy in memory, with its lists
		}
		if rl != nil && (rl != under || s.fresh.Load() || !change.IsZero() && !late.Before(change)) {
			s.fresh.Store(false)
			g.decideJobs(rl, now)
			under, change = rl, rl.policy.NextChange(late)
			s.judged.Store(rl.revision + 1)
		}
		g.cancelJobs(ctx)
		s.disk.flush(s, time.Now())
		g.reportJobs()
	}
}

// decideJobs decides every running job, in the same way as a running call.
func (g jobRunner) decideJobs(rl *ruleset, now correction.Span) {
	s := g.jobs
	for _, w := range s.open() {
		rule := g.forbidsJob(rl, w, now)
		s.mu.Lock()
		stop, by := w.Stop, w.Correction
		s.mu.Unlock()
		switch {
		case rule == nil && (stop == "" || stop == order.StopCancelled):
		case rule == nil: // lifted before it was cancelled
			s.change(w, func() { w.Stop, w.Correction, w.Error, w.Attempts = "", "", "", 0 })
		case stop == "":
			s.change(w, func() {
				w.Correction, w.Stop, w.next = rule.Correction.ID, order.StopPending, time.Time{}
				switch {
				case w.Cancel == "":
					w.Stop = order.StopNoCall
				case !w.Own:
					w.Stop = order.StopCaller
				}
			})
		case by != rule.Correction.ID && stop != order.StopCancelled:
			s.change(w, func() { w.Correction = rule.Correction.ID })
		}
	}
}

// forbidsJob returns the rule that forbids one of the requests that a job makes; nil if
// there is none.
func (g jobRunner) forbidsJob(rl *ruleset, w *job, now correction.Span) *correction.Rule {
	var q correction.Request
	var v correction.Verdict
	for i := range w.Facts {
		f := &w.Facts[i]
		policy := rl.policy
		if !w.request(&q, f) {
			policy = g.jobs.policy(g.Gateway, rl)
		}
		if f.Unknown {
			q.Features = 0 // it is unknown whether it uses them, and a running job is not cancelled for that
		}
		q.Live = true
		if policy.Decide(&q, now, &v); !v.Allowed() {
			return v.Refused[0]
		}
	}
	return nil
}

// maskedPolicy is a ruleset's policy in which users are also listed by their pseudonyms.
type maskedPolicy struct {
	of     *ruleset
	policy *correction.Policy
}

// policy returns the ruleset's policy for works whose users are pseudonyms. It is compiled on
// first use.
func (s *jobStore) policy(g *Gateway, rl *ruleset) *correction.Policy {
	if m := s.masked.Load(); m != nil && m.of == rl {
		return m.policy
	}
	var all []correction.Correction
	masked := false
	rl.policy.Each(func(r *correction.Rule) bool {
		c := *r.Correction
		c.Scope.Users = g.jobRunner().mask(c.Scope.Users, &masked)
		c.Except = c.Except.MapAlternatives(func(s correction.Scope) (correction.Scope, bool) {
			s.Users = g.jobRunner().mask(s.Users, &masked)
			return s, true
		})
		c.Returned = g.jobRunner().maskClauses(c.Returned, &masked)
		all = append(all, c)
		return true
	})
	p := rl.policy
	if masked {
		var err error
		if p, err = correction.CompileWith(all, rl.lists.Policy()); err != nil {
			g.log.Error("cannot apply corrections by user to background jobs from before the restart", "error", err)
			p = rl.policy
		}
	}
	s.masked.Store(&maskedPolicy{rl, p})
	return p
}

// maskClauses leaves out the clauses that draw a share of users: a pseudonym would be drawn differently.
func (g jobRunner) maskClauses(all []correction.Clause, masked *bool) (kept []correction.Clause) {
	for _, cl := range all {
		if cl.Share > 0 && cl.Share < 1 && (cl.By == "" || cl.By == correction.ByUser) {
			*masked = true
			continue
		}
		cl.Scope.Users = g.mask(cl.Scope.Users, masked)
		kept = append(kept, cl)
	}
	return kept
}

func (g jobRunner) mask(users []string, masked *bool) []string {
	if len(users) == 0 {
		return users
	}
	*masked = true
	out := slices.Clone(users)
	for _, u := range users {
		out = append(out, g.pseudo.User(correction.FoldUser(u)))
	}
	return out
}

// cancelJobs starts the cancellations that are due, and asks about those that the provider is
// still processing.
func (g jobRunner) cancelJobs(ctx context.Context) {
	s, now := g.jobs, time.Now()
	var due []*job
	s.mu.Lock()
	for w := range s.ending {
		if !w.busy && !now.Before(w.next) {
			due = append(due, w)
		}
	}
	s.mu.Unlock()
	for _, w := range due {
		select {
		case s.slots <- struct{}{}:
		default:
			return // the rest follows later
		}
		s.mu.Lock()
		w.busy = true
		s.mu.Unlock()
		g.running.Go(func() {
			defer func() {
				s.mu.Lock()
				w.busy = false
				s.mu.Unlock()
				<-s.slots
			}()
			g.guard.Do("cancellation at a provider", func() { g.cancelJob(ctx, w) })
		})
	}
}

// cancelJob asks the provider once to cancel a job.
func (g jobRunner) cancelJob(ctx context.Context, w *job) {
	s := g.jobs
	s.mu.Lock()
	told, n, by := w.Stop == order.StopCancelled, w.Attempts+1, w.Correction
	if !s.ending[w] { // lifted meanwhile
		s.mu.Unlock()
		return
	}
	s.mu.Unlock()
	status, a, err := 0, begunAnswer{}, error(nil)
	if !told {
		if status, a, err = g.askAboutJob(ctx, w, http.MethodPost, w.Cancel); ctx.Err() != nil {
			return
		}
		g.metrics.workCancels.WithLabelValues(cancelResult(status, err)).Inc()
		if err == nil && status/100 == 2 {
			state := w.stateOf(a.status())
			s.change(w, func() {
				w.Stop, w.Correction, w.Error, w.Attempts, w.Status = order.StopCancelled, by, "", n, a.status()
				if w.State = order.WorkCancelling; state == order.WorkCancelled || a.status() == "" {
					w.State = order.WorkCancelled
				}
				w.next = time.Now().Add(s.pace)
			})
			g.log.Info("background job cancelled at its provider", "kind", w.Kind, "id", w.ID, "upstream", w.Upstream, "correction", by)
			return
		}
	}
	// The job may have ended by itself.
	if w.Read != "" && (told || err == nil) {
		seen, b, rerr := g.askAboutJob(ctx, w, http.MethodGet, w.Read)
		if ctx.Err() != nil {
			return
		}
		switch {
		case rerr == nil && seen == http.StatusOK:
			s.update(w, &b)
		case rerr == nil && (seen == http.StatusNotFound || seen == http.StatusGone) && (told || status == seen):
			s.change(w, func() {
				if w.State, w.Status = order.WorkEnded, "not found"; !told {
					w.Stop, w.Error = order.StopEnded, ""
				}
			})
		}
	}
	s.change(w, func() {
		w.next = time.Now().Add(min(s.pace<<min(n-1, 20), slowestPace))
		if w.Attempts = n; w.Stop == "" {
			w.Attempts = 0
		}
		if w.over() || told || w.Stop == "" {
			return // or the correction was lifted meanwhile
		}
		w.Stop = order.StopFailing
		if w.Error = fmt.Sprintf("the provider answered %d", status); err != nil {
			w.Error = err.Error()
		}
	})
}

func cancelResult(status int, err error) string {
	if err != nil {
		return "unreachable"
	}
	return strconv.Itoa(status)
}

// askAboutJob sends a request about a job to its provider, with this gateway's credentials.
func (g jobRunner) askAboutJob(ctx context.Context, w *job, method, path string) (status int, a begunAnswer, err error) {
	k := g.catalog()
	u, host := k.endpoints[w.Upstream], k.hosts[w.Upstream]
	if u == nil {
		return 0, a, errors.New("its upstream is no longer configured")
	}
	wr := wires.ByName(w.Wire)
	if wr == nil {
		return 0, a, fmt.Errorf("this version of Andon does not know the API %q that started it", w.Wire)
	}
	ctx, cancel := context.WithTimeout(ctx, cancelTime)
	defer cancel()
	asked := path
	if q := host.Query(path, w.Query); q != "" {
		path += "?" + q
	}
	head := appendText(nil, method+" ")
	head = appendHeader(endLine(host.AppendPath(head, path), len(head)), "Host", host.Name)
	head = append(head, "Content-Length: 0\r\nAccept: application/json\r\nUser-Agent: andon-gateway\r\n"...)
	api := wr.Traits()
	if api.VersionHeader != "" {
		head = appendHeader(head, api.VersionHeader, api.Version)
	}
	if api.BetaHeader != "" && w.Beta != "" {
		head = appendHeader(head, api.BetaHeader, w.Beta)
	}
	if u.Key != "" {
		head = u.appendKey(head, host, wr, asked)
	}
	head = append(head, "\r\n"...)
	for try := 0; ; try++ {
		conn := host.Kept()
		if conn == nil || try > 0 {
			if conn, err = host.Dial(ctx); err != nil {
				return 0, a, err
			}
		}
		status, a, err = jobRequest(ctx, conn, head)
		if !errors.Is(err, upstream.ErrReset) || try > 0 {
			return status, a, err
		}
	}
}

func jobRequest(ctx context.Context, conn *upstream.Conn, head []byte) (status int, a begunAnswer, err error) {
	stop := context.AfterFunc(ctx, conn.Interrupt)
	defer stop()
	err = conn.Send(head, nil)
	var resp *http.Response
	if err == nil {
		resp, err = conn.Receive(new(httphead.Response))
	}
	if err != nil {
		conn.Close()
		return 0, a, err
	}
	data, err := io.ReadAll(io.LimitReader(resp.Body, answerLimit+1))
	if err != nil || len(data) > answerLimit {
		conn.Close()
		if err == nil {
			err = errors.New("receive from upstream: the answer exceeds 1 MiB")
		}
		return 0, a, err
	}
	conn.Release(resp)
	if resp.StatusCode/100 == 2 {
		a, _ = readBegun(data)
	}
	return resp.StatusCode, a, nil
}

// listenJobs answers the control plane's questions about works.
func (g jobRunner) listenJobs(b Bus) error {
	_, err := b.Subscribe(order.SubjectWorks, func(m bus.Msg) {
		var q order.WorksAsk
		if json.Unmarshal(m.Data, &q) != nil {
			return
		}
		a := g.jobs.answer(&q)
		a.Gateway = g.cfg.Name
		if data, err := encode(a); err == nil {
			m.Respond(data)
		}
	})
	return err
}

// reportJobs publishes the changes of jobs on the bus.
func (g jobRunner) reportJobs() {
	list := g.jobs.told(order.MaxWorks)
	if len(list) == 0 || g.cfg.Bus == nil {
		return
	}
	if data, err := encode(order.WorkChanges{Gateway: g.cfg.Name, Works: list}); err == nil {
		g.cfg.Bus.Publish(order.SubjectWorkChanged, data) // a lost message does no harm: the control plane can ask for the jobs
	}
}
