package playbook

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/correction"
	"andon/internal/lib/field"
	"andon/internal/lib/words"
)

// Fault is something that is wrong with a playbook.
type Fault struct {
	Field   string   `json:"field"` // path from the playbook: "steps[2].correction.params.level"
	Detail  string   `json:"detail"`
	Allowed []string `json:"allowed,omitempty"` // the allowed values, if there is a fixed set
	Warning bool     `json:"warning,omitempty"` // the playbook can be used nevertheless
	Value   string   `json:"-"`                 // the rejected value, if it is not among Allowed
}

func (f Fault) Error() string {
	return (&correction.FieldError{Field: f.Field, Detail: f.Detail, Allowed: f.Allowed}).Error()
}

// Broken reports whether any fault is more than a warning.
func Broken(faults []Fault) bool {
	return slices.ContainsFunc(faults, func(f Fault) bool { return !f.Warning })
}

// Known holds the names that a playbook may refer to. If a field is nil, these references are
// not checked.
type Known struct {
	Now        time.Time // the current time, to check times in corrections
	Models     []string
	Teams      []string // teams and roles, who can do tasks
	Contacts   []string // contacts and dependants, who can get notices
	Threats    []string
	Points     []Point // gateways, as they describe themselves
	Fallbacks  []string
	MayBeStale bool // Points may be outdated or incomplete: what they lack is only a warning
}

var playbookName = regexp.MustCompile(`^[a-z0-9][a-z0-9._-]{0,63}$`)

// checker collects faults.
type checker struct {
	known  Known
	faults []Fault
}

// add adds a fault, and returns it for setting its Value.
func (c *checker) add(field, detail string, allowed ...string) *Fault {
	c.faults = append(c.faults, Fault{Field: field, Detail: detail, Allowed: allowed})
	return &c.faults[len(c.faults)-1]
}

func (c *checker) warn(field, detail string, allowed ...string) {
	c.faults = append(c.faults, Fault{Field: field, Detail: detail, Allowed: allowed, Warning: true})
}

// Validate returns everything that is wrong with a playbook, in the order of its fields. If it
// returns nothing, the playbook can be run.
func (p *Playbook) Validate(known Known) []Fault {
	c := &checker{known: known}
	c.name("name", p.Name)
	c.text("description", p.Description, false)
	c.line("version", p.Version, false)
	c.line("owner", p.Owner, false)
	if p.Release != "" && !slices.Contains(Releases, p.Release) {
		c.add("release", strconv.Quote(words.Clip(p.Release, shownBytes))+" is not a valid value for this field", Releases...).Value = p.Release
	}
	c.names("threats", p.Threats, known.Threats, "threat")
	if known.Teams != nil && p.Owner != "" && !slices.Contains(known.Teams, p.Owner) {
		c.add("owner", strconv.Quote(words.Clip(p.Owner, shownBytes))+" is not a team in the plan", known.Teams...).Value = p.Owner
	}
	if p.TestedAt != "" {
		if _, err := time.Parse(time.DateOnly, p.TestedAt); err != nil {
			c.add("tested_at", strconv.Quote(words.Clip(p.TestedAt, shownBytes))+" is not a valid date; use the format 2026-10-01")
		}
	}
	c.vars(p)
	if p.Restoration != nil {
		for _, f := range p.Restoration.Validate(nil) {
			c.add("restoration."+f.Field, f.Detail, f.Allowed...).Value = f.Value
		}
	}
	if len(p.Steps) == 0 && p.StopGap == nil {
		c.add("steps", "the playbook would do nothing; add steps or a containment section")
	}
	if len(p.Steps) > MaxSteps {
		c.add("steps", fmt.Sprintf("the playbook has %d steps, but at most %d are allowed", len(p.Steps), MaxSteps))
		return c.faults // the following checks compare all pairs of steps
	}
	filled := p.clone() // with sample values for variables
	defaults := map[string]string{}
	for _, v := range p.Vars {
		defaults[v.Name] = v.Default
	}
	filled.replace(func(name, what string) (string, bool) {
		d, ok := defaults[name]
		if d == "" {
			d = sample(what)
		}
		return d, ok
	})
	c.stopGap(p, filled)
	c.steps(p, filled)
	if !Broken(c.faults) {
		c.escalation(p)
	}
	if len(p.Steps) > 0 && len(p.Exit) == 0 {
		c.add("exit", "the exit criteria are missing; list what must be true before a run of the playbook can end")
	}
	if len(p.Exit) > MaxExit {
		c.add("exit", fmt.Sprintf("the playbook has %d exit criteria, but at most %d are allowed", len(p.Exit), MaxExit))
	}
	for i, e := range p.Exit[:min(len(p.Exit), MaxExit)] {
		c.text(fmt.Sprintf("exit[%d]", i), e, true)
		if slices.Contains(p.Exit[:i], e) {
			c.add(fmt.Sprintf("exit[%d]", i), strconv.Quote(words.Clip(e, shownBytes))+" is a duplicate; remove it from the list")
		}
	}
	return c.faults
}

