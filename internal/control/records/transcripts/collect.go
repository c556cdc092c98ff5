package transcripts

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/platform/registry"
	"andon/internal/lib/guard"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/order"
)

const (
	answerTime     = 10 * time.Second // how long one gateway may take
	gatewaysAtOnce = 16
	maxAnswerBytes = 256 << 20 // of the texts in all answers to one question
	maxGatewayGaps = 20
	maxGapBytes    = 400
	maxSubagents   = 1000
)

// Collected is a transcript as the gateways have it together.
type Collected struct {
	Steps   []order.TranscriptStep // oldest first
	Missing []api.MissingRecord

	gateways []string                        // those that returned steps
	users    map[correction.Session][]string // as far as gateways report them beside the steps
	within   map[correction.Session][]string // likewise: the other sessions that a session's requests belonged to
}

// ListUsers returns the sorted pseudonyms of the end users of one session, which is given by its steps.
func (all *Collected) ListUsers(steps []order.TranscriptStep) []string {
	users := slices.Clone(all.users[correction.Session{Org: steps[0].Org, ID: steps[0].Session}])
	for i := range steps {
		if steps[i].User != "" {
			users = append(users, steps[i].User)
		}
	}
	return slicesx.SortUnique(users)
}

// CollectSession returns the transcript of a session and its subagents. If org is empty, it includes every
// organization that uses the ID. It does not call Authorize.
func (c *Service) CollectSession(ctx context.Context, org, id string) (Collected, error) {
	family := c.sessions.FindFamily(org, id)
	ask := order.TranscriptAsk{Session: id, Org: org, Subagents: family.Subagents[:min(len(family.Subagents), maxSubagents)]}
	all, err := c.collect(ctx, ask, family.First)
	if err != nil {
		return Collected{}, err
	}
	if len(family.Subagents) > maxSubagents {
		why := fmt.Sprintf("the session has more than %d subagents, so some may be missing; read a subagent by its own ID", maxSubagents)
		all.Missing = append(all.Missing, api.MissingRecord{Why: why})
	}
	all.dropResent()
	all.dropCheckedPrompts()
	all.nameParents(id, family.Parents)
	all.trim()
	all.noteUnrecorded(family.Called)
	return all, nil
}

// dropResent removes the steps that were only resent.
func (all *Collected) dropResent() {
	var filter order.ResendFilter
	kept := all.Steps[:0]
	for i := range all.Steps {
		if filter.IsNew(&all.Steps[i]) {
			kept = append(kept, all.Steps[i])
		}
	}
	all.Steps = kept
}

// dropCheckedPrompts removes the prompts that a hook has allowed and that the agent then sent through the proxy. The
// proxied step stays, because its request has the response and can be replayed.
func (all *Collected) dropCheckedPrompts() {
	type prompt struct{ org, session, text string }
	lastCheck := map[prompt]int{} // the index of a check that no request has followed yet
	isRepeated := make([]bool, len(all.Steps))
	for i := range all.Steps {
		step := &all.Steps[i]
		if step.Kind != "user" {
			continue
		}
		key := prompt{step.Org, step.Session, step.Text}
		check, wasChecked := lastCheck[key]
		switch {
		case step.Origin == order.FromHook && step.Outcome == order.OutcomeServed:
			lastCheck[key] = i
		case step.Origin != order.FromHook && wasChecked:
			isRepeated[check] = true
			delete(lastCheck, key)
		}
	}
	kept := all.Steps[:0]
	for i := range all.Steps {
		if !isRepeated[i] {
			kept = append(kept, all.Steps[i])
		}
	}
	all.Steps = kept
}

// trim applies the size limit of a read.
func (all *Collected) trim() {
	var cutAt time.Time
	all.Steps, cutAt = order.TrimTranscript(all.Steps)
	if !cutAt.IsZero() {
		all.Missing = append(all.Missing, describeCut("", cutAt))
	}
}

func describeCut(gateway string, cutAt time.Time) api.MissingRecord {
	why := fmt.Sprintf("older steps were left out, because a read returns at most %d MiB; read one subagent or one request to see them", order.MaxTranscriptBytes>>20)
	return api.MissingRecord{Gateway: gateway, Why: why, Until: cutAt}
}

// noteUnrecorded adds a gap if some of the sessions that have made requests have no steps, although others have.
func (all *Collected) noteUnrecorded(called []correction.Session) {
	recorded := map[correction.Session]bool{}
	for i := range all.Steps {
		recorded[correction.Session{Org: all.Steps[i].Org, ID: all.Steps[i].Session}] = true
	}
	var absent []string
	for _, session := range called {
		if !recorded[session] {
			absent = append(absent, api.Short(session.ID))
		}
	}
	isUnderOtherNames := len(recorded) > len(called)-len(absent) // A request can belong to several sessions.
	if len(absent) > 0 && len(recorded) > 0 && !isUnderOtherNames {
		why := "these sessions made requests, but no transcript of them was found: " + words.Few(absent, 5)
		all.Missing = append(all.Missing, api.MissingRecord{Why: why})
	}
}

