package playbook

import (
	"slices"
	"strconv"
	"time"

	"andon/internal/lib/timex"
	"andon/internal/lib/words"
)

// Scenario holds the assumptions of a simulation.
type Scenario struct {
	Start   time.Time
	Choices map[string]string // choices for decisions, by step; a missing one gets its default, at its deadline
	Slow    bool              // people use all the time that they have; false: they act at once
}

// Walked is one step of a simulation.
type Walked struct {
	Step  string    `json:"step"`
	State string    `json:"state"` // done or passed over
	From  time.Time `json:"from"`  // when it is ready
	To    time.Time `json:"to"`    // when it is settled
}

// Walk is the result of a simulation.
type Walk struct {
	Steps    []Walked
	Through  time.Time
	Critical []string // steps that determine the end of the run, in order
}

// Simulate runs a playbook with simulated time. It uses the same code as a real run and applies
// nothing. Choices that are not an option of their step are faults.
func (p *Playbook) Simulate(sc Scenario) (*Walk, []Fault) {
	var faults []Fault
	for step, choice := range sc.Choices {
		s := p.Step(step)
		switch {
		case s == nil || s.Decision == nil:
			faults = append(faults, Fault{Field: "choices." + words.Clip(step, shownBytes), Detail: "the playbook has no decision step with this name"})
		case !slices.Contains(s.Decision.Options, choice):
			faults = append(faults, Fault{Field: "choices." + step, Detail: strconv.Quote(words.Clip(choice, shownBytes)) + " is not an option of this decision step", Allowed: s.Decision.Options, Value: choice})
		}
	}
	if len(faults) > 0 {
		return nil, faults
	}
	r, err := Begin(Opening{ID: "r-0", Playbook: *p}, sc.Start, "simulation")
	if err != nil {
		return nil, []Fault{{Field: "steps", Detail: err.Error()}}
	}
	for {
		next, e, at := -1, Event{}, time.Time{}
		for i := range r.Steps {
			if r.Steps[i].State != Ready {
				continue
			}
			if end, ev := sc.end(r, i); next < 0 || end.Before(at) {
				next, at, e = i, end, ev
			}
		}
		if next < 0 {
			break
		}
		if r, err = r.Next(StepDone, e, at, "simulation"); err != nil {
			return nil, []Fault{{Field: "steps", Detail: err.Error()}}
		}
	}
	w := &Walk{Through: sc.Start}
	for i := range r.Steps {
		st := &r.Steps[i]
		from := st.ReadyAt
		if from.IsZero() {
			from = st.SettledAt
		}
		w.Steps = append(w.Steps, Walked{st.Name, st.State, from, st.SettledAt})
		w.Through = timex.Later(w.Through, st.SettledAt)
	}
	w.Critical = r.critical()
	return w, nil
}

// end returns when a ready step is done, and its event.
func (sc *Scenario) end(r *Run, i int) (time.Time, Event) {
	st, s := &r.Steps[i], &r.Playbook.Steps[i]
	e := Event{Run: r.ID, Step: st.Name}
	at := st.ReadyAt
	switch {
	case s.Correction != nil:
		e.Correction = "c-0"
	case s.Wait != 0:
		at = st.Due
	case s.Decision != nil:
		choice, chosen := sc.Choices[st.Name]
		if e.Choice = choice; !chosen {
			e.Choice = s.Decision.Default
		}
		if !chosen || sc.Slow {
			at = st.Due
		}
	case sc.Slow && !st.Due.IsZero():
		at = st.Due
	}
	return at, e
}

// critical returns the critical path: from the step that was settled last, it goes back to the
// predecessor that was settled last, and so on.
func (r *Run) critical() []string {
	last := -1
	for i := range r.Steps {
		if r.Steps[i].State == Done && (last < 0 || !r.Steps[i].SettledAt.Before(r.Steps[last].SettledAt)) {
			last = i
		}
	}
	var out []string
	for last >= 0 { // there is no cycle
		if r.Steps[last].State == Done {
			out = append(out, r.Steps[last].Name)
		}
		before := -1
		for _, name := range r.Playbook.After(last) {
			i := slices.IndexFunc(r.Steps, func(s StepState) bool { return s.Name == name })
			if i >= 0 && (before < 0 || r.Steps[i].SettledAt.After(r.Steps[before].SettledAt)) {
				before = i
			}
		}
		last = before
	}
	slices.Reverse(out)
	return out
}
