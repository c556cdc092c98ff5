package plan

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"andon/correction"
	"andon/internal/lib/field"
	"andon/internal/lib/words"
)

// Limits of a plan's values.
const (
	MaxEntries = 2000 // in one section
	maxRefs    = 500  // names in one list of an entry
	maxName    = 64   // bytes of a name that the plan defines
	maxLine    = 200  // bytes of other names, and of a line of text
	maxText    = 4096 // bytes of a text
)

// Validate finds everything that is wrong with a plan's content: names, references, cycles,
// dates, times, corrections and authority. It depends only on the plan, so a version that was
// accepted once stays valid. The error is [Faults].
func (p *Plan) Validate() error {
	c := &checker{p: p, held: p.holders()}
	c.names = map[string]map[string]bool{
		"models": set(p.Models, func(m *Model) string { return m.Name }), "surfaces": set(p.Surfaces, func(s *Surface) string { return s.Name }),
		"partners": set(p.Partners, func(s *Partner) string { return s.Name }), "threats": set(p.Threats, func(s *Threat) string { return s.Name }),
		"triggers": set(p.Triggers, func(s *Trigger) string { return s.Name }), "fallbacks": set(p.Fallbacks, func(s *Fallback) string { return s.Name }),
		"teams": set(p.Teams, func(s *Team) string { return s.Name }), "contacts": set(p.Contacts, func(s *Contact) string { return s.Name }),
		"dependants": set(p.Dependants, func(s *Dependant) string { return s.Name }), "playbooks": {},
	}
	for i := range p.Playbooks {
		c.names["playbooks"][p.Playbooks[i].Name] = true
	}
	c.head()
	for _, section := range []func(*checker){(*checker).models, (*checker).surfaces, (*checker).peers, (*checker).threats, (*checker).signals, (*checker).triggers, (*checker).playbooks,
		(*checker).fallbacks, (*checker).teams, (*checker).rosters, (*checker).rules, (*checker).dependants, (*checker).terms, (*checker).contacts, (*checker).templates, (*checker).retention, (*checker).drills, (*checker).regimes, (*checker).evaluations, (*checker).restorations, (*checker).examples} {
		section(c)
	}
	return c.err()
}

// checker collects the faults of a plan.
type checker struct {
	faults
	p     *Plan
	names map[string]map[string]bool // names by section
	held  map[string][]string        // people by role
}

func set[T any](list []T, name func(*T) string) map[string]bool {
	out := make(map[string]bool, len(list))
	for i := range list {
		out[name(&list[i])] = true
	}
	return out
}

// add adds a fault, with its path spelled as in the plan's files.
func (c *checker) add(f Fault) {
	f.Path = c.p.respellPath(f.Path)
	c.faults.add(f)
}

// missingField is the fault of a required field that has no value.
const missingField = "this required field is missing"

// wrong adds a fault of the value at a path.
func (c *checker) wrong(path, detail string, allowed ...string) {
	c.add(Fault{Position: c.p.Pos(path), Path: path, Detail: detail, Allowed: allowed})
}

func at(section string, i int, field string) string {
	s := section + "[" + strconv.Itoa(i) + "]"
	if field != "" {
		s += "." + field
	}
	return s
}

func (c *checker) head() {
	if c.p.Format != 1 {
		why := fmt.Sprintf("%d is not a supported version of the plan format", c.p.Format)
		if c.p.Format == 0 {
			why = "the format version is missing; add \"andon: 1\" to one file of the plan"
		}
		c.wrong("andon", why, "1")
	}
	c.line("org", c.p.Org, true)
	if c.p.ReviewBy.IsZero() {
		c.wrong("review_by", "the date of the plan's next review is missing; use the format 2027-01-31")
	}
	c.ref("owner", "teams", c.p.Owner, true)
	c.needed("teams", len(c.p.Teams), "{name: operations, members: [oncall-1]}")
	c.needed("surfaces", len(c.p.Surfaces), "{name: api, route: gateway, gateways: [gw-1], owner: operations}")
	c.needed("models", len(c.p.Models), "{name: sim-large, surfaces: [api], owner: operations}")
	c.ref("assurance", "teams", c.p.Assurance, false)
	if c.p.Assurance != "" && c.p.Assurance == c.p.Owner {
		c.wrong("assurance", "the team that owns the plan cannot also audit it; choose another team")
	}
	if d := time.Duration(c.p.UndoAlone); d != 0 && (d < time.Minute || d > time.Hour) {
		c.wrong("undo_alone", c.p.UndoAlone.String()+" is out of range; use 1m to 1h, or remove the field")
	}
}

// needed checks a section that no plan can do without. The example has every field that an entry needs, so
// that one run names all that is missing.
func (c *checker) needed(section string, n int, example string) {
	if n == 0 {
		c.wrong(section, "this required section is missing; add at least one entry, such as ["+example+"]")
	}
}

// count limits the length of a list.
func (c *checker) count(path string, n, most int) bool {
	if n > most {
		c.wrong(path, fmt.Sprintf("the list has %d entries, but at most %d are allowed", n, most))
	}
	return n <= most
}

