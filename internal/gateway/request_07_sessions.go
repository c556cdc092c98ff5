package gateway

import (
	"hash/maphash"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"

	"github.com/cespare/xxhash/v2"

	"andon/correction"
	"andon/internal/domain/limit"
	"andon/internal/domain/spend"
	"andon/internal/gateway/autonomy"
	"andon/internal/gateway/catalog"
	"andon/internal/gateway/lineage"
	"andon/internal/wire"
	"andon/internal/wire/storedid"
	"andon/internal/wire/wires"
	"andon/order"
)

// sessions remembers the conversations that this gateway has admitted, for stop level L1:
// running conversations may continue, and no new ones begin. So a request cannot pass as a
// continuation just by containing earlier turns.
//
// A conversation is identified by its first message, and by the session ids that its client
// sends, since an agent that shortens its history changes the first message. An id counts only
// with the key, the org and the model with which it was used before. Nothing is stored while
// an L1 is in force that would refuse a new session.
//
// It is a fixed table of hashes without locks. A conversation is forgotten if another one gets
// its slot; it then counts as new, which is safe.
type sessions struct {
	seed     maphash.Seed
	nameSeed uint64 // of the hashes that identify sessions; see openCounters
	slots    [1 << 15]atomic.Uint64
	models   lastModels
	recent   autonomy.Recent
	sizes    spend.ConversationSizes
}

func newSessions() *sessions { return &sessions{seed: maphash.MakeSeed()} }

func (s *sessions) add(h uint64)        { s.slots[h%uint64(len(s.slots))].Store(h) }
func (s *sessions) known(h uint64) bool { return s.slots[h%uint64(len(s.slots))].Load() == h }

// sessionStage tracks which sessions a call belongs to, and what it counts in them.
type sessionStage struct {
	x *exchange

	claims        []string       // session IDs that the caller sent, at most mostSessions
	own           string         // the ID of the call's own session; "" if it has none, or only names what it continues
	recorded      string         // the session under which the call is recorded; see identifySession
	links         []wires.Link   // between its sessions, until they are noted
	awaitsID      bool           // the ID of its response has yet to be linked to its session
	fingerprint   uint64         // of the conversation; 0: not computed yet
	fingerprinted *catalog.Model // the model that fingerprint was computed for

	names  sessionNames // of the current attempt
	family familyFacts

	work  []work        // its parts in sessions that a correction limits
	slots []limit.Grant // under session_parallel and session_agents; see takeSlots
	input int64         // estimated input tokens
	tied  [3]string     // the IDs in its response that were assigned to its session
}

func (se *sessionStage) emptied() sessionStage {
	clear(se.claims)
	return sessionStage{claims: se.claims[:0]}
}

// addClaim adds a session id that the caller has sent.
func (se *sessionStage) addClaim(id string) {
	if id != "" && len(se.claims) < mostSessions && !slices.Contains(se.claims, id) {
		se.claims = append(se.claims, id)
	}
}

// fingerprinted is how many bytes of a first message or an id are hashed. Its length is hashed
// as well.
const fingerprinted = 4 << 10

// conversationHash returns the hash of a conversation: of its caller, the model that is decided on, and
// its first message. A conversation that a fallback has begun does not count as one of the
// model that it replaced.
func (se *sessionStage) conversationHash(c *call) uint64 {
	x := se.x
	if se.fingerprint != 0 && se.fingerprinted == c.model {
		return se.fingerprint
	}
	var h xxhash.Digest
	h.ResetWithSeed(x.g.sessions.nameSeed)
	h.WriteString(c.model.Name)
	writeCaller(&h, c)
	h.WriteString("\x00")
	h.WriteString(first(c.req.Users))
	h.WriteString("\x00")
	head := x.env.First[:min(len(x.env.First), fingerprinted)]
	h.Write(head)
	h.WriteString(strconv.Itoa(len(x.env.First)))
	se.fingerprint, se.fingerprinted = max(h.Sum64(), 1), c.model
	return se.fingerprint
}

