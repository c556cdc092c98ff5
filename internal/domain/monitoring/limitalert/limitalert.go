// Package limitalert decides when Andon says that a limit is nearly used up, or refuses requests.
//
// Guarantees:
//   - Each organization or API key is named at most once in a window for being near the limit, and once for a refusal.
//   - A limit's first refusal in a window is announced at once. Otherwise, a limit sends at most one message an hour,
//     which names all callers that have been waiting.
package limitalert

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"andon/correction"
	"andon/internal/lib/slicesx"
)

// Type is the type of the ledger entry with a Message.
const Type = "limit.used"

const (
	// MinWindow is the shortest window of a limit whose refusals are announced. Callers can wait for a shorter one.
	MinWindow = time.Hour

	// MinWarningWindow is the shortest window of a limit that warns before it refuses.
	MinWarningWindow = 24 * time.Hour

	// WarningShare is the part of a limit at which it warns.
	WarningShare = 0.8

	digestInterval = time.Hour
	maxCallers     = 2000 // of one message; further ones wait for the next
)

// Caller is one count of a limit.
type Caller struct {
	Name      string `json:"name,omitempty"` // an organization, API key or model; "": all callers together, or an end user
	Used      int64  `json:"used,omitzero"`  // in the unit of the limit's metric
	IsRefused bool   `json:"refused,omitzero"`
}

// Message announces callers of one limit.
type Message struct {
	Correction string   `json:"correction"`
	Callers    []Caller `json:"callers,omitempty"` // Releases before 0.8 have left them out, and only announced refusals.
}

// ListCallers returns the message's callers, of which there is at least one.
func (m *Message) ListCallers() []Caller {
	if len(m.Callers) == 0 {
		return []Caller{{IsRefused: true}}
	}
	return m.Callers
}

// Describe returns the text for the audit log.
func (m Message) Describe() string {
	if slices.ContainsFunc(m.ListCallers(), func(c Caller) bool { return c.IsRefused }) {
		return "a caller has used up limit " + m.Correction
	}
	return "a caller has nearly used up limit " + m.Correction
}

// History is what has been announced about one limit. Its values are never changed, so it can be read without a lock.
type History struct {
	LastMessage time.Time
	LastRefusal time.Time
	Callers     map[string]Announced
}

// Announced is the latest message about one caller.
type Announced struct {
	Caller
	At time.Time
}

// With returns the history after a message.
func (h History) With(m *Message, window correction.Window, at time.Time) History {
	callers := map[string]Announced{}
	maps.Copy(callers, h.Callers)
	start := window.FindStart(at)
	maps.DeleteFunc(callers, func(_ string, a Announced) bool { return a.At.Before(start) })
	for _, c := range m.ListCallers() {
		callers[c.Name] = Announced{c, at}
		if c.IsRefused {
			h.LastRefusal = at
		}
	}
	h.Callers = callers
	h.LastMessage = at
	return h
}

// IsNear reports whether a count has reached the share at which a limit warns.
func IsNear(p *correction.Params, used int64) bool {
	return float64(used) >= WarningShare*float64(p.Maximum())
}

// Choose returns the callers to announce now, the fullest first, or none.
func (h *History) Choose(p *correction.Params, callers []Caller, now time.Time) []Caller {
	start := p.Window.FindStart(now)
	isNews := func(c Caller) bool {
		earlier := h.Callers[c.Name]
		wasNamed := !earlier.At.Before(start)
		if c.IsRefused {
			return time.Duration(p.Window) >= MinWindow && !(wasNamed && earlier.IsRefused)
		}
		return time.Duration(p.Window) >= MinWarningWindow && IsNear(p, c.Used) && !wasNamed
	}
	news := slicesx.Filter(callers, isNews)
	isFirstRefusal := h.LastRefusal.Before(start) && slices.ContainsFunc(news, func(c Caller) bool { return c.IsRefused })
	isInThisHour := now.Sub(h.LastMessage).Abs() < digestInterval && !h.LastMessage.Before(start)
	if isInThisHour && !isFirstRefusal {
		return nil
	}
	slices.SortFunc(news, compareCallers)
	return news[:min(len(news), maxCallers)]
}

// compareCallers puts refused callers first, and then the fullest.
func compareCallers(a, b Caller) int {
	switch {
	case a.IsRefused && !b.IsRefused:
		return -1
	case b.IsRefused && !a.IsRefused:
		return 1
	}
	return cmp.Or(cmp.Compare(b.Used, a.Used), strings.Compare(a.Name, b.Name))
}
