package counts

import (
	"cmp"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"slices"
	"time"
)

// Size limits of a record.
const (
	MaxValues = 1 << 15
	MaxAmount = 1 << 48
	maxParts  = 256
)

// Record is what one gateway has counted in one bucket of a limit.
//
// Its times are milliseconds. In a message they count from when it is sent, so the clocks of gateways do not
// matter. In a [Book] they are Unix time.
type Record struct {
	Bucket [16]byte
	Rule   string // the name under which the correction counts; "" if the gateway does not know it
	Window time.Duration
	Parts  []Part // earliest first
	Values []Value
}

// Part is an amount that leaves the window at one time.
type Part struct{ N, Until int64 }

// Value is the hash of a distinct user or application.
type Value struct {
	Hash  uint64
	Until int64
}

// Total returns all that the record counts.
func (r Record) Total() int64 {
	total := int64(len(r.Values))
	for _, p := range r.Parts {
		total += p.N
	}
	return total
}

// weight is about a sixteenth of the bytes that the record takes in memory.
func (r Record) weight() int { return 8 + len(r.Parts) + len(r.Values) }

// shift returns a copy without what has expired at now, and with delta added to its times.
func (r Record) shift(now, delta int64) Record {
	out := Record{Bucket: r.Bucket, Rule: r.Rule, Window: r.Window}
	latest := now + 2*r.Window.Milliseconds() // so that nothing counts for long after a clock was set back
	for _, p := range r.Parts {
		if p.Until > now && p.N > 0 {
			out.Parts = append(out.Parts, Part{p.N, min(p.Until, latest) + delta})
		}
	}
	for _, v := range r.Values {
		if v.Until > now {
			out.Values = append(out.Values, Value{v.Hash, min(v.Until, latest) + delta})
		}
	}
	return out
}

// add returns the sum of two records of a bucket. Amounts that expire in the same 63rd of the window become one part.
func (r Record) add(other Record) Record {
	sum := Record{Bucket: other.Bucket, Rule: cmp.Or(other.Rule, r.Rule), Window: max(r.Window, other.Window)}
	step := max(sum.Window.Milliseconds()/63, 1)
	parts := slices.Concat(r.Parts, other.Parts)
	slices.SortFunc(parts, func(a, b Part) int { return cmp.Compare(a.Until, b.Until) })
	for _, p := range parts {
		last := len(sum.Parts) - 1
		if last >= 0 && sum.Parts[last].Until/step == p.Until/step {
			sum.Parts[last] = Part{min(sum.Parts[last].N+p.N, MaxAmount), p.Until}
		} else {
			sum.Parts = append(sum.Parts, p)
		}
	}
	values := slices.Concat(r.Values, other.Values)
	slices.SortFunc(values, func(a, b Value) int { return cmp.Or(cmp.Compare(a.Hash, b.Hash), cmp.Compare(b.Until, a.Until)) })
	sum.Values = slices.CompactFunc(values, func(a, b Value) bool { return a.Hash == b.Hash })
	return sum
}

// Records is a list with a compact encoding, because there can be hundreds of thousands.
type Records []Record

// batchWeight keeps a request below 1 MiB, the default limit of a NATS server.
const batchWeight = 40_000

// Batches splits the records into lists that each fit into a request. It returns at least one list.
func (all Records) Batches() []Records {
	var batches []Records
	start, weight := 0, 0
	for i, r := range all {
		if weight+r.weight() > batchWeight && i > start {
			batches = append(batches, all[start:i])
			start, weight = i, 0
		}
		weight += r.weight()
	}
	return append(batches, all[start:])
}

// MarshalText implements encoding.TextMarshaler.
func (all Records) MarshalText() ([]byte, error) {
	var data []byte
	appendNumbers := func(numbers ...int64) {
		for _, n := range numbers {
			data = binary.AppendUvarint(data, uint64(max(n, 0)))
		}
	}
	for _, r := range all {
		data = append(data, r.Bucket[:]...)
		appendNumbers(int64(len(r.Rule)))
		data = append(data, r.Rule...)
		appendNumbers(int64(r.Window), int64(len(r.Parts)), int64(len(r.Values)))
		for _, p := range r.Parts {
			appendNumbers(min(p.N, MaxAmount), p.Until)
		}
		for _, v := range r.Values {
			data = binary.LittleEndian.AppendUint64(data, v.Hash)
			appendNumbers(v.Until)
		}
	}
	return base64.StdEncoding.AppendEncode(nil, data), nil
}

var errRecords = errors.New("the list of counts is malformed")

// UnmarshalText implements encoding.TextUnmarshaler.
func (all *Records) UnmarshalText(text []byte) error {
	data, err := base64.StdEncoding.AppendDecode(nil, text)
	if err != nil {
		return errRecords
	}
	const maxTime = 1 << 46
	d := decoder{data: data}
	*all = nil
	for len(d.data) > 0 {
		var r Record
		copy(r.Bucket[:], d.readBytes(16))
		r.Rule = string(d.readBytes(d.readNumber(2 * maxName)))
		r.Window = time.Duration(d.readNumber(int64(MaxWindow)))
		parts := d.readNumber(maxParts)
		values := d.readNumber(int64(len(d.data) / 9))
		for range parts {
			r.Parts = append(r.Parts, Part{d.readNumber(MaxAmount), d.readNumber(maxTime)})
		}
		for range values {
			r.Values = append(r.Values, Value{binary.LittleEndian.Uint64(d.readBytes(8)), d.readNumber(maxTime)})
		}
		if d.failed || r.Window < MinWindow {
			return errRecords
		}
		*all = append(*all, r)
	}
	return nil
}

// decoder reads data that may be malformed. After a failure it returns zeros.
type decoder struct {
	data   []byte
	failed bool
}

func (d *decoder) readBytes(n int64) []byte {
	if int64(len(d.data)) < n {
		*d = decoder{failed: true}
		return make([]byte, n)
	}
	out := d.data[:n]
	d.data = d.data[n:]
	return out
}

func (d *decoder) readNumber(limit int64) int64 {
	n, size := binary.Uvarint(d.data)
	if size <= 0 || n > uint64(limit) {
		*d = decoder{failed: true}
		return 0
	}
	d.data = d.data[size:]
	return int64(n)
}
