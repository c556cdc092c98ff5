package incident

import (
	"bytes"
	"cmp"
	"encoding/json/jsontext"
	"fmt"
	"hash/fnv"
	"math"
	"reflect"
	"time"

	"andon/internal/domain/monitoring/advice"
	"andon/internal/domain/monitoring/report"
	"andon/internal/lib/paged"
	"andon/internal/lib/words"
)

// SignalSpec is an observation from another system or a person.
type SignalSpec struct {
	Type       string         `json:"type"`   // kind of observation: "safety.alert"
	Source     string         `json:"source"` // who or what observed: a detector, a monitor, a provider
	Title      string         `json:"title"`
	Text       string         `json:"text,omitempty"`
	Severity   Severity       `json:"severity,omitempty"` // a hint
	Subject    Subject        `json:"subject,omitzero"`
	ObservedAt time.Time      `json:"observed_at,omitzero"` // default: when it was received
	Dedup      string         `json:"dedup_key,omitempty"`  // the same key of the same source and sender is the same signal
	Data       jsontext.Value `json:"data,omitempty"`       // an object, at most MaxData bytes
	Marking    *Marking       `json:"marking,omitempty"`
	Exercise   bool           `json:"exercise,omitzero"` // never changes

	Topic string `json:"topic,omitempty" enum:"harmful-output,personal-data,unsafe-action,misuse,vulnerability,other"` // what a report is about; only misuse makes the request's caller a suspect

	Count   int64              `json:"count,omitzero"`    // how many alike observations it stands for, at most MaxCount; default 1
	Amounts map[string]float64 `json:"amounts,omitempty"` // at most 16 numbers to sum, such as tokens or spend, from 0 to 10¹²
	Score   *float64           `json:"score,omitempty"`   // the detector's
	Request string             `json:"request,omitempty"` // the andon-request-id of the call that it is about
	EndedAt time.Time          `json:"ended_at,omitzero"` // after it, the same dedup_key is a new signal
	Group   string             `json:"group,omitempty"`   // signals of one group form one case; default: those with the same type, source and models
}

// Weight returns how many observations the signal stands for.
func (x *SignalSpec) Weight() int64 { return max(x.Count, 1) }

// AnyModel is the member of a signal's data that says that the signal may be about other models than those it names.
const AnyModel = "andon_any_model"

// MayBeAnyModel reports whether a signal's data has the member AnyModel.
func MayBeAnyModel(data jsontext.Value) bool { return bytes.Contains(data, []byte(`"`+AnyModel+`"`)) }

// Limits of a signal.
const (
	MaxData    = 32 << 10 // bytes of its data
	MaxCount   = 1_000_000_000
	maxAmounts = 16
	maxAmount  = 1e12 // so that its millionths fit into 63 bits
)

// maxAhead is how far a source's clock may be fast.
const maxAhead = time.Hour

// Check returns an *Error if a signal that arrives at the time now is not valid.
func (x *SignalSpec) Check(now time.Time) error {
	for _, f := range []struct {
		field, value string
		limit        int
	}{{"type", x.Type, MaxName}, {"source", x.Source, MaxName}, {"title", x.Title, MaxTitle}} {
		if err := line(f.field, f.value, f.limit); err != nil {
			return err
		}
	}
	if x.Text != "" {
		if err := text("text", x.Text, MaxText); err != nil {
			return err
		}
	}
	if x.Severity != "" {
		if err := oneOf("severity", x.Severity, Severities); err != nil {
			return err
		}
	}
	if x.Topic != "" {
		if err := oneOf("topic", x.Topic, report.ListTopics()); err != nil {
			return err
		}
	}
	if err := x.Subject.check("subject"); err != nil {
		return err
	}
	if x.ObservedAt.After(now.Add(maxAhead)) {
		err := wrong("observed_at", fmt.Sprintf("The signal's time %s is more than an hour ahead of the current time, %s.", x.ObservedAt.UTC().Format(time.RFC3339), now.UTC().Format(time.RFC3339)))
		err.Hint = "Check the sender's clock and time zone, or omit observed_at."
		return err
	}
	if err := cmp.Or(optional("dedup_key", x.Dedup, MaxName), optional("group", x.Group, MaxName), optional("request", x.Request, MaxName), x.checkNumbers()); err != nil {
		return err
	}
	switch {
	case x.EndedAt.IsZero():
	case x.EndedAt.Before(x.ObservedAt):
		return wrong("ended_at", fmt.Sprintf("The signal cannot end at %s, because that is before it was observed (%s).", x.EndedAt.UTC().Format(time.RFC3339), x.ObservedAt.UTC().Format(time.RFC3339)))
	case x.EndedAt.UTC().Year() < 1 || x.EndedAt.UTC().Year() > 9999:
		return wrong("ended_at", "The signal's end time must be between the years 1 and 9999.")
	}
	switch {
	case len(x.Data) > MaxData:
		return wrong("data", fmt.Sprintf("The signal's data has %d bytes, but the limit is %d.", len(x.Data), MaxData))
	case len(x.Data) > 0 && x.Data.Kind() != '{':
		return wrong("data", "The signal's data must be a JSON object.")
	}
	return x.Marking.check("marking")
}

