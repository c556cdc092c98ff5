//go:build !linux

package arrival

import (
	"net"
	"time"
)

func askForStamps(*net.TCPConn) bool { return false }

func readStamped(c *net.TCPConn, p []byte) (n int, arrived time.Time, err error) {
	n, err = c.Read(p)
	return n, time.Now(), err
}
