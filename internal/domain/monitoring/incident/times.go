package incident

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"andon/internal/lib/paged"
	"andon/internal/lib/words"
)

// TimeNames lists the times that are recorded for an incident. Deadlines for reports count from
// some of them.
var TimeNames = []string{"first_signal_at", "detected_at", "aware_at", "involvement_suspected_at", "causal_link_likely_at", "reasonable_belief_at",
	"determined_at", "discovered_at", "imminent_risk_found_at", "classified_major_at", "started_at", "ended_at", "contained_at", "resolved_at"}

// How certain a time is.
var timeStatuses = []string{"known", "estimated", "unknown"}

// precisions lists the precisions, the coarsest first, with the format of a value and an example.
var precisions = []struct{ name, form, example string }{
	{"year", "2006", "2026"}, {"month", "2006-01", "2026-11"}, {"day", "2006-01-02", "2026-11-26"}, {"hour", "2006-01-02T15Z07:00", "2026-11-26T14Z"},
	{"minute", "2006-01-02T15:04Z07:00", "2026-11-26T14:05Z"}, {"second", time.RFC3339, "2026-11-26T14:05:30Z"},
}

// TimeSet is one value of a time, with its author and reason.
type TimeSet struct {
	Value     time.Time `json:"value,omitzero"` // its beginning; zero: unknown
	Precision string    `json:"precision,omitempty"`
	Status    string    `json:"status"`
	By        string    `json:"by"`
	At        time.Time `json:"at"`
	Reason    string    `json:"reason,omitempty"`
	Auto      bool      `json:"automatic,omitzero"` // set automatically, because of another change
	Inferred  bool      `json:"inferred,omitzero"`
	Entry     uint64    `json:"entry"`

	counted bool // see FirstCounted
}

// TimeHeld is a time with all values that it had. The last one counts.
type TimeHeld struct {
	Name    string    `json:"name"`
	History []TimeSet `json:"history"`
}

const maxTimeHistory = 100

// Last returns the value that counts.
func (t *TimeHeld) Last() TimeSet { return t.History[len(t.History)-1] }

// Time returns the value of a time that counts; false if it has none.
func (in *Incident) Time(name string) (TimeSet, bool) {
	if i := slices.IndexFunc(in.Times, func(t TimeHeld) bool { return t.Name == name }); i >= 0 {
		return in.Times[i].Last(), true
	}
	return TimeSet{}, false
}

// TimeChange sets a time. The value is as precise as known: "2026", "2026-11", "2026-11-26",
// "2026-11-26T14Z", "2026-11-26T14:05Z" or with seconds.
type TimeChange struct {
	Name      string `json:"name"`
	Value     string `json:"value,omitempty"`
	Precision string `json:"precision,omitempty"` // default: that of the value; coarser is allowed
	Status    string `json:"status,omitempty"`    // known (default), estimated; unknown has no value
	Reason    string `json:"reason"`
	Inferred  bool   `json:"inferred,omitzero"` // from when a correction was applied; linking an earlier one replaces it
}

// FirstCounted returns the first_signal_at that the control plane has set to the first signal that a trigger
// counted; false if there is none.
func (in *Incident) FirstCounted() (TimeSet, bool) {
	for _, t := range in.Times {
		if i := slices.IndexFunc(t.History, func(x TimeSet) bool { return x.counted }); i >= 0 {
			return t.History[i], true
		}
	}
	return TimeSet{}, false
}

func (TimeChange) kind() string { return "incident.time" }

// ParseTime parses a value and returns its precision.
func ParseTime(s string) (t time.Time, precision string, err error) {
	for _, p := range precisions {
		if t, err := time.Parse(p.form, s); err == nil && t.Year() > 0 {
			return t.UTC(), p.name, nil
		}
	}
	var examples []string
	for _, p := range precisions {
		examples = append(examples, p.example)
	}
	return time.Time{}, "", wrong("value", words.QuoteInput(s)+" is not a valid time. Use one of the allowed formats, and include a time zone if you give the hour.", examples...)
}

