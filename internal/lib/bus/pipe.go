package bus

import (
	"cmp"
	"net"
	"time"

	"github.com/nats-io/nats.go"

	"andon/internal/lib/netx"
)

// Pipe opens a raw connection to a server without a socket of its own.
type Pipe func() (net.Conn, error)

// InProcessConn opens the connection. The NATS client calls it.
func (p Pipe) InProcessConn() (net.Conn, error) { return p() }

// inProcessAttempts allows for handshakes that time out because the whole process is paused, for example by its CPU
// limit. The server waits for only two seconds.
const inProcessAttempts = 3

// ConnectInProcess connects to a server in this process, and returns an error if that fails. as is a name as in
// [DialAs], or "" for the control plane.
func ConnectInProcess(open Pipe, name, as, token string) (*Bus, error) {
	inbox := "_INBOX." + cmp.Or(as, "control")
	for attempt := 1; ; attempt++ {
		b, err := connect(netx.Network{}, "", name, as, token, nats.InProcessServer(open), nats.RetryOnFailedConnect(false), nats.CustomInboxPrefix(inbox))
		if err == nil || attempt == inProcessAttempts {
			return b, err
		}
	}
}

// DialPipe is [DialAs] with a token, to whichever server open reaches each time that the client reconnects.
func DialPipe(open Pipe, name, as, token string) (*Bus, error) {
	delay := func(int) time.Duration { return 50 * time.Millisecond }
	return connect(netx.Network{}, "", name, as, token, nats.InProcessServer(open), nats.CustomInboxPrefix("_INBOX."+as), nats.CustomReconnectDelay(delay))
}
