package record

import (
	"encoding/binary"
	"errors"
	"strings"

	"andon/correction"
	"andon/internal/domain/spend"
)

// profile is what many calls have in common. It is immutable, except for refs.
type profile struct {
	key           string // canonical form, as on disk
	req           correction.Request
	others        []string
	served        string
	servedVersion string
	derivatives   []string // of others: one for each pair, or none at all
	derivative    string   // of served
	counts        bool     // the calls only count tokens
	basis         spend.Basis
	channel       Channel
	form          Form
	name          string   // the configured model that was called
	code          string   // of the error that the gateway answered
	corrections   []string // that refused, ended or changed the calls
	shadows       []string // that would have, in shadow mode
	hook          string   // as in Call
	cut           bool     // some tools or use cases are missing, since there were too many
	refs          int      // number of segments that refer to it; owned by the table
}

// table holds each profile that a segment refers to once.
type table struct {
	byKey   map[string]*profile
	bytes   int // of their keys
	scratch []byte
}

const (
	maxProfiles = 32 << 20 // bytes of all keys
	maxNames    = 64       // in one list
	maxName     = 512      // bytes of one name; longer ones are truncated
	maxListed   = 4 << 10  // bytes of one list
)

func newTable() table { return table{byKey: map[string]*profile{}} }

// intern returns the position of a call's profile in the segment, and adds the profile if
// necessary. It returns false if there is no memory for another one.
func (t *table) intern(s *segment, c *Call) (uint32, bool) {
	t.scratch = appendProfile(t.scratch[:0], c, false)
	p := t.byKey[string(t.scratch)]
	if p == nil && t.bytes+len(t.scratch) > maxProfiles {
		// A caller can send new tool names with every call. Without those names, the profiles
		// of other callers can still be stored.
		t.scratch = appendProfile(t.scratch[:0], c, true)
		p = t.byKey[string(t.scratch)]
		if p == nil && t.bytes+len(t.scratch) > maxProfiles+maxProfiles/8 {
			return 0, false
		}
	}
	if p == nil {
		var err error
		if p, err = readProfile(string(t.scratch)); err != nil {
			return 0, false
		}
		t.keep(p)
	}
	return t.refer(s, p), true
}

func (t *table) keep(p *profile) {
	t.byKey[p.key] = p
	t.bytes += len(p.key)
}

// refer returns the position of a profile in a segment, and adds it if necessary.
func (t *table) refer(s *segment, p *profile) uint32 {
	at, ok := s.places[p]
	if !ok {
		at = uint32(len(s.profiles))
		s.places[p] = at
		s.profiles = append(s.profiles, p)
		p.refs++
	}
	return at
}

// release removes the profiles that only this segment referred to.
func (t *table) release(s *segment) {
	for _, p := range s.profiles {
		if p.refs--; p.refs == 0 {
			delete(t.byKey, p.key)
			t.bytes -= len(p.key)
		}
	}
}

// appendProfile writes the canonical form of a profile. Each text has its length before it.
// bare leaves out the names that a caller can choose.
func appendProfile(b []byte, c *Call, bare bool) []byte {
	q := &c.Request
	cut := bare && len(q.Tools)+len(q.OptionalTools)+len(q.UseCases) > 0
	for _, s := range [...]string{q.Model, q.Version, q.Surface, q.Org, q.Key, q.Tier, q.Derivative, c.Served, c.ServedVersion} {
		b = appendText(b, s, &cut)
	}
	b = appendTexts(b, q.Attributes, &cut)
	b = appendTexts(b, c.Others, &cut)
	tools, optional, uses := q.Tools, q.OptionalTools, q.UseCases
	if bare {
		tools, optional, uses = nil, nil, nil
	}
	b = appendTexts(b, uses, &cut)
	b = appendTexts(b, tools, &cut)
	b = appendTexts(b, optional, &cut)
	b = binary.AppendUvarint(b, uint64(q.Features))
	b = binary.AppendUvarint(b, c.Form.packWith(q.Optional))
	more := q.BaseVersion != "" || q.ClaimedUses != 0 || c.ServedDerivative != "" || len(c.OtherDerivatives) > 0
	if more { // earlier releases did not have these
		b = appendText(b, q.BaseVersion, &cut)
		b = appendText(b, c.ServedDerivative, &cut)
		b = appendTexts(b, c.OtherDerivatives, &cut)
		b = binary.AppendUvarint(b, uint64(q.ClaimedUses))
	}
	listed := c.Name != "" || c.Code != "" || len(c.Corrections)+len(c.Shadows) > 0
	if listed {
		var long bool // says nothing about tools and use cases
		b = appendText(b, c.Name, &long)
		b = appendText(b, c.Code, &long)
		b = appendTexts(b, c.Corrections, &long)
		b = appendTexts(b, c.Shadows, &long)
	}
	if c.Hook != "" { // No flag is left for it, so readProfile finds it by its length.
		b = appendText(b, c.Hook, &cut)
	}
	if both := byte(c.Basis) | byte(c.Channel)<<4; both != 0 {
		b = append(b, both)
	}
	return append(b, flag(q.Generates)|flag(cut)<<1|flag(q.Brings)<<2|flag(more)<<3|flag(c.Counts)<<4|flag(listed)<<5|byte(q.Prompt)<<6)
}