// begin cuts a time to a precision, in UTC.
func begin(t time.Time, precision string) time.Time {
	t = t.UTC()
	y, mo, d := t.Date()
	switch precision {
	case "year":
		return time.Date(y, 1, 1, 0, 0, 0, 0, time.UTC)
	case "month":
		return time.Date(y, mo, 1, 0, 0, 0, 0, time.UTC)
	case "day":
		return time.Date(y, mo, d, 0, 0, 0, 0, time.UTC)
	case "hour":
		return t.Truncate(time.Hour)
	case "minute":
		return t.Truncate(time.Minute)
	}
	return t.Truncate(time.Second)
}

// over is the end of a value: the first instant that it does not cover.
func (t TimeSet) over() time.Time {
	v := t.Value
	switch t.Precision {
	case "year":
		return v.AddDate(1, 0, 0)
	case "month":
		return v.AddDate(0, 1, 0)
	case "day":
		return v.AddDate(0, 0, 1)
	case "hour":
		return v.Add(time.Hour)
	case "minute":
		return v.Add(time.Minute)
	}
	return v.Add(time.Second)
}

func (x TimeChange) step(_ *Book, in *Incident, m Meta) (func(), error) {
	if err := oneOf("name", x.Name, TimeNames); err != nil {
		return nil, err
	}
	counted := x.Name == "first_signal_at" && !m.ByOperator() // the control plane sets it only for a trigger
	set := TimeSet{Status: x.Status, By: m.Actor, At: m.At, Reason: x.Reason, Auto: counted, Inferred: x.Inferred, Entry: m.Seq, counted: counted}
	set.Status = cmp.Or(set.Status, "known")
	if err := oneOf("status", set.Status, timeStatuses); err != nil {
		return nil, err
	}
	if err := text("reason", x.Reason, MaxTitle*2); err != nil {
		return nil, err
	}
	if (set.Status == "unknown") != (x.Value == "") {
		return nil, wrong("value", "Give a value for a known or estimated time, and no value for a time whose status is unknown.")
	}
	if x.Value != "" {
		t, precision, err := ParseTime(x.Value)
		if err != nil {
			return nil, err
		}
		level := func(name string) int {
			return slices.IndexFunc(precisions, func(p struct{ name, form, example string }) bool { return p.name == name })
		}
		if x.Precision != "" {
			if level(x.Precision) < 0 || level(x.Precision) > level(precision) {
				var allowed []string
				for _, p := range precisions[:level(precision)+1] {
					allowed = append(allowed, p.name)
				}
				return nil, wrong("precision", words.QuoteInput(x.Precision)+" is not a valid precision for this time. The precision cannot be finer than the value that you gave.", allowed...).WithValue(x.Precision)
			}
			precision = x.Precision
		}
		set.Value, set.Precision = begin(t, precision), precision
	} else if x.Precision != "" {
		return nil, wrong("precision", "A time whose status is unknown cannot have a precision. Omit the precision.")
	}
	if i := slices.IndexFunc(in.Times, func(t TimeHeld) bool { return t.Name == x.Name }); i >= 0 && len(in.Times[i].History) >= maxTimeHistory {
		return nil, &Error{Code: CodeFull, Field: "name", Detail: fmt.Sprintf("The incident's %s time has reached the limit of %d changes.", x.Name, maxTimeHistory)}
	}
	return func() { in.setTime(x.Name, set) }, nil
}

