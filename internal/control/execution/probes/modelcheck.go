package probes

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/state"
	"andon/internal/domain/execution/probe/call"
	"andon/internal/domain/explain"
	"andon/internal/domain/monitoring/outcomes"
	"andon/internal/lib/words"
	"andon/internal/wire/fault"
	"andon/internal/wire/openai"
	"andon/internal/wire/sample/plain"
	"andon/order"
)

const (
	modelCheckPrompt = "Reply with OK."

	// ModelCheckTokens is the output limit of a test request. It leaves room for reasoning.
	ModelCheckTokens = 1024

	// completionTokens is the limit on the legacy Completions API, where a model continues the prompt up to any limit.
	completionTokens = 16
)

// ModelCheck asks for one small real request on each route that a model's callers use.
type ModelCheck = fleet.ModelCheck

// ModelReply is the provider's response to a ModelCheck: the first one that was not served, if there is one.
type ModelReply struct {
	plain.Verdict
	Gateway string
	Status  int    // 504 if there was no response in time
	Failure string // what a request that was not served got, such as "status 503 on openai.chat"
	Tokens  int64  // the output of all the check's requests
}

// checkedRoute identifies a route of a model by the first of its forms.
type checkedRoute struct {
	model string
	first plain.Form
}

// CheckModel tests a model at its provider. Unlike probes, its requests are real: a gateway forwards, records and
// counts them like those of an eval. A stopped model never gets one.
//
// An error means that the provider's response is unknown, and is a clause that says why. The reply then has only
// Tokens. The caller holds no lock.
func (c *Service) CheckModel(ctx context.Context, check ModelCheck) (ModelReply, error) {
	checker, err := c.findChecker(check)
	if err != nil {
		return ModelReply{}, err
	}
	route, err := c.Route(ctx, checker.Gateway)
	if err != nil {
		return ModelReply{}, &fleet.GatewayGoneError{Why: err.Error()}
	}
	run := &checkRun{Service: c, check: check, plan: checker.Plan, route: route}
	reply, err := run.checkRoutes(ctx)
	reply.Tokens = run.tokens
	return reply, err
}

// FindServedModel is CheckModel for a caller that needs only the name in the response. failure says what the request
// got if it was not served.
func (c *Service) FindServedModel(ctx context.Context, check ModelCheck) (name, failure string, err error) {
	reply, err := c.CheckModel(ctx, check)
	if err == nil && reply.Result != plain.Served {
		return "", cmp.Or(reply.Failure, "no usable response"), nil
	}
	return reply.Model, "", err
}

// findChecker returns the gateway and the plan for a check. The caller holds no lock.
func (c *Service) findChecker(check ModelCheck) (fleet.Checker, error) {
	return core.ReadPair(c.Core, func(s *state.State) (fleet.Checker, error) { return c.fleet.FindChecker(s, check) })
}

// checkRun sends the requests of one ModelCheck.
type checkRun struct {
	*Service
	check  ModelCheck
	plan   fleet.CheckPlan
	route  *Route
	tokens int64
}

// checkRoutes tests each route until one does not work. If all do, it prefers a reply that names the model.
func (r *checkRun) checkRoutes(ctx context.Context) (ModelReply, error) {
	var served ModelReply
	for _, forms := range r.plan.Routes {
		reply, err := r.tryForms(ctx, forms)
		if err != nil || reply.Result != plain.Served {
			return reply, err
		}
		if served.Model == "" {
			served = reply
		}
	}
	return served, nil
}

// tryForms returns the first reply that is no rejection, or else the first rejection. It begins with the form that has
// last been served.
func (r *checkRun) tryForms(ctx context.Context, forms []plain.Form) (ModelReply, error) {
	key := checkedRoute{model: r.check.Model, first: forms[0]}
	start := 0
	if form, isKnown := r.accepted.Load(key); isKnown {
		start = max(0, slices.Index(forms, form.(plain.Form)))
	}
	var rejections []ModelReply
	for _, form := range slices.Concat(forms[start:], forms[:start]) {
		reply, err := r.sendForm(ctx, form)
		if reply.Result == plain.Served {
			r.accepted.Store(key, form)
		}
		if err != nil || reply.Result != plain.Rejected {
			return reply, err
		}
		rejections = append(rejections, reply)
	}
	return rejections[0], nil
}

