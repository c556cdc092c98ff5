package bus

import (
	"fmt"
	"strconv"

	"github.com/nats-io/nats.go"
)

// termHeader is a message header with the sender's term as leader. Clients that do not know it ignore it.
const termHeader = "Andon-Term"

// termHeaderSize is the space reserved for that header, in bytes.
const termHeaderSize = 64

// PublishInTerm is Publish for a leader. Receivers find the term in Msg.Term.
func (b *Bus) PublishInTerm(subject string, term uint64, data []byte) error {
	if term == 0 || b.checkLink() != nil || !b.nc.HeadersSupported() {
		return b.Publish(subject, data)
	}
	err := b.fits(len(data) + termHeaderSize)
	if err == nil {
		header := nats.Header{termHeader: {strconv.FormatUint(term, 10)}}
		err = b.nc.PublishMsg(&nats.Msg{Subject: b.spoken(subject), Header: header, Data: data})
	}
	if err != nil {
		return fmt.Errorf("cannot publish to %s on the message bus: %w", subject, b.cause(err))
	}
	return nil
}

// readTerm returns the term in a message's header, or 0 if it has none.
func readTerm(m *nats.Msg) uint64 {
	text := m.Header.Get(termHeader)
	if text == "" {
		return 0
	}
	term, _ := strconv.ParseUint(text, 10, 64)
	return term
}
