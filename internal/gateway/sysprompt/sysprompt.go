// Package sysprompt remembers the system prompts that callers have used lately, for evidence.
// They are in memory only, which is bounded, and no call waits for another. The package also
// detects when prompts or tool definitions change.
package sysprompt

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"hash/maphash"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
	"unicode/utf8"

	"andon/internal/lib/detect"
	"andon/internal/lib/sensitive"
	"andon/internal/wire"
	"andon/order"
)

// Values of the setting system_prompts. Texts are the default, since evidence cannot be
// collected afterwards. They stay in memory, within limits, unless an operator has a snapshot
// taken. Use digests where callers' texts must not be stored.
const (
	Off     = "off"
	Digests = "digests"
	Texts   = "texts"
)

const (
	maxPrompts    = order.MaxSnapshotPrompts
	maxPromptText = order.MaxSnapshotPrompt
	MaxBytes      = 64 << 20       // texts of all models together
	newPerSecond  = 16             // new prompts that a model stores in one second
	promptOld     = 24 * time.Hour // prompts not seen for this long are deleted first
)

// Store holds the system prompts that the calls of one model have used recently: at most
// maxPrompts different ones. A call with a known prompt costs a hash, a lookup in an immutable
// map and two atomic writes. A new prompt is stored, unless another one is being stored at
// that moment or too many were new in the same second; then it is only counted. No call waits.
type Store struct {
	texts bool
	room  *atomic.Int64 // bytes that all models together can still store
	seed  maphash.Seed
	known atomic.Pointer[map[uint64]*prompt] // never changed, only replaced

	seen    atomic.Int64
	unknown atomic.Int64
	full    atomic.Int64 // the Unix second in which no more are stored

	mu      sync.Mutex // locked to store a prompt; no call waits for it
	second  int64      // the second that fresh counts in
	fresh   int        // prompts stored in that second
	evicted atomic.Int64
}

// prompt is one system prompt. Only its counts change.
type prompt struct {
	sum    string // hex SHA-256 of the text; of its first maxPromptText bytes if it is longer
	text   []byte // nil: not stored
	why    string // why text is nil
	bytes  int    // length of the whole text
	api    string
	first  time.Time
	charge int64    // bytes taken from room
	org    string   // of users
	users  []string // the end users of the request in which it was first seen

	count atomic.Int64
	last  atomic.Int64 // Unix seconds
}

// New returns the store of one model; nil, which stores nothing, if keep is Off. room is how many bytes
// of texts all stores together may still take.
func New(keep string, room *atomic.Int64) *Store {
	if keep == Off {
		return nil
	}
	p := &Store{texts: keep == Texts, room: room, seed: maphash.MakeSeed()}
	p.known.Store(&map[uint64]*prompt{})
	return p
}

// Note counts the system prompts of a call, which are the given regions of its body. It runs
// on the path of the request. users are the names of the request's end user.
func (p *Store) Note(api string, body []byte, at []wire.Region, org string, users ...string) {
	if p == nil || len(at) == 0 {
		return
	}
	now := time.Now()
	for _, r := range at {
		if r.Start < 0 || r.Start >= r.End || r.End > len(body) {
			continue
		}
		p.one(api, body[r.Start:r.End], org, users, now)
	}
}

func (p *Store) one(api string, text []byte, org string, users []string, now time.Time) {
	p.seen.Add(1)
	head := text
	if len(text) > maxPromptText {
		head = text[:maxPromptText]
		for len(head) > 0 && !utf8.RuneStart(text[len(head)]) { // do not split a character
			head = head[:len(head)-1]
		}
	}
	key := maphash.Bytes(p.seed, head) ^ uint64(len(text))*0x9E3779B97F4A7C15
	sec := now.Unix()
	x := (*p.known.Load())[key]
	if x == nil {
		if p.full.Load() == sec || !p.mu.TryLock() {
			p.unknown.Add(1)
			return
		}
		x = p.addLocked(key, api, head, len(text), org, users, now)
		p.mu.Unlock()
		if x == nil {
			p.unknown.Add(1)
			return
		}
	}
	x.count.Add(1)
	if x.last.Load() != sec {
		x.last.Store(sec)
	}
}

