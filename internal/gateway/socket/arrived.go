package socket

import "io"

// recordOverhead is at least the number of bytes that TLS adds to one record, and less than it adds to two that
// hold an event each.
const recordOverhead = 64

// ReadArrived reads from src, which has to read from c: directly, or through TLS. TLS returns one record at a time,
// so after the first one, ReadArrived adds those that have arrived with it. It never waits for another record.
func (c *Conn) ReadArrived(src io.Reader, p []byte) (int, error) {
	c.received = 0
	n, err := src.Read(p)
	if !c.trying || c.received > 0 && c.received <= n+recordOverhead && !c.filled {
		return n, err
	}
	c.draining = true
	for more := n; err == nil && more > 0 && n < len(p); n += more {
		more, err = src.Read(p[n:])
	}
	if c.draining = false; n > 0 && err == (wouldBlock{}) {
		err = nil
	}
	return n, err
}
