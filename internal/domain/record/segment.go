package record

import (
	"cmp"
	"encoding/binary"
	"math"
	"math/bits"
	"net/netip"
	"slices"
	"time"

	"andon/correction"
	"andon/order"
)

// The size of a row on disk without its details, and its sizes in files of earlier releases.
const (
	rowBytes      = 120
	untracedBytes = 104
	oldBytes      = 96
)

// row is one call: what distinguishes it from others with the same profile. It contains no
// pointers, so that the garbage collector does not scan it.
type row struct {
	at          int64     // when it began, Unix ns
	users       [4]uint64 // pseudonyms of the users; then those of their normalized forms, where they differ; then aliases
	ip          [16]byte  // pseudonym; IPv4 in the first four
	profile     uint32    // index in its segment's profiles
	in          uint32    // tokens of the request, estimated
	asked       uint32    // the maximum of output tokens that the caller set; 0: none
	reasoning   uint32    // tokens that it asked for, and inWords
	usedIn      uint32    // input tokens; 0: unknown
	usedOut     uint32    // output tokens; the bits from usedBits on are the cached part of usedIn, in 255ths
	took        uint32    // in 100 µs
	messages    uint16
	temperature uint16 // in thousandths, plus 1; 0: not set
	calls       uint16 // tool calls in the answer
	choices     uint8
	outcome     Outcome
	country     [2]byte
	flags       uint8
	names       uint8    // the number of users in the low 4 bits; the others tell which of them have a normalized form
	call        uint64   // its number in the process, and the HTTP status in the low 16 bits; 0: an earlier release has recorded it
	trace       [16]byte // ID of its distributed trace; zero: it has none

	// Its details; see appendDetails.
	prompt             order.PromptHash
	cached, cacheWrite uint32 // the exact parts of usedIn
	idAt               uint32 // of the provider's ID in its segment's ids
	idLen              uint16
	activityLen        uint16 // of its session and tools, which follow that ID
	billingLen         uint16 // of its packed Billing, which follows those
	added              uint16 // latency in addedTick; 0: it was not sent
}

// The flags of a row.
const (
	flagContinues = 1 << iota
	flagIPv4
	flagIPv6
	flagCut // some users are missing, since there were too many

	claimedShift = 4 // from this bit on: how many users, at the end of the list, the caller only claimed
	claimedMask  = 7
	flagUnused   = 1 << 7 // the provider refused it before a model ran
)

const tick = 100 * time.Microsecond

const inWords = 1 << 31 // in reasoning: the caller asked for it in words

const usedBits = 24 // bits of usedOut for the output tokens

// used returns the input and output tokens, and the cached part of the input.
func (x *row) used() (in, out, cached int64) {
	in = int64(x.usedIn)
	return in, int64(x.usedOut & (1<<usedBits - 1)), cmp.Or(int64(x.cached), in*int64(x.usedOut>>usedBits)/255)
}

// segment is a sequence of rows, with the profiles that they refer to.
type segment struct {
	rows     []row
	profiles []*profile
	places   map[*profile]uint32 // nil when the segment is full
	ids      []byte              // the providers' response IDs, each with the row's activity and Billing
	sealed   bool
	boot     string // beginning of the calls' ids
	gateway  string // that recorded the calls, if they come from a Row
	file     uint64 // number of the segment and of its file
	written  int    // number of rows on disk
	known    int    // number of profiles on disk

	isDamaged     bool // Its file had more rows, which cannot be read.
	largeActivity int  // bytes of the activities that exceed usualActivity
}

func newSegment(rows int) *segment {
	return &segment{rows: make([]row, 0, rows), places: map[*profile]uint32{}}
}

// newest returns when the last call of the segment began.
func (s *segment) newest() int64 {
	if len(s.rows) == 0 {
		return math.MinInt64
	}
	return s.rows[len(s.rows)-1].at
}