// maxDataDepth limits the nesting of a signal's data, whose size grows with the square of it when it is indented.
const maxDataDepth = 32

// CheckDataDepth returns an *Error if a signal's data is nested too deeply. It is not part of Check, because the
// ledger may have such signals from earlier releases.
func CheckDataDepth(data jsontext.Value) error {
	if len(data) <= maxDataDepth {
		return nil
	}
	for d := jsontext.NewDecoder(bytes.NewBuffer(data)); d.StackDepth() <= maxDataDepth; {
		if _, err := d.ReadToken(); err != nil {
			return nil // the end of the data
		}
	}
	return wrong("data", fmt.Sprintf("The signal's data is nested more than %d levels deep. Flatten it, or send the deeper part as a string.", maxDataDepth))
}

func (x *SignalSpec) checkNumbers() error {
	switch {
	case x.Count < 0 || x.Count > MaxCount:
		return wrong("count", fmt.Sprintf("The signal's count is %d, but it must be between 1 and %d.", x.Count, MaxCount))
	case x.Score != nil && (math.IsNaN(*x.Score) || math.IsInf(*x.Score, 0)):
		return wrong("score", "The signal's score must be a finite number.")
	case len(x.Amounts) > maxAmounts:
		return wrong("amounts", fmt.Sprintf("The signal has %d amounts, but the limit is %d.", len(x.Amounts), maxAmounts))
	}
	for name, n := range x.Amounts {
		if line("amounts", name, 64) != nil {
			return wrong("amounts", words.QuoteInput(name)+" is not a valid name for a signal's amount. Use one line of 1 to 64 bytes.")
		}
		if !(n >= 0 && n <= maxAmount) {
			return wrong("amounts."+name, fmt.Sprintf("The amount is %g, but it must be between 0 and %g.", n, maxAmount))
		}
	}
	return nil
}

// Signal is the header of a signal. Its text and data are in the ledger entry with the number
// Entry.
type Signal struct {
	ID         string
	Type       string
	Source     string
	Title      string
	Severity   Severity
	Subject    Subject
	ObservedAt time.Time
	Dedup      string
	Marking    *Marking
	Exercise   bool
	At         time.Time // when it was received first
	LastAt     time.Time // when it was received last
	Count      int       // how often it was received
	By         string
	Case       string
	Entry      uint64   // the newest entry with a text or data
	words      uint32   // hash of its text and data
	Texts      []string // commitments of its erasable texts

	Weight  int64 // how many observations it stands for
	Score   *float64
	Request string
	Topic   string
	Group   string
	EndedAt time.Time // zero: not known; it can be in the future
	AheadMS int64     // by how much its sender dated it in the future

	anyModel bool // its data has had the member AnyModel

	previousOfType, previousInSeries string // IDs of earlier signals; see Book.types and Book.series
}

// CertainModels returns the only models that the signal can be about, or nil if it can be about any.
func (s *Signal) CertainModels() []string {
	if s.anyModel {
		return nil
	}
	return s.Subject.Models
}

// Evidence returns what decides whom the signal blames.
func (s *Signal) Evidence() advice.Evidence {
	return advice.Evidence{Type: s.Type, Source: s.Source, Topic: s.Topic}
}

// Expires reports whether the signal's end was announced in advance. Its sender can still move such an end.
func (s *Signal) Expires() bool { return s.EndedAt.After(s.LastAt) }

