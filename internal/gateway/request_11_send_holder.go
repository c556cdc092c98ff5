package gateway

import (
	"bytes"
	"context"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"time"

	"andon/internal/domain/effect"
	"andon/internal/domain/explain"
	"andon/internal/gateway/catalog"
	"andon/internal/gateway/job"
	"andon/internal/gateway/jobwatch"
	"andon/internal/wire/conversation"
	"andon/internal/wire/wires"
)

// Stored history, such as a previous response, can be read only by the provider that made it. After a fallback or a
// pin has ended, that is not the provider of the model that the caller asks for. The request then goes to the
// conversation's holder: the fallback or version of the requested model that a sealed ID names, or that this gateway
// has recorded for the response, or whose provider confirms that it has the response or can decrypt the compaction.
// The prompt is never sent on a guess.
//
// Every such move starts at the requested model, which must allow the request. It is a failover to the evaluator, so
// the request keeps that model's restrictions, and the holder's own corrections apply too.

// holderQueue is the search for a conversation's holder.
type holderQueue struct {
	candidates []*catalog.Model // still to try; after them, the request goes to the requested model
	isGuess    bool             // the requested model has rejected the request, and the candidates were asked
	needsTrial bool             // each candidate has yet to show that it can decrypt the request's compaction
	leaves     bool             // the current round has ended so that the request can go to the next candidate
	atHolder   bool             // the request has moved to the first candidate
	refusal    *reason          // why a likely holder did not get the request

	rejection *savedRejection // the error that has started the search

	fallbackAsked *catalog.Model // whose fallback isBoundToModel has asked
	fallbackHolds bool           // what it has answered
}

var holderUnavailable = reason{status: http.StatusServiceUnavailable, code: explain.CodeHolderUnavailable,
	detail: "This conversation is stored with another model, which cannot serve it now. Try again later, or start a new conversation."}

// leavesForHolder reports whether an admitted request has to go to another model, which holds its conversation.
func (x *exchange) leavesForHolder(c *call) bool {
	if x.carried == nil && !x.env.Continues || x.place.refused != nil || !x.canSeekHolder(c) {
		return false
	}
	if x.carried == nil {
		holder := x.findRecordedHolder(c)
		if holder == nil {
			return false
		}
		x.carry().candidates = []*catalog.Model{holder}
	}
	s := x.carried
	s.leaves = len(s.candidates) > 0 && !s.atHolder
	return s.leaves
}

// canSeekHolder reports whether another model may serve the request. An eval must measure the model that it names.
func (x *exchange) canSeekHolder(c *call) bool {
	return x.mayCarryState() && x.probe == nil && c.canReroute() && c.can.Resend
}

// findRecordedHolder returns the model that made the request's previous response for the requested model at another
// upstream. It returns nil if there is none, or if neither a sealed ID nor this gateway's records say so.
func (x *exchange) findRecordedHolder(c *call) *catalog.Model {
	id := conversation.FindPreviousID(&x.env)
	if holder, isSealed := x.ids.FindUpstream(id); isSealed {
		if holder == c.model.Endpoint.Hash {
			return nil
		}
		for _, m := range x.listPossibleHolders(c) {
			if m.Endpoint.Hash == holder {
				return m
			}
		}
		return nil
	}
	if id == "" || x.g.jobs.Find(c.model.Upstream, id) != nil {
		return nil
	}
	for name := range x.catalog.Endpoints {
		made := x.g.jobs.Find(name, id)
		if made == nil || made.StandIn == nil || made.StandIn.For != c.asked.Name {
			continue
		}
		holder := x.catalog.ByName[made.StandIn.Model]
		if holder != nil && holder.Version != made.StandIn.Version {
			holder = holder.AtPinned(made.StandIn.Version)
		}
		if holder != nil && holder.Upstream == name {
			return holder
		}
	}
	return nil
}

// describeStandIn returns what findRecordedHolder needs to know about the call's response; nil if the requested model
// has made it.
func (c *call) describeStandIn() *job.StandIn {
	if c.asked == nil || c.model.Upstream == c.asked.Upstream {
		return nil
	}
	return &job.StandIn{For: c.asked.Name, Model: c.model.Name, Version: c.model.Version}
}

