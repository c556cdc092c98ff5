package filings

import (
	"andon/internal/control/recovery/measures"
	"andon/internal/control/state"
	"andon/internal/lib/words"
)

// maxVerdictWarnings keeps the warnings readable for an incident with many corrections.
const maxVerdictWarnings = 5

// warnOfUnverified returns a warning for each correction of a filing's incident that is not verified. An operator's
// own text or a frozen document may not say so, and these warnings follow the present verdicts. The caller holds no
// lock.
func (c *Service) warnOfUnverified(filingID string) (warnings []string) {
	var ids []string
	c.readState(func(s *state.State) {
		root := s.FilingsOf(s.Filings.Find(filingID).Incident).Root
		if root == nil {
			return
		}
		now := c.EarliestNow()
		for _, r := range measures.IncidentFacts(s, root, now).Restrictions {
			if r.HasBeenActive(now) {
				ids = append(ids, r.ID)
			}
		}
	})
	omitted := 0
	for _, id := range ids {
		c.readState(func(s *state.State) {
			assessed := c.fleet.AssessHistory(s, s.Correction(id))
			switch {
			case assessed.IsVerified():
			case len(warnings) == maxVerdictWarnings:
				omitted++
			default:
				warnings = append(warnings, "Correction "+id+" "+assessed.Describe()+". Check what the filing says about it.")
			}
		})
	}
	if omitted > 0 {
		warnings = append(warnings, "Andon has left out the warnings about "+words.Plural(int64(omitted), "other unverified correction")+".")
	}
	return warnings
}

// warnOfExposed warns if callers can get a faulty version of a filing's incident, which a written or approved text may
// not say. The caller holds no lock.
func (c *Service) warnOfExposed(filingID string) (warnings []string) {
	c.readState(func(s *state.State) {
		root := s.FilingsOf(s.Filings.Find(filingID).Incident).Root
		if root != nil && len(c.fleet.ListExposedIn(s, nil, root.ID)) > 0 {
			warnings = []string{"Callers can still request a faulty version, as incident " + root.ID + " shows. Check what the filing says about it."}
		}
	})
	return warnings
}
