package order

import (
	"encoding/binary"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"math"
)

// packedUsage is a RecordedUsage on the bus. One chart of 100 gateways has 700,000 numbers, which
// take too long to read as JSON.
type packedUsage struct {
	Names     []string `json:"names"`               // of the total, then of each row
	Sums      []byte   `json:"sums"`                // their numbers as varints, each list after its length
	Estimated []int64  `json:"estimated,omitempty"` // of each sum; gateways of 0.7 leave it out
	Truncated bool     `json:"truncated,omitzero"`
}

var errPackedUsage = errors.New("the usage figures are malformed")

// MarshalJSONTo writes the packed form.
func (u *RecordedUsage) MarshalJSONTo(e *jsontext.Encoder) error {
	p := packedUsage{Truncated: u.Truncated}
	put := func(numbers ...int64) {
		for _, n := range numbers {
			p.Sums = binary.AppendUvarint(p.Sums, uint64(n))
		}
	}
	for _, s := range append([]UsageSum{u.Total}, u.Rows...) {
		p.Names = append(p.Names, s.Name)
		p.Estimated = append(p.Estimated, s.Estimated)
		put(int64(s.Slot), s.Input, s.Output, int64(math.Float64bits(s.Cost)), s.Priced, s.Unpriced)
		for _, list := range [][]int64{s.Outcomes, s.Latency} {
			put(int64(len(list)))
			put(list...)
		}
	}
	return json.MarshalEncode(e, &p)
}

// UnmarshalJSONFrom reads the packed form.
func (u *RecordedUsage) UnmarshalJSONFrom(d *jsontext.Decoder) error {
	var p packedUsage
	if err := json.UnmarshalDecode(d, &p); err != nil {
		return err
	}
	if len(p.Names) == 0 || len(p.Names) > 1+MaxUsageRows {
		return errPackedUsage
	}
	at, ok := 0, true
	next := func() int64 {
		n, size := binary.Uvarint(p.Sums[at:])
		at, ok = at+max(size, 0), ok && size > 0
		return int64(n)
	}
	list := func() []int64 {
		n := next()
		if ok = ok && n >= 0 && n <= latencyBuckets; !ok {
			return nil
		}
		numbers := make([]int64, n)
		for i := range numbers {
			numbers[i] = next()
		}
		return numbers
	}
	sums := make([]UsageSum, len(p.Names))
	for i, name := range p.Names {
		sums[i] = UsageSum{Name: name, Slot: int(next()), Input: next(), Output: next(), Cost: math.Float64frombits(uint64(next())),
			Priced: next(), Unpriced: next(), Outcomes: list(), Latency: list()}
		if i < len(p.Estimated) {
			sums[i].Estimated = p.Estimated[i]
		}
		if !ok || math.IsNaN(sums[i].Cost) || math.IsInf(sums[i].Cost, 0) {
			return errPackedUsage
		}
	}
	*u = RecordedUsage{Total: sums[0], Rows: sums[1:], Truncated: p.Truncated}
	return nil
}
