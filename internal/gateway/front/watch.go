package front

import (
	"net"
	"time"
)

// States of the watch for a disconnected client.
const (
	idle    = iota
	armed   // the request is read; it may be answered too soon to need a watch
	watched // by the server's socket.Watcher
	peeking // a goroutine waits for a byte or the end
)

// arm prepares the watch for a disconnected client. The request must have been read completely:
// what arrives then is the next request or the end.
//
// The timer is not stopped and set again for each request, since that may wake another thread.
func (c *conn) arm() {
	c.r.Rest()
	c.wmu.Lock()
	defer c.wmu.Unlock()
	c.state, c.armedAt = armed, time.Since(c.s.began)
	if c.timer == nil {
		c.timer = time.AfterFunc(watchAfter, c.tick)
	} else if !c.ticking {
		c.timer.Reset(watchAfter)
	}
	c.ticking = true
}

// tick begins the watch if the request is old enough.
func (c *conn) tick() {
	c.wmu.Lock()
	left := watchAfter - (time.Since(c.s.began) - c.armedAt)
	due := c.state == armed && left <= 0
	if c.ticking = c.state == armed && !due; c.ticking {
		c.timer.Reset(left)
	}
	if due && c.s.watcher.Add(c.sock, c.look) {
		c.state, due = watched, false
	}
	c.wmu.Unlock()
	if due {
		c.look()
	}
}

// look waits until the client sends a byte or disconnects.
func (c *conn) look() {
	c.wmu.Lock()
	if c.state != armed && c.state != watched {
		c.wmu.Unlock()
		return
	}
	c.state = peeking
	ended := make(chan struct{})
	c.peeked = ended
	c.allow(0, 0) // a call may take any time
	c.wmu.Unlock()
	defer close(ended)
	if err := c.r.Wait(); err != nil {
		if ne, ok := err.(net.Error); !ok || !ne.Timeout() {
			c.wmu.Lock()
			c.parted = true
			depart := c.depart
			c.wmu.Unlock()
			c.cancel()
			if depart != nil {
				depart()
			}
		}
	}
}

// disarm ends the watch. It reports false if the client has disconnected.
func (c *conn) disarm() bool {
	c.wmu.Lock()
	was, ended := c.state, c.peeked
	c.state = idle
	c.s.watcher.Remove(c.sock)
	c.wmu.Unlock()
	if was != peeking {
		return true
	}
	c.nc.SetReadDeadline(time.Unix(1, 0))
	<-ended
	c.until = time.Time{}
	c.nc.SetReadDeadline(time.Time{})
	return !c.parted
}
