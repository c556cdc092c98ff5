// Package preview tells the control plane what a correction would do at one gateway, before anybody applies it.
//
// A preview changes nothing, and no request waits for it. It cannot disagree with enforcement, because the same evaluator
// decides on the recorded requests, and the gateway itself on the running ones. It names end users only by hashes.
package preview

import (
	"fmt"
	"slices"
	"strings"
	"sync"

	"andon/correction"
	"andon/internal/domain/effect"
	"andon/internal/domain/record"
	"andon/internal/gateway/catalog"
	"andon/internal/gateway/follow"
	"andon/internal/gateway/job"
	"andon/internal/gateway/jobwatch"
	"andon/internal/gateway/ruleset"
	"andon/internal/lib/slicesx"
	"andon/internal/wire/instruct"
	"andon/order"
)

// Gateway is the gateway for which corrections are previewed.
type Gateway interface {
	Catalog() *catalog.Catalog
	Ruleset() *ruleset.Ruleset // nil: it has no policy yet
	Channel() effect.Channel   // of its most capable endpoint
	Endpoints() (mode string, endpoints []order.Endpoint)

	// VisitForbidden calls visit for each running request that a ruleset would end. visit must not keep the request.
	VisitForbidden(r *ruleset.Ruleset, now correction.Span, visit func(*correction.Request))
}

// Previewer computes the previews of one gateway. All its exported fields are required, except Recorder.
type Previewer struct {
	Name       string // of the gateway
	Gateway    Gateway
	Clock      *follow.Clock
	Recorder   *record.Recorder
	Pseudonyms *record.Pseudonyms
	Jobs       *job.Store

	detectorTests sync.Map // the latest detectorTest of each detector, by its name
}

// Preview returns what a correction, which is given as JSON, would have done to the recorded requests, and how many
// running requests and background jobs it would end now.
func (p *Previewer) Preview(data []byte) (*order.Preview, error) {
	out, err := p.compute(data, &order.PreviewsAsk{})
	if err != nil {
		return nil, fmt.Errorf("cannot preview the correction: %w", err)
	}
	return out, nil
}

// Answer previews each correction of a question, and tests the detector that it names.
func (p *Previewer) Answer(q *order.PreviewsAsk) *order.Previews {
	answer := q.Answer(p.Name, func(data []byte) (*order.Preview, error) { return p.compute(data, q) })
	if q.TestDetector != "" {
		answer.DetectorFailure = p.testDetector(q.TestDetector)
	}
	return answer
}

// compute previews one correction with the options of a question.
func (p *Previewer) compute(data []byte, ask *order.PreviewsAsk) (*order.Preview, error) {
	c, err := correction.Parse(data)
	if err != nil {
		return nil, err
	}
	k := p.Gateway.Catalog()
	beside, lists := p.describeActive(k)
	beside.AllOrgs = ask.AllOrgs
	beside.Cutoff = ask.Cutoffs[p.Name]
	now, _ := p.Clock.Span()
	out, err := p.Recorder.PreviewBeside(c, beside, lists, now)
	if err != nil {
		return nil, err
	}
	out.Gateway = p.Name
	out.Pseudonyms = p.Pseudonyms.ID() + "+org" // Users are counted with their organizations, and gateways of 0.7 say so too.
	if c.Params.Instruct != nil {
		searchSystemPrompts(k, &c, out)
	}
	alone, err := record.Alone(c, lists)
	if err != nil {
		return nil, err
	}
	alone = alone.WithPseudonyms(p.Pseudonyms.Of, len(c.Scope.Lists) > 0)
	masked, err := effect.MaskUsers(alone, lists, p.Pseudonyms.User)
	if err != nil {
		masked = alone // Enforcement does the same.
	}
	previewed := ruleset.ForPreview(alone, masked)
	out.CanceledJobs, out.UncanceledJobs = jobwatch.CountForbidden(p.Jobs, previewed, p.Gateway.Catalog().Evaluated.Origins(), now)
	p.Gateway.VisitForbidden(previewed, now, func(q *correction.Request) {
		p.countRunning(q, out)
		if ask.AllOrgs {
			out.ByOrg = append(out.ByOrg, order.Reach{Name: strings.Clone(q.Org)})
		}
	})
	return out, nil
}

// CountMatching counts the recorded requests of a case or an incident, and what corrections do to them.
func (p *Previewer) CountMatching(q *order.MatchingAsk, findSent func(*order.MatchedPrompt) record.SentPrompts) (*order.Matching, error) {
	beside, lists := p.describeActive(p.Gateway.Catalog())
	now, _ := p.Clock.Span()
	return p.Recorder.CountMatching(q, record.MatchingContext{Beside: beside, Lists: lists, Now: now, FindSent: findSent})
}

// describeActive returns the models, endpoints, corrections and lists with which the gateway decides requests now.
func (p *Previewer) describeActive(k *catalog.Catalog) (beside record.Beside, lists correction.Lists) {
	beside = record.Beside{Models: k.Evaluated, Channel: p.Gateway.Channel(), Unpriced: k.LacksPrice}
	_, endpoints := p.Gateway.Endpoints()
	beside.HooksPrecheck = slices.ContainsFunc(endpoints, func(e order.Endpoint) bool { return e.IsHook() && e.Precheck })
	if active := p.Gateway.Ruleset(); active != nil {
		beside.Policy = active.Policy
		lists = active.Lists.Policy()
	}
	return beside, lists
}

func (p *Previewer) countRunning(q *correction.Request, out *order.Preview) {
	out.LiveStreams++
	for _, user := range q.Users {
		out.Users.Add(p.Pseudonyms.Number(correction.FoldUser(user)) ^ order.HashName(q.Org))
	}
	if q.Org != "" {
		out.Orgs.Add(order.HashName(q.Org))
	}
	if q.Key != "" {
		out.Keys.Add(order.HashName(q.Key))
	}
}

// searchSystemPrompts notes which of a correction's texts to replace occur in its models' recent system prompts.
func searchSystemPrompts(k *catalog.Catalog, c *correction.Correction, out *order.Preview) {
	for _, m := range k.Models {
		if len(c.Scope.Models) > 0 && !slicesx.Overlap(c.Scope.Models, []string{m.CountsAs, m.Derivative}) {
			continue
		}
		prompts, isComplete := m.Prompts.ListTexts()
		out.Unsearched = out.Unsearched || !isComplete
		for i, replacement := range c.Params.Instruct.Replace {
			hasText := func(prompt []byte) bool { return instruct.Contains(prompt, replacement.Old) }
			if !slices.Contains(out.Found, i) && slices.ContainsFunc(prompts, hasText) {
				out.Found = append(out.Found, i)
			}
		}
	}
}
