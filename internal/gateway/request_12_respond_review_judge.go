package gateway

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"time"

	"andon/correction"
	signed "andon/internal/domain/execution/probe/call"
	"andon/internal/gateway/filter"
	"andon/internal/gateway/pause"
	"andon/internal/gateway/review"
	"andon/internal/gateway/ruleset"
	"andon/internal/lib/detect"
	"andon/internal/lib/slicesx"
	"andon/internal/wire"
	"andon/order"
	"andon/signaltype"
)

const codeReviewFailed = "review_failed"

const realtimeUnreviewable = "Tool calls must currently be reviewed, which is not possible in a realtime session. Use another API."

// retryReviewAfter is how long an agent should wait before it repeats a request whose review has failed.
const retryReviewAfter = 2 * time.Second

var errNoSteps = errors.New("the response's tool calls are too large, or cannot be read")

// applySessionFilter returns why a session filter refuses the response's tool calls, or nil if they may go ahead.
func (a *answerStage) applySessionFilter(c *call, rule *correction.Rule, subject *review.Subject) *filter.Hit {
	x := a.x
	report := x.newReviewReport(c, rule, a.review.session)
	detector, err := a.review.findDetector(rule, subject)
	if err != nil {
		x.tellProbeOfFailure(rule)
		return report.fail(err)
	}
	v := x.g.reviewer().Prepare(rule, isEnforced(rule), detector, subject)
	switch {
	case report.isProbe:
		return x.answerReviewProbe(rule, v, report)
	case !isEnforced(rule):
		x.g.reviewInShadow(v, report)
		return nil
	}
	return a.enforceReview(c, rule, v, report)
}

// findDetector returns the detector of a session filter, or why it cannot review the response.
func (s *reviewStage) findDetector(rule *correction.Rule, subject *review.Subject) (*detect.Classifier, error) {
	detector, err := s.ruleset.FindReviewer(rule.Correction)
	if err == nil && (s.calls.TooLarge || !review.HasCall(subject.Response)) {
		return nil, errNoSteps
	}
	return detector, err
}

// enforceReview waits until the response may go ahead, or returns why it is refused.
func (a *answerStage) enforceReview(c *call, rule *correction.Rule, v *review.Review, report *reviewReport) *filter.Hit {
	x, g := a.x, a.x.g
	hasPassed := false
	relatives := a.review.listRelatives(c, rule)
	for c.state.Load() == running {
		// Another response of the session can pause it at any time.
		if p := x.findPause(c); p != nil {
			if outcome, detail := a.awaitPause(c, p, false); outcome == pause.Refused {
				return &filter.Hit{Cause: filter.Score, Refusal: detail}
			}
			continue
		}
		if hasPassed || v.IsAllowed() || !g.holding(rule.Correction) {
			return nil
		}
		v.ShareLag(relatives, g.sightings.IsElsewhere(relatives...))
		ahead, earlier := v.GoAhead()
		if ahead != nil {
			g.sightings.Announce(relatives...)
			if x.reviewAfterwards(c, rule, v, report, ahead) {
				return nil
			}
		}
		if earlier != nil {
			a.awaitReview(c, func(ctx context.Context) {
				select {
				case <-earlier:
				case <-ctx.Done():
				}
			})
			continue
		}
		result := review.Result{Err: review.ErrQueueFull}
		if v.Reserve(false) {
			a.awaitReview(c, func(ctx context.Context) { result = v.Run(ctx) })
		}
		if result.Err != nil && c.state.Load() != running {
			break
		}
		if hit := report.recordResult(v, &result); !result.Matched {
			if hit != nil {
				return hit
			}
			hasPassed = true
			continue
		}
		if isDecided, hit := a.actOnMatch(c, rule, &result); isDecided {
			return hit
		}
	}
	return &filter.Hit{Cause: filter.Failed, Err: errCut}
}

// awaitReview runs wait with keep-alives, and with a context that ends with the call.
func (a *answerStage) awaitReview(c *call, wait func(context.Context)) {
	x := a.x
	ctx, stop := c.wait(x.r.Context())
	defer stop()
	defer x.noteDisconnect(c)
	x.beginWait(c)
	defer x.endWait(c)
	wait(ctx)
}

