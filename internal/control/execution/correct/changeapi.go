package correct

import (
	"context"
	"slices"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/ops"
)

func (c *Service) changeRoutes() []core.Route {
	return []core.Route{
		core.HandleBody(ops.LiftCorrection, c.liftCorrection),
		core.HandleBody(ops.ExtendCorrection, c.extendCorrection),
		core.HandleBody(ops.ShareCorrection, c.shareCorrection),
		core.HandleBody(ops.ChangeStopLevel, c.changeStopLevel),
		core.HandleBody(ops.ExceptFromCorrection, c.exceptFromCorrection),
		core.HandleBody(ops.RatifyCorrection, c.ratifyCorrection).Explains(c.whoRatifies),
	}
}

func (c *Service) liftCorrection(cl *core.Call, x api.LiftCorrections) (api.Correction, error) {
	id := cl.R.PathValue("id")
	ctx, glass, err := c.prepareLoosening(cl, id)
	if err != nil {
		return api.Correction{}, err
	}
	ids := append([]string{id}, x.Also...)
	if err := c.mayLiftAtOnce(ids); err != nil && !x.AtOnce {
		return api.Correction{}, err
	}
	announce, err := c.Announce(x.Announcement, ids)
	if err != nil {
		return api.Correction{}, err
	}
	release, err := c.holds.ChooseForRelease(cl.Op, ids, &x)
	if err != nil {
		return api.Correction{}, err
	}
	if !slices.Contains(x.Accept, api.MistakeAliasNotMoved) {
		if err := api.RequireConsent(c.checkAliases(ctx, ids), nil); err != nil {
			return api.Correction{}, err
		}
	}
	c.fleet.Probes().Before(ctx, x.Also...)
	lift := LiftWhat{ID: id, Also: x.Also, Reason: x.Reason, Announce: announce, Release: release, OverrideCriteria: x.OverrideCriteria}
	if err := c.LiftAll(ctx, cl.Op, lift, glass); err != nil {
		return api.Correction{}, err
	}
	warnings := append(c.unmetWarnings(cl.Op, id, x.Also...), c.liftedUsersWarnings(ids)...)
	warnings = append(warnings, c.WarnOfLiftedVersions(cl.Op, ids)...)
	warnings = append(warnings, c.preview.WarnOfEarlyReturn(cl.Op, ids)...)
	c.View(func(s *state.State) {
		for _, detail := range c.fleet.WarnOfDisabledActuators(s, ids...) {
			warnings = append(warnings, api.Warning{Code: "still_refused", Detail: detail})
		}
	})
	return c.fleet.ShowChanged(cl.Op, id, warnings...)
}

func (c *Service) extendCorrection(cl *core.Call, x api.Extend) (api.Correction, error) {
	id := cl.R.PathValue("id")
	if err := c.Extend(cl.R.Context(), cl.Op, id, x); err != nil {
		return api.Correction{}, err
	}
	return c.fleet.ShowChanged(cl.Op, id)
}

func (c *Service) shareCorrection(cl *core.Call, x api.NewShare) (api.Correction, error) {
	id := cl.R.PathValue("id")
	ctx, glass, err := c.prepareLoosening(cl, id)
	if err != nil {
		return api.Correction{}, err
	}
	if err := c.setShare(ctx, cl.Op, id, x, glass); err != nil {
		return api.Correction{}, err
	}
	return c.fleet.ShowChanged(cl.Op, id)
}

func (c *Service) exceptFromCorrection(cl *core.Call, x api.NewExcept) (api.Correction, error) {
	id := cl.R.PathValue("id")
	ctx, glass, err := c.prepareLoosening(cl, id)
	if err != nil {
		return api.Correction{}, err
	}
	if err := c.Except(ctx, cl.Op, id, x, glass); err != nil {
		return api.Correction{}, err
	}
	v, err := c.fleet.ShowCorrection(cl.Op, id)
	if err != nil {
		return api.Correction{}, err
	}
	v.Warnings = append(v.Warnings, c.unmetWarnings(cl.Op, id)...)
	v.Warnings = c.exceptedWarnings(id, &x, v.Warnings)
	v.Warnings = append(v.Warnings, c.WarnOfKeptStops([]string{id})...)
	c.fleet.ConcealWarnings(cl.Op, &v)
	return v, nil
}

func (c *Service) ratifyCorrection(cl *core.Call, x api.Ratify) (api.Correction, error) {
	id := cl.R.PathValue("id")
	if err := c.Ratify(cl.R.Context(), cl.Op, id, x); err != nil {
		return api.Correction{}, err
	}
	return c.fleet.ShowChanged(cl.Op, id)
}

// prepareLoosening does what comes before a change that loosens a correction. It reads from the request whether to
// break the glass and which evidence to take, and probes the correction, so that its verdict is current.
func (c *Service) prepareLoosening(cl *core.Call, id string) (ctx context.Context, glass bool, err error) {
	glass, err = cl.BreakGlass()
	if err != nil {
		return nil, false, err
	}
	ctx, err = EvidenceOptions(cl, c)
	if err != nil {
		return nil, false, err
	}
	c.fleet.Probes().Before(ctx, id)
	return ctx, glass, nil
}
