package plan

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"
	_ "time/tzdata" // so that time zones do not depend on the machine

	"andon/authority"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

// Days lists the names of the days in shifts; "daily" means all of them.
var Days = []string{"mon", "tue", "wed", "thu", "fri", "sat", "sun"}

// Daily, in Shift.Days, means every day.
const Daily = "daily"

// holders returns the people for each role, according to their teams, without duplicates.
func (p *Plan) holders() map[string][]string {
	out := map[string][]string{}
	for _, t := range p.Teams {
		for _, r := range t.Roles {
			out[string(r)] = slicesx.AppendUnique(out[string(r)], t.Members...)
		}
	}
	return out
}

func (c *checker) teams() {
	c.entries("teams", len(c.p.Teams), func(i int) string { return c.p.Teams[i].Name })
	for i := range c.p.Teams {
		t, path := &c.p.Teams[i], func(field string) string { return at("teams", i, field) }
		if authority.SetOf(authority.Role(t.Name)) != 0 {
			c.wrong(path("name"), words.QuoteInput(t.Name)+" is the name of a role, so tasks assigned to it would be ambiguous; rename the team")
		}
		c.values(path("members"), t.Members, maxLine, true)
		c.roles(path("roles"), t.Roles)
		c.ref(path("contact"), "contacts", t.Contact, false)
	}
}

func (c *checker) roles(path string, roles []authority.Role) {
	names := slicesx.Strings(roles)
	if !c.count(path, len(names), maxRefs) {
		return
	}
	for i, n := range names {
		c.word(at(path, i, ""), n, true, authority.All.Names()...)
	}
	c.distinct(path, names)
}

func (c *checker) rosters() {
	c.entries("rosters", len(c.p.Rosters), func(i int) string { return c.p.Rosters[i].Name })
	for i := range c.p.Rosters {
		r, path := &c.p.Rosters[i], func(field string) string { return at("rosters", i, field) }
		var members []string
		if c.ref(path("team"), "teams", r.Team, true) {
			team := c.p.Team(r.Team)
			members = team.Members
			if c.word(path("role"), string(r.Role), true, authority.All.Names()...) && !c.p.MayServeAs(authority.SetOf(team.Roles...), r.Role) {
				c.wrong(path("role"), fmt.Sprintf("team %s does not list the role %s; add it to the team's roles, or choose another team for this roster", words.QuoteInput(r.Team), r.Role))
			}
		}
		if _, err := Zone(r.TimeZone); err != nil {
			c.wrong(path("time_zone"), err.Error())
		}
		if len(r.Shifts) == 0 {
			c.wrong(path("shifts"), "the roster's shifts are missing; add at least one shift")
		}
		if c.count(path("shifts"), len(r.Shifts), maxRefs) {
			for j := range r.Shifts {
				c.shift(at(path("shifts"), j, ""), &r.Shifts[j], r.Team, members)
			}
		}
	}
}

func (c *checker) shift(path string, s *Shift, team string, members []string) {
	if len(s.Days) == 0 {
		c.wrong(path+".days", "the shift's days are missing", append(slices.Clone(Days), Daily)...)
	}
	if c.count(path+".days", len(s.Days), len(Days)) {
		for i, d := range s.Days {
			c.word(at(path+".days", i, ""), d, true, append(slices.Clone(Days), Daily)...)
		}
		c.distinct(path+".days", s.Days)
		if len(s.Days) > 1 && slices.Contains(s.Days, Daily) {
			c.wrong(path+".days", "\"daily\" already includes every day; remove the other days")
		}
	}
	if _, err := Minute(s.From); err != nil || s.From == "24:00" {
		c.wrong(path+".from", words.QuoteInput(s.From)+` is not a time of day; write "00:00" to "23:59", in quotes`)
	}
	if _, err := Minute(s.To); err != nil {
		c.wrong(path+".to", words.QuoteInput(s.To)+` is not a time of day; write "00:00" to "24:00", in quotes`)
	}
	c.values(path+".people", s.People, maxLine, true)
	who := func(path, name string) {
		if members != nil && name != "" && !slices.Contains(members, name) {
			c.add(Fault{Position: c.p.Pos(path), Path: path, Detail: words.QuoteInput(name) + " is not a member of team " + words.QuoteInput(team), Allowed: members, meant: name})
		}
	}
	for i, p := range s.People[:min(len(s.People), maxRefs)] {
		who(at(path+".people", i, ""), p)
	}
	who(path+".deputy", s.Deputy)
	if s.Deputy != "" && slices.Contains(s.People, s.Deputy) {
		c.wrong(path+".deputy", words.QuoteInput(s.Deputy)+" is already on call in this shift; choose another person as the deputy")
	}
}

