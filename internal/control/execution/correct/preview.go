package correct

import (
	"cmp"
	"context"
	"slices"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/execution/preview"
	"andon/internal/control/state"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

func (c *Service) previewRoutes() []core.Route {
	return []core.Route{
		core.Handle(ops.PreviewCorrection, c.previewCorrection),
	}
}

func (c *Service) previewCorrection(cl *core.Call) (api.Preview, error) {
	request, err := decodeCorrection(cl, c.preview.SpanStart())
	if err != nil {
		return api.Preview{}, err
	}
	cor := request.correction
	glass, noGlass, err := cl.BreakGlassFor()
	if err != nil {
		return api.Preview{}, err
	}
	prompt, likeWarnings, err := c.completeLike(cl, PromptQuery{PromptOptions: request.prompt, Correction: &cor, IsPreview: true})
	if err != nil {
		return api.Preview{}, err
	}
	asked := cor
	raw := cor
	prepared, err := c.Prepare(cl.R.Context(), cl.Op, cor, PrepareOptions{Impact: true, Warnings: true})
	if err != nil {
		return api.Preview{}, err
	}
	v := *prepared.Impact
	v.Prompt = prompt
	if prompt != nil {
		prompt.Blocks = cor.Params.Filter.Action == "block"
	}
	c.preview.AddDetectorTest(cl.R.Context(), &v, &prepared.Correction)
	if cl.Op.MayCall(ops.ListNotices.Spec) == nil {
		v.Notices = c.ForecastNotices(&prepared.Correction, &v)
	}
	c.View(func(s *state.State) {
		v.ListSize = s.MeasureList(&prepared.Correction)
		v.Context = s.FindContext(&prepared.Correction)
	})
	v.Named, err = c.registry.NameModels(&asked)
	if err != nil {
		return api.Preview{}, err
	}
	mistakes := c.findMistakes(cl.R.Context(), &request)
	v.Warnings = api.MergeFindings(mistakes, slices.Concat(cl.PastedWarnings(), likeWarnings, v.Warnings))
	if request.insteadOf != "" { // The operator needs no advice to replace a limit, and its count continues.
		v.Warnings = slices.DeleteFunc(v.Warnings, func(w api.Warning) bool { return w.Field == "instead_of" })
		v.Warnings = without(v.Warnings, "already_spent")
	}
	if p, refused := c.preview.CheckVersion(&prepared.Correction).(*api.Problem); refused { // unless the client accepts it
		v.Warnings = without(v.Warnings, "unknown_version")
		v.Warnings = append(v.Warnings, api.Warning{
			Code:   "refused_as_it_is",
			Field:  p.Field,
			Detail: words.EndSentence(p.Detail) + " Andon would refuse this correction. " + p.Hint,
		})
	}
	v.Command = c.Try(cl.R.Context(), cl.Op, func(ctx context.Context) error {
		if err := cmp.Or(cl.Op.MayCall(ops.CreateCorrection.Spec), noGlass, api.RequireConsent(mistakes, request.accepted)); err != nil {
			return err
		}
		approval := ""
		_, err := c.Execute(ctx, cl.Op.ID, func(s *state.State, now time.Time) (drafts []core.Draft, err error) {
			how := Created{
				Share:         preview.PreviewShareAtMost(&v),
				Glass:         glass,
				unhad:         true,
				fingerprinted: true,
				direct:        true,
				acceptOlder:   request.acceptOlder,
				insteadOf:     request.insteadOf,
			}
			if how.insteadOf != "" {
				_, drafts, approval, err = c.draftReplacement(s, cl.Op, raw, how, now)
				return drafts, err
			}
			if r := c.doneAlready(s, cl.Op, raw, how, now); r != nil {
				v.Warnings = append(without(v.Warnings, "duplicate"), alreadyWarning(s, r, now))
				return nil, nil
			}
			_, drafts, approval, err = c.DraftOrAsk(s, cl.Op, raw, how, now)
			return drafts, err
		})
		if err == nil && approval != "" {
			return &core.PendingError{ID: approval}
		}
		return err
	})
	return v, nil
}
