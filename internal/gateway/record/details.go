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

func (s *segment) setProviderID(x *row, id []byte) {
	x.idAt, x.idLen = uint32(len(s.ids)), uint16(len(id))
	s.ids = append(s.ids, id...)
}

// appendDetails writes the parts of rows that vary in length: four varints and the provider's ID.
func (s *segment) appendDetails(b []byte, rows []row) []byte {
	if !slices.ContainsFunc(rows, func(x row) bool { return x.cached|x.cacheWrite != 0 || x.added|x.idLen != 0 }) {
		return b
	}
	for i := range rows {
		x := &rows[i]
		for _, n := range [...]uint32{x.cached, x.cacheWrite, uint32(x.added), uint32(x.idLen)} {
			b = binary.AppendUvarint(b, uint64(n))
		}
		b = append(b, s.providerID(x)...)
	}
	return b
}

// readDetails is the inverse of appendDetails. It reports whether b is valid.
func (s *segment) readDetails(rows []row, b []byte) bool {
	for i := 0; i < len(rows) && len(b) > 0; i++ {
		x := &rows[i]
		var added, idLen uint32
		for _, to := range [...]*uint32{&x.cached, &x.cacheWrite, &added, &idLen} {
			n, size := binary.Uvarint(b)
			if size <= 0 {
				return false
			}
			*to, b = uint32(n), b[size:]
		}
		if uint64(idLen) > uint64(min(len(b), math.MaxUint16)) {
			return false
		}
		s.setProviderID(x, b[:idLen])
		x.added, b = uint16(added), b[idLen:]
	}
	return len(b) == 0
}
