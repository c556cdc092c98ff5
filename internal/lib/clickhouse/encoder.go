package clickhouse

import (
	"encoding/binary"
)

// Encoder writes rows in the RowBinary format: each column in order, without separators. The zero value is empty.
type Encoder struct {
	data []byte
}

// Bytes returns the rows. They are valid until the next change.
func (e *Encoder) Bytes() []byte { return e.data }

// Size returns the number of bytes written.
func (e *Encoder) Size() int { return len(e.data) }

// Reset removes the rows, and keeps their memory.
func (e *Encoder) Reset() { e.data = e.data[:0] }

// AddLen begins an Array with this many elements.
func (e *Encoder) AddLen(length int) { e.data = binary.AppendUvarint(e.data, uint64(length)) }

// AddText writes a String.
func (e *Encoder) AddText(value string) {
	e.AddLen(len(value))
	e.data = append(e.data, value...)
}

// AddTexts writes an Array(String).
func (e *Encoder) AddTexts(values []string) {
	e.AddLen(len(values))
	for _, value := range values {
		e.AddText(value)
	}
}

// AddBytes writes a String.
func (e *Encoder) AddBytes(value []byte) {
	e.AddLen(len(value))
	e.AddFixed(value)
}

// AddFixed writes a FixedString of the value's length.
func (e *Encoder) AddFixed(value []byte) { e.data = append(e.data, value...) }

// AddBool writes a Bool.
func (e *Encoder) AddBool(value bool) {
	if value {
		e.AddUint8(1)
	} else {
		e.AddUint8(0)
	}
}

// AddUint8 writes a UInt8.
func (e *Encoder) AddUint8(value uint8) { e.data = append(e.data, value) }

// AddUint16 writes a UInt16.
func (e *Encoder) AddUint16(value uint16) { e.data = binary.LittleEndian.AppendUint16(e.data, value) }

// AddUint32 writes a UInt32.
func (e *Encoder) AddUint32(value uint32) { e.data = binary.LittleEndian.AppendUint32(e.data, value) }

// AddUint64 writes a UInt64.
func (e *Encoder) AddUint64(value uint64) { e.data = binary.LittleEndian.AppendUint64(e.data, value) }

// AddInt64 writes an Int64.
func (e *Encoder) AddInt64(value int64) { e.AddUint64(uint64(value)) }
