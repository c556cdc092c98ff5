package record

import (
	"bytes"
	"encoding/binary"
	"math"
	"slices"
)

// ProviderID is a copy of the provider's ID of a response. One of the usual length needs no allocation.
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

func (s *segment) billing(x *row) []byte { return s.ids[x.idAt+uint32(x.idLen):][:x.billingLen] }

// setTexts stores the provider's ID and the packed Billing of a row, one after the other.
func (s *segment) setTexts(x *row, id, billing []byte) {
	if len(id)+len(billing) > math.MaxUint16 {
		billing = nil
	}
	x.idAt = uint32(len(s.ids))
	x.idLen = uint16(len(id))
	x.billingLen = uint16(len(billing))
	s.ids = append(append(s.ids, id...), billing...)
}

// appendDetails writes the parts of rows that vary in length: four varints, the provider's ID and the billing.
// The last varint is the length of both, and the billing's own length is in the high half of the third. Earlier
// releases can therefore still read the file, although they take the billing for a part of the ID.
func (s *segment) appendDetails(b []byte, rows []row) []byte {
	if !slices.ContainsFunc(rows, func(x row) bool { return x.cached|x.cacheWrite != 0 || x.added|x.idLen|x.billingLen != 0 }) {
		return b
	}
	for i := range rows {
		x := &rows[i]
		for _, n := range [...]uint32{x.cached, x.cacheWrite, uint32(x.added) | uint32(x.billingLen)<<16, uint32(x.idLen) + uint32(x.billingLen)} {
			b = binary.AppendUvarint(b, uint64(n))
		}
		b = append(b, s.providerID(x)...)
		b = append(b, s.billing(x)...)
	}
	return b
}

// readDetails is the inverse of appendDetails. It reports whether b is valid.
func (s *segment) readDetails(rows []row, b []byte) bool {
	for i := 0; i < len(rows) && len(b) > 0; i++ {
		x := &rows[i]
		var added, length uint32
		for _, to := range [...]*uint32{&x.cached, &x.cacheWrite, &added, &length} {
			n, size := binary.Uvarint(b)
			if size <= 0 {
				return false
			}
			*to, b = uint32(n), b[size:]
		}
		billingLen := added >> 16
		if uint64(length) > uint64(min(len(b), math.MaxUint16)) || billingLen > length {
			return false
		}
		s.setTexts(x, b[:length-billingLen], b[length-billingLen:length])
		x.added = uint16(added)
		b = b[length:]
	}
	return len(b) == 0
}