// addLocked stores a new prompt. It returns nil if there were too many new ones in this
// second.
func (p *Store) addLocked(key uint64, api string, head []byte, size int, org string, users []string, now time.Time) *prompt {
	known := *p.known.Load()
	if x := known[key]; x != nil { // another call was first
		return x
	}
	sec := now.Unix()
	if p.second != sec {
		p.second, p.fresh = sec, 0
	}
	if p.fresh++; p.fresh > newPerSecond {
		p.full.Store(sec)
		return nil
	}
	next := maps.Clone(known)
	if len(next) >= maxPrompts {
		old := p.oldest(next, sec)
		p.room.Add(next[old].charge)
		delete(next, old)
		p.evicted.Add(1)
	}
	sum := sha256.Sum256(head)
	x := &prompt{sum: hex.EncodeToString(sum[:]), bytes: size, api: api, org: strings.Clone(org), first: now.UTC()}
	for _, user := range users {
		x.users = append(x.users, strings.Clone(user)) // The name may point into the request's buffer.
	}
	switch n := int64(len(head)); {
	case !utf8.Valid(head):
		x.why = "the system prompt is not valid UTF-8"
	case !p.texts:
		x.why = "this gateway stores only digests of system prompts (gateway.system_prompts)"
	case p.room.Add(-n) < 0:
		p.room.Add(n)
		x.why = "the gateway had no memory left to store the system prompt"
	default:
		x.text, x.charge = bytes.Clone(head), n
	}
	next[key] = x
	p.known.Store(&next)
	return x
}

// oldest returns the prompt to delete: one that was not seen for a day, else one that was seen
// once, else any; of several, the one that was not seen for the longest time. So a flood of
// prompts that occur once only displaces itself.
func (p *Store) oldest(known map[uint64]*prompt, now int64) uint64 {
	var out uint64
	rank, last := 3, int64(0)
	for key, x := range known {
		r, l := 2, x.last.Load()
		switch {
		case now-l > int64(promptOld/time.Second):
			r = 0
		case x.count.Load() <= 1:
			r = 1
		}
		if r < rank || r == rank && l < last {
			out, rank, last = key, r, l
		}
	}
	return out
}

// Erase deletes the prompts that an erased end user was the first to send, so that no later snapshot has them. A prompt
// that others use too is stored again with their next request.
func (p *Store) Erase(isErased func(org, user string) bool) {
	if p == nil {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	next := maps.Clone(*p.known.Load())
	for key, x := range next {
		if slices.ContainsFunc(x.users, func(user string) bool { return isErased(x.org, user) }) {
			p.room.Add(x.charge)
			delete(next, key)
		}
	}
	p.known.Store(&next)
}

var escapedSpace = regexp.MustCompile(`\\[nrt]`)

// Report returns the prompts, the most used first. It reduces room by their size, and leaves
// texts out that exceed it. Unless pseudonymize is nil, it names their users.
func (p *Store) Report(model string, room *int, pseudonymize func(users []string) []string) order.SnapshotPrompts {
	out := order.SnapshotPrompts{Model: model, Seen: p.seen.Load(), Unknown: p.unknown.Load(), Evicted: p.evicted.Load(), Prompts: []order.SnapshotPrompt{}}
	known := slices.Collect(maps.Values(*p.known.Load()))
	slices.SortFunc(known, func(a, b *prompt) int {
		return cmp.Or(cmp.Compare(b.count.Load(), a.count.Load()), cmp.Compare(a.sum, b.sum))
	})
	for _, x := range known {
		v := order.SnapshotPrompt{SHA256: x.sum, Bytes: x.bytes, Cut: x.bytes > maxPromptText, API: x.api, Count: x.count.Load(),
			First: x.first, Last: time.Unix(x.last.Load(), 0).UTC(), Text: string(x.text), Why: x.why}
		if pseudonymize != nil {
			v.Users = new(pseudonymize(x.users))
			v.Org = x.org
		}
		for _, name := range sensitive.Names {
			if detect.Builtin(name).FindCategories(escapedSpace.ReplaceAll(x.text, []byte("\n"))) != nil {
				v.Text, v.Why = "", "the detector "+name+" found a value in the system prompt that must not be stored"
			}
		}
		// As a JSON string within JSON, a text can need twice its size or more.
		if cost := 2*len(v.Text) + 512; cost > *room {
			v.Text, v.Why = "", "the text did not fit into the gateway's evidence snapshot"
		} else {
			*room -= cost
		}
		out.Prompts = append(out.Prompts, v)
	}
	return out
}

// ListTexts returns the prompts that are stored in full, as JSON values. The caller must not change them.
func (p *Store) ListTexts() (texts [][]byte, isComplete bool) {
	if p == nil {
		return nil, false
	}
	known := *p.known.Load()
	for _, x := range known {
		if len(x.text) == x.bytes {
			texts = append(texts, x.text)
		}
	}
	return texts, len(texts) == len(known) && p.unknown.Load() == 0
}