// rowLocked converts a call into a row.
func (r *Recorder) rowLocked(c *Call, profile uint32) row {
	q := &c.Request
	x := row{at: c.At.UnixNano(), profile: profile, in: small(q.InputTokens), asked: small(q.OutputTokens), reasoning: min(small(q.Reasoning), inWords-1),
		usedIn: small(c.Input), usedOut: min(small(c.Output), 1<<usedBits-1), took: small(int64(c.Took / tick)),
		messages: uint16(min(small(q.Messages), math.MaxUint16)), calls: uint16(min(small(c.ToolCalls), math.MaxUint16)),
		choices: uint8(min(small(q.Choices), math.MaxUint8)), outcome: c.Outcome, trace: c.TraceID, cached: small(c.Cached), cacheWrite: small(c.CacheWrite),
		added: ticksOf(c.Added), prompt: c.SystemPrompt}
	if n := number(c.ID, r.cfg.Boot); n != 0 {
		x.call = n<<16 | uint64(uint16(c.Status))
	}
	if c.Input > 0 {
		x.usedOut |= uint32(min(max(c.Cached, 0), c.Input)*255/c.Input) << usedBits
	}
	if q.Effort {
		x.reasoning |= inWords
	}
	if c.Unused {
		x.flags |= flagUnused
	}
	x.name(r, q.Users)
	x.addAliases(r, q.Folded)
	verified := 0
	for _, u := range q.Users[:max(len(q.Users)-q.ClaimedUsers, 0)] {
		if u != "" {
			verified++
		}
	}
	x.flags |= uint8(max(int(x.names&15)-verified, 0)) << claimedShift
	if q.Temperature >= 0 {
		x.temperature = uint16(math.Round(min(q.Temperature, 60)*1000)) + 1
	}
	if len(q.Country) == 2 {
		copy(x.country[:], q.Country)
	}
	if q.Continues {
		x.flags |= flagContinues
	}
	if a := r.addrLocked(q.IP); a.Is4() {
		b := a.As4()
		copy(x.ip[:], b[:])
		x.flags |= flagIPv4
	} else if a.IsValid() {
		x.ip = a.As16()
		x.flags |= flagIPv6
	}
	return x
}

// addrAlias is an address and its pseudonym.
type addrAlias struct{ addr, pseudonym netip.Addr }

// addrLocked returns the pseudonym of an address. For each value of the last byte, the latest
// address is cached, since callers usually call again.
func (r *Recorder) addrLocked(a netip.Addr) netip.Addr {
	k := &r.addrs[a.As16()[15]]
	if k.addr != a {
		*k = addrAlias{a, r.names.Addr(a)}
	}
	return k.pseudonym
}

// name stores the users, as many as fit with their normalized forms.
func (x *row) name(r *Recorder, users []string) {
	var folded [4]uint64
	n, k := 0, 0
	for _, u := range users {
		if u == "" {
			continue
		}
		a := r.users.findAlias(u, r.names)
		more := 1
		if a.folded != 0 {
			more = 2
		}
		if n+k+more > len(x.users) {
			x.flags |= flagCut
			break
		}
		x.users[n] = a.written
		if a.folded != 0 {
			x.names |= 1 << (4 + n)
			folded[k] = a.folded
			k++
		}
		n++
	}
	copy(x.users[n:], folded[:k])
	x.names |= uint8(n)
}

// addAliases stores other names by which scopes match the request, such as a front end's ID for its user, in the
// places that name has left free.
func (x *row) addAliases(r *Recorder, names []string) {
	for _, name := range names {
		a := r.users.findAlias(name, r.names)
		pseudonym := cmp.Or(a.folded, a.written)
		if slices.Contains(x.users[:], pseudonym) {
			continue
		}
		free := slices.Index(x.users[:], 0)
		if free < 0 {
			x.flags |= flagCut
			return
		}
		x.users[free] = pseudonym
	}
}

// otherNames returns the pseudonyms of the users' normalized forms and of their aliases.
func (x *row) otherNames() []uint64 {
	rest := x.users[x.names&15:]
	if end := slices.Index(rest, 0); end >= 0 {
		return rest[:end]
	}
	return rest
}

// written and folded return the first two parts of users.
func (x *row) written() []uint64 { return x.users[:x.names&15] }
func (x *row) folded() []uint64 {
	n := int(x.names & 15)
	return x.users[n : n+bits.OnesCount8(x.names>>4)]
}

// user returns the pseudonym that identifies the i-th user in any spelling.
func (x *row) user(i int) uint64 {
	if x.names>>(4+i)&1 == 0 {
		return x.users[i]
	}
	return x.folded()[bits.OnesCount8(x.names>>4&(1<<i-1))]
}

