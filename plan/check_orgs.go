package plan

import (
	"fmt"
	"slices"
	"strings"

	"andon/correction"
	"andon/internal/lib/slicesx"
	"andon/recovery/stage"
)

// orgMention is a place where a plan names an organization.
type orgMention struct {
	org     string
	path    string
	rule    string
	subject string // of the entry that names it: "contact/desk"
	title   string // the same at the start of a sentence: "Contact desk"
}

// listOrgMentions returns every place where the plan names a caller's organization.
func (p *Plan) listOrgMentions() (all []orgMention) {
	add := func(entry orgMention, path string, orgs []string) {
		for i, org := range orgs {
			if !strings.Contains(org, variable) {
				entry.org = org
				entry.path = path + index(i)
				all = append(all, entry)
			}
		}
	}
	for i, c := range p.Contacts {
		add(orgMention{rule: ruleUnknownOrg, subject: "contact/" + c.Name, title: "Contact " + c.Name}, at("contacts", i, "orgs"), c.Orgs)
	}
	for i, d := range p.Dependants {
		add(orgMention{rule: ruleOrgNoKeys, subject: "dependant/" + d.Name, title: "Dependent system " + d.Name}, at("dependants", i, "orgs"), d.Orgs)
	}
	for i := range p.Playbooks {
		b := &p.Playbooks[i]
		entry := orgMention{rule: ruleUnknownOrg, subject: "playbook/" + b.Name, title: "Playbook " + b.Name}
		addCorrection := func(path string, c *correction.Correction) {
			add(entry, path+".scope.orgs", c.Scope.Orgs)
			for or, s := range c.Except.Alternatives() {
				add(entry, path+".except"+or+".orgs", s.Orgs)
			}
		}
		for j := 0; b.StopGap != nil && j < len(b.StopGap.Corrections); j++ {
			addCorrection(at("playbooks", i, "stop_gap.corrections")+index(j), &b.StopGap.Corrections[j])
		}
		for j := range b.Steps {
			if c := b.Steps[j].Correction; c != nil {
				addCorrection(at("playbooks", i, "steps")+index(j)+".correction", c)
			}
		}
	}
	p.staged(func(path, subject string, s *stage.Stages) {
		for i, step := range s.Steps {
			if step.Who != nil {
				title := fmt.Sprintf("Stage %d of the restoration (%s)", i+1, strings.ReplaceAll(subject, "/", " "))
				add(orgMention{rule: ruleUnknownOrg, subject: subject, title: title}, at(path+".steps", i, "who.orgs"), step.Who.Orgs)
			}
		}
	})
	for i := range p.Triggers {
		t := &p.Triggers[i]
		steps, prefixes := t.steps()
		for j, step := range steps {
			if org := step.Where["org"]; org != "" {
				all = append(all, orgMention{org: org, path: at("triggers", i, prefixes[j]+"where.org"), rule: ruleTriggerField, title: "Trigger " + t.Name})
			}
		}
	}
	for i, t := range p.Terms {
		add(orgMention{rule: ruleUnknownOrg, subject: "terms/" + t.Name, title: "The entry " + t.Name + " of the contract terms"}, at("terms", i, "orgs"), t.Orgs)
	}
	return all
}

// describeUnknown says that the organization has no API key, and suggests a similar one of those that have.
func (m *orgMention) describeUnknown(known []string) string {
	text := m.title + " lists the organization " + m.org + ", which has no valid API key"
	if suggestion := meant(correction.Nearest(m.org, known)); suggestion != "" {
		return text + suggestion
	}
	return text + "."
}

// UnknownOrg is a place where a plan names an organization that has no API key.
type UnknownOrg struct {
	Path    string // of the field, such as contacts[0].orgs[1]
	Message string // a sentence, which suggests a similar name if there is one
}

// FindUnknownOrgs returns at most limit places where the plan names an organization that is not among those with API
// keys. If no organization has a key, gateways identify callers by other means, and any name is possible.
func (p *Plan) FindUnknownOrgs(seen []OrgSeen, limit int) (unknown []UnknownOrg) {
	known := listOrgNames(seen)
	for _, m := range p.listOrgMentions() {
		if _, found := slices.BinarySearch(known, m.org); !found && len(known) > 0 && len(unknown) < limit {
			unknown = append(unknown, UnknownOrg{Path: m.path, Message: m.describeUnknown(known)})
		}
	}
	return unknown
}

func listOrgNames(seen []OrgSeen) []string {
	return slicesx.SortUnique(slicesx.Map(seen, func(o OrgSeen) string { return o.Name }))
}

// checkNamedOrgs checks that the organizations in the plan have API keys. Triggers have a rule of their own.
func (g *gate) checkNamedOrgs() {
	known := listOrgNames(g.seen.Orgs)
	asked := map[string]bool{}
	unknown := 0
	for _, m := range g.p.listOrgMentions() {
		subject := m.subject + "/" + m.org
		if m.rule == ruleTriggerField || asked[subject] {
			continue
		}
		asked[subject] = true
		_, found := slices.BinarySearch(known, m.org)
		message := ""
		if !found {
			unknown++
			candidates := known
			if unknown > manyOrgs { // The search for a similar name is slow.
				candidates = nil
			}
			message = m.describeUnknown(candidates)
		}
		g.ask(m.rule, subject, m.path, !found, "%s", message)
	}
}
