package correct

import (
	"context"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/execution/callers"
	"andon/internal/control/execution/preview"
	"andon/internal/control/state"
)

// PrepareOptions select the work of Prepare. The zero value runs all checks and nothing else.
type PrepareOptions struct {
	Validated bool // skip the slow checks of patterns and detectors, because they ran earlier
	Checked   bool // skip all checks, because the correction was drafted by a command or was in force before

	Impact   bool // ask the gateways which requests it would affect
	Warnings bool // collect what may be a mistake

	Measured *api.Preview // instead of Impact: what the gateways answered when asked about several corrections at once
}

// Prepared is a correction that has passed the checks, with what an operator should know before applying it.
type Prepared struct {
	Correction correction.Correction // with its defaults, and the names by which gateways know its models
	Impact     *api.Preview          // nil unless it was asked for; it includes Warnings
	Warnings   []api.Warning
}

// Prepare checks a correction that is not applied yet, and finds its impact and its warnings. Previews,
// proposals, playbooks, decisions, legal orders and requests for approval all call it, so they say the same
// about the same correction. It changes nothing and does not ask the authority rules: DraftRuled does that
// inside the command, where it also repeats the fast checks.
//
// op is nil if the result is stored for every reader. Prepare then neither checks the correction's incident
// nor warns about appeals. If only the impact cannot be found, the error comes with the checked correction.
// The caller must not hold mu.
func (c *Service) Prepare(ctx context.Context, op *state.Operator, cor correction.Correction, opts PrepareOptions) (p Prepared, err error) {
	if !opts.Checked {
		if cor, err = c.check(op, cor, opts.Validated); err != nil {
			return p, err
		}
	}
	p = Prepared{Correction: cor, Impact: opts.Measured}
	if opts.Impact {
		if p.Impact, err = c.measureImpact(ctx, cor); err != nil {
			return p, err
		}
	}
	if opts.Warnings {
		p.Warnings = c.warnings(ctx, op, &cor, p.Impact, applied{})
	}
	if v := p.Impact; v != nil {
		v.Warnings = p.Warnings
		c.View(func(s *state.State) {
			v.Terms = core.TermsAgainst(s, &cor)
			v.HoldDown = preview.ForecastHoldDown(c.registry.ModelNamesLocked().Catalog, s, &cor)
		})
	}
	return p, nil
}

// Check is Prepare for callers that only need the checks, such as those that store a correction to apply it
// later. It returns the correction with its defaults.
func (c *Service) Check(cor correction.Correction) (correction.Correction, error) {
	return c.check(nil, cor, false)
}

// check runs the checks of a new correction, and returns it with its defaults.
func (c *Service) check(op *state.Operator, cor correction.Correction, validated bool) (correction.Correction, error) {
	if !validated {
		if err := c.preview.Validate(&cor); err != nil {
			return cor, err
		}
	}
	cor, err := c.preview.Check(cor, c.Cfg.Now().UTC().Round(0))
	if err != nil || op == nil {
		return cor, err
	}
	return core.ReadPair(c.Core, func(s *state.State) (correction.Correction, error) {
		err = CheckIncident(s, op, &cor)
		return cor, err
	})
}

// measureImpact asks the gateways which requests a correction would affect.
func (c *Service) measureImpact(ctx context.Context, cor correction.Correction) (*api.Preview, error) {
	isNew := cor.ID == ""
	if isNew { // the callers of a share are drawn by the id
		c.View(func(s *state.State) {
			cor.ID = callers.CorrectionID(s, 0)
		})
	}
	v, err := c.preview.Preview(ctx, &cor)
	if err != nil {
		return nil, err
	}
	if isNew && preview.SharedOf(&cor) < 1 {
		v.Coverage.Notes = append(v.Coverage.Notes, "The sample of callers depends on the correction's ID, which would be "+cor.ID+
			". If another correction is created first, these figures are only an estimate.")
	}
	return &v, nil
}