// SignalReceived records a new signal and its triage case.
type SignalReceived struct {
	Signal string `json:"signal"`
	Case   string `json:"case"`
	SignalSpec
	AheadMS  int64  `json:"ahead_ms,omitzero"` // it was dated so far in the future, and observed_at was set to when it arrived
	Follows  string `json:"follows,omitempty"` // if it opens its case: the earlier case with the same key
	Overflow bool   `json:"overflow,omitzero"` // its sender has opened too many cases: see OverflowKey
	Again    bool   `json:"again,omitzero"`    // it is a new finding in a case whose problem was acknowledged or over

	Erasable ErasableText `json:"erasable,omitzero"`
}

// Type returns the entry's type.
func (*SignalReceived) Type() string { return "signal.received" }

// SignalRepeated records that a signal was received again, with what is new about it.
type SignalRepeated struct {
	Signal   string         `json:"signal"`
	Title    string         `json:"title,omitempty"`
	Text     string         `json:"text,omitempty"`
	Severity Severity       `json:"severity,omitempty"`
	Subject  Subject        `json:"subject,omitzero"`
	Data     jsontext.Value `json:"data,omitempty"`
	EndedAt  time.Time      `json:"ended_at,omitzero"`

	Erasable ErasableText `json:"erasable,omitzero"`
}

// Type returns the entry's type.
func (*SignalRepeated) Type() string { return "signal.repeated" }

func (x *SignalRepeated) take(b *Book, m Meta) (func(), error) {
	s := paged.Get(&b.signals, x.Signal)
	if s == nil {
		return nil, notFound("signal", x.Signal)
	}
	news := SignalSpec{Type: s.Type, Source: s.Source, Title: cmp.Or(x.Title, s.Title), Text: x.Text, Severity: x.Severity, Subject: x.Subject, Data: x.Data, EndedAt: x.EndedAt}
	if err := news.Check(m.At); err != nil {
		return nil, err
	}
	return func() {
		s.Count++
		s.LastAt = m.At
		if !x.EndedAt.IsZero() {
			s.EndedAt = x.EndedAt.UTC()
		}
		if s.tells(&news) || x.Erasable.Commitment != "" {
			s.update(b, &news, m)
			s.noteErasable(x.Erasable, m)
		}
	}, nil
}

// SignalEnded records that what a signal reported is over.
type SignalEnded struct {
	Signal string    `json:"signal"`
	At     time.Time `json:"at"`
}

// Type returns the entry's type.
func (*SignalEnded) Type() string { return "signal.ended" }

func (x *SignalEnded) take(b *Book, m Meta) (func(), error) {
	s := paged.Get(&b.signals, x.Signal)
	if s == nil {
		return nil, notFound("signal", x.Signal)
	}
	return func() {
		s.EndedAt, s.LastAt = x.At.UTC(), m.At
		paged.Get(&b.cases, s.Case).entry(m)
	}, nil
}

// tells reports whether a repetition says something new.
func (s *Signal) tells(x *SignalSpec) bool {
	subject := s.Subject
	subject.Add(x.Subject)
	return x.Title != s.Title || x.hasWords() && x.words() != s.words || x.Severity.Worse(s.Severity) || !reflect.DeepEqual(subject, s.Subject)
}

// update keeps the newest words and the highest severity. A severity that the signal did not have
// when an operator assessed its case counts all the same.
func (s *Signal) update(b *Book, x *SignalSpec, m Meta) {
	s.Title, s.anyModel = x.Title, s.anyModel || MayBeAnyModel(x.Data)
	s.Subject.Add(x.Subject)
	if x.hasWords() {
		s.Entry, s.words = m.Seq, x.words()
	}
	k := paged.Get(&b.cases, s.Case)
	if x.Severity.Worse(s.Severity) {
		k.noteWorse(b, x.Severity, m)
		s.Severity = x.Severity
		if x.Severity.Worse(k.Severity) {
			k.Severity = x.Severity
		}
	}
	k.entry(m)
	if in := paged.Get(&b.incidents, k.Incident); in != nil {
		in.Subject.Add(x.Subject)
		in.entry(m)
	}
}

func (x *SignalSpec) hasWords() bool { return x.Text != "" || len(x.Data) > 0 }

// words returns a hash of the text and the data, whatever the white space in the data.
func (x *SignalSpec) words() uint32 {
	data := x.Data.Clone()
	if err := data.Compact(); err != nil {
		data = x.Data
	}
	h := fnv.New32a()
	h.Write([]byte(x.Text + "\x00"))
	h.Write(data)
	return h.Sum32()
}

