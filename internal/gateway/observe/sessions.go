package observe

import (
	"hash/maphash"
	"math/bits"
	"strconv"

	"andon/order"
	"andon/signaltype"
)

const (
	runaway     = 500     // tool calls of a session at its first signal
	maxSessions = 1 << 16 // ids in each of the two generations
)

// sessions counts the tool calls of agents, for session.runaway. A session is forgotten once
// maxSessions other ids were used since its last call, at the earliest.
type sessions struct {
	now, before map[uint64]*int64 // by the hash of a caller and an id
}

var seed = maphash.MakeSeed()

// add counts a call. It returns a signal if its session has reached runaway tool calls, or a doubling of that.
func (t *sessions) add(c *Call) (s order.GatewaySignal, ok bool) {
	x := &c.Session
	name := func(id string) uint64 { return maphash.Comparable(seed, [...]string{c.Org, c.Key, id}) }
	var id uint64
	switch {
	case x.ID != "":
		id = name("id:" + x.ID)
	case x.Continues != "":
		id = name(x.Continues)
	case x.Conversation != 0:
		id = x.Conversation
	default:
		return s, false
	}
	count := t.now[id]
	if count == nil {
		count = t.before[id]
	}
	if x.ID == "" && x.Begins && count != nil { // the same first message again
		count = nil
		delete(t.now, id)
		delete(t.before, id)
	}
	if count == nil && c.ToolCalls <= 0 {
		return s, false
	}
	if count == nil {
		count = new(int64)
	}
	t.put(id, count)
	if x.ID == "" && x.Answer != "" {
		t.put(name(x.Answer), count)
	}
	doublings := func() int { return bits.Len64(uint64(*count / runaway)) }
	was := doublings()
	if *count = signaltype.Sum(*count, max(c.ToolCalls, 0)); doublings() == was {
		return s, false
	}
	return order.GatewaySignal{Type: signaltype.SessionRunaway, Source: sourceTraffic, Count: 1, Model: c.Model, Org: c.Org, Key: c.Key, Session: x.ID, Request: c.Request,
		Data: map[string]string{"tool_calls": strconv.FormatInt(*count, 10)}}, true
}

func (t *sessions) put(id uint64, count *int64) {
	if t.now == nil || len(t.now) >= maxSessions {
		t.before, t.now = t.now, map[uint64]*int64{}
	}
	t.now[id] = count
}
