package limit

import (
	"bytes"
	"errors"
	"math"
	"strings"
	"testing"
)

func makeName(size int64) string { return strings.Repeat("x", int(size)) }

func TestDecodeMessage_SizeLimits(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name  string
		limit int64
		fill  func(m *Message, size int64)
	}{
		{"sender", maxName, func(m *Message, n int64) { m.From.Name = makeName(n) }},
		{"fleet", maxMembers, func(m *Message, n int64) { m.Size = int(n) }},
		{"rank", maxAmount, func(m *Message, n int64) { m.Rank = uint64(n) }},
		{"entries", wordCounts, func(m *Message, n int64) { m.Entries = make([]entry, n) }},
		{"notes", messageNotes, func(m *Message, n int64) { m.Notes = make([]note, n) }},
		{"claim", maxAmount, func(m *Message, n int64) { m.Entries = []entry{{N: n}} }},
		{"window", 2 * int64(maxWindow), func(m *Message, n int64) { m.Entries = []entry{{Window: n}} }},
		{"owner", maxName, func(m *Message, n int64) { m.Entries = []entry{{Of: Process{Name: makeName(n)}}} }},
	} {
		for size, want := range map[int64]error{tc.limit: nil, tc.limit + 1: errMessage} {
			m := Message{From: Process{Name: "gw-1"}}
			tc.fill(&m, size)
			data, _ := m.Encode()
			if _, err := DecodeMessage(data); !errors.Is(err, want) {
				t.Errorf("%s of size %d: got %v, want %v", tc.name, size, err, want)
			}
		}
	}
	for size, want := range map[int]error{maxMessage: nil, maxMessage + 1: errMessage} {
		data := bytes.Repeat([]byte(" "), size)
		copy(data, `{"from":{"name":"gw-1"}}`)
		if _, err := DecodeMessage(data); !errors.Is(err, want) {
			t.Errorf("%d bytes: got %v, want %v", size, err, want)
		}
	}
	if _, err := DecodeMessage([]byte(`{"from":{"name":"gw-1"},`)); err == nil {
		t.Error("a message that was cut short is accepted")
	}
}

func TestWord_IsSoundWithinItsLimits(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name           string
		valid, invalid int64
		fill           func(w *Word, n int64)
	}{
		{"no gateway", 1, 0, func(w *Word, n int64) { w.Gateway = makeName(n) }},
		{"long gateway", 64, 65, func(w *Word, n int64) { w.Gateway = makeName(n) }},
		{"boot", 64, 65, func(w *Word, n int64) { w.Boot = makeName(n) }},
		{"parts", maxParts, maxParts + 1, func(w *Word, n int64) { w.Parts = int(n) }},
		{"negative part", 0, -1, func(w *Word, n int64) { w.Part = int(n) }},
		{"part beyond the last", 0, 1, func(w *Word, n int64) { w.Part = int(n) }},
		{"round", math.MaxInt64 - 1, math.MaxInt64, func(w *Word, n int64) { w.Round = uint64(n) }},
		{"counts", wordCounts, wordCounts + 1, func(w *Word, n int64) { w.Counts = make([]Count, n) }},
	} {
		for n, want := range map[int64]bool{tc.valid: true, tc.invalid: false} {
			w := Word{Gateway: "gw-1", Parts: 1}
			tc.fill(&w, n)
			checkEqual(t, tc.name, w.sound(), want)
		}
	}
}

func TestWords_SplitsLargeRounds(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		counts []Count
		want   []int
	}{
		"nothing":     {nil, []int{0}},
		"many counts": {make([]Count, wordCounts+1), []int{wordCounts, 1}},
		"many values": {[]Count{{Values: make([]uint64, wordValues)}, {}}, []int{1, 1}},
	} {
		var sizes []int
		for _, w := range new(Fleet).words(tc.counts, "", false) {
			sizes = append(sizes, len(w.Counts))
		}
		checkEqual(t, name, sizes, tc.want)
	}
}