// Repetition returns the event for a signal that repeats s, with what is new about it.
func (s *Signal) Repetition(x *SignalSpec) *SignalRepeated {
	if !s.tells(x) {
		return &SignalRepeated{Signal: s.ID, EndedAt: x.EndedAt}
	}
	return &SignalRepeated{Signal: s.ID, Title: x.Title, Text: x.Text, Severity: x.Severity, Subject: x.Subject, Data: x.Data, EndedAt: x.EndedAt}
}

// Matches reports whether a signal with the dedup key of s can be a repetition of it: exercises and
// markings never mix.
func (s *Signal) Matches(x *SignalSpec) bool {
	return s != nil && s.Exercise == x.Exercise && (x.Marking == nil || reflect.DeepEqual(x.Marking, s.Marking))
}

// Keyed returns the newest signal of a sender with a dedup key, or nil. An empty source means any.
func (b *Book) Keyed(sender, source, key string) *Signal {
	return b.Signal(paged.Value(&b.dedup, joinKey(sender, source, key)))
}

// Receive returns the event for one signal that has to be an entry: a new one, or the repetition of
// an earlier one whose case is still open. After that, only the same observation is a repetition.
// Signals from outside need the limits of triage.Batch instead.
func (b *Book) Receive(x SignalSpec, m Meta) Event {
	if s := b.Keyed(m.Actor, x.Source, x.Dedup); s.Matches(&x) {
		switch {
		case b.Active(paged.Get(&b.cases, s.Case)):
			return s.Repetition(&x)
		case !x.ObservedAt.IsZero() && x.ObservedAt.Equal(s.ObservedAt):
			return &SignalRepeated{Signal: s.ID}
		}
	}
	e := &SignalReceived{Signal: b.NextSignal(), Case: b.NextCase(), SignalSpec: x}
	if k := b.Collecting(x.Key()); b.takesIn(k) {
		e.Case = k.ID
	}
	return e
}

// Header returns the signal that the event adds.
func (x *SignalReceived) Header(m Meta) *Signal {
	return &Signal{ID: x.Signal, Type: x.SignalSpec.Type, Source: x.Source, Title: x.Title, Severity: x.Severity, Subject: x.Subject, ObservedAt: cmp.Or(x.ObservedAt.UTC(), m.At), Dedup: x.Dedup,
		Marking: x.Marking, Exercise: x.Exercise, At: m.At, LastAt: m.At, Count: 1, By: m.Actor, Case: x.Case, Entry: m.Seq, words: x.words(),
		Weight: x.Weight(), Score: x.Score, Request: x.Request, Topic: x.Topic, Group: x.Group, EndedAt: x.EndedAt.UTC(), AheadMS: x.AheadMS,
		anyModel: MayBeAnyModel(x.Data)}
}

func (x *SignalReceived) take(b *Book, m Meta) (func(), error) {
	if err := x.Check(m.At); err != nil {
		return nil, err
	}
	if err := b.next("signal", x.Signal, b.NextSignal()); err != nil {
		return nil, err
	}
	k := paged.Get(&b.cases, x.Case)
	if k == nil {
		if err := b.next("case", x.Case, b.NextCase()); err != nil {
			return nil, err
		}
	} else if !b.takesIn(k) || k.Exercise != x.Exercise {
		return nil, &Error{Code: CodeState, Field: "case", Detail: "The signal cannot join case " + k.ID + ", because the case no longer accepts signals or only one of the two is an exercise."}
	}
	s := x.Header(m)
	s.noteErasable(x.Erasable, m)
	return func() {
		if k == nil {
			k = &Case{ID: x.Case, Title: x.Title, Status: CaseNew, Marking: x.Marking, Exercise: x.Exercise, OpenedAt: m.At, OpenedBy: m.Actor, named: true,
				Key: x.Key(), Follows: x.Follows}
			if x.Overflow {
				k.Key, k.Marking = x.OverflowKey(m.Actor)
			}
			b.addCase(k)
			paged.Set(&b.group, k.Key.encode(), new(k.ID))
		} else {
			k.noteWorse(b, x.Severity, m)
		}
		b.addSignal(s)
		k.take(s)
		k.entry(m)
		if in := paged.Get(&b.incidents, k.Incident); in != nil {
			in.entry(m)
			in.firstSignal(b, m)
		}
	}, nil
}
