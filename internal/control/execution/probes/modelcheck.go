package probes

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/state"
	"andon/internal/domain/execution/probe/call"
	"andon/internal/lib/words"
	"andon/internal/wire/sample"
	"andon/order"
)

const (
	modelCheckPrompt  = "Reply with OK."
	modelCheckTokens  = 16
	modelCheckTimeout = 30 * time.Second
)

// ModelCheck asks for one tiny real request to a model.
type ModelCheck = fleet.ModelCheck

// ModelReply is the provider's response to a ModelCheck.
type ModelReply struct {
	Gateway string
	Status  int    // 504 if there was no response in time, and 502 for status 200 without a completion
	Model   string // the name in the response, if it has one
}

// CheckModel sends one tiny request to a model's provider. Unlike a probe, it is real: a gateway forwards, records and
// counts it like a request of an eval. A stopped model never gets one.
//
// An error means that the provider's response is unknown, and is a clause that says why. The caller holds no lock.
func (c *Service) CheckModel(ctx context.Context, check ModelCheck) (ModelReply, error) {
	findChecker := func(s *state.State) (fleet.Checker, error) { return c.fleet.FindChecker(s, check) }
	checker, err := core.ReadPair(c.Core, findChecker)
	if err != nil {
		return ModelReply{}, err
	}
	request, err := buildModelCheck(check, &checker.Model)
	if err != nil {
		return ModelReply{}, err
	}
	route, err := c.Route(ctx, checker.Gateway)
	if err != nil {
		return ModelReply{}, err
	}
	if _, err := core.ReadPair(c.Core, findChecker); err != nil { // The model may have been stopped meanwhile.
		return ModelReply{}, err
	}
	sending, cancel := context.WithTimeout(ctx, modelCheckTimeout)
	defer cancel()
	answer, err := c.Send(sending, route, request)
	switch {
	case err != nil:
		return ModelReply{}, err
	case sending.Err() != nil && ctx.Err() == nil:
		return ModelReply{Gateway: checker.Gateway, Status: http.StatusGatewayTimeout}, nil
	case answer.Status == 0:
		return ModelReply{}, errors.New("gateway " + checker.Gateway + " did not respond (" + answer.Error + ")")
	case answer.FallbackFrom != "", isRefusedByCorrection(&answer):
		return ModelReply{}, errors.New("a correction kept the test request from " + check.Model)
	}
	body := []byte(answer.Body)
	reply := ModelReply{Gateway: checker.Gateway, Status: answer.Status, Model: words.Shorten(sample.ReadModel(request.Path, body), 200)}
	usage := sample.Usage(request.Path, body)
	if reply.Status == http.StatusOK && usage.Input+usage.Output == 0 && sample.Output(request.Path, answer.Body) == "" {
		reply.Status = http.StatusBadGateway
	}
	return reply, nil
}

func buildModelCheck(check ModelCheck, model *order.ModelNames) (call.Call, error) {
	as := &order.Evaluation{Model: check.Model, Version: check.Version, Except: check.Except, Observed: check.Observed}
	if check.IsRecovery {
		as.Except = append(slices.Clip(as.Except), correction.EveryFailover)
	}
	for _, wire := range sample.Wires(model.Wire) {
		request, ok := sample.Make(wire, sample.Spec{Model: model.Name, SameAs: model.SameAs, Text: modelCheckPrompt, MaxTokens: modelCheckTokens})
		if ok {
			return call.Call{Path: request.Path, Header: request.Header, Body: request.Body, Evaluation: as}, nil
		}
	}
	return call.Call{}, errors.New("the API of " + check.Model + " does not take a plain prompt")
}

// isRefusedByCorrection tells a refusal from a provider's error for a request that a correction has only changed. Both
// have the correction in a header, but only a refusal has it in the body.
func isRefusedByCorrection(answer *call.Answer) bool {
	isInBody := func(id string) bool { return strings.Contains(answer.Body, `"`+id+`"`) }
	return answer.Status != http.StatusOK && slices.ContainsFunc(answer.Corrections, isInBody)
}
