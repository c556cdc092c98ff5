package plan

import (
	"maps"
	"slices"
	"strings"

	"andon/authority"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

// demand says that someone with any of these roles must always be on call.
type demand struct {
	roles authority.Set
	acts  []string // why they are needed
}

// urgent is the limit for deadlines that cannot wait until the next day.
const urgent = day

// demands returns the sets of roles of which someone must be on call at every minute: those who
// may restrict or decide, and those who have to approve within less than a day.
func (g *gate) demands() []demand {
	var out []demand
	need := func(roles []authority.Role, what string) {
		set := authority.SetOf(roles...)
		if set == 0 {
			return
		}
		i := slices.IndexFunc(out, func(d demand) bool { return d.roles == set })
		if i < 0 {
			out = append(out, demand{roles: set})
			i = len(out) - 1
		}
		out[i].acts = slicesx.AppendUnique(out[i].acts, what)
	}
	for _, a := range g.answers() {
		if a.act == authority.Tighten || a.act == authority.Decide {
			need(a.Roles, actText(a.act))
		}
		if a.Approvals > 0 && a.Within < urgent {
			need(a.Approvers, "approve a request to "+actText(a.act))
		}
	}
	return out
}

// rosters checks that someone is always on call.
func (g *gate) rosters() {
	var good []Roster
	for i := range g.p.Rosters {
		r := &g.p.Rosters[i]
		_, _, err := r.week()
		why := ""
		if err != nil {
			why = err.Error()
		} else {
			good = append(good, *r)
		}
		g.ask(ruleRosterBroken, "roster/"+r.Name, ref("rosters", i, "name"), err != nil, "An on-call roster is invalid: %s", why)
		g.roster(i)
	}
	used := map[string]bool{}
	union := func(rule, subject, path, whom string, is func(*Roster) bool) {
		var some []Roster
		var named []string
		for i := range good {
			if is(&good[i]) {
				some = append(some, good[i])
				named = append(named, good[i].Name)
				used[good[i].Name] = true
			}
		}
		if len(some) == 0 {
			return
		}
		g.gaps(rule, subject, path, whom, some, named)
	}
	for _, d := range g.demands() {
		label := strings.Join(d.roles.Names(), " or ")
		subject := "role/" + strings.Join(d.roles.Names(), "+")
		on := func(r *Roster) bool { return d.roles.Has(r.Role) }
		has := slices.ContainsFunc(good, func(r Roster) bool { return on(&r) })
		g.ask(ruleNoRoster, subject, "rosters", !has, "No on-call roster covers the role %s, which is needed to %s", label, strings.Join(d.acts, " or "))
		union(ruleRoleGap, subject, "rosters", "Nobody who may "+strings.Join(d.acts, " or ")+" ("+label+") is on call", on)
	}
	owners := map[string]bool{}
	for i := range g.p.Triggers {
		owners[g.p.Triggers[i].Owner] = true
	}
	for _, team := range slices.Sorted(maps.Keys(owners)) {
		union(ruleTeamGap, "team/"+team, g.rosterPath(team), "Nobody from team "+team+", which owns triggers, is on call", func(r *Roster) bool { return r.Team == team })
	}
	for i := range g.p.Rosters {
		if r := &g.p.Rosters[i]; !used[r.Name] {
			union(ruleRosterGap, "roster/"+r.Name, ref("rosters", i, "shifts"), "Nobody from roster "+r.Name+" is on call", func(o *Roster) bool { return o.Name == r.Name })
		}
	}
}

func (g *gate) rosterPath(team string) string {
	return ref("rosters", max(slices.IndexFunc(g.p.Rosters, func(r Roster) bool { return r.Team == team }), 0), "shifts")
}

// gaps finds the minutes of the next year in which none of the rosters has anyone on call.
func (g *gate) gaps(rule, subject, path, whom string, some []Roster, named []string) {
	from := g.now.Truncate(60e9)
	gaps, err := Uncovered(some, from, from.AddDate(1, 0, 0))
	if err != nil {
		return // the roster has its own finding
	}
	c := Cover{Subject: subject, Rosters: named, Gaps: len(gaps)}
	text := ""
	if len(gaps) > 0 {
		loc, _ := some[0].location() // it was valid before
		text, c.First = gapText(gaps, loc), gaps[0].From
		for _, x := range gaps {
			c.Uncovered += minutes(x.To.Sub(x.From))
		}
	}
	if len(some) == 1 {
		i := slices.IndexFunc(g.p.Rosters, func(r Roster) bool { return r.Name == some[0].Name })
		path = ref("rosters", i, "shifts")
	}
	g.covers = append(g.covers, c)
	g.ask(rule, subject, path, len(gaps) > 0, "%s on %s", whom, text)
}

// roster checks the people of one roster.
func (g *gate) roster(i int) {
	r, subject := &g.p.Rosters[i], "roster/"+g.p.Rosters[i].Name
	var people []string
	for j := range r.Shifts {
		s := &r.Shifts[j]
		people = slicesx.AppendUnique(people, s.people()...)
		g.ask(ruleNoDeputy, subject+"/shift"+index(j), ref("rosters", i, "shifts")+index(j), len(s.people()) == 1, "Shift %d of roster %s has only one person on call, with no deputy", j+1, r.Name)
	}
	g.ask(ruleOnePerson, subject, ref("rosters", i, "shifts"), len(people) == 1, "On-call roster %s depends on one person, %s", r.Name, words.Few(people, shownNames))
	for _, p := range people {
		roles, has := g.roles[p]
		g.ask(ruleNoAccount, subject+"/"+p, ref("rosters", i, "shifts"), !has, "On-call roster %s lists %s, who has no operator account", r.Name, p)
		if has {
			g.ask(ruleLacksRole, subject+"/"+p, ref("rosters", i, "shifts"), !g.p.MayServeAs(roles, r.Role), "Operator %s is on call as %s, but their account lacks that role (it has %s)", p, r.Role, roles)
		}
	}
}
