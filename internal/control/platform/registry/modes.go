package registry

import (
	"slices"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/state"
	"andon/internal/lib/timex"
	"andon/order"
)

const (
	// lateModeChange is the age from which the entry for a change of mode says when the change happened.
	lateModeChange = 10 * time.Second

	maxBootID = 64 // bytes
)

// noteModeChanges keeps the valid changes of mode in a heartbeat.
func (p *Point) noteModeChanges(b *order.Beat) {
	p.modeChanges = nil
	for _, change := range b.ModeChanges[max(0, len(b.ModeChanges)-order.MaxModeChanges):] {
		isRepeated := slices.ContainsFunc(p.modeChanges, func(c order.ModeChange) bool { return c.Boot == change.Boot })
		if change.Boot == "" || isRepeated || api.CheckLine("boot", change.Boot, maxBootID) != nil {
			continue
		}
		if change.Mode != order.ModeEnforce {
			change.Mode = order.ModeObserve // An unknown mode may not enforce either.
		}
		p.modeChanges = append(p.modeChanges, change)
	}
}

// FindRecordedMode returns the value of Lease.ModeRecorded, which is empty until the ledger has every reported change.
func (p *Point) FindRecordedMode(s *state.State) string {
	if len(p.modeChanges) == 0 || len(p.listUnrecordedModes(s)) > 0 {
		return ""
	}
	return p.modeChanges[len(p.modeChanges)-1].Boot
}

// listUnrecordedModes returns the reported changes of mode that the ledger lacks.
func (p *Point) listUnrecordedModes(s *state.State) []order.ModeChange {
	if len(p.modeChanges) == 0 {
		return nil
	}
	last := slices.IndexFunc(p.modeChanges, func(c order.ModeChange) bool { return c.Boot == s.ModeBoots[p.Gateway] })
	if described := s.Points[p.Gateway]; last < 0 && described != nil && described.Mode() == p.modeChanges[0].Mode {
		last = 0 // An earlier release has recorded it, without its Boot.
	}
	return p.modeChanges[last+1:]
}

// draftModeChanges drafts an entry for each change of the gateway's mode that the ledger lacks.
func (p *Point) draftModeChanges(s *state.State, now time.Time) (drafts []core.Draft) {
	changes := p.listUnrecordedModes(s)
	for i, change := range changes {
		b := entry.ModeBody{Name: p.Gateway, Mode: change.Mode, Boot: change.Boot, Usual: p.joinsObservers(s)}
		since := timex.EarlierNonZero(change.At, now).UTC()
		if i+1 < len(changes) {
			b.Since = since
			b.Until = timex.Later(since, timex.EarlierNonZero(changes[i+1].At, now)).UTC()
		} else if now.Sub(since) > lateModeChange {
			b.Since = since
		}
		drafts = append(drafts, core.Draft{Kind: entry.TypeModeChanged, Body: b})
	}
	if len(drafts) > 0 || p.Known {
		return drafts
	}
	// A gateway that starts to enforce with a new data folder reports no change.
	described := s.Points[p.Gateway]
	if observed := described != nil && described.Observes; observed != p.Observes {
		drafts = append(drafts, core.Draft{Kind: entry.TypeModeChanged, Body: entry.ModeBody{Name: p.Gateway, Mode: p.Mode(), Usual: p.joinsObservers(s)}})
	}
	return drafts
}

// joinsObservers reports whether the gateway is a new ephemeral one that observes, as all others do. Beside a gateway
// that enforces, each further observer lets more requests pass.
func (p *Point) joinsObservers(s *state.State) bool {
	mayEnforce := func(peer string) bool { return s.Points[peer] == nil || !s.Points[peer].Observes }
	return p.Observes && p.joinsPeers(s, func(peer string) bool { return !mayEnforce(peer) }) && !p.joinsPeers(s, mayEnforce)
}

// joinsPeers reports whether the gateway is a new ephemeral one, and the ledger has a peer with the same setting: a
// listed gateway or, if none is left, the last one to leave. The setting is then no change for the fleet.
func (p *Point) joinsPeers(s *state.State, hasSetting func(peer string) bool) bool {
	if s.Points[p.Gateway] != nil || !s.Join.Credentials[p.Gateway].Ephemeral() {
		return false
	}
	for name := range s.Points {
		if hasSetting(name) {
			return true
		}
	}
	return len(s.Points) == 0 && hasSetting(s.Fleet.LastToLeave.Gateway)
}
