package plan

import (
	"maps"
	"slices"
	"strings"

	"andon/authority"
	"andon/correction"
	"andon/internal/lib/words"
	"andon/recovery/stage"
	"andon/signaltype"
)

// WayBackRequired, in Plan.WayBack, lets a correction be lifted in one step only on explicit request.
const WayBackRequired = "required"

// WayBacks lists the values of Plan.WayBack, the default first.
var WayBacks = []string{"optional", WayBackRequired}

// RequiresStages reports whether access has to return in stages. p may be nil.
func (p *Plan) RequiresStages() bool { return p != nil && p.WayBack == WayBackRequired }

// RestorationCriteria says when operators must record the conditions for restoring access.
type RestorationCriteria struct {
	RequiredFor []string `json:"required_for,omitempty" yaml:"required_for,omitempty"` // kinds of correction, as in the rules of authority
	Binding     bool     `json:"binding,omitzero" yaml:"binding,omitempty"`            // unmet criteria keep a correction active, and a playbook's exit conditions become criteria
}

// HasBindingCriteria reports whether unmet criteria keep a correction from ending or being weakened. p may be nil.
func (p *Plan) HasBindingCriteria() bool {
	return p != nil && p.RestorationCriteria != nil && p.RestorationCriteria.Binding
}

// RequiresCriteria reports whether a correction needs recorded criteria before it is lifted or weakened. p may be nil.
func (p *Plan) RequiresCriteria(c *correction.Correction) bool {
	if p == nil || p.RestorationCriteria == nil || len(p.RestorationCriteria.RequiredFor) == 0 {
		return false
	}
	return authority.Fits(p.RestorationCriteria.RequiredFor, string(c.Kind), c.Params.Level)
}

// SendersOf returns the names of the operators who speak for the source of a type of signal. p may be nil.
func (p *Plan) SendersOf(signal string) []string {
	if p == nil {
		return nil
	}
	return p.SignalSenders[signal]
}

// staged calls f for the plan's own stages and those of each playbook, with their path and their subject in findings.
func (p *Plan) staged(f func(path, subject string, s *stage.Stages)) {
	if p.Restoration != nil {
		f("restoration", "plan", p.Restoration)
	}
	for i := range p.Playbooks {
		if b := &p.Playbooks[i]; b.Restoration != nil {
			f(at("playbooks", i, "restoration"), "playbook/"+b.Name, b.Restoration)
		}
	}
}

func (c *checker) restorations() {
	c.word("way_back", c.p.WayBack, false, WayBacks...)
	if criteria := c.p.RestorationCriteria; criteria != nil && (!criteria.Binding || len(criteria.RequiredFor) > 0) {
		c.checkKinds("restoration_criteria.required_for", criteria.RequiredFor, "that need criteria")
	}
	for _, name := range slices.Sorted(maps.Keys(c.p.SignalSenders)) {
		path := "signal_senders." + name
		if t, known := c.p.SignalType(name); !known {
			c.wrong(path, c.unknownSignal(name))
		} else if t.From == signaltype.Gateway {
			c.wrong(path, "Andon produces this signal type itself, so it needs no sender; remove this entry")
		}
		c.values(path, c.p.SignalSenders[name], maxLine, true)
	}
	c.p.staged(func(path, _ string, s *stage.Stages) {
		if s != c.p.Restoration && len(s.Validate(nil)) > 0 {
			return // the playbook's own check has reported that
		}
		for _, f := range s.Validate(c.unknownSignal) {
			c.wrong(path+"."+f.Field, f.Detail, f.Allowed...)
		}
		for i := range s.Steps {
			for j, name := range s.Steps[i].Surfaces {
				c.ref(at(at(path+".steps", i, "surfaces"), j, ""), "surfaces", name, true)
			}
		}
	})
}

// unknownSignal returns why a gate cannot read a type of signal; "" if it can.
func (c *checker) unknownSignal(name string) string {
	if _, known := c.p.SignalType(name); known {
		return ""
	}
	if near := signaltype.Nearest(name, c.p.SignalNames()...); near != "" {
		return "there is no signal type " + words.QuoteInput(name) + "; did you mean " + near + "?"
	}
	return "there is no signal type " + words.QuoteInput(name) + "; declare it in the plan's signals section"
}

// restorations checks that each stage can see the calls that it needs, by its cap and the recorded traffic.
func (g *gate) restorations() {
	perSecond := 0.0
	if t := g.seen.Traffic; t != nil && t.Until.After(t.Since) {
		perSecond = float64(t.Requests) / t.Until.Sub(t.Since).Seconds()
	}
	g.p.staged(func(path, subject string, s *stage.Stages) {
		filled := s.Filled()
		short, first := filled.Short(perSecond), 0
		var says []string
		for n, i := range slices.Sorted(maps.Keys(short)) {
			if says = append(says, short[i]); n == 0 {
				first = i
			}
		}
		g.ask(ruleFewSamples, subject, at(path+".steps", first, ""), len(short) > 0, "A staged restoration of access may stall: %s", strings.Join(says, "; "))
	})
}
