package spend

import (
	"sync/atomic"

	"github.com/cespare/xxhash/v2"
)

// sizeMask selects the bits of a slot that hold the tokens. The other bits are those of the name's hash.
const sizeMask = 1<<24 - 1

// ConversationSizes remembers how many tokens the conversations have that providers store. It is a fixed table
// without locks, which forgets a conversation when another one gets its slot. The zero value is ready.
type ConversationSizes struct {
	slots [1 << 14]atomic.Uint64
}

// Remember records the size of the conversation whose name is prefix followed by id. It ignores an empty id.
func (s *ConversationSizes) Remember(prefix, id string, tokens int64) {
	if id == "" {
		return
	}
	var digest xxhash.Digest
	digest.Reset()
	digest.WriteString(prefix)
	digest.WriteString(id)
	hash := digest.Sum64()
	s.findSlot(hash).Store(hash&^sizeMask | uint64(min(tokens, sizeMask)))
}

// Find returns the size of the conversation with this name.
func (s *ConversationSizes) Find(name string) (tokens int64, known bool) {
	hash := xxhash.Sum64String(name)
	slot := s.findSlot(hash).Load()
	if slot&^sizeMask != hash&^sizeMask {
		return 0, false
	}
	return int64(slot & sizeMask), true
}

func (s *ConversationSizes) findSlot(hash uint64) *atomic.Uint64 {
	return &s.slots[hash%uint64(len(s.slots))]
}
