package observe

import (
	"hash/maphash"
	"math/bits"
	"strconv"

	"andon/order"
	"andon/signaltype"
)

const (
	runawayToolCalls = 500     // A session causes its first signal at this many tool calls.
	maxSessions      = 1 << 16 // maxSessions limits the IDs in each of the two generations.
)

// sessions counts the tool calls of agent sessions and their subagents, for the signal session.runaway. A session is
// remembered at least until maxSessions other IDs have been used since its last request.
type sessions struct {
	current, previous map[uint64]*callCount // The key is a hash of the caller and the session's ID.
}

// callCount has a session's tool calls. Hooks can see the same calls as the proxy, so only the larger number counts.
type callCount struct{ inResponses, atHooks int64 }

func (c *callCount) total() int64 { return max(c.inResponses, c.atHooks) }

func (c *callCount) add(call *Call) {
	count := &c.inResponses
	if call.AtHook {
		count = &c.atHooks
	}
	*count = signaltype.Sum(*count, max(call.ToolCalls, 0))
}

var seed = maphash.MakeSeed()

// countRequest counts the tool calls of a request. It returns a signal when the session reaches runawayToolCalls, and
// again each time the count doubles.
func (t *sessions) countRequest(c *Call) (s order.GatewaySignal, ok bool) {
	session := &c.Session
	hashID := func(id string) uint64 { return maphash.Comparable(seed, [...]string{c.Org, c.Key, id}) }
	var id uint64
	switch {
	case session.ID != "" && c.Org != "": // As for a stop, a subagent can have another API key of the organization.
		id = maphash.Comparable(seed, [...]string{c.Org, session.ID})
	case session.ID != "":
		id = hashID("id:" + session.ID)
	case session.Continues != "":
		id = hashID(session.Continues)
	case session.Conversation != 0:
		id = session.Conversation
	default:
		return s, false
	}
	count := t.current[id]
	if count == nil {
		count = t.previous[id]
	}
	if session.ID == "" && session.Begins && count != nil { // The same first message starts a new session.
		count = nil
		delete(t.current, id)
		delete(t.previous, id)
	}
	if count == nil && c.ToolCalls <= 0 {
		return s, false
	}
	if count == nil {
		count = new(callCount)
	}
	t.storeCount(id, count)
	if session.ID == "" && session.Answer != "" {
		t.storeCount(hashID(session.Answer), count)
	}
	doublings := func() int { return bits.Len64(uint64(count.total() / runawayToolCalls)) }
	was := doublings()
	count.add(c)
	if doublings() == was {
		return s, false
	}
	return order.GatewaySignal{
		Type:    signaltype.SessionRunaway,
		Source:  sourceTraffic,
		Count:   1,
		Model:   c.Model,
		Org:     c.Org,
		Key:     c.Key,
		Session: session.Top,
		Request: c.Request,
		Data:    map[string]string{"tool_calls": strconv.FormatInt(count.total(), 10)},
	}, true
}

func (t *sessions) storeCount(id uint64, count *callCount) {
	if t.current == nil || len(t.current) >= maxSessions {
		t.previous = t.current
		t.current = map[uint64]*callCount{}
	}
	t.current[id] = count
}
