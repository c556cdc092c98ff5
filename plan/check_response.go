package plan

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"andon/authority"
	"andon/correction"
	"andon/internal/domain/execution/notice"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

// hardStop is the level of a stop for which the operator chooses none.
const hardStop = "L3"

// checkFirstResponse checks that the first minutes of an incident would go as the plan's author expects.
func (g *gate) checkFirstResponse() {
	for i := range g.p.Triggers {
		t := &g.p.Triggers[i]
		field, why := g.p.findUnsentField(t)
		g.ask(ruleTriggerSender, "trigger/"+t.Name, ref("triggers", i, field), why != "", "Trigger %s cannot fire from %s", t.Name, why)
	}
	for i := range g.p.Playbooks {
		b := &g.p.Playbooks[i]
		if b.StopGap == nil {
			continue
		}
		why := explainWeakContainment(b.StopGap.Corrections)
		g.ask(ruleWeakStopGap, "playbook/"+b.Name, ref("playbooks", i, "stop_gap"), why != "", "The temporary containment of playbook %s %s", b.Name, why)
	}
	g.checkOnCallCanStop()
	g.checkAuthorityContacts()
}

// explainWeakContainment says why a containment restricts almost nobody who uses one of its models; "" if it does not.
func explainWeakContainment(all []correction.Correction) string {
	var covered []string
	for i := range all {
		c := &all[i]
		if c.IsNegligible() {
			continue
		}
		if len(c.Scope.Models) == 0 {
			return ""
		}
		covered = append(covered, c.Scope.Models...)
	}
	for i := range all {
		c := &all[i]
		missed := slicesx.Filter(c.Scope.Models, func(model string) bool { return !slices.Contains(covered, model) })
		where := ""
		if len(missed) > 0 {
			where = " on " + words.Few(missed, shownNames)
		} else if len(covered) > 0 {
			continue
		}
		switch {
		case c.NeedsDeclaredUse():
			return "restricts almost nobody" + where + ", because it applies only to callers who declare the use case"
		case c.IsNegligible() && c.Level() != 0:
			return "restricts nobody" + where + ", because a correction in shadow mode only counts requests"
		}
	}
	return ""
}

// checkOnCallCanStop checks that the approval rules let responders and commanders on call apply a hard stop, and the
// stops of the temporary containments.
func (g *gate) checkOnCallCanStop() {
	levels := []string{hardStop}
	for _, b := range g.p.Playbooks {
		if b.StopGap == nil {
			continue
		}
		for i := range b.StopGap.Corrections {
			if c := &b.StopGap.Corrections[i]; c.Level() > 0 && !named(c) {
				levels = slicesx.AppendUnique(levels, c.Params.Level)
			}
		}
	}
	obstacles := map[authority.Set]string{} // by the roles of an operator
	for i := range g.p.Rosters {
		r := &g.p.Rosters[i]
		if r.Role != authority.Responder && r.Role != authority.Commander {
			continue
		}
		var barred []string
		first := ""
		for _, person := range listRosterPeople(r) {
			roles := g.roles[person] | authority.SetOf(r.Role) // Another rule reports an account that lacks the role.
			why, isKnown := obstacles[roles]
			if !isKnown {
				why = g.p.explainBarredStop(roles, levels)
				obstacles[roles] = why
			}
			if why == "" {
				continue
			}
			if first == "" {
				first = why
			}
			barred = append(barred, person)
		}
		g.ask(ruleCannotStop, "roster/"+r.Name, ref("rosters", i, "role"), len(barred) > 0,
			"People on roster %s (%s) cannot stop a model %s", r.Name, words.Few(barred, shownNames), first)
	}
}

func listRosterPeople(r *Roster) (people []string) {
	for i := range r.Shifts {
		people = append(people, r.Shifts[i].people()...)
	}
	return slicesx.SortUnique(people)
}

// explainBarredStop names the first level at which an operator with these roles cannot stop a model for everyone, and
// the rules and contracts that decide so; "" if there is no such level.
func (p *Plan) explainBarredStop(roles authority.Set, levels []string) string {
	for _, level := range levels {
		var contracts []string
		for i := range p.Terms {
			if t := &p.Terms[i]; len(t.Orgs) > 0 && t.Says(correction.Stop, level).Word != Permitted {
				contracts = append(contracts, t.Name)
			}
		}
		q := authority.Question{Act: authority.Tighten, Kind: string(correction.Stop), Level: level, TermsForbid: len(contracts) > 0}
		answer := authority.Ask(p.Authority, true, q)
		if answer.May(roles) {
			continue
		}
		rules, byTerms := answer.ListBarring(p.Authority, roles)
		why := fmt.Sprintf("at %s, which needs the role %s (approval rule: %s)",
			level, words.Either(authority.SetOf(answer.Roles...).Names()), words.Few(rules, shownNames))
		if byTerms {
			why += ", because these contract terms forbid the stop or require notice: " + words.Few(contracts, shownNames)
		}
		return why
	}
	return ""
}

var (
	authorityName = regexp.MustCompile(`(?i)(^|[^a-z])(authority|authorities|regulators?|supervisory|ministry|government|police|` +
		`attorney.?general|ai.?office|aisi|cal.?oes|dpa|ico|cnil|bfdi|bsi|cisa|enisa)($|[^a-z])`)
	governmentHost = regexp.MustCompile(`(?i)[@./](gov|mil|(gov|gouv|gob|gv|govt)\.[a-z]{2}|europa\.eu|bund\.de|gc\.ca|admin\.ch)($|[:/])`)
)

// checkAuthorityContacts checks that no contact without an audience looks like an authority.
func (g *gate) checkAuthorityContacts() {
	audiences := g.p.Audiences()
	for i := range g.p.Contacts {
		k := &g.p.Contacts[i]
		isExposed := audiences[k.Name] == notice.Named && looksLikeAuthority(k)
		g.ask(ruleAuthorityDesk, "contact/"+k.Name, ref("contacts", i, "name"), isExposed,
			"Contact %s looks like an authority but has no audience, so playbooks and final notices would write to it without any approval", k.Name)
	}
}

func looksLikeAuthority(k *Contact) bool {
	return authorityName.MatchString(k.Name) || slices.ContainsFunc(k.Channels, func(ch Channel) bool {
		_, host, _ := strings.Cut(ch.Address, "@")
		return governmentHost.MatchString(ch.Address) || authorityName.MatchString(host)
	})
}
