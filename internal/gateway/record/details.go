package record

import (
	"bytes"
	"encoding/binary"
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
	x.idAt, x.idLen = uint32(len(s.ids)), uint32(len(id))
	s.ids = append(s.ids, id...)
}

// appendDetails writes the parts of rows that vary in length: three varints and the provider's ID.
func (s *segment) appendDetails(b []byte, rows []row) []byte {
	if !slices.ContainsFunc(rows, func(x row) bool { return x.cached|x.cacheWrite|x.idLen != 0 }) {
		return b
	}
	for i := range rows {
		x := &rows[i]
		for _, n := range [...]uint32{x.cached, x.cacheWrite, x.idLen} {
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
		for _, to := range [...]*uint32{&x.cached, &x.cacheWrite, &x.idLen} {
			n, size := binary.Uvarint(b)
			if size <= 0 {
				return false
			}
			*to, b = uint32(n), b[size:]
		}
		if uint64(x.idLen) > uint64(len(b)) {
			return false
		}
		s.setProviderID(x, b[:x.idLen])
		b = b[x.idLen:]
	}
	return len(b) == 0
}
