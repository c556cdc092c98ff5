package registry

import (
	"cmp"
	"context"
	"encoding/json/v2"
	"fmt"
	"slices"
	"time"

	"andon/api"
	"andon/internal/control/state"
	"andon/internal/lib/bus"
	"andon/internal/lib/words"
	"andon/order"
)

// Question is what the control plane asks gateways.
type Question struct {
	Subject string
	Body    any           // It is sent as JSON, or unchanged if it is a []byte.
	Within  time.Duration // It only passes if a gateway is silent. If it is zero, only the context ends the wait.

	About  Store  // the records that answer the question
	Period Period // zero for a question about the present, to which lost records do not matter

	// Split is set if ClickHouse has answered for its part of the request records. Body must then have its Cutoffs.
	Split *Split

	Only []string // If it is not nil, other listed gateways are neither waited for nor reported.
	Skip []string // These gateways are neither waited for nor reported, for example after their silence in an earlier round.

	// To sends the question to this gateway alone, on its own subject below Subject, whether or not it is connected.
	// Choose the gateway with ListAskable, which also returns the gaps of the others.
	To string

	MaxBytes int // the limit on each answer, if it is not zero

	HasOwnClock bool // The body states the control plane's time, so the gateways' clocks do not matter.
}

// Extent is what an answer says about its own completeness. The zero value means that it is complete.
type Extent struct {
	Why   string      // why the answer is empty or partial
	Kind  api.GapKind // of Why; the default is api.GapOther
	Until time.Time   // If it is set, Why applies only to the time before it.

	Since     time.Time // when the gateway's records start
	IsDeleted bool      // The gateway had earlier records, and has deleted them.
}

// findGap returns what a gateway's answer lacks of a period.
func (e Extent) findGap(gateway string, p Period) (gap api.MissingRecord, found bool) {
	switch {
	case e.Why != "":
		return api.MissingRecord{Gateway: gateway, Kind: cmp.Or(e.Kind, api.GapOther), Why: e.Why, Until: e.Until}, true
	case e.IsDeleted && !p.Since.IsZero() && e.Since.After(p.Since):
		return api.MissingRecord{Gateway: gateway, Kind: api.GapNotKept, Why: "the gateway has deleted its older request records", Until: e.Since}, true
	}
	return gap, false
}

// Answers is what gateways have answered, and what that lacks.
type Answers[T any] struct {
	All   []*T                // sorted by gateway
	From  []string            // the gateway of each answer
	Asked []string            // the gateways that were waited for
	Gaps  []api.MissingRecord // the widest gap of each gateway, sorted by gateway; never nil
	Bytes int                 // the size of All on the bus
}

// Single returns the answer to a Question.To. If there is none, the gap says why.
func (a Answers[T]) Single() (answer *T, gap api.MissingRecord) {
	if len(a.All) > 0 {
		answer = a.All[0]
	}
	if len(a.Gaps) > 0 {
		gap = a.Gaps[0]
	}
	return answer, gap
}

// Ask is the only way to ask gateways. Each gateway that the question concerns has an answer, a gap or both, so the
// answers describe the whole fleet only if there are no gaps.
//
// Unless read is nil, Ask calls it for one answer after another. It fails only if the question cannot be encoded, so
// never for a Body of bytes. The caller holds no lock.
func Ask[T any](ctx context.Context, c *Service, q Question, read func(gateway string, answer *T) Extent) (Answers[T], error) {
	var result Answers[T]
	data, err := q.encode()
	if err != nil {
		return result, fmt.Errorf("cannot encode the question %s for gateways: %w", q.Subject, err)
	}
	var gaps []api.MissingRecord
	c.View(func(s *state.State) { result.Asked, gaps = c.chooseGateways(s, &q) })
	replies := c.gatherReplies(ctx, &q, data, result.Asked)
	recordsSince := map[string]time.Time{}
	for i, reply := range decodeReplies[T](&q, result.Asked, replies) {
		gateway := result.Asked[i]
		if reply.answer != nil {
			result.All = append(result.All, reply.answer)
			result.From = append(result.From, gateway)
			result.Bytes += len(replies[gateway])
		}
		if reply.answer != nil && read != nil {
			reply.extent = read(gateway, reply.answer)
			recordsSince[gateway] = reply.extent.Since
		}
		if gap, found := reply.extent.findGap(gateway, q.Period); found {
			gaps = append(gaps, gap)
		}
	}
	gaps = q.Split.narrowGaps(gaps)
	c.View(func(s *state.State) {
		gaps = slices.Concat(gaps, c.listLosses(s, &q, recordsSince), c.listWrongClocks(&q, result.From))
	})
	result.Gaps = MergeGaps(gaps)
	return result, nil
}

// listWrongClocks returns a gap for each gateway that has looked at another period than the question means. The caller
// holds mu.
func (c *Service) listWrongClocks(q *Question, gateways []string) (gaps []api.MissingRecord) {
	if q.Period.Since.IsZero() || q.HasOwnClock {
		return nil
	}
	for _, name := range gateways {
		if p := c.Points[name]; p != nil && p.ClockAhead != 0 {
			why := "its clock is " + words.DescribeClockDifference(p.ClockAhead) + " the control plane's"
			gaps = append(gaps, api.MissingRecord{Gateway: name, Kind: api.GapOther, Why: why})
		}
	}
	return gaps
}

// encode returns the question's message.
func (q *Question) encode() ([]byte, error) {
	if data, isEncoded := q.Body.([]byte); isEncoded {
		return data, nil
	}
	return json.Marshal(q.Body)
}

// gatherReplies sends a question, and returns the first reply of each of some sorted gateways. It waits for no other
// gateway, so a question that some cannot read causes no delay.
func (c *Service) gatherReplies(ctx context.Context, q *Question, data []byte, gateways []string) map[string][]byte {
	if c.Cfg.Bus == nil || len(gateways) == 0 {
		return nil
	}
	if q.Within > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, q.Within)
		defer cancel()
	}
	subject := q.Subject
	if q.To != "" {
		subject = order.Named(subject, q.To)
	}
	replies := map[string][]byte{}
	_, err := c.Cfg.Bus.Gather(ctx, subject, data, len(gateways), func(a bus.Answer) bool {
		gateway := q.To
		if gateway == "" {
			claimed, _ := claimedBy(a.Data) // A reply that cannot be parsed becomes a gap later.
			gateway = cmp.Or(claimed, a.From)
		}
		_, isAsked := slices.BinarySearch(gateways, gateway)
		_, isRepeated := replies[gateway]
		if !isAsked || isRepeated || !c.TrustsSender(a.From, gateway) {
			return false
		}
		replies[gateway] = a.Data
		return true
	})
	if err != nil {
		c.Log.Warn("cannot send a query to the gateways", "subject", subject, "error", err)
	}
	return replies
}