// sendForm sends one test request.
func (r *checkRun) sendForm(ctx context.Context, form plain.Form) (ModelReply, error) {
	if _, err := r.findChecker(r.check); err != nil { // The model may have been stopped meanwhile.
		return ModelReply{}, err
	}
	request := r.buildCall(form)
	sending, cancel := context.WithTimeout(ctx, r.plan.Timeout)
	defer cancel()
	began := time.Now()
	answer, err := r.fetchAnswer(sending, request)
	hasTimedOut := sending.Err() != nil || answer.Error == call.Cause(context.DeadlineExceeded)
	switch {
	case err != nil:
		return ModelReply{}, err
	case hasTimedOut && ctx.Err() == nil:
		failure := "no response"
		if answer.Status == http.StatusOK {
			failure = "no complete response"
		}
		failure += " within " + words.Span(time.Since(began).Round(time.Second)) + " on " + form.Describe()
		return ModelReply{Gateway: r.route.Gateway, Status: http.StatusGatewayTimeout, Failure: failure}, nil
	case answer.Status == 0:
		return ModelReply{}, &fleet.GatewayGoneError{Why: "gateway " + r.route.Gateway + " did not respond (" + answer.Error + ")"}
	case strings.Contains(answer.Body, explain.CodeShuttingDown):
		return ModelReply{}, &fleet.GatewayGoneError{Why: "gateway " + r.route.Gateway + " shut down"}
	case answer.FallbackFrom != "", isRefusedByCorrection(&answer):
		return ModelReply{}, errors.New("a correction kept the test request from " + r.check.Model + ", or withheld its response")
	}
	reply := ModelReply{Gateway: r.route.Gateway, Status: answer.Status,
		Verdict: r.plan.Model.Judge(request.Path, answer.Status, []byte(answer.Body))}
	reply.Model = words.Shorten(reply.Model, 200)
	r.countTokens(reply.Verdict)
	if answer.Error != "" && reply.Result == plain.Served { // A caller's SDK would raise an error.
		reply.Result = plain.Failed
		reply.IsUnfinished = true
	}
	if reply.Result == plain.Rejected && r.plan.IsOutage(reply.Status, reply.Verdict) {
		reply.Result = plain.Failed
	}
	if reply.Result != plain.Served {
		reply.Failure = reply.describeResponse() + " on " + form.Describe()
	}
	return reply, nil
}

// fetchAnswer signs and sends a request. It returns an error only if it cannot sign it.
func (r *checkRun) fetchAnswer(ctx context.Context, probe call.Call) (call.Answer, error) {
	signed, err := call.Sign(probe, r.route.Gateway, r.route.boot, r.Cfg.Now(), r.signer())
	if err != nil {
		return call.Answer{}, err
	}
	return call.SendEvaluated(ctx, r.route.by, r.route.base, signed), nil
}

// buildCall returns the test request in one of the plan's forms.
func (r *checkRun) buildCall(form plain.Form) call.Call {
	as := &order.Evaluation{Model: r.check.Model, Version: r.check.Version, Except: r.check.Except, Observed: r.check.Observed}
	if r.check.IsRecovery {
		as.Except = append(slices.Clip(as.Except), correction.EveryFailover)
	}
	limit := int64(ModelCheckTokens)
	if form.API == openai.Completions {
		limit = completionTokens
	}
	request, _ := r.plan.Model.Build(form, modelCheckPrompt, limit) // A plan has only forms that can be built.
	return call.Call{Path: request.Path, Header: request.Header, Body: request.Body, Evaluation: as}
}

// countTokens counts a response's output. A figure above the limit is not believed, because it could pause tests for days.
func (r *checkRun) countTokens(v plain.Verdict) {
	if v.IsExhausted {
		r.tokens += ModelCheckTokens
	} else {
		r.tokens += min(v.Usage.Output, ModelCheckTokens)
	}
}

// describeResponse says what a request that was not served got. It never quotes the provider's message.
func (r *ModelReply) describeResponse() string {
	status := "status " + strconv.Itoa(r.Status)
	detail := outcomes.Error{Code: r.Detail.Code, Option: r.Detail.Option}.DescribeDetail()
	switch {
	case r.IsDenied && r.Status != http.StatusForbidden: // The status and the code are the gateway's.
		return "an authorization error"
	case r.IsUnfinished:
		return status + " with a response that broke off"
	case r.Status == http.StatusOK && r.Fault == fault.None:
		return status + " without any output"
	case r.Status == http.StatusOK:
		status += " with an error"
	}
	if detail == "" {
		return status
	}
	return status + " (" + detail + ")"
}

// ExplainRejection returns a clause that says why a rejected request shows nothing about the model.
func (r *ModelReply) ExplainRejection() string {
	return "the provider rejects the test request itself, with " + r.Failure
}

// isRefusedByCorrection tells a refusal from a provider's error for a request that a correction has only changed. Both
// have the correction in a header, but only a refusal has it in the body. A stream has it only in its last event.
func isRefusedByCorrection(answer *call.Answer) bool {
	if answer.Status == http.StatusOK {
		return strings.Contains(answer.Body, `"andon_correction"`)
	}
	isInBody := func(id string) bool { return strings.Contains(answer.Body, `"`+id+`"`) }
	return slices.ContainsFunc(answer.Corrections, isInBody)
}
