package record

import (
	"bytes"
	"encoding/binary"
	"math"
	"slices"

	"andon/internal/wire"
	"andon/order"
)

// ProviderID is a copy of the provider's ID of a response and of the model that it names, as wire.JoinResponseID
// joins them. One of the usual length needs no allocation.
type ProviderID struct {
	short [95]byte
	size  uint8
	long  []byte
}

// NewProviderID copies an ID.
func NewProviderID(id []byte) (p ProviderID) {
	if len(id) > len(p.short) {
		return ProviderID{long: bytes.Clone(id)}
	}
	p.size = uint8(copy(p.short[:], id))
	return p
}

func (p *ProviderID) bytes() []byte {
	if p.long != nil {
		return p.long
	}
	return p.short[:p.size]
}

func (s *segment) providerID(x *row) []byte { return s.ids[x.idAt:][:x.idLen] }

// namedVersion returns the model that the response named.
func (s *segment) namedVersion(x *row) []byte {
	_, version := wire.SplitResponseID(s.providerID(x))
	return version
}

func (s *segment) billing(x *row) []byte {
	return s.ids[x.idAt+uint32(x.idLen)+uint32(x.activityLen):][:x.billingLen]
}

// setTexts stores the provider's ID, the activity and the packed Billing of a row, one after the other.
func (s *segment) setTexts(x *row, id, activity, billing []byte) {
	if len(id)+len(activity) > math.MaxUint16 {
		activity = nil
	}
	if len(id)+len(activity)+len(billing) > math.MaxUint16 {
		billing = nil
	}
	x.idAt = uint32(len(s.ids))
	x.idLen = uint16(len(id))
	x.activityLen = uint16(len(activity))
	x.billingLen = uint16(len(billing))
	s.ids = append(s.ids, id...)
	s.ids = append(s.ids, activity...)
	s.ids = append(s.ids, billing...)
}

func (x *row) hasDetails() bool {
	return x.prompt != 0 || x.cached|x.cacheWrite != 0 || x.added|x.idLen|x.activityLen|x.billingLen != 0
}

// appendDetails writes the parts of rows that vary in length: four varints, the provider's ID, the activity and the
// billing. The last varint is the length of all three. The third has the latency, the billing's length and the
// activity's length in 16 bits each. The first two have the halves of the prompt's hash above their 32 bits.
// Earlier releases can therefore still read the file, although they take what they
// do not know for a part of the ID.
func (s *segment) appendDetails(b []byte, rows []row) []byte {
	if !slices.ContainsFunc(rows, func(x row) bool { return x.hasDetails() }) {
		return b
	}
	for i := range rows {
		x := &rows[i]
		length := uint64(x.idLen) + uint64(x.activityLen) + uint64(x.billingLen)
		b = binary.AppendUvarint(b, uint64(x.cached)|uint64(x.prompt)>>32<<32)
		b = binary.AppendUvarint(b, uint64(x.cacheWrite)|uint64(x.prompt)<<32)
		b = binary.AppendUvarint(b, uint64(x.added)|uint64(x.billingLen)<<16|uint64(x.activityLen)<<32)
		b = binary.AppendUvarint(b, length)
		b = append(b, s.ids[x.idAt:][:length]...)
	}
	return b
}

// readDetails is the inverse of appendDetails. It reports whether b is valid.
func (s *segment) readDetails(rows []row, b []byte) bool {
	for i := 0; i < len(rows) && len(b) > 0; i++ {
		var cached, cacheWrite, packed, length uint64
		for _, to := range [...]*uint64{&cached, &cacheWrite, &packed, &length} {
			n, size := binary.Uvarint(b)
			if size <= 0 {
				return false
			}
			*to = n
			b = b[size:]
		}
		billingLen := packed >> 16 & math.MaxUint16
		activityLen := packed >> 32
		if length > uint64(min(len(b), math.MaxUint16)) || billingLen+activityLen > length {
			return false
		}
		billingAt := length - billingLen
		activityAt := billingAt - activityLen
		x := &rows[i]
		s.setTexts(x, b[:activityAt], b[activityAt:billingAt], b[billingAt:length])
		x.cached = uint32(cached)
		x.cacheWrite = uint32(cacheWrite)
		x.prompt = order.PromptHash(cached>>32<<32 | cacheWrite>>32)
		x.added = uint16(packed)
		b = b[length:]
	}
	return len(b) == 0
}
