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
	maxValueBytes  = 160     // A longer value is truncated, and ends in a hash of the whole value.
	maxCalledTools = 5       // A trait has the names of this many of the last tool calls.
	maxCached      = 1 << 14 // maxCached limits each cache in scratchSpace.
)

// scratchSpace holds the buffers and caches that are used to turn requests into traits.
type scratchSpace struct {
	conversation turns.Conversation
	texts        [][]byte
	prompt       Prompt // prompt is for a request whose body was passed to Add.
	value        []byte
	tools        []string
	networks     map[netip.Prefix]string
	profiles     map[profile]string
	users        map[string]uint64 // users caches pseudonyms by name, but only while the queue is being drained.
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

// getOrCompute returns the cached value for a key, and computes it if the cache lacks it. A full cache is emptied.
func getOrCompute[K comparable, V any](cache *map[K]V, key K, compute func(K) V) V {
	v, ok := (*cache)[key]
	if !ok {
		if *cache == nil || len(*cache) >= maxCached {
			*cache = map[K]V{}
		}
		v = compute(key)
		(*cache)[key] = v
	}
	return v
}

// formatNetwork returns the pseudonym of a network, in a form that cannot be mistaken for an IP address.
func (s *Store) formatNetwork(p netip.Prefix) string {
	b := s.cfg.Pseudonyms.Prefix(p).Addr().AsSlice()
	if len(b) == 4 {
		return fmt.Sprintf("%d.%d.~%02x/24", b[0], b[1], b[2])
	}
	return fmt.Sprintf("%x:%x:~%x/48", b[:2], b[2:4], b[4:6])
}

func (s *Store) pseudonymizeUser(name string) uint64 {
	return s.cfg.Pseudonyms.Number(correction.FoldUser(name))
}

// storeTraits stores the traits of a request, and returns the ID of its caller. s.drainMu must be held.
func (s *Store) storeTraits(call *queuedCall) uint64 {
	r := &s.scratch
	q := call.Request
	at := call.End.UnixMilli()
	org := truncateName(q.Org)
	key := truncateName(q.Key)
	name := ""
	user := uint64(0)
	if len(q.Users) > 0 && q.Users[0] != "" {
		name = q.Users[0]
		user = getOrCompute(&r.users, q.Users[0], s.pseudonymizeUser)
	}
	id := hashCaller(org, key, user)
	var called []string
	if p := call.Prompt; p != nil {
		called = p.called
		if p.key == "" {
			s.countSkipped(call.End)
		} else if len(p.marks) > 0 {
			s.prompts.addPrompt(p.key, prompt{
				caller:  id,
				user:    user,
				at:      at,
				request: tagRequest(call.ID),
				flagged: call.isFlagged(),
			}, p.marks)
		}
	}

	sh := s.findShard(id)
	sh.mu.Lock()
	defer sh.mu.Unlock()
	c := sh.callers[id]
	grown := 0
	if c == nil {
		c = &caller{id: id, user: user, org: strings.Clone(org), key: strings.Clone(key), first: at}
		sh.callers[id] = c
		grown = c.countBytes()
	}
	if c.name == "" && len(name) <= maxNameBytes {
		c.name = strings.Clone(name)
		grown += len(name)
	}
	c.first = min(c.first, call.End.Add(-call.Took).UnixMilli())
	c.last = max(c.last, at)
	c.requests++
	if call.NotServed {
		c.notServed++
		// A list may contain only this spelling of the name.
		if name != c.name && name != c.refusedAs && len(name) <= maxNameBytes {
			grown += len(name) - len(c.refusedAs)
			c.refusedAs = strings.Clone(name)
		}
	}
	c.flagged = c.flagged || call.isFlagged() || len(call.StoppedBy) > 0
	c.model = call.Model
	c.tier = truncateName(q.Tier)
	c.surface = truncateName(q.Surface)
	c.country = q.Country
	c.addr = q.IP
	c.stoppedBy = call.StoppedBy

	record := func(kind uint8, prefix string, names ...string) {
		grown += c.recordTrait(kind, r.formatValue(prefix, names), at)
	}
	for _, id := range call.Filters {
		record(kindFilter, "", id)
	}
	if call.Category != "" {
		record(kindFilter, "refused by the provider: ", call.Category)
	}
	if len(q.Tools) > 0 {
		r.tools = append(r.tools[:0], q.Tools...)
		slices.Sort(r.tools)
		record(kindTools, "offers ", slices.Compact(r.tools)...)
	}
	if len(called) > 0 {
		record(kindTools, "called ", called...)
	}
	if q.IP.IsValid() {
		record(kindNetwork, "", getOrCompute(&r.networks, maskToNetwork(q.IP), s.formatNetwork))
	}
	if org != "" {
		record(kindAccount, order.OrgTrait, org)
	}
	for _, a := range q.Attributes[:min(len(q.Attributes), maxTraitsPerKind-1)] {
		if !strings.HasSuffix(a, "=") {
			record(kindAccount, "", a)
		}
	}
	for _, use := range q.UseCases[:min(len(q.UseCases), maxTraitsPerKind/2)] {
		record(kindUse, "declares ", use)
	}
	settings := profile{call.Model, q.Features, q.OutputTokens, q.Temperature}
	record(kindUse, "", getOrCompute(&r.profiles, settings, profile.String))
	sh.markChanged(c, grown)
	return id
}

// formatValue returns the value of a trait as valid UTF-8 of at most maxValueBytes. The result is valid until the
// next call.
func (r *scratchSpace) formatValue(prefix string, names []string) []byte {
	b := append(r.value[:0], prefix...)
	for i, name := range names {
		if i > 0 {
			b = append(b, ", "...)
		}
		b = append(b, truncateName(name)...)
	}
	r.value = b
	if len(b) <= maxValueBytes && utf8.Valid(b) {
		return b
	}
	sum := extendHash(0, b)
	return fmt.Appendf(bytes.ToValidUTF8(b[:min(len(b), maxValueBytes-16)], nil), "… (%08x)", uint32(sum>>32))
}

// fingerprintBody replaces a prompt's body with its marks and the tools that were called last. s.drainMu must be
// held.
func (s *Store) fingerprintBody(p *Prompt) {
	if p.body == nil {
		return
	}
	r := &s.scratch
	r.conversation.ReadOutlined(p.body.JSON, p.body.Outline, maxCalledTools)
	p.key = ""
	p.called = p.called[:0]
	for _, name := range r.conversation.Called {
		// The name points into the body, whose buffer another request will soon reuse.
		p.called = append(p.called, strings.Clone(name[:min(len(name), maxNameBytes)]))
	}
	if key := s.terms.Load().currentKey(); key != nil { // There is no key until the gateway has reached the control plane.
		r.texts = mark.AppendEnds(r.texts[:0], r.conversation.Texts)
		p.key = key.ID()
		p.marks = key.Append(p.marks[:0], r.texts...)
	}
	bodyBuffers[bits.Len(uint(len(p.body.JSON)))].Put(p.body)
	p.body = nil
}

// truncateName returns a name as the request history stores it.
func truncateName(name string) string {
	return strings.ToValidUTF8(name[:min(len(name), maxNameBytes)], "\ufffd")
}

// hashCaller returns a caller's ID, which is the same on all gateways. It is never 0.
func hashCaller(org, key string, user uint64) uint64 {
	h := extendHash(extendHash(user, org), key)
	return max(h^h>>32, 1)
}

// extendHash adds a text to an FNV-1a hash. It ends the text with a byte that cannot occur in UTF-8.
func extendHash[T string | []byte](h uint64, text T) uint64 {
	const basis, prime = 14695981039346656037, 1099511628211
	h ^= basis
	for i := range len(text) {
		h = (h ^ uint64(text[i])) * prime
	}
	return (h ^ 0xff) * prime
}

// formatPseudonym returns a user's pseudonym as text, or "" for 0.
func formatPseudonym(user uint64) string {
	if user == 0 {
		return ""
	}
	var raw [8]byte
	binary.BigEndian.PutUint64(raw[:], user)
	return "~" + hex.EncodeToString(raw[:])
}

// resolveUser returns the pseudonym of a user who is given by pseudonym or by name. It returns 0 for "".
func (s *Store) resolveUser(user string) uint64 {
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
