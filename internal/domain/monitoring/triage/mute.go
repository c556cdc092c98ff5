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

// These are the limits of mutes.
const (
	LongestMute    = week
	maxActiveMutes = 100
	minAgeToMute   = week // A type, source or model that was first seen more recently cannot be muted.
	SpikeFactor    = 10   // A mute ends when an hour has this many times the usual number of signals.
)

// Match selects the cases of a mute. A case matches if all its signals have exactly these values.
type Match struct {
	Type   string   `json:"type"`
	Source string   `json:"source,omitempty"`
	Group  string   `json:"group,omitempty"`
	Models []string `json:"models,omitempty"`
	Orgs   []string `json:"orgs,omitempty"`
}

// String describes the match: "drift from monitor about sim-large".
func (match *Match) String() string {
	text := match.Type
	if match.Source != "" {
		text += " from " + match.Source
	}
	if match.Group != "" {
		text += " in group " + match.Group
	}
	if about := slices.Concat(match.Models, match.Orgs); len(about) > 0 {
		text += " about " + strings.Join(about, ", ")
	}
	return text
}

// coversCase reports whether a case matches. A case with a marking never matches, because every reader can see mutes.
func (match *Match) coversCase(k *incident.Case, cs *caseState, subject incident.Subject) bool {
	within := func(got, allowed []string) bool {
		return len(allowed) == 0 ||
			len(got) > 0 && !slices.ContainsFunc(got, func(v string) bool { return !slices.Contains(allowed, v) })
	}
	if k.Marking != nil || k.Key.Overflow != "" || len(cs.kinds) == 0 {
		return false
	}
	if match.Group != "" && match.Group != k.Key.Group {
		return false
	}
	if !within(subject.Models, match.Models) || !within(subject.Orgs, match.Orgs) {
		return false
	}
	return !slices.ContainsFunc(cs.kinds, func(kind Kind) bool {
		return kind.Type != match.Type || match.Source != "" && kind.Source != match.Source
	})
}

// Muted records a new mute.
type Muted struct {
	ID string `json:"id"`
	Match
	Reason string    `json:"reason"`
	Until  time.Time `json:"until"`
	// Level is the highest severity that the mute suppresses, which is SEV-3 or SEV-4.
	Level incident.Severity `json:"level"`
	// Usual is the average number of signals in an hour that has any.
	Usual int64 `json:"usual"`
	// Logged has the count in the signal log for each matching open case, when the mute was created.
	Logged map[string]int64 `json:"logged,omitempty"`
}

// Mute is a mute together with what it has suppressed. Only a State changes it.
type Mute struct {
	Muted
	By      string
	At      time.Time
	Ended   *MuteEnded // Ended is nil until the ledger records the end.
	EndedAt time.Time
	Hidden  int      // Hidden counts the suppressed alerts.
	Cases   []string // Cases lists the cases of those alerts.

	escalatedCase string          // escalatedCase is the case whose severity ended the mute.
	covered       map[string]bool // The mute counts the signals of these cases.
	signals       int64           // signals counts the matching signals in the ledger.
	hour, inHour  int64           // These are the hour of the last such signal, and the count in that hour.
}

// Active reports whether the mute suppresses alerts at a time.
func (m *Mute) Active(now time.Time) bool {
	return m.Ended == nil && m.escalatedCase == "" && now.Before(m.Until)
}

// Kind returns the entry's type.
func (*Muted) Kind() string { return "mute.created" }

// Text describes what happened.
func (e *Muted) Text() string {
	return "muted alerts for " + e.Match.String() + " as " + e.ID + " until " + e.Until.UTC().Format(time.RFC3339) +
		": " + e.Reason
}

// Messages returns nil, because creating a mute causes no alert.
func (*Muted) Messages(*incident.Book) []Message { return nil }

