package socket

import (
	"io"
	"sync"
)

// TLS writes each record with a system call of its own, and cannot continue a record that was written in part. So
// that it can be used without either cost, a Conn can collect what is written to it in a queue.

// writeMode says what Write does with its bytes.
type writeMode uint8

const (
	direct    writeMode = iota // It sends them, after those in the queue.
	gathering                  // It adds them to the queue, and sends the queue when that is full.
	queuing                    // It only adds them to the queue.
)

const (
	small      = 80 << 10 // A write up to this size takes so little time that the scheduler need not be told of it.
	gatherSize = 60 << 10 // With one more record, a full queue is still small.
)

var queues = sync.Pool{New: func() any { return new([]byte) }}

// Write implements net.Conn.
func (c *Conn) Write(p []byte) (int, error) {
	c.writing.Lock()
	defer c.writing.Unlock()
	if c.mode == direct {
		if err := c.flushLocked(); err != nil {
			return 0, err
		}
		return c.send(p)
	}
	if c.queue == nil {
		c.queue = queues.Get().(*[]byte)
	}
	if *c.queue = append(*c.queue, p...); c.mode == gathering && len(*c.queue) >= gatherSize {
		return len(p), c.flushLocked()
	}
	return len(p), nil
}

// WriteTogether writes the parts to w, which has to write to c, and sends the result with few system calls.
func (c *Conn) WriteTogether(w io.Writer, parts ...[]byte) (err error) {
	c.writing.Lock()
	c.mode = gathering
	c.writing.Unlock()
	for i := 0; i < len(parts) && err == nil; i++ {
		_, err = w.Write(parts[i])
	}
	c.writing.Lock()
	defer c.writing.Unlock()
	if c.mode = direct; err != nil {
		return err
	}
	return c.flushLocked()
}

// WriteWithoutWaiting writes p to w, which has to write to c, and sends as much of the result as the system accepts
// at once. The rest goes out with Flush or the next write. It does nothing and reports false if another write is in
// progress, as when TLS answers a message of a peer that does not read.
func (c *Conn) WriteWithoutWaiting(w io.Writer, p []byte) bool {
	if !c.writing.TryLock() {
		return false
	}
	c.mode = queuing
	c.writing.Unlock()
	_, err := w.Write(p)
	c.writing.Lock()
	defer c.writing.Unlock()
	if c.mode = direct; c.queue != nil {
		c.dequeue(c.sendNow(*c.queue))
	}
	return err == nil
}

// Flush sends the bytes that WriteWithoutWaiting has left.
func (c *Conn) Flush() error {
	c.writing.Lock()
	defer c.writing.Unlock()
	return c.flushLocked()
}

func (c *Conn) flushLocked() error {
	if c.queue == nil {
		return nil
	}
	n, err := c.send(*c.queue)
	c.dequeue(n)
	return err
}

// dequeue removes the first n bytes from the queue, and gives its memory back if it is then empty.
func (c *Conn) dequeue(n int) {
	q := c.queue
	if *q = (*q)[:copy(*q, (*q)[n:])]; len(*q) == 0 {
		c.queue = nil
		queues.Put(q)
	}
}

// send writes all of p to the system.
func (c *Conn) send(p []byte) (n int, err error) {
	if len(p) <= small {
		if n = c.sendNow(p); n == len(p) {
			return n, nil
		}
	}
	more, err := c.Conn.Write(p[n:])
	c.Written += more
	return n + more, err
}

// sendNow writes as much of p as is possible without blocking, and returns how much that is.
func (c *Conn) sendNow(p []byte) int {
	if c.sys == nil || len(p) == 0 {
		return 0
	}
	if c.write == nil {
		c.write = func(fd uintptr) bool {
			c.unsent = c.unsent[writeNow(fd, c.unsent):]
			return true
		}
	}
	c.unsent = p
	c.sys.Write(c.write)
	n := len(p) - len(c.unsent)
	c.unsent = nil
	c.Written += n
	return n
}
