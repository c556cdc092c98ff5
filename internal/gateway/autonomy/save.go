package autonomy

import (
	"cmp"
	"slices"
	"time"

	"andon/internal/domain/counts"
)

const millisecond = int64(time.Millisecond)

// TakeUnsaved returns the sessions that this gateway has changed since the last call, or all of them, for the
// control plane. If there are too many, it returns the most recently used.
func (t *Table) TakeUnsaved(mono int64, all bool) (list []counts.Session) {
	if !t.unsaved.Swap(false) && !all {
		return nil
	}
	for a, names := range t.listSessions() {
		a.mu.Lock()
		s := counts.Session{Origin: a.origin, Began: min(a.began-mono, 0) / millisecond, Last: min(a.last-mono, 0) / millisecond,
			Steps: a.steps, ToolCalls: a.toolCalls, Spend: a.spend}
		wanted := (a.unsaved || all) && a.steps > 0
		a.unsaved = false
		a.mu.Unlock()
		if !wanted {
			continue
		}
		for _, name := range names {
			s.ID = name
			list = append(list, s)
		}
	}
	slices.SortFunc(list, func(a, b counts.Session) int { return cmp.Compare(b.Last, a.Last) })
	return list[:min(len(list), counts.MaxSessions)]
}

// Adopt raises sessions to the totals that the control plane has saved. It ignores malformed ones.
func (t *Table) Adopt(saved []counts.Session, mono int64) {
	toMono := func(milliseconds int64) int64 { return mono + min(max(milliseconds, -1<<40), 0)*millisecond }
	for _, s := range saved {
		total := Use{s.Steps, s.ToolCalls, s.Spend}
		if !total.inRange() {
			continue
		}
		a := t.Get(s.ID)
		if a != nil && a.beganAfter(s.Began, mono) {
			continue
		}
		if a == nil && s.Origin != 0 {
			a = t.Get(s.Origin)
		}
		if a == nil {
			a = Begin(toMono(s.Last))
		}
		a.addRemote(Use{}, total, toMono(s.Began), toMono(s.Last))
		t.Tie(s.ID, a, mono)
		if s.Origin != 0 {
			a.agreeOnOrigin(s.Origin)
			t.Tie(s.Origin, a, mono)
		}
		t.MarkChanged()
	}
}

// beganAfter reports whether the session is a later one than a saved one under the same ID.
func (a *Session) beganAfter(savedBegan, mono int64) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return counts.Session{Began: (a.began - mono) / millisecond}.BeganAfter(savedBegan)
}
