package rowfile

import (
	"encoding/binary"
	"sync"
)

// blockSize is the most bytes in a block with several rows, so that the block fits into a page of SQLite.
const blockSize = 3900

// block has all rows whose keys are at least key and less than next. The zero value covers no key.
type block struct {
	key, next string
	value     []byte // the key and the value of each row in order, each preceded by its length
}

func (b block) sum() int64 { return checksum([]byte(b.key), []byte(b.next), b.value) }

func (b block) covers(key string) bool { return b.key <= key && key < b.next }

// cutField splits verified data after its first key or value.
func cutField(data []byte) (field, rest []byte) {
	length, start := binary.Uvarint(data)
	end := start + int(length)
	return data[start:end:end], data[end:]
}

// cutRow splits verified data after its first row.
func cutRow(data []byte) (key, value, rest []byte) {
	key, rest = cutField(data)
	value, rest = cutField(rest)
	return key, value, rest
}

func appendRow(data []byte, key string, value []byte) []byte {
	data = binary.AppendUvarint(data, uint64(len(key)))
	data = append(data, key...)
	data = binary.AppendUvarint(data, uint64(len(value)))
	return append(data, value...)
}

// findValue returns the value of a row, or nil if the block lacks it.
func (b block) findValue(wanted string) []byte {
	for data := b.value; len(data) > 0; {
		key, value, rest := cutRow(data)
		if string(key) == wanted {
			return value
		}
		data = rest
	}
	return nil
}

// merge returns the blocks that replace b if some rows are added or replaced. keys are sorted, and b covers them.
func (b block) merge(keys []string, rows map[string][]byte) []block {
	room := len(b.value)
	for _, key := range keys {
		room += len(key) + len(rows[key]) + 2*binary.MaxVarintLen32
	}
	merged := make([]byte, 0, room)
	old := b.value
	for _, added := range keys {
		for len(old) > 0 {
			key, _, rest := cutRow(old)
			if string(key) > added {
				break
			}
			if string(key) < added {
				merged = append(merged, old[:len(old)-len(rest)]...)
			}
			old = rest
		}
		merged = appendRow(merged, added, rows[added])
	}
	b.value = append(merged, old...)
	return b.split()
}

// split divides a block into parts of similar size, so that adding rows in random order leaves no tiny ones.
func (b block) split() (parts []block) {
	wanted := len(b.value) / (len(b.value)/blockSize + 1)
	for size := 0; size < len(b.value); {
		key, _, rest := cutRow(b.value[size:])
		sizeWithRow := len(b.value) - len(rest)
		if size == 0 || size < wanted && sizeWithRow <= blockSize {
			size = sizeWithRow
			continue
		}
		parts = append(parts, block{key: b.key, next: string(key), value: b.value[:size]})
		b = block{key: string(key), next: b.next, value: b.value[size:]}
		size = 0
	}
	return append(parts, b)
}

// recentBlocks keeps the blocks that were last read, because a walk through history reads their other rows next.
type recentBlocks struct {
	mu     sync.Mutex
	blocks [32]block
	oldest int
	writes uint64 // how often forget was called
}

// find returns the block that covers a key, or the zero value. Pass writes to add.
func (r *recentBlocks) find(key string) (found block, writes uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for i := range r.blocks {
		if r.blocks[i].covers(key) {
			return r.blocks[i], r.writes
		}
	}
	return block{}, r.writes
}

// add keeps a block, unless it has one large row, or a write may have replaced it while it was being read.
func (r *recentBlocks) add(b block, writes uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if writes == r.writes && len(b.value) <= blockSize {
		r.blocks[r.oldest] = b
		r.oldest = (r.oldest + 1) % len(r.blocks)
	}
}

// forget must be called after each write.
func (r *recentBlocks) forget() {
	r.mu.Lock()
	defer r.mu.Unlock()
	clear(r.blocks[:])
	r.writes++
}
