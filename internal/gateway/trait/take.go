package trait

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"math/bits"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"andon/correction"
	"andon/internal/lib/mark"
	"andon/internal/wire/turns"
	"andon/order"
)

const (
	maxValue    = 160     // bytes of a trait; a longer one ends in a hash of the whole
	lastCalled  = 5       // tools
	maxRemember = 1 << 14 // networks and profiles whose texts are cached
)

// reader is the working memory in which calls become traits.
type reader struct {
	talk     turns.Conversation
	texts    [][]byte
	prompt   Prompt // of a call whose body came with its end
	value    []byte
	tools    []string
	networks map[netip.Prefix]string
	profiles map[profile]string
	users    map[string]uint64 // pseudonyms by name, only while the queue is drained
}

// profile is the model and the settings of a request.
type profile struct {
	model       string
	features    correction.Features
	output      int64
	temperature float64
}

func (p profile) String() string {
	parts := append([]string{p.model}, p.features.Names()...)
	if p.output > 0 {
		parts = append(parts, "output limit "+strconv.FormatInt(p.output, 10))
	}
	if p.temperature >= 0 {
		parts = append(parts, "temperature "+strconv.FormatFloat(p.temperature, 'g', 3, 64))
	}
	return strings.Join(parts, ", ")
}

// cached returns the value of a key, and makes it if the cache lacks it.
func cached[K comparable, V any](cache *map[K]V, key K, text func(K) V) V {
	v, ok := (*cache)[key]
	if !ok {
		if *cache == nil || len(*cache) >= maxRemember {
			*cache = map[K]V{}
		}
		v = text(key)
		(*cache)[key] = v
	}
	return v
}

// network names a network by its pseudonym, in a form that cannot be taken for an address.
func (s *Store) network(p netip.Prefix) string {
	b := s.cfg.Pseudonyms.Prefix(p).Addr().AsSlice()
	if len(b) == 4 {
		return fmt.Sprintf("%d.%d.~%02x/24", b[0], b[1], b[2])
	}
	return fmt.Sprintf("%x:%x:~%x/48", b[:2], b[2:4], b[4:6])
}

func (s *Store) number(name string) uint64 { return s.cfg.Pseudonyms.Number(correction.FoldUser(name)) }

// storeTraits stores the traits of a request, and returns the ID of its sender. The caller holds s.work.
func (s *Store) storeTraits(w *waiting) uint64 {
	r, q, at := &s.reader, w.Request, w.End.UnixMilli()
	org, key, name, user := short(q.Org), short(q.Key), "", uint64(0)
	if len(q.Users) > 0 && q.Users[0] != "" {
		name, user = q.Users[0], cached(&r.users, q.Users[0], s.number)
	}
	id := idOf(org, key, user)
	var called []string
	if p := w.Prompt; p != nil {
		if called = p.called; p.key == "" {
			s.skipped(w.End)
		} else if len(p.marks) > 0 {
			s.prompts.add(p.key, prompt{caller: id, user: user, at: at, request: tagRequest(w.ID), flagged: w.flagged()}, p.marks)
		}
	}

	h := s.shardOf(id)
	h.mu.Lock()
	defer h.mu.Unlock()
	c, grown := h.callers[id], 0
	if c == nil {
		c = &caller{id: id, user: user, org: strings.Clone(org), key: strings.Clone(key), first: at}
		h.callers[id], grown = c, c.weight()
	}
	if c.name == "" && len(name) <= maxName {
		c.name, grown = strings.Clone(name), grown+len(name)
	}
	c.first, c.last, c.requests = min(c.first, w.End.Add(-w.Took).UnixMilli()), max(c.last, at), c.requests+1
	if w.NotServed {
		c.notServed++
		if name != c.name && name != c.refusedAs && len(name) <= maxName { // a list may have only this spelling
			c.refusedAs, grown = strings.Clone(name), grown+len(name)-len(c.refusedAs)
		}
	}
	c.flagged = c.flagged || w.flagged() || len(w.StoppedBy) > 0
	c.model, c.tier, c.surface, c.country, c.addr, c.stoppedBy = w.Model, short(q.Tier), short(q.Surface), q.Country, q.IP, w.StoppedBy

	see := func(kind uint8, prefix string, names ...string) { grown += c.see(kind, r.join(prefix, names), at) }
	for _, id := range w.Filters {
		see(kindFilter, "", id)
	}
	if w.Category != "" {
		see(kindFilter, "refused by the provider: ", w.Category)
	}
	if len(q.Tools) > 0 {
		r.tools = append(r.tools[:0], q.Tools...)
		slices.Sort(r.tools)
		see(kindTools, "offers ", slices.Compact(r.tools)...)
	}
	if len(called) > 0 {
		see(kindTools, "called ", called...)
	}
	if q.IP.IsValid() {
		see(kindNetwork, "", cached(&r.networks, networkOf(q.IP), s.network))
	}
	if org != "" {
		see(kindAccount, order.OrgTrait, org)
	}
	for _, a := range q.Attributes[:min(len(q.Attributes), perKind-1)] {
		if !strings.HasSuffix(a, "=") {
			see(kindAccount, "", a)
		}
	}
	for _, use := range q.UseCases[:min(len(q.UseCases), perKind/2)] {
		see(kindUse, "declares ", use)
	}
	see(kindUse, "", cached(&r.profiles, profile{w.Model, q.Features, q.OutputTokens, q.Temperature}, profile.String))
	h.changed(c, grown)
	return id
}