func (e *Muted) prepareChange(s *State, _ *incident.Book, m incident.Meta) (func(), error) {
	switch {
	case e.ID != s.nextMuteID():
		return nil, newFieldError("id", "The mute has ID %q, but the next ID should be %s.", e.ID, s.nextMuteID())
	case !e.Until.After(m.At) || e.Until.Sub(m.At) > LongestMute:
		return nil, newFieldError("for", "A mute must last more than 0s and at most 7d.")
	case e.Level != incident.Sev3 && e.Level != incident.Sev4:
		return nil, newFieldError("level", "Only alerts about SEV-3 and SEV-4 cases can be muted.")
	}
	return func() {
		mute := &Mute{Muted: *e, By: m.Actor, At: m.At, covered: map[string]bool{}}
		for id := range e.Logged {
			mute.covered[id] = true
		}
		s.Mutes = append(s.Mutes, mute)
		s.unendedMutes = append(s.unendedMutes, mute)
	}, nil
}

func (s *State) nextMuteID() string { return "m-" + strconv.Itoa(len(s.Mutes)+1) }

// Mute returns the mute with an ID, or nil if there is none.
func (s *State) Mute(id string) *Mute {
	if n := incident.Number(id); n > 0 && n <= len(s.Mutes) && s.Mutes[n-1].ID == id {
		return s.Mutes[n-1]
	}
	return nil
}

// Muting returns the mute that currently suppresses the alerts about a case, or nil if there is none.
func (s *State) Muting(c *Counts, k *incident.Case, now time.Time) *Mute {
	cs := s.open[k.ID]
	if cs == nil || len(s.unendedMutes) == 0 {
		return nil
	}
	subject := cs.subject
	subject.Add(c.Of(k.ID).Subject)
	return s.findMute(k, cs, subject, now)
}

func (s *State) findMute(k *incident.Case, cs *caseState, subject incident.Subject, now time.Time) *Mute {
	return slicesx.Find(s.unendedMutes, func(m *Mute) bool {
		return m.Active(now) && m.coversCase(k, cs, subject) && s.maySuppress(m, cs, subject, now)
	})
}

// maySuppress reports whether a mute may suppress the alerts about a case that it matches.
func (s *State) maySuppress(m *Mute, cs *caseState, subject incident.Subject, now time.Time) bool {
	return !cs.level.Worse(m.Level) && s.isOldEnoughToMute(cs, subject, now)
}

// isOldEnoughToMute reports whether all sources and models of a case have been known for at least minAgeToMute.
func (s *State) isOldEnoughToMute(cs *caseState, subject incident.Subject, now time.Time) bool {
	return !slices.ContainsFunc(cs.kinds, func(k Kind) bool { return s.isTooNew(fieldValue{"source", k.Source}, now) }) &&
		!slices.ContainsFunc(subject.Models, func(model string) bool { return s.isTooNew(fieldValue{"model", model}, now) })
}

func (s *State) isTooNew(n fieldValue, now time.Time) bool {
	first, seen := s.firstSeen[n]
	return !seen || now.Sub(first) < minAgeToMute
}

// countSignal counts a matching signal that is in the ledger.
func (m *Mute) countSignal(caseID string, weight int64, at time.Time) {
	if toHour(at) != m.hour {
		m.hour = toHour(at)
		m.inHour = 0
	}
	m.covered[caseID] = true
	m.signals += weight
	m.inHour += weight
}

// countSuppressed counts an alert about a case that the mute has suppressed.
func (m *Mute) countSuppressed(caseID string) {
	m.Hidden++
	if !slices.Contains(m.Cases, caseID) {
		m.Cases = append(m.Cases, caseID)
	}
}

// Signals returns how many signals the mute has matched in total, and how many in the current hour.
func (m *Mute) Signals(c *Counts, now time.Time) (all, inHour int64) {
	if m.Ended != nil {
		return m.Ended.Signals, 0
	}
	all = m.signals
	if m.hour == toHour(now) {
		inHour = m.inHour
	}
	for id := range m.covered {
		if logged := c.Of(id).Signals - m.Logged[id]; logged > 0 {
			all += logged
			inHour += min(logged, c.Hours(id)[toHour(now)])
		}
	}
	return all, inHour
}