// actOnMatch refuses the response, or pauses its session and waits for an operator. isDecided is false if the session
// has resumed without a decision about these calls.
func (a *answerStage) actOnMatch(c *call, rule *correction.Rule, result *review.Result) (isDecided bool, _ *filter.Hit) {
	x := a.x
	blocked := &filter.Hit{Cause: filter.Score, Refusal: "A review of this session blocked these tool calls. Do not retry or rephrase them."}
	if rule.Filter().Action != "hold" || x.probe != nil {
		return true, blocked
	}
	p, isNew := x.g.pauses.Open(completeMatch(x.newPauseMatch(c, rule), result))
	if p == nil {
		return true, blocked
	}
	x.countHit(rule.Correction.ID, x.g.userOf(c), time.Now().UTC()) // The filter has acted, whatever the operator decides.
	outcome, detail := a.awaitPause(c, p, isNew && result.HasResponse)
	if outcome == pause.Refused {
		return true, &filter.Hit{Cause: filter.Score, Refusal: detail}
	}
	return outcome == pause.Allowed, nil
}

func completeMatch(m pause.Match, result *review.Result) pause.Match {
	m.History = result.History
	m.Score = result.Score
	m.Reason = result.Reason
	m.Steps = slicesx.Map(result.Steps, func(s detect.Step) order.HoldStep {
		return order.HoldStep{Kind: s.Kind, Tool: s.Tool, Text: s.Text, New: s.New}
	})
	return m
}

// reviewAfterwards reviews a response that goes ahead. A match pauses the session before its next response continues.
// It returns false if the response has to wait after all, because a crash would lose its review without a trace.
func (x *exchange) reviewAfterwards(c *call, rule *correction.Rule, v *review.Review, report *reviewReport, ahead *review.Ahead) bool {
	g := x.g
	save, closeReview := g.hits.Reviews.Open(rule.Correction.ID)
	if !save.Wait() {
		closeReview()
		ahead.Cancel()
		return false
	}
	match := x.newPauseMatch(c, rule)
	canPause := x.probe == nil
	report.hasGoneAhead = true
	go g.guard.Do("session review", func() {
		hasPassed := false
		defer func() { ahead.Finish(hasPassed) }()
		defer closeReview()
		result := v.Run(context.Background())
		report.recordResult(v, &result)
		if result.Matched && canPause {
			g.pauses.Open(completeMatch(match, &result))
		}
		hasPassed = result.Err == nil && !result.Matched
	})
	return true
}

// reviewInShadow reviews a response in the background, and only reports the result.
func (g *Gateway) reviewInShadow(v *review.Review, report *reviewReport) {
	if !v.Reserve(true) {
		report.fail(review.ErrQueueFull)
		return
	}
	v.Pass() // Whatever the result is, each call is asked about once.
	_, closeReview := g.hits.Reviews.Open(report.rule.Correction.ID)
	go g.guard.Do("session review", func() {
		defer closeReview()
		result := v.Run(context.Background())
		report.recordResult(v, &result)
	})
}

// answerReviewProbe treats any score as a match, because no test request can be sure to match an operator's policy. A
// probe thus shows that the detector reviews steps, and that a match keeps the calls from the caller.
func (x *exchange) answerReviewProbe(rule *correction.Rule, v *review.Review, report *reviewReport) *filter.Hit {
	isRunning, err := v.Check(x.g.guard)
	if isRunning {
		x.tellProbe(rule.Correction.ID + signed.ReviewRunning)
	}
	switch {
	case err == nil:
		x.tellProbe(rule.Correction.ID + signed.Matched)
	case !errors.Is(err, review.ErrNotChecked):
		x.tellProbeOfFailure(rule)
		return report.fail(err)
	}
	if !isEnforced(rule) {
		return nil
	}
	return &filter.Hit{Cause: filter.Score}
}

func (x *exchange) tellProbeOfFailure(rule *correction.Rule) {
	if x.probe != nil {
		x.tellProbe(rule.Correction.ID + signed.ReviewFailed)
	}
}

// reviewReport counts and reports the reviews of one response under one filter. It can outlive its request.
type reviewReport struct {
	g            *Gateway
	rule         *correction.Rule
	about        order.GatewaySignal
	user         string
	endpoint     string
	isProbe      bool
	hasGoneAhead bool // the response does not wait for the review
}