// listPossibleHolders returns the requested model's fallbacks and versions, at most one for each provider account.
// Every model of an account can read that account's responses. So a model proves nothing by accepting the request if
// it shares its account with one that was asked before it, or with a version that a pin forbids.
//
// The list does not depend on past corrections and outages, because a gateway that has just started knows none of them.
func (x *exchange) listPossibleHolders(c *call) (holders []*catalog.Model) {
	var candidates []*catalog.Model
	route := c.newRoute()
	for route.FailOver(x.catalog.Evaluated, route.Model.Fallback) {
		candidates = append(candidates, x.catalog.ByName[route.Model.Name])
	}
	excluded := []*catalog.Model{c.asked, c.model}
	switch root := c.asked.Root; {
	case root == nil:
	case len(x.verdict.Pins) > 0:
		excluded = append(excluded, root.ListConfigured()...)
	case root.Version == c.asked.Version:
		candidates = append(candidates, root.ListVersions()...)
	}
	for _, candidate := range candidates {
		if !slices.ContainsFunc(excluded, candidate.SharesAccount) {
			holders = append(holders, candidate)
			excluded = append(excluded, candidate)
		}
	}
	return holders
}

// leaveUnreadable handles a request whose state the provider has rejected, and that no repair can help. It returns
// what plainAnswer.check returns.
func (x *exchange) leaveUnreadable(c *call) (why *reason, again bool) {
	s := x.carry()
	switch {
	case s.atHolder && x.canRepeat(c):
		s.leaves = true
		return nil, true
	case x.place.refused != nil:
		return &unreadableByFallback, false
	case s.refusal != nil:
		return s.refusal, false
	case !s.isGuess && x.canSeekHolder(c) && x.canRepeat(c) && !x.isMadeAt(c.model) && !x.isMadeAt(c.asked):
		s.isGuess = true
		s.candidates = x.askPossibleHolders(c)
		s.needsTrial = len(s.candidates) == 0 && conversation.Request{Route: x.rt, Body: x.body}.BuildCompactionTrial() != nil
		if s.needsTrial {
			s.candidates = x.listPossibleHolders(c)
		}
		if len(s.candidates) > 0 {
			return nil, true
		}
	}
	if len(x.verdict.Pins) > 0 && c.model.Upstream != c.asked.Upstream {
		return &reason{ruleset: x.under, refused: slices.Clone(x.verdict.Pins[:1]),
			detail: "This model is temporarily switched to another version, which cannot read the earlier turns of this conversation. Try again later, or start a new conversation."}, false
	}
	return nil, false
}

// askPossibleHolders returns the first model whose provider confirms that it has the previous response, if there is one.
// A sealed ID has already said where the response is.
func (x *exchange) askPossibleHolders(c *call) []*catalog.Model {
	id := conversation.FindPreviousID(&x.env)
	if _, isSealed := x.ids.FindUpstream(id); isSealed || !wires.KeepsAnswers(x.rt) || !plainID.MatchString(id) {
		return nil
	}
	for _, m := range x.listPossibleHolders(c) {
		if x.hasResponse(c, m.Upstream, id) {
			return []*catalog.Model{m}
		}
	}
	return nil
}

// isMadeAt reports whether a model's upstream is known to have made the previous response.
func (x *exchange) isMadeAt(m *catalog.Model) bool {
	id := conversation.FindPreviousID(&x.env)
	if holder, isSealed := x.ids.FindUpstream(id); isSealed {
		return holder == m.Endpoint.Hash
	}
	return x.g.jobs.Find(m.Upstream, id) != nil
}

// seekHolder ends a round of the search, and reports whether it has prepared another. why is nil unless the round's
// model has refused the request.
func (r *rounds) seekHolder(why *reason) bool {
	x, s := r.x, r.x.carried
	if s == nil {
		return false
	}
	endsHere := s.leaves || s.atHolder && why != nil
	s.leaves = false
	if !endsHere || r.c.state.Load() != running || x.outcome.hasResponded() {
		return false
	}
	x.release()
	if !s.atHolder {
		if r.moveToHolder(s.candidates[0]) {
			s.atHolder = true
			return true
		}
		why = &holderUnavailable
	}
	if why != nil && (!s.isGuess || why.onlyThisCall()) {
		s.refusal = why
	}
	s.candidates = s.candidates[1:]
	return r.startOver()
}

// moveToHolder turns from the requested model to a fallback or to another version, and reports whether that can take the call.
func (r *rounds) moveToHolder(holder *catalog.Model) bool {
	if holder.Name != r.asked.Name {
		return r.fallBack(holder.Name, &holderUnavailable)
	}
	if r.route.KeepUpstream || len(r.x.verdict.Pins) > 0 {
		return false
	}
	r.x.place.passOver(r.model)
	r.x.place.failed = r.model
	r.route.Kept = append(slices.Clip(r.route.Kept), effect.Left{Model: r.route.Model})
	r.route.Model = holder.Facts()
	r.model = holder
	return true
}

