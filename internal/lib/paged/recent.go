package paged

import "unsafe"

// Each Map keeps what it has last read, because pages and reminders return to the same few thousand records.
const (
	recentBytes   = 8 << 20 // of rows
	valueOverhead = 128     // what a value counts for beyond its row
	missingKeys   = 16 << 10
)

// recentValues keeps values from being freed, up to recentBytes. The oldest goes first.
type recentValues struct {
	queue []recentValue
	bytes int
}

type recentValue struct {
	value unsafe.Pointer
	bytes int
}

func (r *recentValues) add(value unsafe.Pointer, rowBytes int) {
	r.queue = append(r.queue, recentValue{value, rowBytes + valueOverhead})
	for r.bytes += rowBytes + valueOverhead; r.bytes > recentBytes; r.queue = r.queue[1:] {
		r.bytes -= r.queue[0].bytes
		r.queue[0].value = nil
	}
}