func flag(b bool) byte {
	if b {
		return 1
	}
	return 0
}

func appendText(b []byte, s string, cut *bool) []byte {
	if len(s) > maxName {
		s, *cut = s[:maxName], true
	}
	return append(binary.AppendUvarint(b, uint64(len(s))), s...)
}

func appendTexts(b []byte, list []string, cut *bool) []byte {
	n, size := 0, 0
	for _, s := range list {
		if size += min(len(s), maxName); n == maxNames || size > maxListed {
			*cut = true
			break
		}
		n++
	}
	b = binary.AppendUvarint(b, uint64(n))
	for _, s := range list[:n] {
		b = appendText(b, s, cut)
	}
	return b
}

var errProfile = errors.New("the details of a recorded request are malformed")

// readProfile is the inverse of appendProfile. It refuses data that appendProfile would not
// write.
func readProfile(key string) (*profile, error) {
	p := &profile{key: strings.Clone(key)}
	rest, ok := p.key, true
	number := func() uint64 {
		n, k := binary.Uvarint([]byte(rest[:min(len(rest), binary.MaxVarintLen64)]))
		if k <= 0 {
			ok = false
			return 0
		}
		rest = rest[k:]
		return n
	}
	text := func() string {
		n := number()
		if n > maxName || n > uint64(len(rest)) {
			ok = false
			return ""
		}
		s := rest[:n]
		rest = rest[n:]
		return s
	}
	texts := func() (list []string) {
		n := number()
		if n > maxNames {
			ok = false
		}
		for i := uint64(0); ok && i < n; i++ {
			list = append(list, text())
		}
		return list
	}
	q := &p.req
	for _, s := range []*string{&q.Model, &q.Version, &q.Surface, &q.Org, &q.Key, &q.Tier, &q.Derivative, &p.served, &p.servedVersion} {
		*s = text()
	}
	q.Attributes, p.others, q.UseCases, q.Tools, q.OptionalTools = texts(), texts(), texts(), texts(), texts()
	q.Features = correction.Features(number())
	p.form, q.Optional = unpackForm(number())
	if ok && len(key) > 0 && key[len(key)-1]&8 != 0 {
		q.BaseVersion, p.derivative, p.derivatives = text(), text(), texts()
		q.ClaimedUses = int(min(number(), maxNames))
	}
	if ok && len(key) > 0 && key[len(key)-1]&32 != 0 {
		p.name, p.code, p.corrections, p.shadows = text(), text(), texts(), texts()
	}
	if ok && len(rest) > 2 { // Without a hook, at most the basis and the flags are left.
		p.hook = text()
		ok = ok && p.hook != ""
	}
	if len(rest) == 2 && rest[0] != 0 && spend.Basis(rest[0]&15) <= spend.Nothing {
		p.basis, p.channel = spend.Basis(rest[0]&15), Channel(rest[0]>>4)
		rest = rest[1:]
	}
	if !ok || len(rest) != 1 || rest[0]>>6 > byte(correction.PromptNone) {
		return nil, errProfile
	}
	q.Prompt = correction.PromptAccess(rest[0] >> 6)
	q.Generates, p.cut, q.Brings, p.counts = rest[0]&1 != 0, rest[0]&2 != 0, rest[0]&4 != 0, rest[0]&16 != 0
	return p, nil
}
