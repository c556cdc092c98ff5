package runs

import (
	"slices"

	"andon/api"
	"andon/playbook"
)

// opening checks that a playbook can be run, and returns the start of the run and its
// corrections.
func (c *Service) opening(pb *playbook.Playbook, gap bool, spec *api.NewRun) (playbook.Opening, []Prepared, error) {
	var none playbook.Opening
	now := c.Cfg.Now().UTC().Round(0)
	if err := RefuseFaults(pb.Validate(playbook.Known{Now: now})); err != nil {
		return none, nil, err
	}
	filled, faults := pb.Fill(spec.Vars)
	if gap && len(faults) > 0 {
		// A variable that only later steps need is given when they begin.
		part, wrong := pb.FillPart(spec.Vars)
		if len(wrong) == 0 && !slices.ContainsFunc(PreparedCorrections(part, true), func(r Prepared) bool { return len(playbook.Unfilled(&r.Correction)) > 0 }) {
			filled, faults = part, nil
		}
	}
	if err := RefuseFaults(faults); err != nil {
		return none, nil, err
	}
	vars, err := c.registry.Pseudonymizer().ApplyToPlaybook(filled, spec.Vars)
	if err != nil {
		return none, nil, err
	}
	if err := RefuseFaults(filled.Validate(playbook.Known{Now: now})); err != nil {
		return none, nil, err
	}
	if !gap {
		if err := c.checkRevocations(filled); err != nil {
			return none, nil, err
		}
	}
	list, points := PreparedCorrections(filled, gap), c.enforcers()
	for i := range list {
		if _, err := c.validatePrepared(&list[i], points); err != nil {
			return none, nil, err
		}
	}
	return playbook.Opening{Playbook: *filled, Digest: pb.Digest(), Vars: vars, Incident: spec.Incident, Reason: spec.Reason}, list, nil
}