// askHolderTime limits the question whether a fallback has a response.
const askHolderTime = 3 * time.Second

// compactionTrialTime limits the question whether a fallback can decrypt a compaction, for which its model has to read it.
const compactionTrialTime = 30 * time.Second

// plainID matches the IDs that are safe to use in a path.
var plainID = regexp.MustCompile(`^[A-Za-z0-9_-]{1,512}$`)

// isBoundToModel reports whether a request must not fail over, because it refers to objects at its model's provider.
// Another gateway may have had the previous response from the fallback, so the fallback is asked for it. Sending the
// request would not tell: some servers ignore an unknown ID, and answer without the earlier turns.
func (x *exchange) isBoundToModel(c *call) bool {
	if !x.env.RefersToStored(x.body) {
		return false
	}
	if !x.canRepeat(c) || c.state.Load() != running {
		return true
	}
	id := conversation.FindPreviousID(&x.env)
	route := c.newRoute()
	route.Model = c.model.Facts()
	if !wires.KeepsAnswers(x.rt) || !plainID.MatchString(id) || x.isMadeAt(c.model) || !route.FailOver(x.catalog.Evaluated, route.Model.Fallback) {
		return true
	}
	s := x.carry()
	if s.fallbackAsked != c.model {
		s.fallbackAsked = c.model
		s.fallbackHolds = route.Model.Upstream != c.model.Upstream && x.hasResponse(c, route.Model.Upstream, id)
	}
	return !s.fallbackHolds
}

// hasResponse asks an upstream whether it has stored a response.
func (x *exchange) hasResponse(c *call, upstream, id string) bool {
	collection := strings.TrimSuffix(x.r.URL.EscapedPath(), "/")
	_, report := x.askUpstream(c, upstream, askHolderTime, http.MethodGet, x.wr.KeptPath(collection, id, ""), nil)
	return report.ID() == id
}

// lacksCompaction reports whether the call's model is only a possible holder, and has failed to decrypt the compaction
// in the outgoing body. The trial calls the model, so it waits until the model's corrections have admitted the request.
func (x *exchange) lacksCompaction(c *call, body []byte) bool {
	s := x.carried
	if s == nil || !s.atHolder || !s.needsTrial {
		return false
	}
	trial := conversation.Request{Route: x.rt, Body: body}.BuildCompactionTrial()
	status, _ := x.askUpstream(c, c.model.Upstream, compactionTrialTime, http.MethodPost, x.r.URL.EscapedPath(), trial)
	return status != http.StatusOK
}

// askUpstream sends a request of the gateway's own. The status is 0 if there is no answer in time.
func (x *exchange) askUpstream(c *call, upstream string, within time.Duration, method, path string, body []byte) (status int, report job.Report) {
	ctx, stop := c.wait(x.r.Context())
	defer stop()
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	question := &job.Job{Wire: x.wr.Name(), Query: wires.WithoutKey(x.r.URL.RawQuery, x.secret)}
	question.Upstream = upstream
	status, report, err := jobwatch.Ask(ctx, x.g.catalog(), question, method, path, body)
	if err != nil {
		return 0, job.Report{}
	}
	return status, report
}

// savedRejection is the error with which a provider has started the search for a conversation's holder. If no other
// model has the conversation, this error takes the place of a second request to that provider.
type savedRejection struct {
	from *catalog.Model
	head *http.Response
	body []byte
}

// saveRejection keeps a model's error if the search has just begun because of it.
func (s *carriedState) saveRejection(from *catalog.Model, resp *http.Response, body []byte) {
	if s == nil || !s.isGuess || s.atHolder || len(s.candidates) == 0 {
		return
	}
	s.rejection = &savedRejection{from: from, head: cloneHead(resp), body: bytes.Clone(body)}
}

// findRejection returns the error that a model has already given for this request, or nil.
func (s *carriedState) findRejection(m *catalog.Model) *savedRejection {
	if s == nil || s.rejection == nil {
		return nil
	}
	if from := s.rejection.from; from.Upstream != m.Upstream || from.UpstreamModel != m.UpstreamModel {
		return nil
	}
	return s.rejection
}

// savedBody is an upstream.Body in memory.
type savedBody struct{ *bytes.Reader }

func (b savedBody) Buffered() bool { return b.Len() > 0 }
func (savedBody) Wait() error      { return nil }
func (savedBody) Interrupt()       {}
func (savedBody) Release()         {}
func (savedBody) Close() error     { return nil }
