package entry

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"andon/words"
)

// Text describes the measurement.
func (b MeasuredBody) Text() string {
	var on, not []string
	cut := 0
	for _, p := range b.Points {
		if cut += p.Cut; p.EnforcingAt.IsZero() {
			not = append(not, p.Name)
		} else {
			on = append(on, p.Name)
		}
	}
	text := fmt.Sprintf("revision %d in force on %s", b.Revision, cmp.Or(strings.Join(on, ", "), "no gateway"))
	if b.TimeToEffect != nil {
		text += " after " + words.Span(time.Duration(*b.TimeToEffect*float64(time.Millisecond)))
	}
	if cut > 0 {
		text += ", cut " + words.Plural(int64(cut), "running request")
	}
	if len(not) > 0 {
		text += "; NOT on " + strings.Join(not, ", ") + ", whose lease has run out"
	}
	return text
}

// Extended describes an extension.
func (b ChangedBody) Extended() string {
	text := b.ID + " extended"
	if !b.ExpiresAt.IsZero() {
		text += " until " + b.ExpiresAt.UTC().Format(time.RFC3339)
	}
	if !b.ReviewBy.IsZero() {
		text += ", next review by " + b.ReviewBy.UTC().Format(time.RFC3339)
	}
	if b.Reason != "" {
		text += ": " + b.Reason
	}
	return text
}
