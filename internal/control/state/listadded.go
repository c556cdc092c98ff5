package state

import (
	"maps"
	"strconv"

	"andon/internal/control/entry"
)

// MaxAddedByHand is the number of hashes of entries added by hand that are remembered for each list.
const MaxAddedByHand = 20_000

// addedByHandAfter returns ListRecord.AddedByHand after a change of the list.
func (l *ListRecord) addedByHandAfter(b *entry.ListBody) map[uint64]uint64 {
	if l == nil || !b.Compared || b.Action == "loaded" && !b.KeepsAdded {
		return nil
	}
	if len(b.ByHand) == 0 {
		return l.AddedByHand
	}
	next := make(map[uint64]uint64, len(l.AddedByHand))
	maps.Copy(next, l.AddedByHand)
	for _, text := range b.ByHand {
		hash, err := strconv.ParseUint(text, 16, 64)
		switch {
		case err != nil:
		case b.Action == "removed":
			delete(next, hash)
		case len(l.AddedByHand)+len(b.ByHand) <= MaxAddedByHand:
			next[hash] = hash
			if canonical, err := strconv.ParseUint(b.Spellings[text], 16, 64); err == nil {
				next[hash] = canonical
			}
		}
	}
	maps.DeleteFunc(next, func(_, canonical uint64) bool { // a user who is removed in one spelling is removed in all
		_, listed := next[canonical]
		return !listed
	})
	return next
}
