package incident

import (
	"slices"
	"strconv"
	"strings"

	"andon/internal/lib/paged"
)

// joinKey returns a different text for each list of parts.
func joinKey(parts ...string) string {
	key := make([]byte, 0, 128)
	for _, part := range parts {
		key = append(append(strconv.AppendInt(key, int64(len(part)), 10), ':'), part...)
	}
	return string(key)
}

func (k Key) encode() string {
	if k.topic != "" {
		k.Type = joinKey(k.Type, k.topic)
	}
	return joinKey(k.Group, k.Type, k.Source, k.Overflow, strconv.FormatBool(k.Exercise), k.models, k.marking)
}

func (b *Book) addSignal(s *Signal) {
	paged.Set(&b.signals, s.ID, s)
	paged.Append(&b.signalList, s.ID)
	s.previousOfType = paged.Value(&b.types, s.Type)
	paged.Set(&b.types, s.Type, new(s.ID))
	if s.Dedup == "" {
		return
	}
	paged.Set(&b.dedup, joinKey(s.By, s.Source, s.Dedup), new(s.ID))
	paged.Set(&b.dedup, joinKey(s.By, "", s.Dedup), new(s.ID))
	word, _, _ := strings.Cut(s.Dedup, " ")
	series := joinKey(s.By, s.Source, word)
	s.previousInSeries = paged.Value(&b.series, series)
	paged.Set(&b.series, series, new(s.ID))
}

// CountSignals returns how many signals the ledger has.
func (b *Book) CountSignals() int { return paged.Len(&b.signalList) }

// SignalAt returns the signal at a position from 0 to CountSignals()-1.
func (b *Book) SignalAt(position int) *Signal { return b.Signal(paged.At(&b.signalList, position)) }

// SearchSignals returns the first position from which all signals match, like sort.Search.
func (b *Book) SearchSignals(matches func(*Signal) bool) int {
	return paged.Search(&b.signalList, func(id string) bool { return matches(b.Signal(id)) })
}

// HasSignalType reports whether the ledger has a signal of a type.
func (b *Book) HasSignalType(name string) bool { return paged.Get(&b.types, name) != nil }

// FindSignalsOfType returns the signals of a type whose IDs have at least a number, newest first.
func (b *Book) FindSignalsOfType(name string, from int) (found []*Signal) {
	for s := b.Signal(paged.Value(&b.types, name)); s != nil && Number(s.ID) >= from; s = b.Signal(s.previousOfType) {
		found = append(found, s)
	}
	return found
}

// FindSeries returns the signals of a sender and source whose dedup keys have this first word, oldest first.
func (b *Book) FindSeries(sender, source, word string) (found []*Signal) {
	for s := b.Signal(paged.Value(&b.series, joinKey(sender, source, word))); s != nil; s = b.Signal(s.previousInSeries) {
		found = append(found, s)
	}
	slices.Reverse(found)
	return found
}
