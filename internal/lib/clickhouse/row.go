package clickhouse

import (
	"bufio"
	"encoding/binary"
	"io"
	"math"
	"slices"
)

// maxRowSize is the most bytes in one row, and so the most elements of an array.
const maxRowSize = 64 << 20

// Row reads the columns of one row in the RowBinary format. After an error, its methods return zero values.
type Row struct {
	input *bufio.Reader
	data  []byte // what has been read of this row
	err   error
}

// ReadRows calls readRow for each row of the input. An error of the input takes precedence over that of readRow.
func ReadRows(input io.Reader, readRow func(*Row) error) error {
	row := &Row{input: bufio.NewReaderSize(input, 32<<10)}
	for {
		_, err := row.input.Peek(1)
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return err
		}
		row.data = row.data[:0]
		err = readRow(row)
		switch {
		case row.err != nil:
			return row.err
		case err != nil:
			return err
		case len(row.data) == 0:
			return newColumnsError()
		}
	}
}

// newColumnsError returns the error for a result that cannot be decoded.
func newColumnsError() *Error {
	return newError(KindQuery, "a result from ClickHouse does not have the expected columns, or has a row of over 64 MiB. Compare the tables with docs/operations/clickhouse.md")
}

// Err returns the first error. Check it before you act on a row in a way that cannot be undone.
func (r *Row) Err() error { return r.err }

// Fixed reads a FixedString. The result always has this size, and is valid until the next row.
func (r *Row) Fixed(size int) []byte {
	start := len(r.data)
	if r.err == nil && start+size > maxRowSize {
		r.err = newColumnsError()
	}
	if r.err != nil {
		return make([]byte, size)
	}
	r.data = slices.Grow(r.data, size)[:start+size]
	value := slices.Clip(r.data[start:])
	_, r.err = io.ReadFull(r.input, value)
	if r.err == io.EOF || r.err == io.ErrUnexpectedEOF {
		r.err = newColumnsError()
	}
	if r.err != nil {
		clear(value)
	}
	return value
}

// Len reads the length of an Array, whose elements follow.
func (r *Row) Len() int {
	length := 0
	for shift := 0; shift < 28; shift += 7 {
		digit := r.Uint8()
		if r.err != nil {
			return 0
		}
		length |= int(digit&0x7f) << shift
		if digit < 0x80 && length <= maxRowSize {
			return length
		}
	}
	r.err = newColumnsError()
	return 0
}

// Bytes reads a String. The result is valid until the next row.
func (r *Row) Bytes() []byte {
	value := r.Fixed(r.Len())
	if r.err != nil {
		return nil
	}
	return value
}

// Text reads a String.
func (r *Row) Text() string { return string(r.Bytes()) }

// Texts reads an Array(String). An empty array is nil.
func (r *Row) Texts() []string {
	var values []string
	for range r.Len() {
		values = append(values, r.Text())
		if r.err != nil {
			return nil
		}
	}
	return values
}

// Bool reads a Bool, or the UInt8 of a condition.
func (r *Row) Bool() bool { return r.Uint8() != 0 }

// Float64 reads a Float64.
func (r *Row) Float64() float64 { return math.Float64frombits(r.Uint64()) }

// Uint8 reads a UInt8.
func (r *Row) Uint8() uint8 { return r.Fixed(1)[0] }

// Uint16 reads a UInt16.
func (r *Row) Uint16() uint16 { return binary.LittleEndian.Uint16(r.Fixed(2)) }

// Uint32 reads a UInt32.
func (r *Row) Uint32() uint32 { return binary.LittleEndian.Uint32(r.Fixed(4)) }

// Uint64 reads a UInt64.
func (r *Row) Uint64() uint64 { return binary.LittleEndian.Uint64(r.Fixed(8)) }

// Int32 reads an Int32.
func (r *Row) Int32() int32 { return int32(r.Uint32()) }

// Int64 reads an Int64.
func (r *Row) Int64() int64 { return int64(r.Uint64()) }