// collect asks all recording gateways, and sorts their steps by time. since is when the session began, or zero.
func (c *Service) collect(ctx context.Context, ask order.TranscriptAsk, since time.Time) (Collected, error) {
	recording, missing := c.listGateways(since)
	all := Collected{Missing: missing, users: map[correction.Session][]string{}, within: map[correction.Session][]string{}}
	bytesLeft := maxAnswerBytes
	var mu sync.Mutex
	visitGateways(recording, func(gateway string) {
		answer, gap := c.askGateway(ctx, gateway, ask)
		mu.Lock()
		defer mu.Unlock()
		if answer == nil {
			all.Missing = append(all.Missing, gap)
			return
		}
		if why := takeRoom(&bytesLeft, answer); why != "" {
			all.Missing = append(all.Missing, api.MissingRecord{Gateway: gateway, Why: why})
			return
		}
		if len(answer.Steps) > 0 {
			all.gateways = append(all.gateways, gateway)
		}
		all.Steps = append(all.Steps, answer.Steps...)
		for _, of := range answer.Users {
			session := correction.Session{Org: of.Org, ID: of.Session}
			all.users[session] = append(all.users[session], of.Users...)
		}
		for _, of := range answer.Within {
			session := correction.Session{Org: of.Org, ID: of.Session}
			all.within[session] = append(all.within[session], of.Others...)
		}
		all.Missing = append(all.Missing, listGaps(gateway, answer)...)
	})
	all.dropErased(c.mapErasures())
	slices.SortStableFunc(all.Steps, func(a, b order.TranscriptStep) int {
		return cmp.Or(a.At.Compare(b.At), strings.Compare(a.Request, b.Request))
	})
	sortGaps(all.Missing)
	return all, ctx.Err()
}

// visitGateways calls visit for each gateway, several at a time, and waits for all.
func visitGateways(gateways []string, visit func(gateway string)) {
	var group guard.Group
	places := make(chan struct{}, gatewaysAtOnce)
	for _, gateway := range gateways {
		places <- struct{}{}
		group.Go(func() {
			defer func() { <-places }()
			visit(gateway)
		})
	}
	group.Wait()
}

// askGateway returns a gateway's answer, or nil and a gap.
func (c *Service) askGateway(ctx context.Context, gateway string, ask order.TranscriptAsk) (*order.Transcript, api.MissingRecord) {
	ask.Gateway = gateway
	ask.At = c.Cfg.Now().UTC()
	signed, err := order.Sign(ask, c.Signer())
	if err != nil {
		c.Log.Error("cannot sign the request that asks a gateway for a transcript", "gateway", gateway, "error", err)
		return nil, api.MissingRecord{Gateway: gateway, Why: whyUnsigned}
	}
	question := registry.Question{Subject: order.SubjectTranscript, To: gateway, Body: signed, Within: answerTime}
	answers, _ := registry.Ask[order.Transcript](ctx, c.registry, question, nil)
	return answers.Single()
}

// takeRoom subtracts the size of an answer from the bytes that are left, or says why it cannot.
func takeRoom(bytesLeft *int, answer *order.Transcript) (why string) {
	size := 0
	for i := range answer.Steps {
		size += len(answer.Steps[i].Text)
	}
	if size > *bytesLeft {
		return fmt.Sprintf("the gateways together returned more than %d MiB; read one subagent or one request", maxAnswerBytes>>20)
	}
	*bytesLeft -= size
	return ""
}

// listGaps returns the gaps that a gateway has reported.
func listGaps(gateway string, answer *order.Transcript) []api.MissingRecord {
	gaps := slicesx.Map(words.FewItems(answer.Gaps, maxGatewayGaps), func(why string) api.MissingRecord {
		if why == "" || api.CheckLine("gap", why, maxGapBytes) != nil {
			why = "the gateway reported a gap whose description cannot be shown"
		}
		return api.MissingRecord{Gateway: gateway, Why: words.Clause(why)}
	})
	if !answer.CutAt.IsZero() {
		gaps = append(gaps, describeCut(gateway, answer.CutAt))
	}
	return gaps
}

// ViewSteps returns steps as the API shows them.
func ViewSteps(steps []order.TranscriptStep) []api.TranscriptStep {
	views := make([]api.TranscriptStep, len(steps))
	for i, s := range steps {
		views[i] = api.TranscriptStep{
			At: s.At.UTC(), Session: s.Session, Request: s.Request, Outcome: s.Outcome, Model: s.Model,
			Kind: s.Kind, Tool: s.Tool, Call: s.Call, Text: s.Text, Origin: nameOrigin(s.Origin), Parent: s.Parent,
		}
		if s.Tokens != (order.TranscriptTokens{}) {
			views[i].Tokens = new(api.TranscriptTokens(s.Tokens))
		}
	}
	return views
}

func nameOrigin(origin order.StepOrigin) string {
	switch origin {
	case order.FromResponse:
		return api.StepFromResponse
	case order.FromHook:
		return api.StepFromHook
	}
	return api.StepFromRequest
}
