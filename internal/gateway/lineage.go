package gateway

import (
	"context"
	"strings"

	"andon/correction"
	"andon/internal/gateway/catalog"
	"andon/internal/gateway/lineage"
	"andon/internal/wire"
	"andon/internal/wire/wires"
	"andon/order"
)

// readSessions adds the sessions that a call names, and their known ancestors, to its request.
func (se *sessionStage) readSessions(q *correction.Request) {
	x := se.x
	var h wires.SessionHeaders
	if !h.Read(x.r.Header) && len(se.claims)+len(x.env.Session)+len(x.env.Thread)+len(x.env.ParentThread) == 0 {
		return
	}
	for _, ids := range h.Own() {
		for _, id := range ids {
			se.addClaim(id)
		}
	}
	l := h.Lineage(&x.env, se.claims[:min(len(se.claims), mostSessions)])
	for _, id := range l.IDs {
		if lineage.Valid(id) {
			q.Sessions = append(q.Sessions, strings.Clone(id))
		}
	}
	if l.Named {
		se.own = first(q.Sessions)
	}
	q.Sessions, se.links = x.g.lineage.Ancestors(q.Org, q.Sessions), l.Links
}

// noteSessions reports the call's sessions. Those of refused calls count, too: a session that a
// stopped one has started may start further ones.
func (se *sessionStage) noteSessions(c *call, m *catalog.Model) {
	x := se.x
	for _, l := range se.links {
		s := order.SessionLink{Org: c.req.Org, ID: l.ID, Parent: l.Parent, Key: c.req.Key}
		if m != nil {
			s.Model = m.Name
		}
		x.g.lineage.Note(s, c.began)
	}
	se.links = nil
	se.awaitsID = len(c.req.Sessions) > 0 && wires.KeepsAnswers(x.rt) && x.rt.Op == wire.OpGenerate && c.req.Features&correction.StoredConversations != 0
}

// noteResponse links a stored response to the call's session, so that calls which continue from it
// belong to that session. data is the answer, or one of its events.
func (se *sessionStage) noteResponse(c *call, data []byte) {
	x := se.x
	var o wire.Outcome
	if x.wr.Outcome(x.rt, data, &o); o.ID != "" {
		se.awaitsID = false
		x.g.lineage.Note(order.SessionLink{Org: c.req.Org, ID: o.ID, Parent: c.req.Sessions[0], Response: true, Key: c.req.Key, Model: c.model.Name}, c.began)
	}
}

// reportSessions sends the control plane what calls say about their sessions.
func (g *Gateway) reportSessions(ctx context.Context) {
	g.lineage.Run(ctx, g.cfg.Name, func(ctx context.Context, data []byte) error {
		_, err := g.cfg.Bus.Request(ctx, order.SubjectSessions, data)
		return err
	})
}
