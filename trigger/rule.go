package trigger

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"time"
)

// Limits of a Rule.
const (
	MaxCount    = 1e12
	MaxDistinct = 1000 // Count of a rule with Distinct or Then
	MaxThen     = 4    // steps of a sequence after the first
)

// Unit is one whole of an amount. Amounts are integers, so that the order of signals cannot change a sum.
const Unit = 1_000_000

// Match selects signals.
type Match struct {
	Signal string            // their type
	Where  map[string]string // values that they must have; see Signal.Values
	When   string            // a condition that must hold as well; see CheckWhen
}

// Rule is a trigger: what it counts, and when it is reached. At most one of Distinct, Sum, Then, Of and
// Absent is set; with none, it is reached with Count signals.
type Rule struct {
	Name string
	Match
	Count  int64 // 1 to MaxCount
	Window time.Duration
	Per    string // count separately for each "model", "org", "user" or "key"; "": all together

	Distinct string  // Count different values of this field
	Sum      string  // amounts of this name that add up to Count wholes
	Then     []Match // Count signals, then one of each of these, in order. Equal times are in order, and a signal counts for each step that it matches
	Of       string  // Count signals that are also at least Share of the signals of this type; see Rule.whole
	Share    float64 // above 0, at most 1
	Absent   bool    // fewer than Count signals

	Names []string  // with Absent and Per: the models or orgs for which signals are expected
	Since time.Time // signals that arrived earlier count, but do not make it fire
	First time.Time // when its first signal ever was observed, if that is not among those that the engine gets
}

// Periodic reports whether the rule is a share or an absence, which Engine.Advance asks.
func (r *Rule) Periodic() bool { return r.Absent || r.Of != "" }

// whole selects the signals of which a share is a part: those of the type Of, about the same model and callers.
func (r *Rule) whole() Match {
	m := Match{Signal: r.Of, Where: map[string]string{}}
	for _, field := range []string{"model", "org", "user", "key"} {
		if v, ok := r.Where[field]; ok {
			m.Where[field] = v
		}
	}
	return m
}

// Types returns the types of the signals that a rule reads, each once.
func (r *Rule) Types() []string {
	types := []string{r.Signal}
	for _, m := range append(slices.Clip(r.Then), Match{Signal: r.Of}) {
		if m.Signal != "" && !slices.Contains(types, m.Signal) {
			types = append(types, m.Signal)
		}
	}
	return types
}

// Digest identifies a rule by its name and by when it is reached. It leaves out Names, Since and First.
func (r *Rule) Digest() string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %q %d %d %q %q %q %q %q %v %v", r.Name, r.Match, r.Count, r.Window, r.Per, r.Distinct, r.Sum, r.Then, r.Of, r.Share, r.Absent))
	return hex.EncodeToString(sum[:8])
}

// Signal is what the engine needs to know of a signal.
type Signal struct {
	ID       string // the caller's name for it; the engine does not look at it
	Type     string
	Source   string
	Severity string
	Title    string
	At       time.Time // when it was observed
	Received time.Time // when it arrived
	Count    int64     // how many alike it stands for; 0 means 1
	Score    float64
	Data     map[string]string
	Amounts  map[string]int64 // in millionths; negative ones count as 0
	Repeated bool             // it repeats an earlier signal, so only rules with Absent count it

	Models, Orgs, Users, Keys, Sessions, Networks []string

	// Signals of exercises and of different markings are never counted together with others.
	Exercise bool
	Marking  string
}

// Fields are what each signal can have, whatever its type.
var Fields = []string{"type", "source", "severity", "title", "model", "org", "user", "key", "session", "network"}

// Values returns what a signal has for one of Fields, and otherwise the member of Data with that name.
// one is room for a single value.
func (s *Signal) Values(field string, one *[1]string) []string {
	var all []string
	one[0] = ""
	switch field {
	case "type":
		one[0] = s.Type
	case "source":
		one[0] = s.Source
	case "severity":
		one[0] = s.Severity
	case "title":
		one[0] = s.Title
	case "model":
		all = s.Models
	case "org":
		all = s.Orgs
	case "user":
		all = s.Users
	case "key":
		all = s.Keys
	case "session":
		all = s.Sessions
	case "network":
		all = s.Networks
	}
	if len(all) > 0 {
		return all
	}
	if one[0] == "" {
		if one[0] = s.Data[field]; one[0] == "" {
			return nil
		}
	}
	return one[:]
}

// observed returns the time at which a signal counts: never later than its arrival.
func (s *Signal) observed() int64 {
	if s.At.After(s.Received) {
		return steps(s.Received)
	}
	if s.At.Unix() < 0 {
		return 0
	}
	return steps(s.At)
}

// Subject is whom a trigger fired for: the value that it counts by, or nothing. A user is always
// named together with the org, since two orgs may both have a user 1.
type Subject struct {
	Model string `json:"model,omitempty"`
	Org   string `json:"org,omitempty"`
	User  string `json:"user,omitempty"` // a pseudonym, if a gateway reported it
	Key   string `json:"key,omitempty"`

	Exercise bool   `json:"exercise,omitempty"`
	Marking  string `json:"marking,omitempty"`
}

// Unnamed returns the subject without its model or caller.
func (s Subject) Unnamed() Subject { return Subject{Exercise: s.Exercise, Marking: s.Marking} }

// Value returns the model, org, user or key; "" for any other name.
func (s Subject) Value(name string) string {
	switch name {
	case "model":
		return s.Model
	case "org":
		return s.Org
	case "user":
		return s.User
	case "key":
		return s.Key
	}
	return ""
}

// String names the subject in a sentence: "user ~1f of acme".
func (s Subject) String() string {
	switch {
	case s.User != "" && s.Org != "":
		return "user " + s.User + " of " + s.Org
	case s.User != "":
		return "user " + s.User
	case s.Key != "":
		return "key " + s.Key
	case s.Org != "":
		return "org " + s.Org
	case s.Model != "":
		return "model " + s.Model
	}
	return "all callers"
}

// subjects appends whom a signal is about, each once.
func (s *Signal) subjects(out []Subject, per string) []Subject {
	who := Subject{Exercise: s.Exercise, Marking: s.Marking}
	each := func(values []string, field *string) {
		for i, v := range values {
			if v != "" && !slices.Contains(values[:i], v) {
				*field = v
				out = append(out, who)
			}
		}
	}
	switch per {
	case "":
		out = append(out, who)
	case "model":
		each(s.Models, &who.Model)
	case "org":
		each(s.Orgs, &who.Org)
	case "key":
		each(s.Keys, &who.Key)
	case "user":
		if len(s.Orgs) == 0 {
			each(s.Users, &who.User)
		}
		for i, org := range s.Orgs {
			if !slices.Contains(s.Orgs[:i], org) {
				who.Org = org
				each(s.Users, &who.User)
			}
		}
	}
	return out
}

// step is the unit of time: 10 ms.
const step = 10 * time.Millisecond

// second is a second, in steps.
const second = int64(time.Second / step)

func steps(t time.Time) int64 {
	if t.IsZero() {
		return 0
	}
	return t.UnixNano() / int64(step)
}

func timeOf(steps int64) time.Time { return time.Unix(0, steps*int64(step)).UTC() }
