package peers

import (
	"maps"
	"slices"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/advisory"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/paged"
	"andon/internal/ops"
)

// toldStates has the state of a peer for each state of a delivery. Andon cannot see whether a file was handed over.
var toldStates = map[string]string{
	advisory.AsFile:    api.ToldQueued,
	advisory.Pending:   api.ToldQueued,
	advisory.Delivered: api.ToldSent,
	advisory.Failed:    api.ToldFailed,
}

// AddTold adds a row for each peer that was warned of an incident, and for the plan's other peers while a model is
// stopped. It needs the incident's Reach. The caller may see the incident, and holds no lock.
func (c *Service) AddTold(cl *core.Call, v *api.Incident) {
	if v.MergedInto != "" || v.Kind == incident.Exercise || cl.Op.MayCall(ops.ListPeerBundles.Spec) != nil {
		return
	}
	rows := map[string]api.ToldRow{}
	c.View(func(s *state.State) {
		if p := core.Planned(s); p != nil && len(v.Reach) > 0 {
			for _, peer := range p.Peers {
				rows[peer.Name] = api.ToldRow{Kind: api.ToldPeer, Name: peer.Name, State: api.ToldNothing}
			}
		}
		for _, b := range listSentBundles(s, v.ID) {
			if rows[b.Peer].Message == "" {
				rows[b.Peer] = api.ToldRow{Kind: api.ToldPeer, Name: b.Peer, State: toldStates[b.Delivery], Message: b.ID, At: b.ChangedAt}
			}
		}
	})
	for _, name := range slices.Sorted(maps.Keys(rows)) {
		v.Told = append(v.Told, rows[name])
	}
}

// listSentBundles returns the bundles about an incident and those that were merged into it, newest first.
func listSentBundles(s *state.State, incidentID string) (bundles []*advisory.Bundle) {
	family := s.Book().Family(incidentID)
	oldest := slices.MinFunc(family, func(a, b *incident.Incident) int { return a.OpenedAt.Compare(b.OpenedAt) })
	for _, id := range paged.Backward(&s.Bundles.IDs) {
		b := s.Bundles.Get(id)
		if b.At.Before(oldest.OpenedAt) {
			break
		}
		if slices.ContainsFunc(family, func(in *incident.Incident) bool { return in.ID == b.Incident }) {
			bundles = append(bundles, b)
		}
	}
	return bundles
}