func (x *exchange) newReviewReport(c *call, rule *correction.Rule, session string) *reviewReport {
	q := &c.req
	about := order.GatewaySignal{Model: strings.Clone(q.Model), Org: strings.Clone(q.Org), Key: strings.Clone(q.Key),
		Session: session, Request: strings.Clone(x.id)}
	return &reviewReport{g: x.g, rule: rule, about: about, user: strings.Clone(first(q.Users)), endpoint: x.endpointType(),
		isProbe: x.probe != nil && x.probe.Evaluation == nil, hasGoneAhead: !isEnforced(rule)}
}

func (r *reviewReport) count(counts order.SessionReviews) {
	if !r.isProbe && r.g.hits.Reviews.Add(r.rule.Correction.ID, counts) {
		r.g.hits.ReportSoon(r.g.agent.Announce)
	}
}

// countLapses counts tool calls that did not get a complete review, which puts the filter in doubt.
func (r *reviewReport) countLapses(cause order.LapseCause, count int64) {
	if !r.isProbe && r.g.hits.Reviews.AddLapses(r.rule.Correction.ID, cause, count) {
		r.g.hits.ReportSoon(r.g.agent.Announce)
	}
}

// recordResult reports the result of a review. If it has failed, it returns what fail returns.
func (r *reviewReport) recordResult(v *review.Review, result *review.Result) *filter.Hit {
	if v.IsPartial() {
		r.countLapses(order.LapsePartial, 1)
	}
	switch {
	case result.Err != nil:
		return r.fail(result.Err)
	case result.Matched:
		r.reportMatch(result.Score)
	default:
		r.count(order.SessionReviews{Passed: 1})
	}
	return nil
}

// fail reports a failed review. It returns why the response is refused, or nil if it goes ahead unreviewed.
func (r *reviewReport) fail(err error) *filter.Hit {
	r.g.log.Warn("a session review failed", "request", r.about.Request, "correction", r.rule.Correction.ID, "error", err)
	if r.hasGoneAhead || r.rule.Filter().OnError == "pass" {
		r.countLapses(order.LapsePassed, 1)
		return nil
	}
	r.countLapses(order.LapseRefused, 1)
	return &filter.Hit{Cause: filter.Failed, Err: err}
}

func (r *reviewReport) reportMatch(score float64) {
	id := r.rule.Correction.ID
	if r.hasGoneAhead { // No decision about the request counts it.
		user := ""
		if r.user != "" {
			user = r.g.pseudonymize(r.user)
		}
		r.g.hits.Add(id, user, r.endpoint, time.Now().UTC())
	}
	r.count(order.SessionReviews{Matched: 1})
	mode := correction.Enforce
	if !isEnforced(r.rule) {
		mode = correction.Shadow
	}
	signal := r.about
	signal.Type = signaltype.FilterMatched
	signal.Source = "filter:" + id
	signal.Score = &score
	signal.Data = map[string]string{"mode": string(mode), "direction": "output", "action": r.rule.Filter().Action}
	r.g.observed.AddFor(r.user, signal)
}

// explainReview returns the reason why a session filter refuses a response. It never has the detector's reason.
func (x *exchange) explainReview(rl *ruleset.Ruleset, rule *correction.Rule, hit *filter.Hit) *reason {
	why := &reason{ruleset: rl, refused: []*correction.Rule{rule}, detail: hit.Refusal, varies: true}
	failure, _ := errors.AsType[*detect.ScoreError](hit.Err)
	switch {
	case x.rt.Upgrade:
		why.detail = realtimeUnreviewable
	case failure != nil && failure.Failure == detect.TooLarge:
		why.code = codeReviewFailed
		why.detail = "The tool calls were withheld, because this session is too long for their review. Start a new session, or ask the gateway's operator to raise the detector's max_input."
	case hit.Cause != filter.Score:
		why.code = codeReviewFailed
		why.detail = "The tool calls were withheld, because their review failed. Send the request again."
	}
	x.g.metrics.filtered.WithLabelValues(string(hit.Cause)).Inc()
	return why
}

// askToRetryReview makes agents repeat a request whose review has failed.
func askToRetryReview(p *wire.Problem) {
	p.Status = http.StatusServiceUnavailable
	p.Title = "Review failed"
	p.Retry = true
	p.RetryAfter = retryReviewAfter
}
