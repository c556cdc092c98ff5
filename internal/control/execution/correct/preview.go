package correct

import (
	"cmp"
	"context"
	"net/http"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/execution/callers"
	"andon/internal/control/execution/preview"
	"andon/internal/control/state"
)

func (c *Service) postPreview(cl *core.Call) error {
	cor, _, err := cl.DecodeCorrection(c.preview.SpanStart())
	if err != nil {
		return err
	}
	if err := c.preview.Validate(&cor); err != nil {
		return err
	}
	glass, noGlass, err := cl.BreakGlassFor()
	if err != nil {
		return err
	}
	asked, raw := cor, cor
	if cor, err = c.preview.Check(cor, c.Cfg.Now().UTC().Round(0)); err != nil {
		return err
	}
	named, err := c.fleet.NameModels(&asked)
	if err != nil {
		return err
	}
	c.RLock()
	err = CheckIncident(c.State, cl.Op, &cor)
	c.RUnlock()
	if err != nil {
		return err
	}
	c.RLock()
	cor.ID = callers.CorrectionID(c.State, 0) // its share is drawn by the id
	c.RUnlock()
	v, err := c.preview.Preview(cl.R.Context(), &cor)
	cor.ID = ""
	if err != nil {
		return err
	}
	v.Named, v.Warnings = named, append(cl.PastedWarnings(), c.Warnings(cl.R.Context(), cl.Op, &cor, &v)...)
	if p, refused := c.preview.CheckVersion(&cor).(*api.Problem); refused { // unless the client accepts it
		v.Warnings = without(v.Warnings, "unknown_version")
		v.Warnings = append(v.Warnings, api.Warning{Code: "refused_as_it_is", Field: p.Field, Detail: p.Detail + "; it would be refused; " + p.Hint})
	}
	c.RLock()
	v.Terms, v.HoldDown = core.TermsAgainst(c.State, &cor), preview.HoldDown(c.State, &cor)
	c.RUnlock()
	v.Command = c.Try(cl.R.Context(), cl.Op, func(ctx context.Context) error {
		if err := cmp.Or(cl.Op.May("correction.create"), noGlass); err != nil {
			return err
		}
		_, err := c.Execute(ctx, cl.Op.ID, func(s *state.State, now time.Time) (drafts []core.Draft, err error) {
			how := Created{Share: preview.PreviewShareAtMost(&v), Glass: glass, unhad: true}
			if r := c.doneAlready(s, cl.Op, raw, how, now); r != nil {
				v.Warnings = append(without(v.Warnings, "duplicate"), alreadyWarning(s, r, now))
				return nil, nil
			}
			_, drafts, err = c.DraftRuled(s, cl.Op, raw, how, now)
			return drafts, err
		})
		return err
	})
	return cl.Reply(http.StatusOK, v)
}