// first returns user(0); 0 if the call has no user.
func (x *row) first() uint64 {
	if x.names&15 == 0 {
		return 0
	}
	return x.user(0)
}

// counted appends the users as whom limits count a call: one whom a key or a proxy confirms counts
// alone, otherwise all count whom the caller names.
func (x *row) counted(out []uint64) []uint64 {
	n := int(x.names & 15)
	if n > int(x.flags>>claimedShift&claimedMask) {
		n = 1
	}
	for i := range n {
		if u := x.user(i); !slices.Contains(out, u) {
			out = append(out, u)
		}
	}
	return out
}

func small(n int64) uint32 { return uint32(min(max(n, 0), math.MaxUint32)) }

// addr returns the pseudonym of the address.
func (x *row) addr() netip.Addr {
	switch {
	case x.flags&flagIPv4 != 0:
		return netip.AddrFrom4([4]byte(x.ip[:4]))
	case x.flags&flagIPv6 != 0:
		return netip.AddrFrom16(x.ip)
	}
	return netip.Addr{}
}

// fill adds the row's data to a request that already has the profile's. users is memory for
// the users' names.
func (x *row) fill(q *correction.Request, users []string) {
	users = users[:0]
	for _, u := range x.written() {
		users = append(users, text(u))
	}
	n := len(users)
	for _, u := range x.otherNames() {
		users = append(users, text(u))
	}
	q.Users, q.Folded = users[:n:n], users[n:]
	q.ClaimedUsers, q.ClaimedTools = min(int(x.flags>>claimedShift&claimedMask), n), true
	q.IP = x.addr()
	q.Country = ""
	if x.country[0] != 0 {
		q.Country = string(x.country[:])
	}
	q.InputTokens, q.OutputTokens, q.Reasoning, q.Effort = int64(x.in), int64(x.asked), int64(x.reasoning&^inWords), x.reasoning&inWords != 0
	q.Messages, q.Choices = int64(x.messages), int64(x.choices)
	q.Temperature = -1
	if x.temperature > 0 {
		q.Temperature = float64(x.temperature-1) / 1000
	}
	q.Continues = x.flags&flagContinues != 0
}

// append writes the row in the format of the files.
func (x *row) append(b []byte) []byte {
	le := binary.LittleEndian
	b = le.AppendUint64(b, uint64(x.at))
	for _, u := range x.users {
		b = le.AppendUint64(b, u)
	}
	b = append(b, x.ip[:]...)
	for _, n := range [...]uint32{x.profile, x.in, x.asked, x.reasoning, x.usedIn, x.usedOut, x.took} {
		b = le.AppendUint32(b, n)
	}
	for _, n := range [...]uint16{x.messages, x.temperature, x.calls} {
		b = le.AppendUint16(b, n)
	}
	b = append(b, x.choices, uint8(x.outcome), x.country[0], x.country[1], x.flags, x.names)
	return append(le.AppendUint64(b, x.call), x.trace[:]...)
}

// read is the inverse of append; b has rowBytes, untracedBytes or oldBytes bytes.
func (x *row) read(b []byte) {
	le := binary.LittleEndian
	x.at = int64(le.Uint64(b))
	for i := range x.users {
		x.users[i] = le.Uint64(b[8+8*i:])
	}
	copy(x.ip[:], b[40:56])
	for i, n := range []*uint32{&x.profile, &x.in, &x.asked, &x.reasoning, &x.usedIn, &x.usedOut, &x.took} {
		*n = le.Uint32(b[56+4*i:])
	}
	for i, n := range []*uint16{&x.messages, &x.temperature, &x.calls} {
		*n = le.Uint16(b[84+2*i:])
	}
	x.choices, x.outcome, x.country, x.flags = b[90], Outcome(b[91]), [2]byte(b[92:94]), b[94]
	if x.names = b[95]; len(b) >= untracedBytes {
		x.call = le.Uint64(b[oldBytes:])
		copy(x.trace[:], b[untracedBytes:])
	}
}

// sound reports whether a row that was read from disk is valid.
func (x *row) sound(profiles int) bool {
	n, folded := int(x.names&15), x.names>>4
	return int(x.profile) < profiles && x.outcome <= Failed && n <= len(x.users) && int(folded) < 1<<n && n+bits.OnesCount8(folded) <= len(x.users)
}
