package gateway

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/go-json-experiment/json"

	"andon/correction"
	"andon/internal/gateway/follow"
	"andon/internal/gateway/job"
	"andon/internal/gateway/upstream"
	"andon/internal/lib/bus"
	"andon/internal/wire/wires"
	"andon/order"
)

const (
	tendEvery   = 100 * time.Millisecond
	cancelTime  = 30 * time.Second // for one request to a provider
	answerLimit = maxEvent         // bytes of an answer about a job, which has all the output of a response
)

// runJobs decides on the running jobs whenever the active policy changes, cancels what is
// forbidden, asks for the usage of background responses, stores jobs on disk and reports their changes. No request
// waits for it.
func (g *Gateway) runJobs(ctx context.Context) {
	s := g.jobs
	t := time.NewTicker(tendEvery)
	defer t.Stop()
	var under *ruleset
	var change time.Time // when the verdict changes without a new order
	for {
		select {
		case <-ctx.Done():
			s.Close()
			return
		case <-t.C:
		}
		now, _ := g.clock.Span()
		late := time.Unix(0, now.Late)
		rl := g.current.Load()
		if m := g.masked.Load(); m != nil && m.of != rl {
			g.masked.CompareAndSwap(m, nil) // it would keep a replaced policy in memory, with its lists
		}
		if rl != nil && (rl != under || s.Undecided() || !change.IsZero() && !late.Before(change)) {
			s.Decide(rl.revision, func(w *job.Job) string { return g.forbidsJob(rl, w, now) })
			under, change = rl, rl.policy.NextChange(late)
		}
		s.CancelDue(ctx, g.askAboutJob, func(cancel func()) {
			g.running.Go(func() { g.guard.Do("cancellation at a provider", cancel) })
		})
		s.PollBills(ctx, g.askAboutJob, func(poll func()) {
			g.running.Go(func() { g.guard.Do("usage of a background response", poll) })
		})
		s.Flush()
		g.reportJobs()
	}
}

// forbidsJob decides a job's requests like a running call. It returns the id of the correction
// that forbids one of them; "" if there is none.
func (g *Gateway) forbidsJob(rl *ruleset, w *job.Job, now correction.Span) string {
	var q correction.Request
	var v correction.Verdict
	for i := range w.Facts {
		f := &w.Facts[i]
		policy := rl.policy
		if !w.Request(&q, f) {
			policy = g.maskedJobPolicy(rl)
		}
		if f.Unknown {
			q.Features = 0 // it is unknown whether it uses them, and a running job is not cancelled for that
		}
		q.Live = true
		if policy.Decide(&q, now, &v); !v.Allowed() {
			return v.Refused[0].Correction.ID
		}
	}
	return ""
}

// maskedPolicy is a ruleset's policy in which users are also listed by their pseudonyms.
type maskedPolicy struct {
	of     *ruleset
	policy *correction.Policy
}

// maskedJobPolicy returns the ruleset's policy for jobs whose users are pseudonyms. It is compiled on
// first use.
func (g *Gateway) maskedJobPolicy(rl *ruleset) *correction.Policy {
	if m := g.masked.Load(); m != nil && m.of == rl {
		return m.policy
	}
	var all []correction.Correction
	masked := false
	rl.policy.Each(func(r *correction.Rule) bool {
		c := *r.Correction
		c.Scope.Users = g.maskUsers(c.Scope.Users, &masked)
		c.Except = c.Except.MapAlternatives(func(s correction.Scope) (correction.Scope, bool) {
			s.Users = g.maskUsers(s.Users, &masked)
			return s, true
		})
		c.Returned = g.maskClauses(c.Returned, &masked)
		all = append(all, c)
		return true
	})
	p := rl.policy
	if masked {
		var err error
		if p, err = correction.CompileWith(all, rl.lists.Policy()); err != nil {
			g.log.Error("cannot apply user-specific corrections to background jobs that started before the gateway restarted", "error", err)
			p = rl.policy
		}
	}
	g.masked.Store(&maskedPolicy{rl, p})
	return p
}

