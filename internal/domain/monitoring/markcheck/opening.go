package markcheck

import (
	"bytes"

	"andon/internal/lib/refusal"
)

// openingBytes is how much of an answer is checked.
const openingBytes = refusal.MaxBytes

// The tags between which a self-hosted model writes its reasoning, unless its server moves that to another field.
const (
	reasoningStart = "<think>"
	reasoningEnd   = "</think>"
)

// opening is the beginning of an answer, without the reasoning and the white space before it.
type opening struct {
	buffer      [openingBytes]byte
	size        int
	isReasoning bool // The buffer has only what may be the beginning of reasoningEnd.
}

// text returns the opening as far as it has arrived.
func (o *opening) text() []byte {
	if o.isReasoning {
		return nil
	}
	return o.buffer[:o.size]
}

// isFull reports whether further text would be ignored.
func (o *opening) isFull() bool { return o.size == openingBytes }

// add appends the next part of the answer.
func (o *opening) add(part []byte) {
	for len(part) > 0 && !o.isFull() {
		hasBegun := o.size >= len(reasoningStart) && !o.isReasoning
		copied := copy(o.buffer[o.size:], part)
		o.size += copied
		part = part[copied:]
		if !hasBegun {
			o.dropLead()
		}
	}
}

// dropLead removes what comes before the answer from the buffer.
func (o *opening) dropLead() {
	const whiteSpace = " \t\r\n"
	rest := bytes.TrimLeft(o.buffer[:o.size], whiteSpace)
	if o.isReasoning || bytes.HasPrefix(rest, []byte(reasoningStart)) {
		_, answer, hasEnded := bytes.Cut(rest, []byte(reasoningEnd))
		o.isReasoning = !hasEnded
		if hasEnded {
			rest = bytes.TrimLeft(answer, whiteSpace)
		} else {
			rest = rest[max(0, len(rest)-len(reasoningEnd)):]
		}
	}
	o.size = copy(o.buffer[:], rest)
}
