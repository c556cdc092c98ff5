package preview

import (
	"cmp"
	"context"
	"slices"
	"sync"

	"andon/api"
	"andon/correction"
	"andon/internal/control/platform/registry"
	"andon/order"
)

// Several previews each of several corrections without the others. brief leaves out the dependants.
// Gateways get one question for all, unless they are too many.
func (c *Service) Several(ctx context.Context, all []correction.Correction, brief bool) ([]api.Preview, error) {
	ctx, cancel := context.WithTimeout(ctx, 2*Time)
	defer cancel()
	together := len(all) <= order.MaxPreviews
	questions := make([][]byte, len(all))
	for i := range all {
		var err error
		questions[i], err = c.encodeQuestion(&all[i])
		if err != nil {
			return nil, err
		}
	}
	asking, cancelAsking := context.WithTimeout(ctx, Time) // for ClickHouse and the gateways together
	defer cancelAsking()
	stored := c.readStored(asking, all...)
	counts := make([]Merged, len(all))
	count := func(i int) (err error) {
		counts[i], err = c.countWith(asking, &all[i], c.askAlone, stored.pick(i))
		return err
	}
	if together {
		answers, err := c.askTogether(asking, questions, order.PreviewsAsk{Brief: brief}, stored.split)
		if err != nil {
			return nil, err
		}
		count = func(i int) error {
			counts[i].stored = stored.pick(i)
			counts[i].addAnswers(pickPreviews(answers, i))
			counts[i].addStored()
			return nil
		}
	}
	out, failed := make([]api.Preview, len(all)), make([]error, len(all))
	var each sync.WaitGroup
	for i := range all { // all at once, so that a gateway that does not answer is waited for once
		each.Go(func() {
			var err error
			panicked := c.Guard.Do("preview of a proposal", func() {
				if err = count(i); err == nil {
					out[i] = c.describe(ctx, &all[i], &counts[i])
				}
			})
			if failed[i] = cmp.Or(panicked, err); brief {
				out[i].Dependants = nil
			}
		})
	}
	each.Wait()
	return out, cmp.Or(failed...)
}

// askTogether asks the gateways about all corrections in one question.
func (c *Service) askTogether(ctx context.Context, all [][]byte, body order.PreviewsAsk, split *registry.Split) (registry.Answers[order.Previews], error) {
	if split != nil {
		body.Cutoffs = split.Cutoffs
	}
	for _, one := range all {
		body.Corrections = append(body.Corrections, one)
	}
	ask := registry.Question{Subject: order.SubjectPreviews, Body: &body, Within: Time, Period: c.registry.FindKeptPeriod(), Split: split}
	return registry.Ask(ctx, c.registry, ask, func(_ string, a *order.Previews) registry.Extent {
		if p := cmp.Or(a.Previews...); p != nil {
			return registry.Extent{Since: cmp.Or(p.KeptSince, p.Since)}
		}
		return registry.Extent{}
	})
}

// pickPreviews returns the answers about one of the corrections that were asked together.
func pickPreviews(all registry.Answers[order.Previews], index int) registry.Answers[order.Preview] {
	picked := registry.Answers[order.Preview]{Asked: all.Asked, Gaps: slices.Clone(all.Gaps)}
	for i, a := range all.All {
		gateway := all.From[i]
		if index >= len(a.Previews) || a.Previews[index] == nil {
			picked.Gaps = append(picked.Gaps, api.MissingRecord{Gateway: gateway, Kind: api.GapOther, Why: "the gateway cannot read this correction"})
			continue
		}
		p := a.Previews[index].Unpack()
		p.Gateway = gateway // Only the outer name was checked against the sender.
		picked.All = append(picked.All, p)
		picked.From = append(picked.From, gateway)
	}
	return picked
}
