package transcripts

import (
	"slices"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/order"
)

// A gateway learns of an erasure some seconds after the ledger has it, or when it reconnects. Until then it still
// returns the user's text, which a snapshot or an eval would keep permanently.

var erasedGap = api.MissingRecord{Why: "a session of an erased end user is left out"}

func (c *Service) mapErasures() order.ErasedUsers {
	return core.Read(c.Core, func(s *state.State) order.ErasedUsers { return s.Disclosures.MapErasures() })
}

// dropErased removes the sessions in which a user has a step from before their erasure, as gateways are about to do.
func (all *Collected) dropErased(erasures order.ErasedUsers) {
	erased := map[correction.Session]bool{}
	for i := range all.Steps {
		step := &all.Steps[i]
		if erasures.Covers(step.Org, step.User, step.At) {
			erased[correction.Session{Org: step.Org, ID: step.Session}] = true
		}
	}
	if len(erased) == 0 {
		return
	}
	all.Steps = slices.DeleteFunc(all.Steps, func(step order.TranscriptStep) bool {
		return erased[correction.Session{Org: step.Org, ID: step.Session}]
	})
	all.Missing = append(all.Missing, erasedGap)
}

// isErased reports whether an end user of a request's session was erased after the request.
func isErased(r *order.RebuiltRequest, erasures order.ErasedUsers) bool {
	return r.Origin != nil && slices.ContainsFunc(r.Origin.Users, func(user string) bool { return erasures.Covers(r.Origin.Org, user, r.Origin.At) })
}
