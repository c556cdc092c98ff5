package drill

import (
	"cmp"
	_ "embed"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"andon/correction"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/field"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/lib/yamlfile"
)

// Example is a scenario file that works with the simulated installation.
//
//go:embed example/stolen-key.yaml
var Example string

// Limits of a scenario.
const (
	MaxScenario = 64 << 10 // bytes of its file
	maxLines    = 100      // injects, and lines of the score
	maxLasts    = 8 * time.Hour
	maxText     = 1000 // bytes
	maxPoints   = 1000
)

// afterLast is how long an exercise goes on after its last inject or deadline, unless it says otherwise.
const afterLast = 5 * time.Minute

// Scenario is the script of a tabletop exercise.
type Scenario struct {
	Name    string              `json:"scenario"`
	Threat  string              `json:"threat,omitempty"` // of the plan; its signals name it
	Lasts   correction.Duration `json:"lasts,omitzero"`
	Pass    *int                `json:"pass,omitzero"` // points; default: half of the possible ones
	Injects []Inject            `json:"injects"`       // in the order of their times
	Score   []Item              `json:"score"`
}

// Inject is something that happens to the participants: a signal, or a message.
type Inject struct {
	At     correction.Duration `json:"at"` // since the start
	Signal *Signal             `json:"signal,omitempty"`
	Say    string              `json:"say,omitempty"`
	To     incident.Role       `json:"to,omitempty"` // whom the message is for; default: all
}

// Signal is a signal of an exercise.
type Signal struct {
	Type     string            `json:"type"`
	Title    string            `json:"title,omitempty"`
	Severity incident.Severity `json:"severity,omitempty"`
	Model    string            `json:"model,omitempty"`
	Org      string            `json:"org,omitempty"`
	User     string            `json:"user,omitempty"`
	Key      string            `json:"key,omitempty"`
	Count    int64             `json:"count,omitzero"`
}

// Item is a line of the score. It counts once, from the moment at which When first holds.
type Item struct {
	Name   string              `json:"name"`
	When   string              `json:"when"`            // CEL over a Record
	Within correction.Duration `json:"within,omitzero"` // since the start; default: until the end
	Points int                 `json:"points"`          // negative for a mistake
}

// Possible returns the most points that can be reached.
func (s *Scenario) Possible() (points int) {
	for _, x := range s.Score {
		points += max(x.Points, 0)
	}
	return points
}

// Needed returns the points that pass.
func (s *Scenario) Needed() int {
	if s.Pass != nil {
		return *s.Pass
	}
	return (s.Possible() + 1) / 2
}

// Duration returns how long the exercise runs at most.
func (s *Scenario) Duration() time.Duration {
	return cmp.Or(time.Duration(s.Lasts), s.last()+afterLast)
}

// last returns the time of the last inject or deadline.
func (s *Scenario) last() (d time.Duration) {
	for _, x := range s.Injects {
		d = max(d, time.Duration(x.At))
	}
	for _, x := range s.Score {
		d = max(d, time.Duration(x.Within))
	}
	return d
}

// Spec returns a signal as the drill with this id sends it.
func (s *Scenario) Spec(x *Signal, id string) incident.SignalSpec {
	one := func(v string) []string {
		if v == "" {
			return nil
		}
		return []string{v}
	}
	return incident.SignalSpec{Type: x.Type, Source: "tabletop " + id, Title: cmp.Or(x.Title, x.Type), Severity: x.Severity, Count: x.Count, Exercise: true,
		Subject: incident.Subject{Models: one(x.Model), Orgs: one(x.Org), Users: one(x.User), Keys: one(x.Key), Threats: one(s.Threat)}}
}

// ParseScenario reads a scenario file. The error lists everything that is wrong with it, each fault in a
// line that begins with name and its place.
func ParseScenario(name string, data []byte) (*Scenario, error) {
	if len(data) > MaxScenario {
		return nil, fmt.Errorf("the scenario file %s has %d bytes, but at most %d are allowed", name, len(data), MaxScenario)
	}
	s := &Scenario{}
	r := &yamlfile.Reader{Tag: "json", MaxWords: MaxScenario, Places: map[string]yamlfile.Place{}}
	if r.Read(name, data, s); len(r.Faults) == 0 {
		s.check(func(path, detail string, allowed ...string) {
			if detail != "" {
				r.Add(yamlfile.Fault{Position: cmp.Or(r.Places[path].Position, yamlfile.Position{File: name}), Path: path, Detail: detail, Allowed: allowed})
			}
		})
	}
	var faults []error
	for i := range r.Faults {
		faults = append(faults, &r.Faults[i])
	}
	if faults != nil {
		return nil, errors.Join(faults...)
	}
	return s, nil
}

// wrong reports a fault of the value at a path, unless detail is "".
type wrong func(path, detail string, allowed ...string)

func line(s string, most int) string {
	if s == "" {
		return "missing"
	}
	return field.Name(s, most)
}

func (s *Scenario) check(wrong wrong) {
	wrong("scenario", line(s.Name, incident.MaxName))
	for name, n := range map[string]int{"injects": len(s.Injects), "score": len(s.Score)} {
		if n == 0 || n > maxLines {
			wrong(name, fmt.Sprintf("the list has %d entries, but needs 1 to %d", n, maxLines))
			return
		}
	}
	for i := range s.Injects {
		s.checkInject(i, wrong)
	}
	for i, x := range s.Score {
		path := "score[" + strconv.Itoa(i) + "]."
		wrong(path+"name", line(x.Name, incident.MaxTitle))
		if _, err := compile(x.When); err != nil {
			wrong(path+"when", err.Error())
		}
		if x.Points == 0 || x.Points > maxPoints || x.Points < -maxPoints {
			wrong(path+"points", fmt.Sprintf("the points must be 1 to %d, or -1 to -%d to penalize a mistake", maxPoints, maxPoints))
		}
	}
	if d := s.Duration(); d > maxLasts || d <= s.last() {
		wrong("lasts", "the exercise must last beyond its last scripted event and deadline, but no longer than "+correction.Duration(maxLasts).String())
	}
	if s.Needed() > s.Possible() {
		wrong("pass", fmt.Sprintf("the passing score is higher than the %d points that are possible; lower it", s.Possible()))
	}
}

func (s *Scenario) checkInject(i int, wrong wrong) {
	x, path := &s.Injects[i], "injects["+strconv.Itoa(i)+"]"
	if x.At < 0 || i > 0 && x.At < s.Injects[i-1].At {
		wrong(path+".at", "this event is earlier than the previous one; list the events in chronological order")
	}
	switch {
	case (x.Signal == nil) == (x.Say == ""):
		wrong(path, "each scripted event needs exactly one of the fields \"signal\" and \"say\"")
	case x.Signal == nil:
		wrong(path+".say", field.Text(x.Say, maxText))
		if x.To != "" && !slices.Contains(incident.Roles, x.To) {
			roles := slicesx.Strings(incident.Roles)
			wrong(path+".to", words.QuoteInput(string(x.To))+" is not a role in an incident", roles...)
		}
	case x.To != "":
		wrong(path+".to", "only a message (\"say\") has a recipient, because signals go to the triage queue; remove this field")
	default:
		spec := s.Spec(x.Signal, Prefix)
		if err := spec.Check(time.Time{}); err != nil {
			wrong(path+".signal", err.Error())
		}
	}
}
