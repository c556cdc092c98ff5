package transcript

import (
	"andon/internal/lib/slicesx"
	"andon/internal/wire/step"
	"andon/order"
)

// Step is a step of a transcript.
type Step struct {
	step.Step
	Request *Request // in which it first appears
}

// Steps returns the steps of the transcript in order, without those that a request has only repeated.
func (t *Transcript) Steps() (steps []Step) {
	t.VisitSteps(func(request *Request, s *order.TranscriptStep, isNew bool) {
		if isNew {
			steps = append(steps, Step{Kind: step.Kind(s.Kind), Tool: s.Tool, ID: s.Call, Text: s.Text, Request: request})
		}
	})
	return steps
}

// VisitSteps calls visit for each step of each request, in order. isNew is false for a step that was only resent, as
// far as this gateway can tell.
func (t *Transcript) VisitSteps(visit func(request *Request, s *order.TranscriptStep, isNew bool)) {
	var filter order.ResendFilter
	digests := stepDigests{}
	for i := range t.Requests {
		request := &t.Requests[i]
		steps := t.listSteps(request, digests)
		for j := range steps {
			visit(request, &steps[j], filter.IsNew(&steps[j]))
		}
	}
}

// ListStepsOf returns all steps of one request and its response.
func (t *Transcript) ListStepsOf(request *Request) []order.TranscriptStep {
	return t.listSteps(request, stepDigests{})
}

// stepDigests caches the digests of each message's steps, because most messages are in many requests.
type stepDigests map[*Message][]order.Hash

func (d stepDigests) find(message *Message) []order.Hash {
	if d[message] == nil {
		d[message] = slicesx.Map(message.Steps, func(s step.Step) order.Hash { return s.Digest() })
	}
	return d[message]
}

func (t *Transcript) listSteps(request *Request, digests stepDigests) []order.TranscriptStep {
	common := order.TranscriptStep{
		At: request.At.UTC(), Org: t.Org, Session: t.ID,
		Request: request.ID, Outcome: request.Outcome.Name(), Model: request.Model,
	}
	if request.IsRunning {
		common.Outcome = "running"
	}
	if request.User != "" {
		common.User = "~" + request.User
	}
	convert := func(messages []*Message) (steps []order.TranscriptStep) {
		for _, message := range messages {
			for i, digest := range digests.find(message) {
				s := common
				s.Kind = string(message.Steps[i].Kind)
				s.Tool = message.Steps[i].Tool
				s.Call = message.Steps[i].ID
				s.Text = message.Steps[i].Text
				s.Digest = digest
				steps = append(steps, s)
			}
		}
		return steps
	}
	received := convert(request.Received)
	if len(received) > 0 {
		received[0].Tokens = request.Tokens
	}
	return order.JoinSteps(convert(request.Sent), received, order.RequestForm{IsHook: request.Hook != "", IsPartial: request.IsPartial})
}
