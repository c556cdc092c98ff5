package counts

import (
	"bytes"
	"maps"
	"time"

	"github.com/go-json-experiment/json"
)

// line is one line of a stored book. Later lines replace what earlier ones say about the same record or status.
type line struct {
	Holder   string    `json:"holder,omitempty"`
	Status   *status   `json:"status,omitzero"`
	Records  Records   `json:"records,omitempty"`
	Shared   *shared   `json:"shared,omitzero"`
	Sessions []Session `json:"sessions,omitempty"`
}

// NeedsRewrite reports whether the stored book has to be replaced, because something was deleted.
func (b *Book) NeedsRewrite() bool { return b.restructured }

// Encode returns the lines to append to the stored book, or all lines if whole is set.
func (b *Book) Encode(whole bool) []byte {
	var data []byte
	appendLine := func(l line) {
		text, _ := json.Marshal(l) // Its texts were read from JSON.
		data = append(append(data, text...), '\n')
	}
	if whole || b.sharedChanged {
		appendLine(line{Shared: &b.shared})
	}
	for name, h := range b.holders {
		if !whole && !h.changed {
			continue
		}
		l := line{Holder: name, Status: &h.status}
		buckets := maps.Keys(h.unstored)
		if whole {
			buckets = maps.Keys(h.records)
		}
		for bucket := range buckets {
			r, exists := h.records[bucket]
			if !exists {
				r = Record{Bucket: bucket, Window: MinWindow}
			}
			l.Records = append(l.Records, r)
		}
		appendLine(l)
		h.changed = false
		clear(h.unstored)
	}
	var sessions []Session
	for id, s := range b.sessions {
		if whole || b.unstoredSessions[id] {
			sessions = append(sessions, s)
		}
	}
	if len(sessions) > 0 {
		appendLine(line{Sessions: sessions})
	}
	clear(b.unstoredSessions)
	b.sharedChanged = false
	b.restructured = b.restructured && !whole
	return data
}

// DecodeBook reads a stored book when a control plane starts to lead. It keeps what it can read of a damaged one.
func DecodeBook(data []byte, now time.Time) *Book {
	b := NewBook()
	damaged := false
	for text := range bytes.Lines(data) {
		var l line
		if json.Unmarshal(text, &l) != nil {
			damaged = damaged || bytes.HasSuffix(text, []byte("\n")) || len(text) == len(data) // A crash can cut the last line short.
			continue
		}
		if l.Shared != nil {
			clear(b.Merged)
			maps.Copy(b.Merged, l.Shared.Merged)
			maps.Copy(b.Models, l.Shared.Models)
			b.Lost = l.Shared.Lost
		}
		for _, s := range l.Sessions {
			b.putSession(s)
		}
		if l.Status == nil {
			continue
		}
		if h := b.findHolder(l.Holder); h != nil {
			h.status = *l.Status
			for _, r := range l.Records {
				b.put(h, r)
			}
		}
	}
	if damaged {
		b.NoteDamage(now)
	}
	b.noteOutage(now)
	b.restructured = len(data) > 0 // Nothing may be appended to a line that was cut short.
	return b
}

// NoteDamage records that the stored book could not be read.
func (b *Book) NoteDamage(now time.Time) { b.addLoss(Loss{Cause: CauseDamaged, At: now}) }