func (c *checker) name(field, s string) {
	if !playbookName.MatchString(s) {
		c.add(field, strconv.Quote(words.Clip(s, shownBytes))+" is not a valid playbook name; use 1 to 64 lowercase letters, digits, dots, underscores or hyphens, starting with a letter or digit")
	}
}

func (c *checker) line(name, s string, required bool) {
	if s == "" && required {
		c.add(name, "this required field is missing")
	} else if detail := field.Line(s, MaxLine); detail != "" {
		c.add(name, detail)
	}
}

func (c *checker) text(name, s string, required bool) {
	if strings.TrimSpace(s) == "" && required {
		c.add(name, "this required field is missing")
	} else if detail := field.Text(s, MaxText); detail != "" {
		c.add(name, detail)
	}
}

// names checks references. If known is nil, it does nothing.
func (c *checker) names(field string, list, known []string, what string) {
	if len(list) > MaxSteps {
		c.add(field, fmt.Sprintf("the list has %d entries, but at most %d are allowed", len(list), MaxSteps))
		return
	}
	for i, n := range list {
		at := fmt.Sprintf("%s[%d]", field, i)
		c.line(at, n, true)
		if known != nil && len(uses(n)) == 0 && !slices.Contains(known, n) {
			c.add(at, strconv.Quote(words.Clip(n, shownBytes))+" is not a "+what+" in the plan", known...).Value = n
		}
		if slices.Contains(list[:i], n) {
			c.add(at, strconv.Quote(words.Clip(n, shownBytes))+" is a duplicate; remove it from the list")
		}
	}
}

func (c *checker) within(field string, d correction.Duration, least, most time.Duration) {
	if t := time.Duration(d); t < least || t > most {
		c.add(field, d.String()+" is out of range; use a duration from "+correction.Duration(least).String()+" to "+correction.Duration(most).String())
	}
}

func (c *checker) vars(p *Playbook) {
	if len(p.Vars) > MaxVars {
		c.add("vars", fmt.Sprintf("the playbook has %d variables, but at most %d are allowed", len(p.Vars), MaxVars))
		return
	}
	declared := map[string]bool{}
	list := map[string]bool{}
	for i, v := range p.Vars {
		at := fmt.Sprintf("vars[%d]", i)
		if !varName.MatchString(v.Name) {
			c.add(at+".name", strconv.Quote(words.Clip(v.Name, shownBytes))+" is not a valid variable name; use 1 to 64 letters, digits, underscores or hyphens, starting with a letter or underscore")
		}
		if declared[v.Name] {
			c.add(at+".name", strconv.Quote(words.Clip(v.Name, shownBytes))+" is a duplicate; give each variable a unique name")
		}
		declared[v.Name], list[v.Name] = true, v.List
		c.text(at+".description", v.Description, false)
		if v.Default == "" {
			continue
		}
		parts := []string{v.Default}
		if v.List {
			parts = strings.Split(v.Default, ",")
		}
		for _, part := range parts {
			if why := badValue(strings.TrimSpace(part)); why != "" {
				c.add(at+".default", why)
			}
		}
	}
	names := []string{}
	for _, v := range p.Vars {
		names = append(names, v.Name)
	}
	look := func(path, what, s string, inList bool) {
		for _, name := range uses(s) {
			switch {
			case declared[name] && list[name] && !(inList && s == "__"+name+"__:value"):
				c.add(path, "the variable "+name+" is a list, so you can use it only as a whole item of a list in a correction's scope")
			case declared[name]:
			case what == "prose": // people read the text and see that it is not a value
				c.warn(path, "__"+words.Clip(name, shownBytes)+"__:value is not a variable of this playbook, so it will appear in the text unchanged", names...)
			default:
				c.add(path, "__"+words.Clip(name, shownBytes)+"__:value is not a variable of this playbook; declare it under vars", names...)
			}
		}
	}
	p.visit(visitor{
		one: func(path, what string, s *string) { look(path, what, *s, false) },
		list: func(path, what string, l *[]string) {
			for i, s := range *l {
				look(fmt.Sprintf("%s[%d]", path, i), what, s, true)
			}
		},
	})
	p.corrections(func(at string, cor *correction.Correction) {
		never := func(field, s string) {
			if len(uses(s)) > 0 {
				c.add(at+"."+field, "variables are not allowed in an expression, because their values could change its meaning; use a fixed value")
			}
		}
		never("scope.when", cor.Scope.When)
		for or, s := range cor.Except.Alternatives() {
			never("except"+or+".when", s.When)
		}
		if f := cor.Params.Filter; f != nil {
			for i, r := range f.Regexps {
				never(fmt.Sprintf("params.filter.regexps[%d]", i), r)
			}
		}
	})
}