var goodName = regexp.MustCompile(`^[a-zA-Z0-9][a-zA-Z0-9._-]{0,63}$`)

// entries checks the names of a section: they must be given, well-formed and unique.
func (c *checker) entries(section string, n int, name func(int) string) {
	c.count(section, n, MaxEntries)
	seen := map[string]int{}
	for i := range n {
		path, s := at(section, i, "name"), name(i)
		if !goodName.MatchString(s) && (s != "" || c.missing(path)) {
			c.wrong(path, words.QuoteInput(s)+fmt.Sprintf(" is not a valid name; use 1 to %d letters, digits, dots, underscores or hyphens, starting with a letter or digit", maxName))
		}
		c.once(path, s, seen, i, section)
	}
}

// missing adds a fault for a missing value, and returns false.
func (c *checker) missing(path string) bool {
	c.wrong(path, missingField)
	return false
}

func (c *checker) once(path, name string, seen map[string]int, i int, section string) {
	if first, twice := seen[name]; twice && name != "" {
		why := words.QuoteInput(name) + " is already the name of " + at(section, first, "")
		if p := c.p.Pos(at(section, first, "name")); !p.IsZero() {
			why += ", at " + p.String()
		}
		c.wrong(path, why+"; rename one of them")
		return
	}
	seen[name] = i
}

// ref checks a reference to a section.
func (c *checker) ref(path, section, name string, required bool) bool {
	if name == "" {
		if required {
			c.wrong(path, missingField+"; set it to the name of one of the plan's "+section)
		}
		return false
	}
	if c.names[section][name] {
		return true
	}
	if c.full() {
		c.more++
		return false
	}
	names := slices.Sorted(maps.Keys(c.names[section]))
	detail := words.QuoteInput(name) + " is not one of the plan's " + section
	if len(names) == 0 {
		detail += "; add that section to the plan first"
	}
	c.add(Fault{Position: c.p.Pos(path), Path: path, Detail: detail, Allowed: names, meant: name})
	return false
}

// refs checks a list of references.
func (c *checker) refs(path, section string, list []string, required bool) {
	if len(list) == 0 && required {
		c.wrong(path, "this list is missing or empty; add at least one of the plan's "+section)
	}
	if !c.count(path, len(list), maxRefs) {
		return
	}
	for i, name := range list {
		c.ref(at(path, i, ""), section, name, true)
	}
	c.distinct(path, list)
}

func (c *checker) distinct(path string, list []string) {
	seen := map[string]bool{}
	for i, s := range list {
		if seen[s] {
			c.wrong(at(path, i, ""), words.QuoteInput(s)+" is listed twice; remove the duplicate")
		}
		seen[s] = true
	}
}

// word checks that s is one of the allowed values. If it is not required, it may be empty.
func (c *checker) word(path, s string, required bool, allowed ...string) bool {
	if slices.Contains(allowed, s) {
		return true
	}
	if s == "" {
		if required {
			c.wrong(path, missingField, allowed...)
		}
		return false
	}
	c.add(Fault{Position: c.p.Pos(path), Path: path, Detail: words.QuoteInput(s) + " is not a valid value for this field", Allowed: allowed, meant: s})
	return false
}

func notLine(r rune) bool { return unicode.IsControl(r) || r == '\u2028' || r == '\u2029' }

// line checks one line of text that is not a name defined by the plan.
func (c *checker) line(path, s string, required bool) { c.value(path, s, maxLine, required) }

func (c *checker) value(path, s string, most int, required bool) {
	switch detail := field.Size(s, most); {
	case s == "" && required:
		c.wrong(path, missingField)
	case detail != "":
		c.wrong(path, detail)
	case field.Name(s, most) != "", strings.ContainsFunc(s, notLine):
		c.wrong(path, words.QuoteInput(s)+" must be one line, without leading or trailing spaces")
	}
}

// values checks a list of names that the plan does not define.
func (c *checker) values(path string, list []string, most int, required bool) {
	if len(list) == 0 && required {
		c.wrong(path, "this list is missing or empty; add at least one value")
	}
	if !c.count(path, len(list), maxRefs) {
		return
	}
	for i, s := range list {
		c.value(at(path, i, ""), s, most, true)
	}
	c.distinct(path, list)
}

// text checks a text of any number of lines.
func (c *checker) text(path, s string, required bool) {
	if strings.TrimSpace(s) == "" && required {
		c.wrong(path, missingField)
	} else if detail := field.Text(s, maxText); detail != "" {
		c.wrong(path, detail)
	}
}

func (c *checker) whole(path string, n, least, most int64) {
	if n < least || n > most {
		c.wrong(path, fmt.Sprintf("%d is out of range; use a number from %d to %d", n, least, most))
	}
}

// length checks a duration. Zero means that it is missing, unless the file has "0s".
func (c *checker) length(path string, d, least, most correction.Duration, required bool) {
	_, given := c.p.places[path]
	switch {
	case d == 0 && !given && required:
		c.wrong(path, missingField+"; set it to a duration, such as "+least.String())
	case d == 0 && !given:
	case d < least || d > most:
		c.wrong(path, d.String()+" is out of range; use a duration from "+least.String()+" to "+most.String())
	}
}
