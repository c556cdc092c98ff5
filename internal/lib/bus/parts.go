package bus

import (
	"crypto/rand"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/nats-io/nats.go"
)

// A NATS server accepts messages of up to 1 MiB unless configured otherwise, and the state
// with many corrections is larger. So a response that is too large is sent in parts, if the
// request says that the sender can join them.

// inParts is a message header. On a request it says that the response may come in parts. On a
// part it has the response's id, the number of the part from 1, and the number of parts.
const inParts = "Andon-Parts"

// partHead is the space reserved for the header of a part, in bytes.
const partHead = 256

// TooLarge means that data does not fit into one message of the server.
type TooLarge struct {
	Size, Most int    // bytes
	Why        string // why it could not be sent in parts; "" if parts are not possible for this kind of message
}

func (e *TooLarge) Error() string {
	why := ""
	if e.Why != "" {
		why = ", and " + e.Why
	}
	return fmt.Sprintf("the message has %d bytes, but the message bus accepts at most %d%s; raise max_payload on the NATS server", e.Size, e.Most, why)
}

// fits returns an error if a message of n bytes is too large for the server. It returns nil
// while the server's limit is unknown.
func (b *Bus) fits(n int) error {
	if most := b.nc.MaxPayload(); most > 0 && int64(n) > most {
		return &TooLarge{Size: n, Most: int(most)}
	}
	return nil
}

// reply sends the response to a request to its inbox, in parts if necessary.
func (b *Bus) reply(asked *nats.Msg, to string, data []byte) error {
	var large *TooLarge
	if !errors.As(b.fits(len(data)), &large) {
		return b.nc.Publish(to, data)
	}
	switch {
	case asked.Header.Get(inParts) == "":
		large.Why = "the requester needs an upgrade before it can receive a response in parts"
		return large
	case len(data) > MaxPayload:
		large.Why = fmt.Sprintf("even a response in parts is limited to %d bytes", MaxPayload)
		return large
	case large.Most <= 2*partHead:
		return large
	}
	size := large.Most - partHead
	id, n := rand.Text(), (len(data)+size-1)/size
	for i := range n {
		part := &nats.Msg{Subject: to, Data: data[i*size : min((i+1)*size, len(data))],
			Header: nats.Header{inParts: {fmt.Sprintf("%s %d %d", id, i+1, n)}}}
		if err := b.nc.PublishMsg(part); err != nil {
			return fmt.Errorf("cannot send part %d of %d of the response: %w", i+1, n, err)
		}
	}
	return nil
}

// question returns a request whose response may come in parts.
func (b *Bus) question(subject, inbox string, data []byte) *nats.Msg {
	m := &nats.Msg{Subject: b.spoken(subject), Reply: inbox, Data: data}
	if b.nc.HeadersSupported() {
		m.Header = nats.Header{inParts: {"1"}}
	}
	return m
}

// ask publishes a request.
func (b *Bus) ask(subject, inbox string, data []byte) error {
	if err := b.fits(len(data) + partHead); err != nil {
		return err
	}
	return b.nc.PublishMsg(b.question(subject, inbox, data))
}

// parts joins the parts of responses. NATS delivers the parts of one response in order; if one
// is lost, the response is dropped.
type parts map[string]*partial

type partial struct {
	next, of int
	data     []byte
}

// mostPartial limits how many incomplete responses are kept.
const mostPartial = 1 << 10

// add takes a message of a sender. whole reports whether data is a complete response.
func (p parts) add(from string, m *nats.Msg) (data []byte, whole bool) {
	head := m.Header.Get(inParts)
	if head == "" {
		return m.Data, true
	}
	f := strings.Fields(head)
	if len(f) != 3 {
		return nil, false
	}
	i, err1 := strconv.Atoi(f[1])
	n, err2 := strconv.Atoi(f[2])
	key := from + " " + f[0]
	one := p[key]
	if err1 == nil && err2 == nil && i == 1 && n > 1 && one == nil && len(p) < mostPartial {
		one = &partial{next: 1, of: n}
		p[key] = one
	}
	if one == nil {
		return nil, false
	}
	if i != one.next || n != one.of || len(one.data)+len(m.Data) > MaxPayload {
		delete(p, key)
		return nil, false
	}
	one.next++
	if one.data = append(one.data, m.Data...); i < n {
		return nil, false
	}
	delete(p, key)
	return one.data, true
}