// join returns the value of a trait: valid UTF-8 of at most maxValue bytes, until the next call.
func (r *reader) join(prefix string, names []string) []byte {
	b := append(r.value[:0], prefix...)
	for i, name := range names {
		if i > 0 {
			b = append(b, ", "...)
		}
		b = append(b, short(name)...)
	}
	r.value = b
	if len(b) <= maxValue && utf8.Valid(b) {
		return b
	}
	sum := hash(0, b)
	return fmt.Appendf(bytes.ToValidUTF8(b[:min(len(b), maxValue-16)], nil), "… (%08x)", uint32(sum>>32))
}

// read replaces a prompt's body by its marks and the tools that were called last. The caller holds s.work.
func (s *Store) read(p *Prompt) {
	if p.body == nil {
		return
	}
	r := &s.reader
	r.talk.Read(*p.body)
	p.key, p.called = "", append(p.called[:0], r.talk.Called[max(len(r.talk.Called)-lastCalled, 0):]...)
	if key := s.terms.Load().current(); key != nil { // else the control plane has not been reached yet
		r.texts = mark.AppendEnds(r.texts[:0], r.talk.Texts)
		p.key, p.marks = key.ID(), key.Append(p.marks[:0], r.texts...)
	}
	bodies[bits.Len(uint(len(*p.body)))].Put(p.body)
	p.body = nil
}

// short returns a name as the record stores it.
func short(name string) string {
	return strings.ToValidUTF8(name[:min(len(name), maxName)], "\ufffd")
}

// idOf identifies a caller on all gateways. It is never 0.
func idOf(org, key string, user uint64) uint64 {
	h := hash(hash(user, org), key)
	return max(h^h>>32, 1)
}

// hash continues an FNV-1a hash, and ends the text with a byte that UTF-8 does not have.
func hash[T string | []byte](h uint64, text T) uint64 {
	const basis, prime = 14695981039346656037, 1099511628211
	h ^= basis
	for i := range len(text) {
		h = (h ^ uint64(text[i])) * prime
	}
	return (h ^ 0xff) * prime
}

// pseudonym returns a user's pseudonym as text; "" for 0.
func pseudonym(user uint64) string {
	if user == 0 {
		return ""
	}
	var raw [8]byte
	binary.BigEndian.PutUint64(raw[:], user)
	return "~" + hex.EncodeToString(raw[:])
}

// userOf returns the pseudonym of a user who is given by pseudonym or by name; 0 for "".
func (s *Store) userOf(user string) uint64 {
	if user == "" {
		return 0
	}
	folded := correction.FoldUser(user)
	if digits := strings.TrimPrefix(folded, "~"); len(digits) == 16 && digits != folded {
		if n, err := strconv.ParseUint(digits, 16, 64); err == nil {
			return n
		}
	}
	return s.cfg.Pseudonyms.Number(folded)
}
