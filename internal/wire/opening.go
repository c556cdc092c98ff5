package wire

import (
	"github.com/cespare/xxhash/v2"

	"andon/internal/wire/scan"
)

// HashOpening returns a hash of the text with which a conversation begins, after its system messages. It ignores
// everything else in that message, because clients move cache markers and change its form between requests.
// ok is false if the message has no text.
func (e *Envelope) HashOpening() (hash uint64, ok bool) {
	message := e.Opening
	if message == nil {
		message = e.First
	}
	if len(message) == 0 {
		return 0, false
	}
	h := textHasher{scanner: scan.New(message)}
	defer h.scanner.Free()
	h.digest.Reset()
	h.addValue()
	return h.digest.Sum64(), h.hasText
}

type textHasher struct {
	scanner *scan.Scanner
	digest  xxhash.Digest
	hasText bool
}

func (h *textHasher) addValue() {
	s := h.scanner
	switch s.Kind() {
	case '"':
		text := s.Bytes(s.Skip())
		h.digest.Write(text)
		h.hasText = h.hasText || len(text) > len(`""`)
	case '[':
		s.Elements(h.addValue)
	default:
		s.Members(h.addMember)
	}
}

func (h *textHasher) addMember(name []byte) {
	switch string(name) {
	case "content", "parts", "text":
		h.addValue()
	default:
		h.scanner.Skip()
	}
}
