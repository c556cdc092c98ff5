package correct

import (
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/state"
)

// DraftLowerForEval drafts the entries that lower a stop from L4 to L3, without asking the approval rules. It drafts
// nothing if the stop has ended or is already lower. askedAt is the ledger's last entry when the operator asked.
func (c *Service) DraftLowerForEval(s *state.State, id, reason string, askedAt uint64, now time.Time) ([]core.Draft, error) {
	r := s.Correction(id)
	if r.EndRecorded() || r.Level() < 4 {
		return nil, nil
	}
	if changedSince(r, askedAt, "raised", "set back") != nil {
		return nil, api.NewProblem("changed_since", "Nothing has changed, because stop "+id+" was raised again after this run was requested. Request the run again.")
	}
	return c.draftLevelChange(s, nil, levelChange{ID: id, Was: "L4", Level: "L3", Reason: reason}, now)
}