// now refuses a time in the future, since nothing can have been seen, known or started then.
// Times of an end can be estimated.
func (x TimeChange) now(_ *Book, _ *Incident, m Meta, _ func(*Incident) Facts) error {
	t, precision, err := ParseTime(x.Value)
	precision = cmp.Or(x.Precision, precision)
	if t = begin(t, precision); x.Value == "" || err != nil || !t.After(m.At.Add(maxAhead)) {
		return nil
	}
	hint := "If this is the time that you expect, set its status to estimated."
	switch {
	case x.Name != "ended_at" && x.Name != "contained_at" && x.Name != "resolved_at":
		hint = ""
	case x.Status == "estimated":
		return nil
	}
	return &Error{Code: CodeField, Field: "value", Detail: fmt.Sprintf("The time %s is in the future, so it cannot be the incident's %s. The current time is %s.", t.Format(time.RFC3339), x.Name, m.At.UTC().Format(time.RFC3339)), Hint: hint}
}

func (in *Incident) setTime(name string, set TimeSet) {
	i := slices.IndexFunc(in.Times, func(t TimeHeld) bool { return t.Name == name })
	if i < 0 {
		i = len(in.Times)
		in.Times = append(in.Times, TimeHeld{Name: name})
	}
	in.Times[i].History = append(in.Times[i].History, set)
}

// auto sets a time that follows from another change, unless an operator has set it.
func (in *Incident) auto(name string, at time.Time, status, reason string, m Meta) {
	if last, ok := in.Time(name); ok && !last.Auto {
		return
	}
	if i := slices.IndexFunc(in.Times, func(t TimeHeld) bool { return t.Name == name }); i >= 0 && len(in.Times[i].History) >= maxTimeHistory-10 {
		return // the rest of the history is for changes by operators
	}
	in.setTime(name, TimeSet{Value: begin(at, "second"), Precision: "second", Status: status, By: m.Actor, At: m.At, Reason: reason, Auto: true, Entry: m.Seq})
}

// firstSignal sets the time of the first signal to the earliest observation in its cases.
func (in *Incident) firstSignal(b *Book, m Meta) {
	var first time.Time
	for _, id := range in.Cases {
		for _, s := range paged.Get(&b.cases, id).Signals {
			if t := paged.Get(&b.signals, s).ObservedAt; first.IsZero() || t.Before(first) {
				first = t
			}
		}
	}
	last, ok := in.Time("first_signal_at")
	if !first.IsZero() && (!ok || begin(first, "second").Before(last.Value)) {
		in.auto("first_signal_at", first, "known", "when the first signal of the incident's cases was observed", m)
	}
}

// orderOfTimes lists pairs of times of which the first cannot be after the second.
var orderOfTimes = [][2]string{
	{"first_signal_at", "detected_at"}, {"detected_at", "aware_at"}, {"started_at", "ended_at"}, {"started_at", "contained_at"}, {"started_at", "detected_at"},
	{"contained_at", "resolved_at"}, {"ended_at", "resolved_at"}, {"involvement_suspected_at", "causal_link_likely_at"}, {"reasonable_belief_at", "determined_at"},
	{"aware_at", "determined_at"}, {"aware_at", "classified_major_at"}, {"detected_at", "contained_at"}, {"detected_at", "discovered_at"},
}

// TimeWarnings lists times that contradict each other, considering their precision. These are
// warnings, not errors, since what operators entered is kept.
func (in *Incident) TimeWarnings(now time.Time) []string {
	var out []string
	show := func(name string, t TimeSet) string {
		s := name + " (" + t.Value.Format(time.RFC3339) + ", to the " + t.Precision + ")"
		if t.Status == "estimated" {
			s += ", estimated"
		}
		return s
	}
	for _, pair := range orderOfTimes {
		a, okA := in.Time(pair[0])
		z, okZ := in.Time(pair[1])
		if okA && okZ && !a.Value.IsZero() && !z.Value.IsZero() && !a.Value.Before(z.over()) {
			out = append(out, "The incident's "+show(pair[1], z)+" is before "+show(pair[0], a)+". Check both times.")
		}
	}
	for _, t := range in.Times {
		if v := t.Last(); v.Value.After(now) {
			out = append(out, "The incident's "+show(t.Name, v)+" is in the future.")
		}
	}
	return out
}
