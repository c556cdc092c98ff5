package triage

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

// Limits of mutes.
const (
	LongestMute = week
	mostMutes   = 100  // at a time
	matureAfter = week // a type, a source or a model that is younger is never muted
	SpikeFactor = 10   // times the usual count of an hour ends a mute
)

// Match says which cases a mute is about: those whose signals all have these exact values.
type Match struct {
	Type   string   `json:"type"`
	Source string   `json:"source,omitempty"`
	Group  string   `json:"group,omitempty"`
	Models []string `json:"models,omitempty"`
	Orgs   []string `json:"orgs,omitempty"`
}

// String describes the match: "drift from monitor about sim-large".
func (x *Match) String() string {
	text := x.Type
	if x.Source != "" {
		text += " from " + x.Source
	}
	if x.Group != "" {
		text += " in group " + x.Group
	}
	if about := slices.Concat(x.Models, x.Orgs); len(about) > 0 {
		text += " about " + strings.Join(about, ", ")
	}
	return text
}

// covers reports whether a case has the values. One with a marking never has: all readers see mutes.
func (x *Match) covers(k *incident.Case, w *watch, subject incident.Subject) bool {
	within := func(got, allowed []string) bool {
		return len(allowed) == 0 || len(got) > 0 && !slices.ContainsFunc(got, func(v string) bool { return !slices.Contains(allowed, v) })
	}
	return k.Marking == nil && k.Key.Overflow == "" && len(w.kinds) > 0 && (x.Group == "" || x.Group == k.Key.Group) && within(subject.Models, x.Models) && within(subject.Orgs, x.Orgs) &&
		!slices.ContainsFunc(w.kinds, func(kind Kind) bool { return kind.Type != x.Type || x.Source != "" && kind.Source != x.Source })
}

// Muted records a new mute.
type Muted struct {
	ID string `json:"id"`
	Match
	Reason string            `json:"reason"`
	Until  time.Time         `json:"until"`
	Level  incident.Severity `json:"level"`            // the worst that it hides: SEV-3 or SEV-4
	Usual  int64             `json:"usual"`            // signals in an hour that has any
	Logged map[string]int64  `json:"logged,omitempty"` // by open case that it covers: what the signal log had then
}

// Mute is a mute with what it has hidden. Only a State changes it.
type Mute struct {
	Muted
	By      string
	At      time.Time
	Ended   *MuteEnded // nil: its end is not in the ledger
	EndedAt time.Time
	Hidden  int      // messages
	Cases   []string // that those were about

	risen        string          // the case whose severity has ended it
	covered      map[string]bool // cases whose signals it counts
	signals      int64           // in the ledger
	hour, inHour int64           // the hour of the last of them, and how many came in it
}

// Active reports whether the mute hides messages at a time.
func (m *Mute) Active(now time.Time) bool {
	return m.Ended == nil && m.risen == "" && now.Before(m.Until)
}

// Kind returns the entry's type.
func (*Muted) Kind() string { return "mute.created" }

// Text describes what happened.
func (x *Muted) Text() string {
	return "muted alerts for " + x.Match.String() + " as " + x.ID + " until " + x.Until.UTC().Format(time.RFC3339) + ": " + x.Reason
}

// Messages returns none.
func (*Muted) Messages(*incident.Book) []Message { return nil }

func (x *Muted) fold(s *State, _ *incident.Book, m incident.Meta) (func(), error) {
	switch {
	case x.ID != s.nextMute():
		return nil, wrong("id", "The mute has ID %q, but the next ID should be %s.", x.ID, s.nextMute())
	case !x.Until.After(m.At) || x.Until.Sub(m.At) > LongestMute:
		return nil, wrong("for", "A mute must last more than 0s and at most 7d.")
	case x.Level != incident.Sev3 && x.Level != incident.Sev4:
		return nil, wrong("level", "Only alerts about SEV-3 and SEV-4 cases can be muted.")
	}
	return func() {
		mute := &Mute{Muted: *x, By: m.Actor, At: m.At, covered: map[string]bool{}}
		for id := range x.Logged {
			mute.covered[id] = true
		}
		s.Mutes, s.live = append(s.Mutes, mute), append(s.live, mute)
	}, nil
}

func (s *State) nextMute() string { return "m-" + strconv.Itoa(len(s.Mutes)+1) }

// Mute returns the mute with an id, or nil.
func (s *State) Mute(id string) *Mute {
	if n := incident.Number(id); n > 0 && n <= len(s.Mutes) && s.Mutes[n-1].ID == id {
		return s.Mutes[n-1]
	}
	return nil
}

// Muting returns the mute that hides the messages about a case now, or nil.
func (s *State) Muting(c *Counts, k *incident.Case, now time.Time) *Mute {
	w := s.open[k.ID]
	if w == nil || len(s.live) == 0 {
		return nil
	}
	subject := w.subject
	subject.Add(c.Of(k.ID).Subject)
	return s.muting(k, w, subject, now)
}

func (s *State) muting(k *incident.Case, w *watch, subject incident.Subject, now time.Time) *Mute {
	return slicesx.Find(s.live, func(m *Mute) bool {
		return m.Active(now) && m.covers(k, w, subject) && s.hides(m, w, subject, now)
	})
}