// maskClauses leaves out the clauses that draw a share of users: a pseudonym would be drawn differently.
func (g *Gateway) maskClauses(all []correction.Clause, masked *bool) (kept []correction.Clause) {
	for _, cl := range all {
		if cl.Share > 0 && cl.Share < 1 && (cl.By == "" || cl.By == correction.ByUser) {
			*masked = true
			continue
		}
		cl.Scope.Users = g.maskUsers(cl.Scope.Users, masked)
		kept = append(kept, cl)
	}
	return kept
}

func (g *Gateway) maskUsers(users []string, masked *bool) []string {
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

func cancelResult(status int, err error) string {
	if err != nil {
		return "unreachable"
	}
	return strconv.Itoa(status)
}

// askAboutJob sends a request about a job to its provider, with this gateway's credentials.
func (g *Gateway) askAboutJob(ctx context.Context, w *job.Job, method, path string) (status int, a job.Report, err error) {
	if method == http.MethodPost {
		defer func() { g.metrics.workCancels.WithLabelValues(cancelResult(status, err)).Inc() }()
	}
	k := g.catalog()
	u := k.Endpoints[w.Upstream]
	if u == nil {
		return 0, a, errors.New("the job's upstream is no longer configured")
	}
	wr := wires.ByName(w.Wire)
	if wr == nil {
		return 0, a, fmt.Errorf("this version of Andon does not support the API %q that started the job", w.Wire)
	}
	ctx, cancel := context.WithTimeout(ctx, cancelTime)
	defer cancel()
	host := u.Host
	req := upstream.NewOutbound()
	defer req.Free()
	req.Host, req.Method, req.Path, req.Query = host, method, host.AppendPath(req.Path, path), host.Query(path, withoutStream(w.Query))
	req.AddHeader("Accept", "application/json")
	req.AddHeader("User-Agent", "andon-gateway")
	api := wr.Traits()
	if api.VersionHeader != "" {
		req.AddHeader(api.VersionHeader, api.Version)
	}
	if api.BetaHeader != "" && w.Beta != "" {
		req.AddHeader(api.BetaHeader, w.Beta)
	}
	if req.Credentials = u.Credentials; u.Key != "" {
		u.AddKey(req, wr, path)
	}
	status, data, err := upstream.Fetch(ctx, upstream.HTTP{}, req, answerLimit)
	if status/100 == 2 {
		a, _ = job.ReadReport(data)
	}
	return status, a, err
}

// withoutStream returns the query of the request that started a job, without the option that asks for events.
func withoutStream(query string) string {
	isStream := func(option string) bool { return option == "alt=sse" || option == "stream=true" }
	return strings.Join(slices.DeleteFunc(strings.Split(query, "&"), isStream), "&")
}

// listenJobs answers the control plane's questions about jobs.
func (g *Gateway) listenJobs(b Bus) error {
	_, err := b.Subscribe(order.SubjectWorks, func(m bus.Msg) {
		var q order.WorksAsk
		if json.Unmarshal(m.Data, &q) != nil {
			return
		}
		a := g.jobs.Answer(&q)
		a.Gateway = g.cfg.Name
		if data, err := follow.Encode(a); err == nil {
			m.Respond(data)
		}
	})
	return err
}

// reportJobs publishes the changes of jobs on the bus.
func (g *Gateway) reportJobs() {
	list := g.jobs.Changes(order.MaxWorks)
	if len(list) == 0 || g.cfg.Bus == nil {
		return
	}
	if data, err := follow.Encode(order.WorkChanges{Gateway: g.cfg.Name, Works: list}); err == nil {
		g.cfg.Bus.Publish(order.SubjectWorkChanged, data) // a lost message does no harm: the control plane can ask for the jobs
	}
}