// corrections calls fn for every correction with its path.
func (p *Playbook) corrections(fn func(at string, c *correction.Correction)) {
	if p.StopGap != nil {
		for i := range p.StopGap.Corrections {
			fn(fmt.Sprintf("stop_gap.corrections[%d]", i), &p.StopGap.Corrections[i])
		}
	}
	for i := range p.Steps {
		if p.Steps[i].Correction != nil {
			fn(fmt.Sprintf("steps[%d].correction", i), p.Steps[i].Correction)
		}
	}
}

// correction checks a correction with sample values for its variables; raw is the original.
func (c *checker) correction(at, what string, raw, cor *correction.Correction) {
	for _, f := range []struct {
		field string
		given bool
		why   string
	}{
		{"id", raw.ID != "", "the control plane sets it"},
		{"applied_at", !raw.AppliedAt.IsZero(), "the control plane sets it"},
		{"starts_at", !raw.StartsAt.IsZero(), "the correction starts when its step runs"},
		{"review_by", !raw.ReviewBy.IsZero(), "a fixed date may have passed when the playbook runs; set a duration in \"for\" instead"},
		{"expires_at", !raw.ExpiresAt.IsZero(), "a fixed date may have passed when the playbook runs; set a duration in \"for\" instead"},
		{"incident", raw.Incident != "", "Andon sets the incident when the playbook runs"},
	} {
		if f.given {
			c.add(at+"."+f.field, "this field is not allowed in a playbook, because "+f.why)
			return
		}
	}
	now := c.known.Now
	if now.IsZero() {
		now = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	}
	if err := cor.Validate(now); err != nil {
		if f, ok := errors.AsType[*correction.FieldError](err); ok {
			field := at
			if f.Field != "" {
				field += "." + f.Field
			}
			c.add(field, f.Detail, f.Allowed...).Value = f.Value
		} else {
			c.add(at, err.Error())
		}
		return
	}
	c.modelsOf(at, raw)
	c.enforceable(at, what, raw)
}

func (c *checker) modelsOf(at string, raw *correction.Correction) {
	if c.known.Models == nil {
		return
	}
	check := func(field string, list []string) {
		for i, m := range list {
			if len(uses(m)) == 0 && !slices.Contains(c.known.Models, m) {
				c.add(fmt.Sprintf("%s.%s[%d]", at, field, i), strconv.Quote(words.Clip(m, shownBytes))+" is not a model in the plan", c.known.Models...).Value = m
			}
		}
	}
	check("scope.models", raw.Scope.Models)
	for or, s := range raw.Except.Alternatives() {
		check("except"+or+".models", s.Models)
	}
	if f := raw.Fallback; f != "" && f != correction.NoFallback && len(uses(f)) == 0 && !slices.Contains(c.known.Models, f) {
		c.add(at+".fallback", strconv.Quote(words.Clip(f, shownBytes))+" is not a model in the plan", append(slices.Clone(c.known.Models), correction.NoFallback)...).Value = f
	}
}
