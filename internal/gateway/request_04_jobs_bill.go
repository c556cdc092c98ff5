package gateway

import (
	"slices"
	"strings"

	"andon/correction"
	"andon/internal/gateway/autonomy"
	"andon/internal/gateway/job"
	"andon/internal/wire"
)

// A background response outlives its request. So the request's reservations move to a job.Bill, which the job store
// closes when the final usage is known.

// openBill moves the reservations of a background response into a bill. It returns nil if nothing counts the usage.
// data is the provider's first answer or event.
func (j *jobStage) openBill(data []byte) *job.Bill {
	x := j.x
	l := &x.limits
	if x.probe != nil || !l.metered() && len(l.shadowGrants) == 0 {
		return nil
	}
	bill := &job.Bill{Tariff: l.tariff, Input: x.call.req.InputTokens}
	if asked := l.tariff.Asked; asked != nil { // It points into the exchange, which later requests reuse.
		own := *asked
		own.Tier = strings.Clone(own.Tier)
		own.Region = strings.Clone(own.Region)
		bill.Tariff.Asked = &own
	}
	move := func(g grant) bool {
		if !tokens(g.metric()) {
			return false
		}
		bill.Reservations = append(bill.Reservations, job.Reservation{Metric: g.metric(), Ticket: g.Ticket(l.reservedAt), Grant: g.Grant})
		return true
	}
	l.grants = slices.DeleteFunc(l.grants, move)
	l.shadowGrants = slices.DeleteFunc(l.shadowGrants, move)
	x.sessions.addToBill(bill, data)
	x.tally.billedLater = true
	return bill
}

// addToBill notes the call's capped sessions in its bill.
func (se *sessionStage) addToBill(bill *job.Bill, data []byte) {
	if len(se.work) == 0 {
		return
	}
	se.follow(data) // The response's ID now leads to the session.
	names := se.names.list()
	if se.names.begins {
		names = names[:len(names)-1] // Another conversation may begin with the same message.
	}
	bill.Sessions = append(slices.Clone(names), se.issuedHash(se.x.call, "response:"+se.x.tally.parsed.ID))
	for _, w := range se.work {
		if len(w.names) > 0 {
			bill.Sessions = append(bill.Sessions, w.names[0])
		}
	}
	bill.SessionSpend = se.work[0].expected.Spend
}

// chargeEvent closes the bill of a background response whose stream reports the final usage. The stream is the first
// one, or one that a client has resumed.
func (j *jobStage) chargeEvent(framer *wire.Framer, event []byte) {
	x := j.x
	w := j.work
	if w == nil {
		w = j.about
	}
	if !x.g.jobs.HasBill(w) {
		return
	}
	if data, ok := framer.Data(event, x.scratch[:0]); ok {
		x.g.jobs.ChargeEvent(w, data)
	}
}

// chargeBill replaces the reservations of a bill by what was used. If use is nil, they become the charge.
func (g *Gateway) chargeBill(bill *job.Bill, use *job.Use) {
	now := g.limits.Now(g.clock.Mono())
	for i := range bill.Reservations {
		r := &bill.Reservations[i]
		switch {
		case use == nil:
			r.Grant.Keep(now)
		case use.Failed:
			r.Grant.Free(now)
		case r.Metric == correction.MetricSpend:
			r.Grant.Settle(now, bill.Tariff.Count(use.Usage, bill.Input))
		default:
			r.Grant.Settle(now, countUsage(r.Metric, use.Usage, bill.Input, use.ToolCalls))
		}
	}
	if use == nil {
		g.log.Warn("cannot learn the usage of a background response, so it is charged the most that it could use")
		return
	}
	var spent float64
	if !use.Failed {
		spent, _ = bill.Tariff.Cost(use.Usage, bill.Input)
	}
	g.addToSessions(bill.Sessions, autonomy.Use{ToolCalls: use.ToolCalls, Spend: spent - bill.SessionSpend})
}

// reserveBill makes the reservations of a bill that a pod has handed over.
func (g *Gateway) reserveBill(bill *job.Bill) {
	now := g.limits.Now(g.clock.Mono())
	for i := range bill.Reservations {
		r := &bill.Reservations[i]
		r.Grant = g.limits.TakeOver(&r.Ticket, now)
	}
}

// freeBill returns the reservations of a bill that this gateway has handed over. Those of sessions stay, because all
// gateways have them.
func (g *Gateway) freeBill(bill *job.Bill) {
	now := g.limits.Now(g.clock.Mono())
	for i := range bill.Reservations {
		bill.Reservations[i].Grant.Free(now)
	}
}

// addToSessions adds to each of the sessions with these hashed IDs once, and tells the other gateways.
func (g *Gateway) addToSessions(names []uint64, change autonomy.Use) {
	sessions := map[*autonomy.Session][]uint64{}
	for _, name := range names {
		if session := g.autonomy.Get(name); session != nil {
			sessions[session] = append(sessions[session], name)
		}
	}
	for session, names := range sessions {
		session.Add(change)
		g.autonomy.MarkChanged()
		if g.counters.Peers() > 0 && change != (autonomy.Use{}) {
			g.counters.SpreadUpdate(session.EncodeUpdate(names, 0, change, g.clock.Mono()))
		}
	}
}
