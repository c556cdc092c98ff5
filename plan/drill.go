package plan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"andon/correction"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

// The kinds of drills.
const (
	DrillHalt     = "halt"     // measures the time to halt; the control plane starts it by itself
	DrillTabletop = "tabletop" // people go through a scenario
	DrillBackup   = "backup"   // takes a backup and restores it
	DrillRestore  = "restore"  // restores an existing backup
	DrillMachine  = "machine"  // ends a process
	DrillFallback = "fallback" // measures the capacity of a fallback
)

// DrillKinds lists the kinds of drills.
var DrillKinds = []string{DrillHalt, DrillTabletop, DrillBackup, DrillRestore, DrillMachine, DrillFallback}

// DrillGrace is how long after it was due a drill that was not held becomes a finding.
const DrillGrace = 3 * 24 * time.Hour

// DrillSchedule says how often a kind of drill is held.
type DrillSchedule struct {
	What     string              `json:"what" yaml:"what"`                               // kind of drill. Andon starts halt by itself, and reminds the owner of the others
	Every    correction.Duration `json:"every" yaml:"every"`                             // 1d to 366d
	At       string              `json:"at,omitempty" yaml:"at,omitempty"`               // "Tue 10:00" or "10:00": it is due at the first such time after every has passed
	TimeZone string              `json:"time_zone,omitempty" yaml:"time_zone,omitempty"` // of at, by its IANA name; default UTC
	Owner    string              `json:"owner" yaml:"owner"`                             // team
}

// DrillHeld is the last drill of a kind that ran to its end.
type DrillHeld struct {
	What    string    `json:"what"`
	ID      string    `json:"id"`
	At      time.Time `json:"at"`
	Passed  bool      `json:"passed"`
	Summary string    `json:"summary"`
}

// DrillDue says when a kind of drill was last held, and when the next one is due.
type DrillDue struct {
	What  string     `json:"what"`
	Last  *DrillHeld `json:"last,omitempty"`  // missing: never
	Due   time.Time  `json:"due,omitzero"`    // missing: the plan does not schedule it
	Owner string     `json:"owner,omitempty"` // team
}

// Text says both in a line.
func (d *DrillDue) Text() string {
	text := "never run"
	if d.Last != nil {
		text = fmt.Sprintf("last run on %s (%s)", d.Last.At.UTC().Format(dateForm), d.Last.ID)
		if !d.Last.Passed {
			text += ", FAILED"
		}
		text += ": " + d.Last.Summary
	}
	if !d.Due.IsZero() {
		text += "; next due " + d.Due.UTC().Format("2006-01-02 15:04 UTC")
	}
	return text
}

// DrillCommand returns the command that holds a kind of drill, or says what it needs.
func DrillCommand(what string) string { return words.DrillAction(what).Command() }

// DrillsDue lists the halt drill, and the other kinds that were held or that p schedules. p may be nil.
// A drill that was never held is due from since on.
func DrillsDue(p *Plan, held []DrillHeld, since time.Time) (out []DrillDue) {
	for _, what := range DrillKinds {
		d := DrillDue{What: what, Last: slicesx.FindPointer(held, func(h *DrillHeld) bool { return h.What == what })}
		if p != nil {
			if s := slicesx.FindPointer(p.Drills, func(s *DrillSchedule) bool { return s.What == what }); s != nil {
				d.Due, d.Owner = s.due(d.Last, since), s.Owner
			}
		}
		if what == DrillHalt || d.Last != nil || !d.Due.IsZero() {
			out = append(out, d)
		}
	}
	return out
}

// slotSlack keeps a drill in its slot although the last one started a little late, or the clocks
// have changed since.
const slotSlack = 2 * time.Hour

func (s *DrillSchedule) due(last *DrillHeld, since time.Time) time.Time {
	from := since
	if last != nil {
		from = last.At.Add(time.Duration(s.Every))
	}
	day, minute, err := s.slot()
	zone, zoneErr := Zone(cmp.Or(s.TimeZone, "UTC"))
	if err != nil || zoneErr != nil { // no slot was given
		return from.UTC()
	}
	if last != nil {
		from = from.Add(-slotSlack)
	}
	y, m, d := from.In(zone).Date()
	for ; ; d++ {
		at := time.Date(y, m, d, 0, minute, 0, 0, zone)
		if !at.Before(from) && (day == "" || day == Days[(at.Weekday()+6)%7]) {
			return at.UTC()
		}
	}
}

// slot parses At. day is one of Days, or "" for every day.
func (s *DrillSchedule) slot() (day string, minute int, err error) {
	day, clock, weekly := strings.Cut(strings.ToLower(s.At), " ")
	if !weekly {
		day, clock = "", day
	}
	if minute, err = Minute(clock); err != nil || minute == 24*60 || weekly && !slices.Contains(Days, day) {
		return "", 0, fmt.Errorf(`%s is not a valid time for a drill; write "Tue 10:00", or "10:00" for any day`, words.QuoteInput(s.At))
	}
	return day, minute, nil
}

func (c *checker) drills() {
	c.count("drills", len(c.p.Drills), len(DrillKinds))
	seen := map[string]bool{}
	for i := range c.p.Drills {
		s, path := &c.p.Drills[i], func(field string) string { return at("drills", i, field) }
		if c.word(path("what"), s.What, true, DrillKinds...) && seen[s.What] {
			c.wrong(path("what"), words.QuoteInput(s.What)+" is listed twice, but each kind of drill can have only one schedule")
		}
		seen[s.What] = true
		c.length(path("every"), s.Every, day, 366*day, true)
		if _, _, err := s.slot(); err != nil && s.At != "" {
			c.wrong(path("at"), err.Error())
		}
		if _, err := Zone(s.TimeZone); err != nil && s.TimeZone != "" {
			c.wrong(path("time_zone"), err.Error())
		}
		c.ref(path("owner"), "teams", s.Owner, true)
	}
}

// drills checks that scheduled drills are held, and that the last one of each kind has passed.
func (g *gate) drills() {
	for _, d := range DrillsDue(g.p, g.seen.Held, g.now) {
		subject, path := "drill/"+d.What, "drills"
		if i := slices.IndexFunc(g.p.Drills, func(s DrillSchedule) bool { return s.What == d.What }); i >= 0 {
			path = ref("drills", i, "what")
			g.ask(ruleDrillMissed, subject, path, d.Last == nil || g.now.Sub(d.Due) > DrillGrace, "The scheduled %s drill is overdue (%s)", d.What, d.Text())
		}
		if d.Last != nil {
			g.ask(ruleDrillFailed, subject, path, !d.Last.Passed, "The last %s drill (%s) failed: %s", d.What, d.Last.ID, d.Last.Summary)
		}
	}
}