// These are the reasons why a mute ends.
const (
	MuteExpired  = "expired"
	MuteLifted   = "lifted"   // An operator deleted the mute.
	MuteSeverity = "severity" // A case became more severe.
	MuteVolume   = "volume"   // An hour had ten times the usual number of signals.
)

// MuteEnded records the end of a mute, and what the mute suppressed.
type MuteEnded struct {
	ID      string   `json:"id"`
	Why     string   `json:"why"`
	Case    string   `json:"case,omitempty"` // Case is set if Why is MuteSeverity.
	Reason  string   `json:"reason,omitempty"`
	Signals int64    `json:"signals"`
	Hidden  int      `json:"messages"`
	Cases   []string `json:"cases,omitempty"`
}

// End returns the event that ends a mute.
func (m *Mute) End(c *Counts, why string, now time.Time) *MuteEnded {
	signals, _ := m.Signals(c, now)
	return &MuteEnded{
		ID:      m.ID,
		Why:     why,
		Case:    m.escalatedCase,
		Signals: signals,
		Hidden:  m.Hidden,
		Cases:   slices.Clone(m.Cases),
	}
}

// Ending returns the event that has ended a mute, or that is due to end it. It returns nil if the mute continues.
func (m *Mute) Ending(c *Counts, now time.Time) *MuteEnded {
	_, inHour := m.Signals(c, now)
	switch {
	case m.Ended != nil:
		return m.Ended
	case m.escalatedCase != "":
		return m.End(c, MuteSeverity, now)
	case !now.Before(m.Until):
		return m.End(c, MuteExpired, now)
	case inHour/SpikeFactor >= m.Usual:
		return m.End(c, MuteVolume, now)
	}
	return nil
}

func (s *State) listEndedMutes(situation *Situation) (out []Event) {
	for _, m := range s.unendedMutes {
		if end := m.Ending(situation.Counts, situation.Now); end != nil {
			out = append(out, end)
		}
	}
	return out
}

// Kind returns the entry's type.
func (*MuteEnded) Kind() string { return "mute.ended" }

func (e *MuteEnded) prepareChange(s *State, _ *incident.Book, m incident.Meta) (func(), error) {
	mute := s.Mute(e.ID)
	switch {
	case mute == nil:
		return nil, newNotFoundError("Mute %q was not found.", e.ID)
	case mute.Ended != nil:
		return nil, &incident.Error{Code: incident.CodeState, Detail: "Mute " + e.ID + " has already ended."}
	}
	return func() {
		mute.Ended = e
		mute.EndedAt = m.At
		mute.covered = nil
		s.unendedMutes = slices.DeleteFunc(s.unendedMutes, func(o *Mute) bool { return o == mute })
	}, nil
}

// Says describes why the mute ended and what it suppressed.
func (e *MuteEnded) Says() string {
	why := map[string]string{
		MuteExpired:  "has expired",
		MuteSeverity: "ended early because case " + e.Case + " is more severe",
		MuteVolume:   "ended early because ten times the usual number of signals arrived in one hour",
	}[e.Why]
	text := "mute " + e.ID + " " + cmp.Or(why, "was deleted") + ". It matched " + words.Plural(e.Signals, "signal") +
		" and suppressed " + words.Plural(int64(e.Hidden), "alert")
	if len(e.Cases) > 0 {
		text += " about " + formatIDs(e.Cases)
	}
	return text
}

// Text describes what happened.
func (e *MuteEnded) Text() string {
	if e.Reason != "" {
		return e.Says() + ": " + e.Reason
	}
	return e.Says()
}

// Messages returns the alert that says what the mute suppressed.
func (e *MuteEnded) Messages(*incident.Book) []Message {
	return []Message{{Event: EventEnding, Key: e.ID, Text: words.Capital(e.Says()) + "."}}
}
