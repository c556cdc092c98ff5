package gateway

import "sync"

// bufferSize is the size of the buffers that calls borrow, in bytes. A stream that waits has none.
const bufferSize = 8 << 10

var buffers = sync.Pool{New: func() any { return new([bufferSize]byte) }}

func borrow() []byte { return buffers.Get().(*[bufferSize]byte)[:] }

// giveBack sets *b to nil. Nothing else may refer to its bytes, since another call may get them.
func giveBack(b *[]byte) {
	if cap(*b) == bufferSize {
		buffers.Put((*[bufferSize]byte)((*b)[:bufferSize]))
	}
	*b = nil
}
