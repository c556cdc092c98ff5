package socket

import "golang.org/x/sys/unix"

// Unacknowledged returns how many of the bytes written the peer has not acknowledged, or 0 if that is not known.
func (c *Conn) Unacknowledged() (n int) {
	if c.sys != nil {
		c.sys.Control(func(fd uintptr) { n, _ = unix.IoctlGetInt(int(fd), unix.SIOCOUTQ) })
	}
	return n
}
