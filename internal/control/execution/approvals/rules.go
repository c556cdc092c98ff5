package approvals

import (
	"fmt"
	"strings"
	"time"

	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/execution/correct"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/state"
)

// AuthorityClock ends corrections and requests that were not ratified or approved in time,
// or raises an alarm if the rules let them stay open.
func (c *Service) AuthorityClock(s *state.State, early time.Time) []core.Draft {
	var out []core.Draft
	for _, id := range s.Open[state.OpenRatification].Due(early) {
		r := s.Correction(id)
		if fleet.Leads(s, r) != r {
			continue
		}
		if fleet.Lapses(s, r) && !r.Status(early).Expired() && s.InCustody(r.ID, "lifted") == nil {
			reason := fmt.Sprintf("not confirmed in time (%d of %d confirmations required by rule %s)", len(r.Ratification.By), r.Ratification.Approvals, strings.Join(r.Ratification.Rules, ", "))
			out = append(out, correct.DraftLapsed(s, r, reason, early)...)
			continue
		}
		out = append(out, core.Draft{Kind: entry.TypeOverdue, Body: entry.OverdueBody{ID: r.ID}})
	}
	return append(append(out, lapsedActs(s, early)...), dueReviews(s, early)...)
}
