package alerts

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"time"

	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/alertevent"
	"andon/ledger"
)

func (e *destination) followsCorrections() bool {
	return slices.Contains(e.Events, alertevent.Correction)
}

// correctionAlerts returns a message for each correction that an entry has begun, changed or ended. It describes
// the correction as it was then, however late it is delivered.
func (c *Service) correctionAlerts(x *ledger.Entry, leaf [32]byte) (out []queued) {
	return core.Read(c.Core, func(s *state.State) (out []queued) {
		seq := x.Seq
		for i, cor := range s.ChangedBy(seq) {
			a := state.Alert{Event: alertevent.Correction, Correction: cor.ID}
			data := alertData{Entry: &seq, Key: keyOf(&a, seq), By: x.Actor, Correction: cor.ID, Link: c.LinkTo(&a, seq),
				Says:   "Correction " + cor.ID + " (" + cor.Title + ") " + cor.Change + ".",
				Change: cor.Change, Kind: cor.Kind, Scope: cor.Scope, Except: cor.Except, ExpiresAt: cor.ExpiresAt}
			data.Severity = rateEvent(a.Event)
			id := messageID(sha256.Sum256(fmt.Appendf(leaf[:], "%d %s", i, data.Key)))
			out = append(out, queued{id: id, seq: seq, event: a.Event, source: &a, what: Message{"alert." + a.Event, x.At.UTC(), data}})
		}
		return out
	})
}

// draftStarts drafts an entry for each scheduled correction that has started, if an endpoint needs it.
func (c *Service) draftStarts(s *state.State, early time.Time) (out []core.Draft) {
	hearsStarts := func(e *destination) bool {
		return e.followsCorrections() || slices.Contains(e.Events, alertevent.Access)
	}
	if !slices.ContainsFunc(c.listDestinations(), hearsStarts) {
		return nil
	}
	scheduled := s.CorrectionChanges.Scheduled
	for _, id := range slices.Sorted(maps.Keys(scheduled)) {
		if !scheduled[id].After(early) && !s.Correction(id).Status(early).Ended() {
			out = append(out, core.Draft{Kind: entry.TypeStarted, Body: entry.ChangedBody{ID: id}})
		}
	}
	return out
}
