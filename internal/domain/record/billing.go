package record

import (
	"bytes"
	"encoding/binary"
	"math"

	"andon/internal/wire"
	"andon/order"
)

// Billing is what the cost of a call depends on besides its token totals: the breakdown of its usage, the options
// that it asked for, and the steps of other models. It is packed, and one of the usual size needs no allocation.
type Billing struct {
	short [31]byte
	size  uint8
	long  []byte
}

// NewBilling packs the usage and the options of a call. asked may be nil.
func NewBilling(u *wire.Usage, asked *order.Breakdown) (b Billing) {
	used := u.Breakdown
	if asked == nil && used.Tier == order.TierStandard {
		used.Tier = ""
	}
	if asked == nil && used.Region == order.RegionGlobal {
		used.Region = ""
	}
	if asked == nil && u.Steps == nil && used == (order.Breakdown{}) {
		return b
	}
	var room [len(b.short)]byte
	packed := appendBreakdown(room[:0], &used)
	packed = appendBreakdown(packed, asked)
	if u.Steps != nil {
		packed = appendSteps(packed, *u.Steps)
	}
	if len(packed) > len(b.short) {
		return Billing{long: bytes.Clone(packed)}
	}
	b.size = uint8(copy(b.short[:], packed))
	return b
}

func (b *Billing) bytes() []byte {
	if b.long != nil {
		return b.long
	}
	return b.short[:b.size]
}

// appendBreakdown writes the tier, the region, a bit for each count that is not 0, and these counts. b may be nil.
func appendBreakdown(packed []byte, b *order.Breakdown) []byte {
	if b == nil {
		b = &order.Breakdown{}
	}
	var cut bool
	packed = appendText(packed, b.Tier, &cut)
	packed = appendText(packed, b.Region, &cut)
	var present uint64
	for i, count := range b.Counts() {
		if *count > 0 {
			present |= 1 << i
		}
	}
	packed = binary.AppendUvarint(packed, present)
	for _, count := range b.Counts() {
		if *count > 0 {
			packed = binary.AppendUvarint(packed, uint64(*count))
		}
	}
	return packed
}

func appendSteps(packed []byte, steps []wire.Step) []byte {
	var cut bool
	for _, step := range steps {
		packed = appendText(packed, step.Model, &cut)
		for _, count := range [...]int64{step.Input, step.Output, step.Cached, step.CacheWrite, step.CacheWrite1h} {
			packed = binary.AppendUvarint(packed, uint64(count))
		}
	}
	return packed
}

// billingReader unpacks a Billing. After damaged data, it reads zeros.
type billingReader struct{ rest []byte }

func (r *billingReader) readCount() int64 {
	n, size := binary.Uvarint(r.rest)
	if size <= 0 {
		r.rest = nil
		return 0
	}
	r.rest = r.rest[size:]
	return int64(min(n, math.MaxInt64))
}

func (r *billingReader) readText() string {
	size := r.readCount()
	size = min(size, int64(len(r.rest)))
	text := string(r.rest[:size])
	r.rest = r.rest[size:]
	return text
}

func (r *billingReader) readBreakdown() (b order.Breakdown) {
	b.Tier = r.readText()
	b.Region = r.readText()
	present := r.readCount()
	for i, count := range b.Counts() {
		if present&(1<<i) != 0 {
			*count = r.readCount()
		}
	}
	return b
}

// readSteps reads the rest. It returns nil if there are no steps.
func (r *billingReader) readSteps() *[]wire.Step {
	if len(r.rest) == 0 {
		return nil
	}
	var steps []wire.Step
	for len(r.rest) > 0 {
		step := wire.Step{Model: r.readText()}
		for _, count := range [...]*int64{&step.Input, &step.Output, &step.Cached, &step.CacheWrite, &step.CacheWrite1h} {
			*count = r.readCount()
		}
		steps = append(steps, step)
	}
	return &steps
}

// readUsage returns the usage of a call, and the options that it asked for or nil.
func (s *segment) readUsage(x *row) (u wire.Usage, asked *order.Breakdown) {
	u.Input, u.Output, u.Cached = x.used()
	u.CacheWrite = int64(x.cacheWrite)
	r := billingReader{s.billing(x)}
	asked = r.readBilling(&u)
	return u, asked
}

// readBilling adds the breakdown and the steps to u, and returns the options that the call asked for or nil.
func (r *billingReader) readBilling(u *wire.Usage) (asked *order.Breakdown) {
	if len(r.rest) == 0 {
		return nil
	}
	u.Breakdown = r.readBreakdown()
	if options := r.readBreakdown(); options != (order.Breakdown{}) {
		asked = new(options)
	}
	u.Steps = r.readSteps()
	return asked
}
