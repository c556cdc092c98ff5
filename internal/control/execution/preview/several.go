package preview

import (
	"cmp"
	"context"
	"slices"
	"sync"

	"github.com/go-json-experiment/json"

	"andon/api"
	"andon/correction"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/state"
	"andon/order"
)

// Several previews each of several corrections without the others. brief leaves out the dependants.
// Gateways get one question for all, unless one of them runs an earlier release.
func (c *Service) Several(ctx context.Context, all []correction.Correction, brief bool) ([]api.Preview, error) {
	ctx, cancel := context.WithTimeout(ctx, 2*Time)
	defer cancel()
	var live []*fleet.Point
	var together bool
	c.View(func(*state.State) {
		live = c.fleet.Live()
		together = len(all) <= order.MaxPreviews && !slices.ContainsFunc(live, func(p *fleet.Point) bool { return p.Knows == nil || !p.Knows.Previews })
	})
	questions := make([]question, len(all))
	for i := range all {
		forms, err := c.listQuestions(&all[i])
		if err != nil {
			return nil, err
		}
		if len(forms) != 1 {
			together = false
			break
		}
		questions[i] = forms[0]
	}
	counts := make([]Merged, len(all))
	count := func(i int) (err error) {
		counts[i], err = c.count(ctx, &all[i])
		return err
	}
	if together {
		answers, err := c.askTogether(ctx, questions, brief, len(live))
		if err != nil {
			return nil, err
		}
		count = func(i int) error {
			for _, a := range answers {
				if i < len(a.Previews) && a.Previews[i] != nil {
					a.Previews[i].Gateway = a.Gateway // only that one is checked against the sender
					counts[i].Add(questions[i].complete(a.Previews[i].Unpack(), &all[i]))
				}
			}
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
					out[i] = c.describe(ctx, &all[i], &counts[i], len(live))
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
func (c *Service) askTogether(ctx context.Context, all []question, brief bool, gateways int) ([]*order.Previews, error) {
	q := order.PreviewsAsk{Brief: brief}
	for _, one := range all {
		q.Corrections = append(q.Corrections, one.data)
	}
	ask, err := json.Marshal(&q)
	if err != nil {
		return nil, err
	}
	return fleet.Decoded[order.Previews](c.Log, order.SubjectPreviews, c.fleet.GatherWithin(ctx, Time, order.SubjectPreviews, ask, gateways)), nil
}
