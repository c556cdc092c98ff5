package approvals

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/execution/correct"
	"andon/internal/control/execution/namedlist"
	"andon/internal/control/state"
	"andon/internal/domain/recovery/evaluation"
	"andon/internal/lib/slicesx"
)

// maxChanges is how many changes a request for approval lists.
const maxChanges = 100

// draft drafts the command of a request as it is now. gone says why nothing is left to approve;
// err why it cannot be done at present.
func (c *Service) draft(s *state.State, p *state.PendingAct, now time.Time) (drafts []core.Draft, gone string, err error) {
	what, gone := c.StillDoes(s, p, now)
	if gone != "" {
		return nil, gone, nil
	}
	if err := core.RequireCriteriaOfAct(s, p.Do, p.Questions, now); err != nil { // The plan may have changed since the request.
		return nil, "", err
	}
	drafts, err = c.Actions[p.Do](s, s.Operators[p.By], what, now)
	return drafts, "", err
}

// listWarnings says where gateways do not use the list that a request changes as it is meant. The caller must not hold mu.
func (c *Service) listWarnings(do, subject string) []api.Warning {
	if do != "list" {
		return nil
	}
	return c.fleet.ListWarnings(strings.TrimPrefix(subject, "list "))
}

// addResults adds to a request that was carried out what has become of its corrections. The caller holds no lock.
func (c *Service) addResults(ctx context.Context, op *state.Operator, v *api.PendingAct) {
	if v.State != state.ActOpen {
		v.Warnings = append(v.Warnings, c.listWarnings(v.Do, v.Subject)...)
	}
	ids := v.Corrections[:min(len(v.Corrections), maxChanges)]
	if len(ids) == 0 {
		return
	}
	if v.Do != core.DoesLevel && v.Do != evaluation.Act { // A lower level restricts nobody anew, so warnings about promised notice would mislead.
		v.Warnings = c.preview.InForceWarnings(ids...)
	}
	if v.Do == core.DoesRestoration { // It gives access back, so nobody needs notice.
		v.Warnings = slices.DeleteFunc(v.Warnings, api.Warning.IsAboutPromise)
	}
	err := c.namedlist.WithLookups(ctx, func(k *namedlist.Lookups) error {
		_, err := c.Execute(ctx, op.ID, func(s *state.State, _ time.Time) ([]core.Draft, error) {
			shown := ids
			if v.Do == core.DoesRestoration || v.Do == evaluation.Act {
				shown = listMainCorrections(s, ids)
			}
			v.Results = correct.Results(c.registry.ModelNames(), k, s, shown, c.EarliestNow())
			return nil, nil
		})
		return err
	})
	if err != nil { // the command was carried out all the same
		v.Results = []api.ActChange{{What: api.ChangeNone, Then: "The change was applied, but its result cannot be shown. " + api.AsProblem(err).Detail}}
	}
}

// listMainCorrections sorts corrections by age, and leaves out the dependent systems' copies of the stops among them.
func listMainCorrections(s *state.State, ids []string) []string {
	main := slicesx.Filter(ids, func(id string) bool {
		r := s.Correction(id)
		return r != nil && !slices.Contains(ids, r.With)
	})
	slices.SortFunc(main, func(a, b string) int { return cmp.Or(len(a)-len(b), strings.Compare(a, b)) })
	return main
}

// changes returns what a request would do if it were approved now, before and after, and the corrections
// that it would put in force. It decides the command without writing anything.
func (c *Service) changes(ctx context.Context, op *state.Operator, id string) (out []api.ActChange, begun []correction.Correction) {
	if err := c.namedlist.Prepare(id); err != nil {
		return []api.ActChange{{What: api.ChangeNone, Then: api.AsProblem(err).Detail}}, nil
	}
	err := c.namedlist.WithLookups(ctx, func(k *namedlist.Lookups) (err error) {
		out, begun, err = c.drafted(ctx, k, op, id)
		return err
	})
	if err != nil || len(out) == 0 || out[0].What == api.ChangeNone {
		return out, nil
	}
	out = append(out, c.namedlist.ChangedEntries(id)...)
	if len(out) > maxChanges {
		omitted := fmt.Sprintf("The request makes at least %d more changes, which are not listed.", len(out)-maxChanges+1)
		out = append(out[:maxChanges-1], api.ActChange{What: api.ChangeChanges, Then: omitted})
	}
	return out, begun[:min(len(begun), maxChanges)]
}

// drafted describes the entries that a request would write now.
func (c *Service) drafted(ctx context.Context, k *namedlist.Lookups, op *state.Operator, id string) (out []api.ActChange, begun []correction.Correction, err error) {
	_, err = c.Execute(ctx, op.ID, func(s *state.State, now time.Time) ([]core.Draft, error) {
		p := s.Approval(id)
		if p == nil || p.State != state.ActOpen {
			return nil, nil
		}
		drafts, gone, err := c.draft(s, p, now)
		if err != nil {
			gone = api.AsProblem(err).Detail
		}
		if gone != "" {
			out = []api.ActChange{{What: api.ChangeNone, Then: gone}}
			return nil, nil
		}
		out, begun = c.correct.Changes(c.registry.ModelNames(), k, s, op, drafts, c.EarliestNow()), correct.Begun(drafts)
		out = append(out, correct.DescribeGatewayWarnings(c.listWarnings(p.Do, p.Subject))...)
		return nil, nil
	})
	return out, begun, err
}
