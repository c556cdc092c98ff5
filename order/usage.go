package order

import (
	"encoding/binary"
	"errors"
)

// SubjectUsage is the subject on which gateways exchange what they have counted for limits.
const SubjectUsage = "andon.usage" // gateway → gateways: Usage

// Subjects on which gateways share limits through an aggregator, and share the usage of agent sessions.
const (
	SubjectQuota   = "andon.quota"    // gateway → gateways
	SubjectQuotaTo = "andon.quota-to" // gateway → the gateway whose name follows
)

// Usage is what a gateway has counted under rate corrections, for the other gateways. It is not
// signed: a gateway only adds it to its own counts, so a forged message can tighten a limit or
// undo what another gateway's message had tightened, but nothing more. Buckets are identified
// by hash. Package domain/limit describes the fields.
type Usage struct {
	Gateway string
	Boot    string
	To      string
	Ask     bool
	All     bool
	Round   uint64
	Prev    uint64
	Part    int
	Parts   int
	Buckets []UsageBucket
}

// UsageBucket is one bucket of Usage.
type UsageBucket struct {
	Hash   [16]byte
	N      int64    // negative: the part of the previous bucket's N that is only reserved
	Window int64    // ns; 0: concurrent requests
	Values []uint64 // hashes
	Seen   bool
}

// Limits of an encoded Usage.
const (
	usageVersion    = 1
	maxUsageName    = 64
	maxUsageBuckets = 1 << 10
	maxUsageValues  = 1 << 13
)

var errUsage = errors.New("another gateway's report of rate limit usage is malformed")

// Append appends the encoded message. The encoding is binary, since gateways send up to a
// hundred messages a second when a limit is nearly used up.
func (u *Usage) Append(b []byte) []byte {
	flags := byte(0)
	if u.Ask {
		flags |= 1
	}
	if u.All {
		flags |= 2
	}
	b = append(b, usageVersion, flags)
	for _, s := range [...]string{u.Gateway, u.Boot, u.To} {
		b = append(binary.AppendUvarint(b, uint64(len(s))), s...)
	}
	for _, n := range [...]uint64{u.Round, u.Prev, uint64(u.Part), uint64(u.Parts), uint64(len(u.Buckets))} {
		b = binary.AppendUvarint(b, n)
	}
	for i := range u.Buckets {
		k := &u.Buckets[i]
		b = append(b, k.Hash[:]...)
		b = binary.AppendUvarint(b, uint64(k.N))
		b = binary.AppendUvarint(b, uint64(k.Window))
		n := uint64(len(k.Values)) << 1
		if k.Seen {
			n |= 1
		}
		b = binary.AppendUvarint(b, n)
		for _, v := range k.Values {
			b = binary.BigEndian.AppendUint64(b, v)
		}
	}
	return b
}

// OpenUsage decodes a message. It never uses more memory than a small multiple of the message's
// size.
func OpenUsage(data []byte) (u Usage, err error) {
	bad := false
	take := func(n uint64) []byte {
		if bad || n > uint64(len(data)) {
			bad = true
			return nil
		}
		out := data[:n]
		data = data[n:]
		return out
	}
	number := func() uint64 {
		v, n := binary.Uvarint(data)
		if n <= 0 || bad {
			bad = true
			return 0
		}
		data = data[n:]
		return v
	}
	bounded := func(most uint64) int {
		n := number()
		bad = bad || n > most
		return int(min(n, most))
	}
	head := take(2)
	if bad || head[0] != usageVersion || head[1] > 3 {
		return u, errUsage
	}
	u.Ask, u.All = head[1]&1 != 0, head[1]&2 != 0
	for _, s := range [...]*string{&u.Gateway, &u.Boot, &u.To} {
		*s = string(take(uint64(bounded(maxUsageName * 2))))
	}
	u.Round, u.Prev = number(), number()
	u.Part, u.Parts = bounded(1<<20), bounded(1<<20)
	n := bounded(maxUsageBuckets)
	if bad || n*19 > len(data) {
		return u, errUsage
	}
	u.Buckets = make([]UsageBucket, n)
	for i := range u.Buckets {
		k := &u.Buckets[i]
		copy(k.Hash[:], take(16))
		k.N, k.Window = int64(number()), int64(number())
		values := bounded(maxUsageValues<<1 | 1)
		if k.Seen = values&1 != 0; bad || values>>1*8 > len(data) {
			return u, errUsage
		}
		if values >>= 1; values > 0 {
			k.Values = make([]uint64, values)
			for j := range k.Values {
				k.Values[j] = binary.BigEndian.Uint64(take(8))
			}
		}
	}
	if bad || len(data) > 0 {
		return u, errUsage
	}
	return u, nil
}
