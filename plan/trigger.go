package plan

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"andon/correction"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/playbook"
	"andon/signaltype"
	"andon/trigger"
)

// maxSignalAge is how long signals are kept at most.
const maxSignalAge = 30 * 24 * time.Hour

// TriggerRule returns a trigger of the plan as it is counted.
func (p *Plan) TriggerRule(t *Trigger) trigger.Rule {
	r := trigger.Rule{Name: t.Name, Signal: t.Signal, Where: t.Where, When: t.When, Count: t.Count, Window: time.Duration(t.Window),
		Per: t.Per, Distinct: t.Distinct, Sum: t.Sum, Of: t.Of, Share: t.Share, Absent: t.Absent}
	r.Then = slicesx.Map(t.Then, func(next NextSignal) trigger.Match { return trigger.Match(next) })
	if t.Absent {
		r.Names = p.expected(t)
	}
	return r
}

// expected returns the models or orgs for which an absence is watched: the one in its where, else the
// plan's models, or the orgs of its dependent systems and terms.
func (p *Plan) expected(t *Trigger) (names []string) {
	switch {
	case t.Where[t.Per] != "":
		return []string{t.Where[t.Per]}
	case t.Per == "model":
		for i := range p.Models {
			names = append(names, p.Models[i].Name)
		}
	case t.Per == "org":
		for i := range p.Dependants {
			names = append(names, p.Dependants[i].Orgs...)
		}
		for i := range p.Terms {
			names = append(names, p.Terms[i].Orgs...)
		}
	}
	return names
}

// Condition says when a trigger fires: "20 filter.matched (mode=enforce) in 1h per user".
func (t *Trigger) Condition() string {
	what := NextSignal{t.Signal, t.Where, t.When}.String()
	text := fmt.Sprintf("%d %s", t.Count, what)
	switch {
	case t.Distinct != "":
		text = fmt.Sprintf("%d values of %s in %s", t.Count, t.Distinct, what)
	case t.Sum != "":
		text = fmt.Sprintf("%d %s of %s", t.Count, t.Sum, what)
	case t.Of != "":
		text += fmt.Sprintf(" and %.4g%% of %s", t.Share*100, t.Of)
	case t.Absent && t.Count == 1:
		text = "no " + what
	case t.Absent:
		text = "fewer than " + text
	}
	for _, next := range t.Then {
		text += ", then " + next.String()
	}
	if text += " in " + t.Window.String(); t.Per != "" {
		text += " per " + t.Per
	}
	if t.DuringOutage {
		text += ", during an outage"
	}
	return text
}

// String names the signals: "filter.matched (mode=enforce)".
func (n NextSignal) String() string {
	var with []string
	for _, field := range slices.Sorted(maps.Keys(n.Where)) {
		with = append(with, field+"="+n.Where[field])
	}
	if n.When != "" {
		with = append(with, strings.Join(strings.Fields(n.When), " "))
	}
	if len(with) == 0 {
		return n.Signal
	}
	return n.Signal + " (" + strings.Join(with, ", ") + ")"
}

// SignalType returns a type of signal that Andon knows or the plan declares. p may be nil.
func (p *Plan) SignalType(name string) (signaltype.Type, bool) {
	t, known := signaltype.Find(name)
	if p == nil {
		return t, known
	}
	own := slicesx.FindPointer(p.Signals, func(s *SignalType) bool { return s.Name == name })
	if own == nil {
		return t, known
	}
	if !known {
		t = signaltype.Type{Name: name, From: signaltype.Outside, Sender: own.Source, Says: own.Description}
	}
	t.Public, t.Fields, t.Amounts = t.Public || own.Public, slices.Concat(t.Fields, own.Fields), slices.Concat(t.Amounts, own.Amounts)
	return t, true
}

// SignalNames returns the names of the types of signals that the plan declares. p may be nil.
func (p *Plan) SignalNames() (names []string) {
	for i := 0; p != nil && i < len(p.Signals); i++ {
		names = append(names, p.Signals[i].Name)
	}
	return names
}

// TriggerVars returns the values that the subject of a firing gives the variables of a playbook: its model,
// org, user, key and session fill those of that name, and lists named models, orgs, users, keys and sessions.
func TriggerVars(pb *playbook.Playbook, who trigger.Subject) map[string]string {
	vars := map[string]string{}
	for _, v := range pb.Vars {
		value := who.Value(v.Name)
		if one := who.Value(strings.TrimSuffix(v.Name, "s")); v.List && !strings.Contains(one, ",") {
			value = one
		} else if v.List {
			value = "" // it would be read as several names
		}
		if value != "" {
			vars[v.Name] = value
		}
	}
	return vars
}

// TriggerCommand returns the arguments of the command that applies a playbook for the subject of a firing: its
// temporary containment, or else its steps. It is nil if a variable has no value. p may be nil.
func (p *Plan) TriggerCommand(name string, who trigger.Subject) []string {
	action := p.TriggerAction(name, who)
	if action == nil {
		return nil
	}
	return action.ListWords()
}