// claimHash returns the hash of a session id that the caller has sent. on is where the id is
// valid: a model or a provider.
func (se *sessionStage) claimHash(c *call, on, id string) uint64 {
	var h xxhash.Digest
	h.ResetWithSeed(se.x.g.sessions.nameSeed)
	h.WriteString("id")
	h.WriteString(on)
	writeCaller(&h, c)
	h.WriteString("\x00")
	h.WriteString(id[:min(len(id), fingerprinted)])
	h.WriteString(strconv.Itoa(len(id)))
	return max(h.Sum64(), 1)
}

func writeCaller(h *xxhash.Digest, c *call) {
	h.WriteString("\x00")
	h.WriteString(c.req.Org)
	h.WriteString("\x00")
	h.WriteString(c.req.Key)
	if user := c.caller.TokenUser(); user != "" { // This is nameSender without its allocation.
		h.WriteString("\x00")
		h.WriteString(user)
	}
}

// nameSender returns what keeps a caller's sessions apart from those of others in its organization. That is the API
// key's ID, and for a token also its user, because all employees may share one client.
func (c *call) nameSender() string {
	if user := c.caller.TokenUser(); user != "" {
		return c.req.Key + "\x00" + user
	}
	return c.req.Key
}

// verified reports whether the caller is known. Otherwise a session id could belong to any
// caller.
func (c *call) verified() bool { return c.req.Key != "" || c.req.Org != "" }

// goesOn reports whether the call continues a session. An id of a previous response is
// sufficient if the provider stores conversations and refuses unknown ids (OpenAI's responses,
// Gemini's interactions). Otherwise this gateway must have admitted the conversation or the
// caller's session id before.
func (se *sessionStage) goesOn(c *call) bool {
	x := se.x
	if x.probe != nil {
		return x.probe.Caller.Continues
	}
	if x.hook != nil {
		return x.hook.continuesSession(c)
	}
	return x.env.Continues && wires.KeepsAnswers(x.rt) || x.env.Prior && x.g.sessions.known(se.conversationHash(c)) || se.resumes(c)
}

// resumes reports whether the caller has used one of the call's session ids on this model
// before. It is false for calls that start background jobs: those always count as new.
func (se *sessionStage) resumes(c *call) bool {
	x := se.x
	if len(se.claims) == 0 || !c.verified() || x.rt.Op != wire.OpGenerate && x.rt.Op != wire.OpCountTokens {
		return false
	}
	for _, id := range se.claims {
		if x.g.sessions.known(se.claimHash(c, c.model.Name, id)) {
			return true
		}
	}
	return false
}

// remember stores the session of a call that may generate.
func (se *sessionStage) remember(c *call) {
	x := se.x
	if x.verdict.NoneNew {
		return // it continues a known session
	}
	x.g.sessions.add(se.conversationHash(c))
	if c.verified() {
		for _, id := range se.claims {
			x.g.sessions.add(se.claimHash(c, c.model.Name, id))
		}
	}
}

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
		id = x.ids.FindSent(id) // Operators know a conversation by the IDs that its application has.
		if lineage.Valid(id) {
			q.Sessions = append(q.Sessions, strings.Clone(id))
		}
	}
	if l.Named {
		se.own = first(q.Sessions)
	}
	sent := len(q.Sessions)
	q.Sessions, se.links = x.g.lineage.Ancestors(q.Org, q.Sessions), l.Links
	se.family.teamName = l.TeamName
	se.family.hasParent = len(q.Sessions) > sent || slices.ContainsFunc(l.Links, func(k wires.Link) bool { return k.Parent != "" })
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
		id := x.ids.Seal(o.ID, storedid.Response)
		x.g.lineage.Note(order.SessionLink{Org: c.req.Org, ID: id, Parent: c.req.Sessions[0], Response: true, Key: c.req.Key, Model: c.model.Name}, c.began)
	}
}
