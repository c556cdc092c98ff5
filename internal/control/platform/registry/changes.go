package registry

import (
	"time"

	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/state"
)

// DraftChanges drafts an entry for each gateway that is new or has changed. The caller holds mu.
func (c *Service) DraftChanges(s *state.State, now time.Time) (drafts []core.Draft) {
	for _, p := range c.Points {
		drafts = append(drafts, p.draftModeChanges(s, now)...)
		drafts = append(drafts, p.draftRecordingChange(s, now)...)
		if p.Known {
			continue
		}
		kind := entry.TypeJoined
		if s.Points[p.Gateway] != nil {
			kind = entry.TypeDescribed
		}
		drafts = append(drafts, core.Draft{Kind: kind, Body: p.PointBody})
	}
	return drafts
}

// MarkRecorded notes the gateways whose description the ledger now has. The caller holds mu for writing.
func (c *Service) MarkRecorded(s *state.State) {
	for _, p := range c.Points {
		if recorded := s.Points[p.Gateway]; recorded != nil && p.same(*recorded) {
			p.Known = true
		}
	}
}