// hides reports whether a mute that covers a case may hide its messages.
func (s *State) hides(m *Mute, w *watch, subject incident.Subject, now time.Time) bool {
	return !w.level.Worse(m.Level) && s.known(w, subject, now)
}

// known reports whether the sources and models of a case are old enough to be muted.
func (s *State) known(w *watch, subject incident.Subject, now time.Time) bool {
	return !slices.ContainsFunc(w.kinds, func(k Kind) bool { return s.young(name{"source", k.Source}, now) }) &&
		!slices.ContainsFunc(subject.Models, func(model string) bool { return s.young(name{"model", model}, now) })
}

func (s *State) young(n name, now time.Time) bool {
	first, seen := s.first[n]
	return !seen || now.Sub(first) < matureAfter
}

// count counts a signal of the ledger.
func (m *Mute) count(caseID string, weight int64, at time.Time) {
	if hourOf(at) != m.hour {
		m.hour, m.inHour = hourOf(at), 0
	}
	m.covered[caseID] = true
	m.signals += weight
	m.inHour += weight
}

// hide counts a message.
func (m *Mute) hide(caseID string) {
	if m.Hidden++; !slices.Contains(m.Cases, caseID) {
		m.Cases = append(m.Cases, caseID)
	}
}

// Signals returns how many signals have come under the mute: in all, and in the hour that it is now.
func (m *Mute) Signals(c *Counts, now time.Time) (all, inHour int64) {
	if m.Ended != nil {
		return m.Ended.Signals, 0
	}
	if all = m.signals; m.hour == hourOf(now) {
		inHour = m.inHour
	}
	for id := range m.covered {
		if logged := c.Of(id).Signals - m.Logged[id]; logged > 0 {
			all += logged
			inHour += min(logged, c.Hours(id)[hourOf(now)])
		}
	}
	return all, inHour
}

// Why a mute has ended.
const (
	MuteExpired  = "expired"
	MuteLifted   = "lifted"   // by an operator
	MuteSeverity = "severity" // a case has become more severe
	MuteVolume   = "volume"   // an hour had ten times the usual count
)

// MuteEnded records the end of a mute, and what it hid.
type MuteEnded struct {
	ID      string   `json:"id"`
	Why     string   `json:"why"`
	Case    string   `json:"case,omitempty"` // with MuteSeverity
	Reason  string   `json:"reason,omitempty"`
	Signals int64    `json:"signals"`
	Hidden  int      `json:"messages"`
	Cases   []string `json:"cases,omitempty"`
}

// End returns the event that ends a mute.
func (m *Mute) End(c *Counts, why string, now time.Time) *MuteEnded {
	signals, _ := m.Signals(c, now)
	return &MuteEnded{ID: m.ID, Why: why, Case: m.risen, Signals: signals, Hidden: m.Hidden, Cases: slices.Clone(m.Cases)}
}

// Ending returns the event that has ended a mute, or is due to; nil if it goes on.
func (m *Mute) Ending(c *Counts, now time.Time) *MuteEnded {
	switch _, inHour := m.Signals(c, now); {
	case m.Ended != nil:
		return m.Ended
	case m.risen != "":
		return m.End(c, MuteSeverity, now)
	case !now.Before(m.Until):
		return m.End(c, MuteExpired, now)
	case inHour/SpikeFactor >= m.Usual:
		return m.End(c, MuteVolume, now)
	}
	return nil
}

func (s *State) endedMutes(x *Situation) (out []Event) {
	for _, m := range s.live {
		if end := m.Ending(x.Counts, x.Now); end != nil {
			out = append(out, end)
		}
	}
	return out
}

// Kind returns the entry's type.
func (*MuteEnded) Kind() string { return "mute.ended" }

func (x *MuteEnded) fold(s *State, _ *incident.Book, m incident.Meta) (func(), error) {
	mute := s.Mute(x.ID)
	switch {
	case mute == nil:
		return nil, notFound("Mute %q was not found.", x.ID)
	case mute.Ended != nil:
		return nil, &incident.Error{Code: incident.CodeState, Detail: "Mute " + x.ID + " has already ended."}
	}
	return func() {
		mute.Ended, mute.EndedAt, mute.covered = x, m.At, nil
		s.live = slices.DeleteFunc(s.live, func(o *Mute) bool { return o == mute })
	}, nil
}

// Says returns why the mute ended and what it hid.
func (x *MuteEnded) Says() string {
	why := map[string]string{MuteExpired: "has expired", MuteSeverity: "ended early because case " + x.Case + " is more severe",
		MuteVolume: "ended early because ten times the usual number of signals arrived in one hour"}[x.Why]
	text := "mute " + x.ID + " " + cmp.Or(why, "was deleted") + ". It matched " + words.Plural(x.Signals, "signal") + " and suppressed " + words.Plural(int64(x.Hidden), "alert")
	if len(x.Cases) > 0 {
		text += " about " + someOf(x.Cases)
	}
	return text
}

// Text describes what happened.
func (x *MuteEnded) Text() string {
	if x.Reason != "" {
		return x.Says() + ": " + x.Reason
	}
	return x.Says()
}

// Messages returns the alert that says what the mute hid.
func (x *MuteEnded) Messages(*incident.Book) []Message {
	return []Message{{Event: EventEnding, Key: x.ID, Text: words.Capital(x.Says()) + "."}}
}
