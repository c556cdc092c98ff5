package gateway

import (
	"hash/maphash"
	"slices"
	"strconv"
	"sync/atomic"

	"andon/internal/wire"
	"andon/internal/wire/wires"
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
	seed  maphash.Seed
	slots [1 << 15]atomic.Uint64
}

func newSessions() *sessions { return &sessions{seed: maphash.MakeSeed()} }

func (s *sessions) add(h uint64)        { s.slots[h%uint64(len(s.slots))].Store(h) }
func (s *sessions) known(h uint64) bool { return s.slots[h%uint64(len(s.slots))].Load() == h }

// belongs adds a session id that the caller has sent.
func (x sessionStage) belongs(id string) {
	if id != "" && len(x.claims) < mostSessions && !slices.Contains(x.claims, id) {
		x.claims = append(x.claims, id)
	}
}

// fingerprinted is how many bytes of a first message or an id are hashed. Its length is hashed
// as well.
const fingerprinted = 4 << 10

// session returns the hash of a conversation: of its caller, the model that is decided on, and
// its first message. A conversation that a fallback has begun does not count as one of the
// model that it replaced.
func (x sessionStage) session(c *call) uint64 {
	if x.fingerprint != 0 && x.fingerprinted == c.model {
		return x.fingerprint
	}
	var h maphash.Hash
	h.SetSeed(x.g.sessions.seed)
	h.WriteString(c.model.Name)
	writeCaller(&h, c)
	h.WriteByte(0)
	h.WriteString(first(c.req.Users))
	h.WriteByte(0)
	head := x.env.First[:min(len(x.env.First), fingerprinted)]
	h.Write(head)
	h.WriteString(strconv.Itoa(len(x.env.First)))
	x.fingerprint, x.fingerprinted = max(h.Sum64(), 1), c.model
	return x.fingerprint
}

// claimed returns the hash of a session id that the caller has sent. on is where the id is
// valid: a model or a provider.
func (x sessionStage) claimed(c *call, on, id string) uint64 {
	var h maphash.Hash
	h.SetSeed(x.g.sessions.seed)
	h.WriteString("id")
	h.WriteString(on)
	writeCaller(&h, c)
	h.WriteByte(0)
	h.WriteString(id[:min(len(id), fingerprinted)])
	h.WriteString(strconv.Itoa(len(id)))
	return max(h.Sum64(), 1)
}

func writeCaller(h *maphash.Hash, c *call) {
	h.WriteByte(0)
	h.WriteString(c.req.Org)
	h.WriteByte(0)
	h.WriteString(c.req.Key)
}

// verified reports whether the caller is known. Otherwise a session id could belong to any
// caller.
func (c *call) verified() bool { return c.req.Key != "" || c.req.Org != "" }

// goesOn reports whether the call continues a session. An id of a previous response is
// sufficient if the provider stores conversations and refuses unknown ids (OpenAI's responses,
// Gemini's interactions). Otherwise this gateway must have admitted the conversation or the
// caller's session id before.
func (x sessionStage) goesOn(c *call) bool {
	if x.probe != nil {
		return x.probe.Caller.Continues
	}
	return x.env.Continues && wires.KeepsAnswers(x.rt) || x.env.Prior && x.g.sessions.known(x.session(c)) || x.resumes(c)
}

// resumes reports whether the caller has used one of the call's session ids on this model
// before. It is false for calls that start background jobs: those always count as new.
func (x sessionStage) resumes(c *call) bool {
	if len(x.claims) == 0 || !c.verified() || x.rt.Op != wire.OpGenerate && x.rt.Op != wire.OpCountTokens {
		return false
	}
	for _, id := range x.claims {
		if x.g.sessions.known(x.claimed(c, c.model.Name, id)) {
			return true
		}
	}
	return false
}

// admitted stores the session of a call that may generate.
func (x sessionStage) admitted(c *call) {
	if x.verdict.NoneNew {
		return // it continues a known session
	}
	x.g.sessions.add(x.session(c))
	if c.verified() {
		for _, id := range x.claims {
			x.g.sessions.add(x.claimed(c, c.model.Name, id))
		}
	}
}