var timeOfDay = regexp.MustCompile(`^([01][0-9]|2[0-3]):[0-5][0-9]$`)

// Minute parses a time of day, "00:00" to "24:00", and returns the minutes since midnight.
func Minute(s string) (int, error) {
	if s == "24:00" {
		return 24 * 60, nil
	}
	if !timeOfDay.MatchString(s) {
		return 0, fmt.Errorf(`%s is not a time of day; write "00:00" to "24:00"`, words.QuoteInput(s))
	}
	return (int(s[0]-'0')*10+int(s[1]-'0'))*60 + int(s[3]-'0')*10 + int(s[4]-'0'), nil
}

// zones holds each *time.Location that was loaded, by its own name, since loading one reads and
// parses a file.
var zones sync.Map

// Zone returns a time zone by its IANA name. It refuses "Local", which depends on the machine.
func Zone(name string) (*time.Location, error) {
	if name == "" {
		return nil, fmt.Errorf(`the time zone is missing; use an IANA name, such as "Europe/Berlin" or "UTC"`)
	}
	if loc, ok := zones.Load(name); ok {
		return loc.(*time.Location), nil
	}
	loc, err := time.LoadLocation(name)
	if err != nil || strings.EqualFold(name, "local") || len(name) > maxName {
		return nil, fmt.Errorf(`%s is not a time zone; write an IANA name, such as "Europe/Berlin" or "UTC"`, words.QuoteInput(name))
	}
	if path.Clean(name) == name { // other spellings of a path are without number
		zones.Store(name, loc)
	}
	return loc, nil
}

// rules checks the rules of authority: each rule, whether they contradict each other, and
// whether the plan's own people can meet them.
func (c *checker) rules() {
	c.count("authority", len(c.p.Authority), 200)
	c.count("limits", len(c.p.Limits), 200)
	rules := c.p.Authority[:min(len(c.p.Authority), 200)]
	for _, part := range []struct {
		section string
		found   []authority.Fault
	}{{"authority", authority.Check(rules)}, {"limits", authority.CheckLimits(c.p.Limits[:min(len(c.p.Limits), 200)])}} {
		for _, f := range part.found {
			path := at(part.section, f.Rule, f.Field)
			c.add(Fault{Position: c.p.Pos(path), Path: path, Detail: f.Detail, Allowed: f.Allowed, meant: f.Value})
		}
	}
	for i := range rules {
		c.staffed(i, &rules[i])
	}
}

// staffed refuses a rule that no one, or too few people, could meet.
func (c *checker) staffed(i int, r *authority.Rule) {
	var held authority.Set
	for role, people := range c.held {
		if len(people) > 0 {
			held |= authority.SetOf(authority.Role(role))
		}
	}
	all := func(field string, roles []authority.Role) (people []string) {
		for j, role := range roles {
			if authority.SetOf(role) != 0 && isVacant(role, roles, held) {
				c.wrong(at("authority", i, fmt.Sprintf("%s[%d]", field, j)), fmt.Sprintf("no team in the plan has both members and the role %s; add the role to a team's roles, or remove it from this rule", role))
			}
			people = append(people, c.held[string(role)]...)
		}
		return slicesx.SortUnique(people)
	}
	approvers := r.Approvers
	if len(approvers) == 0 {
		approvers = []authority.Role{authority.Approver, authority.Commander}
	}
	before := len(c.list) + c.more
	who, others := all("roles", r.Roles), all("approvers", r.Approvers)
	if len(r.Approvers) == 0 {
		others = nil
		for _, role := range approvers {
			others = append(others, c.held[string(role)]...)
		}
		others = slicesx.SortUnique(others)
	}
	if r.Approvals <= 0 || len(who) == 0 || len(c.list)+c.more > before {
		return
	}
	most := 0 // approvals that the proposer with the most possible approvers can get
	for _, p := range who {
		n := len(others)
		if slices.Contains(others, p) {
			n--
		}
		most = max(most, n)
	}
	if most < r.Approvals {
		c.wrong(at("authority", i, "approvals"), fmt.Sprintf("the rule needs %s from the role %s, but the plan's teams have only %d besides the requester; add approvers or lower the number", words.Plural(int64(r.Approvals), "approval"), strings.Join(slicesx.Strings(approvers), " or "), most))
	}
}