// TriggerAction returns the action that applies a playbook to a subject. It returns nil if there is no such playbook,
// or if one of its variables has no value.
func (p *Plan) TriggerAction(name string, who trigger.Subject) *words.Action {
	pb := p.Playbook(name)
	if pb == nil {
		return nil
	}
	action := words.RunPlaybook.On(pb.Name)
	vars := TriggerVars(pb, who)
	if pb.StopGap != nil {
		action = words.Contain.On(pb.Name)
	}
	for _, v := range pb.Vars {
		needs := func(k correction.Correction) bool { return slices.Contains(playbook.Unfilled(&k), v.Name) }
		if value := vars[v.Name]; value != "" {
			action = action.Flag("var", v.Name+"="+value)
		} else if v.Default == "" && (pb.StopGap == nil || slices.ContainsFunc(pb.StopGap.Corrections, needs)) {
			return nil
		}
	}
	return action
}

// Obstacle returns why a trigger cannot apply its playbook's temporary containment for a subject without a
// person, as far as the plan says; "" if it can.
func (p *Plan) Obstacle(t *Trigger, who trigger.Subject) string {
	pb := p.Playbook(t.Playbook)
	if pb == nil || pb.StopGap == nil {
		return "the trigger's playbook has no temporary containment"
	}
	if level := t.above(pb.StopGap); level != "" {
		return fmt.Sprintf("the containment includes a stop at level %s, above the trigger's ceiling of %s", level, t.ceiling())
	}
	rule := p.TriggerRule(t)
	for _, name := range rule.Types() {
		if name == signaltype.PeerAdvisory {
			return "only an operator can act on a peer's warning"
		}
		if kind, _ := p.SignalType(name); kind.Public {
			return "any member of the public can send signals of the type " + name
		}
	}
	if slices.ContainsFunc(pb.StopGap.Corrections, func(k correction.Correction) bool { return k.Params.Pin != "" }) {
		return "the containment pins a model version, which could replace an existing pin"
	}
	if slices.ContainsFunc(pb.StopGap.Corrections, func(k correction.Correction) bool { return k.Params.Instruct != nil }) {
		return "the containment changes the system prompt (instruct), which only an operator may do"
	}
	if name := lackingVar(pb, who); name != "" {
		return "the trigger has no value for the playbook's variable " + name
	}
	return ""
}

// lackingVar returns the first variable of a playbook's temporary containment that has no default, and no
// value from the subject; "" if there is none.
func lackingVar(pb *playbook.Playbook, who trigger.Subject) string {
	vars := TriggerVars(pb, who)
	for i := range pb.StopGap.Corrections {
		for _, name := range playbook.Unfilled(&pb.StopGap.Corrections[i]) {
			if v := slicesx.FindPointer(pb.Vars, func(v *playbook.Var) bool { return v.Name == name }); vars[name] == "" && (v == nil || v.Default == "") {
				return name
			}
		}
	}
	return ""
}

// NeverApplies returns the Obstacle that a trigger has for each subject; "" if there is none.
func (p *Plan) NeverApplies(t *Trigger) string { return p.Obstacle(t, t.fullestSubject()) }

// fullestSubject returns a subject with every value that a firing of the trigger can have.
func (t *Trigger) fullestSubject() trigger.Subject {
	return map[string]trigger.Subject{
		"model":   {Model: "m"},
		"org":     {Org: "o"},
		"user":    {Org: "o", User: "u"},
		"key":     {Key: "k"},
		"session": {Org: "o", Session: "s"},
	}[t.Per]
}

func (t *Trigger) ceiling() string { return cmp.Or(t.Ceiling, DefaultCeiling) }

// above returns the level of a stop that the trigger may not apply; "" if there is none.
func (t *Trigger) above(gap *playbook.StopGap) string {
	allowed := ceilings[:slices.Index(ceilings, t.ceiling())+1]
	for i := range gap.Corrections {
		if k := &gap.Corrections[i]; k.Kind == correction.Stop && k.Params.Level != "" && !slices.Contains(allowed, k.Params.Level) {
			return k.Params.Level
		}
	}
	return ""
}

// Automatic is a trigger that applies a temporary containment without a person.
type Automatic struct {
	Trigger     string              `json:"trigger"`
	Condition   string              `json:"condition"` // when it fires
	Playbook    string              `json:"playbook"`
	Corrections []string            `json:"corrections"` // in words; <key> stands for a variable
	For         correction.Duration `json:"for"`
	Stays       bool                `json:"stays"` // without a decision, it stays in force for a time of grace after that
}

// Automatic lists what happens without a person while the plan is in force. p may be nil.
func (p *Plan) Automatic() []Automatic {
	out := []Automatic{}
	for i := 0; p != nil && i < len(p.Triggers); i++ {
		t := &p.Triggers[i]
		if !t.StopGap || p.NeverApplies(t) != "" {
			continue
		}
		pb := p.Playbook(t.Playbook)
		a := Automatic{Trigger: t.Name, Condition: t.Condition(), Playbook: pb.Name, For: pb.StopGap.For, Stays: pb.StopGap.Then == playbook.Stay}
		for k := range pb.StopGap.Corrections {
			text := playbook.CorrectionWords(&pb.StopGap.Corrections[k])
			for _, v := range pb.Vars {
				text = strings.ReplaceAll(text, "__"+v.Name+variable, "<"+v.Name+">")
			}
			a.Corrections = append(a.Corrections, text)
		}
		out = append(out, a)
	}
	return out
}
