package drill

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"andon/api"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/ledger"
	"andon/plan"
)

// MaxDetours is how many refused commands an exercise records.
const MaxDetours = 100

// Injected gives the next inject of an exercise.
type Injected struct {
	ID        string   `json:"id"`
	Inject    int      `json:"inject"` // its index in the scenario
	AfterMS   float64  `json:"after_ms"`
	Text      string   `json:"text"`
	Case      string   `json:"case,omitempty"`      // that a signal has joined
	Incidents []string `json:"incidents,omitempty"` // on whose timelines a message belongs
	To        string   `json:"to,omitempty"`
	Who       string   `json:"who,omitempty"` // the operator with the role To
}

// Scored says when a line of the score first held.
type Scored struct {
	ID      string  `json:"id"`
	Item    int     `json:"item"` // its index in the scenario
	Name    string  `json:"name"`
	AfterMS float64 `json:"after_ms"`
}

// Detour is a command that was refused during an exercise.
type Detour struct {
	ID string `json:"id"`
	api.TabletopDetour
}

// Course is what the ledger says about an exercise, apart from its own entries.
type Course struct {
	Incidents     []string             `json:"incidents,omitempty"`
	People        []api.TabletopPerson `json:"people,omitempty"`
	FirstDecision *float64             `json:"first_decision_ms,omitzero"`
}

// Acted notes a command of a participant. Commands must come in the order of their times.
func (c *Course) Acted(operator string, afterMS float64) {
	if p := c.person(operator); p != nil {
		p.LastMS = afterMS
		return
	}
	c.People = append(c.People, api.TabletopPerson{ID: operator, FirstMS: afterMS, LastMS: afterMS})
}

func (c *Course) person(id string) *api.TabletopPerson {
	return slicesx.FindPointer(c.People, func(p *api.TabletopPerson) bool { return p.ID == id })
}

// Inject is the fold of TypeInjected.
func (k *Book) Inject(_ ledger.Entry, b Injected) (apply func(), err error) {
	d, err := k.open(b.ID, plan.DrillTabletop)
	if err == nil && (b.Inject != len(d.Injected) || b.Inject >= len(d.Scenario.Injects)) {
		err = inconsistent("scripted event %d of exercise %s is out of order", b.Inject, b.ID)
	}
	return func() { d.Injected = append(d.Injected, b) }, err
}

// Score is the fold of TypeScored.
func (k *Book) Score(_ ledger.Entry, b Scored) (apply func(), err error) {
	d, err := k.open(b.ID, plan.DrillTabletop)
	if err == nil && (b.Item < 0 || b.Item >= len(d.Scenario.Score) || d.Met(b.Item) != nil) {
		err = inconsistent("scoring criterion %d of exercise %s does not exist or was already met", b.Item, b.ID)
	}
	return func() { d.Scored = append(d.Scored, b) }, err
}

// AddDetour is the fold of TypeDetour.
func (k *Book) AddDetour(_ ledger.Entry, b Detour) (apply func(), err error) {
	d, err := k.open(b.ID, plan.DrillTabletop)
	return func() { d.Detours = append(d.Detours, b) }, err
}

// After returns the milliseconds from the drill's start to a time.
func (d *Drill) After(at time.Time) float64 { return MS(max(at.Sub(d.StartedAt), 0)) }

// Met returns when a line of the score first held, in ms since the start; nil if it never did.
func (d *Drill) Met(item int) *float64 {
	if i := slices.IndexFunc(d.Scored, func(s Scored) bool { return s.Item == item }); i >= 0 {
		return new(d.Scored[i].AfterMS)
	}
	return nil
}

func (d *Drill) item(i int) api.TabletopItem {
	x := &d.Scenario.Score[i]
	v := api.TabletopItem{Name: x.Name, Points: x.Points, WithinMS: MS(time.Duration(x.Within)), AfterMS: d.Met(i)}
	v.Counts = v.AfterMS != nil && (x.Within == 0 || *v.AfterMS <= v.WithinMS)
	return v
}

// Points returns the score of an exercise so far.
func (d *Drill) Points() (points int) {
	for i := range d.Scenario.Score {
		if v := d.item(i); v.Counts {
			points += v.Points
		}
	}
	return points
}

// DetoursOf returns the refused commands of those who took part.
func (d *Drill) DetoursOf(c *Course) (out []api.TabletopDetour) {
	for _, x := range d.Detours {
		if c.person(x.By) != nil {
			out = append(out, x.TabletopDetour)
		}
	}
	return out
}

// Outcome returns the entry that ends an exercise with its score.
func (d *Drill) Outcome(c *Course, now time.Time) Finished {
	b := Finished{ID: d.ID, State: Failed, TookMS: d.After(now), Course: c}
	if d.Points() >= d.Scenario.Needed() {
		b.State = Passed
	}
	return b
}

func (d *Drill) tabletop(c *Course) *api.Tabletop {
	s := d.Scenario
	v := &api.Tabletop{EndsAt: d.StartedAt.Add(s.Duration()), Points: d.Points(), Possible: s.Possible(), Pass: s.Needed(),
		FirstDecision: c.FirstDecision, Incidents: c.Incidents, People: c.People, Detours: d.DetoursOf(c)}
	if d.Previous != nil {
		v.PreviousPoints = new(d.Previous.Points())
	}
	for _, x := range d.Injected {
		p := c.person(x.Who)
		v.Injects = append(v.Injects, api.TabletopInject{AfterMS: x.AfterMS, Text: x.Text, Case: x.Case, To: x.To, Who: x.Who, Reached: p != nil && p.LastMS >= x.AfterMS})
	}
	for i := range s.Score {
		if x := d.item(i); x.AfterMS != nil || d.Result.State != Running { // the others would tell the participants what to do
			v.Score = append(v.Score, x)
		}
	}
	return v
}

// Says describes the entry.
func (b Injected) Says() string {
	if b.Case != "" {
		return "EXERCISE " + b.ID + ": new signal in case " + b.Case + ": " + b.Text
	}
	return "EXERCISE " + b.ID + ", to " + cmp.Or(b.To, "all") + ": " + b.Text
}

// Text describes the entry.
func (b Scored) Text() string {
	return fmt.Sprintf("exercise %s met a scoring criterion after %s: %s", b.ID, Span(b.AfterMS), b.Name)
}

// Text describes the entry.
func (b Detour) Text() string {
	return fmt.Sprintf("during exercise %s, the command “%s” by %s was refused (%s)",
		b.ID, words.Spaced(b.Command), b.By, words.Spaced(b.Code))
}
