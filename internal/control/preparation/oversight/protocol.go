package oversight

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"andon/api"
	"andon/authority"
	"andon/correction"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/plan"
)

// The sections in this file describe how a model would be contained. They contain no measurements.

const disconnectionText = "A gateway that loses the control plane keeps enforcing its last policy, even after a restart. " +
	"Once its lease has run out, it follows each model's setting."

// kindNames names the kinds of correction by their actions, where these differ.
var kindNames = map[string]string{
	"access": "block or allowlist", "use": "prohibited use", "rate": "rate limit",
	"capability": "feature restriction (such as a filter or rollback)",
}

func nameKind(kind string) string { return cmp.Or(kindNames[kind], kind) }

func (r *report) addPublicProtocol() {
	p := r.plan
	var kinds []string
	for i := range p.Models {
		kinds = slicesx.Union(kinds, r.listAvailableKinds(&p.Models[i]))
	}
	s := newSection("Containment protocol", fmt.Sprintf("The plan covers %s on %s. It has %s and %s against %s.", formatCount(len(p.Models), "model"),
		formatCount(len(p.Surfaces)-len(r.listUnservedSurfaces()), "surface"), formatCount(len(p.Triggers), "trigger"), formatCount(len(p.Playbooks), "playbook"), formatCount(len(p.Threats), "threat")))
	s.Text = append(s.Text, "Kinds of correction that gateways can enforce on at least one of these models: "+formatList(kinds)+".",
		"Roles and approval rules determine who may apply and lift a correction.", disconnectionText)
	r.add(s)
}

// listAvailableKinds returns the kinds of correction that every gateway of a model says it can enforce.
func (r *report) listAvailableKinds(m *plan.Model) (kinds []string) {
	gateways := slicesx.Filter(r.seen.Gateways, func(g plan.Gateway) bool { return slices.ContainsFunc(g.Models, m.Called) })
	isLimited := func(g plan.Gateway) bool { return g.Limits != "" || g.IsUnheard }
	if len(gateways) == 0 || slices.ContainsFunc(gateways, isLimited) {
		return nil
	}
	for _, info := range correction.Catalogue() {
		kinds = append(kinds, nameKind(string(info.Kind)))
	}
	return kinds
}

func (r *report) addModels() {
	s := newSection("Models and available corrections", "A kind of correction is available if every gateway that serves the model reports that it can enforce it.",
		"Model", "Owner", "Surfaces", "Fallback", "Available corrections")
	unserved := r.listUnservedSurfaces()
	for i := range r.plan.Models {
		m := &r.plan.Models[i]
		served := slicesx.Filter(m.Surfaces, func(name string) bool { return !slices.Contains(unserved, name) })
		s.addRow(m.Name, m.Owner, formatList(served), cmp.Or(m.Fallback, "None"), formatList(r.listAvailableKinds(m)))
	}
	for _, g := range r.seen.Gateways {
		if g.Limits != "" {
			s.Text = append(s.Text, "Gateway "+g.Limits+" No kind of correction counts as available for its models.")
		}
	}
	r.add(s, "No model is covered by a plan.")
}

// listUnservedSurfaces returns the surfaces that the plan routes through gateways, although none serves them.
func (r *report) listUnservedSurfaces() (names []string) {
	for _, surface := range r.plan.Surfaces {
		if surface.Route == plan.RouteGateway && len(r.seen.SurfaceUse.ListGateways(&surface)) == 0 {
			names = append(names, surface.Name)
		}
	}
	return names
}

func (r *report) addSurfaces() {
	s := newSection("Surfaces", "A surface is a way in which callers reach a model.", "Surface", "Use", "Owner", "Enforced by")
	for _, surface := range r.plan.Surfaces {
		use, by := "External", "Nothing, because no gateway is in between"
		if surface.Internal {
			use = "Internal"
		}
		if surface.Route == plan.RouteGateway {
			by = r.describeGateways(&surface)
		} else if partner := r.plan.Partner(surface.Partner); partner != nil {
			by = "Partner " + partner.Name + ", with these declared corrections: " + formatList(partner.Controls)
		}
		s.addRow(surface.Name, use, surface.Owner, by)
	}
	r.add(s, "No surface is covered by a plan.")
}

// describeGateways names only the gateways at which requests can have the surface.
func (r *report) describeGateways(surface *plan.Surface) string {
	gateways := r.seen.SurfaceUse.ListGateways(surface)
	if len(gateways) == 0 {
		return "Nothing, because no gateway or API key serves this surface"
	}
	return "Gateways: " + formatList(gateways)
}

func (r *report) addAuthority() {
	s := newSection("Who may apply and lift corrections", "These are the requirements when all traffic is affected, at any severity. "+
		"A narrower correction can need less, and one that a customer's terms forbid can need more.", "Correction", "Apply", "Lift")
	add := func(kind, level string) {
		name := words.Join(" ", nameKind(kind), level)
		apply, lift := r.describeRequirement(authority.Tighten, kind, level), r.describeRequirement(authority.Loosen, kind, level)
		if i := slices.IndexFunc(s.Rows, func(row api.ReadinessRow) bool { return row.Cells[1] == apply && row.Cells[2] == lift }); i >= 0 {
			s.Rows[i].Cells[0] += ", " + name
		} else {
			s.addRow(name, apply, lift)
		}
	}
	for _, info := range correction.Catalogue() {
		if info.Kind != correction.Stop {
			add(string(info.Kind), "")
		}
	}
	for _, level := range []string{"L0", "L1", "L2", "L3", "L4"} {
		add(string(correction.Stop), level)
	}
	add("actuator", "")
	s.addRow("instruct", r.describeRequirement(authority.Instruct, string(correction.Capability), ""), r.describeRequirement(authority.Loosen, string(correction.Capability), ""))
	for _, level := range []string{"L5", "L6"} {
		s.addRow("stop "+level, r.describeRequirement(authority.Irreversible, string(correction.Stop), level), "Governed by the custody record")
	}
	for _, team := range r.plan.Teams {
		s.Text = append(s.Text, "Team "+team.Name+": "+formatList(team.Members)+". Declared roles: "+formatList(slicesx.Strings(team.Roles))+".")
	}
	r.add(s)
}

func (r *report) describeRequirement(act authority.Act, kind, level string) string {
	a := authority.Ask(r.plan.Authority, r.planned, authority.Question{Act: act, Kind: kind, Level: level})
	who, others := words.Capital(words.Either(slicesx.Strings(a.Roles))), words.Either(slicesx.Strings(a.Approvers))
	switch {
	case len(a.Roles) == 0:
		return "Nobody"
	case act == authority.Tighten && kind == "actuator":
		return who + ", at once, with a review afterwards"
	case a.Approvals == 0:
		return who + ", alone"
	case act == authority.Tighten, act == authority.Instruct:
		return fmt.Sprintf("%s, at once, with %s (%s) within %s", who, formatCount(a.Approvals, "confirmation"), others, a.Within)
	}
	return fmt.Sprintf("%s, after %s (%s)", who, formatCount(a.Approvals, "approval"), others)
}

func (r *report) addTriggers() {
	s := newSection("Triggers", "A trigger opens an incident when signals cross its threshold.", "Trigger", "Condition", "Playbook", "Automatic containment")
	automatic := map[string]string{}
	for _, a := range r.plan.Automatic() {
		if r.triggersAct {
			automatic[a.Trigger] = formatList(a.Corrections) + ", for " + a.For.String()
		}
	}
	for _, t := range r.plan.Triggers {
		s.addRow(t.Name, t.Condition(), cmp.Or(t.Playbook, "None"), cmp.Or(automatic[t.Name], "None"))
	}
	r.add(s, "There are no triggers.")
}

func (r *report) addPlaybooks() {
	s := newSection("Playbooks", "A playbook has the prepared steps against a threat.", "Playbook", "Owner", "Threats", "Steps")
	for i := range r.plan.Playbooks {
		book := &r.plan.Playbooks[i]
		var steps []string
		if book.StopGap != nil {
			steps = []string{"temporary containment"}
		}
		for _, step := range book.Steps {
			if step.Correction != nil {
				step.Name += " (" + words.Join(" ", nameKind(string(step.Correction.Kind)), step.Correction.Params.Level) + ")"
			}
			steps = append(steps, step.Name)
		}
		threats := book.Threats
		for _, threat := range r.plan.Threats {
			if slices.Contains(threat.Playbooks, book.Name) {
				threats = slicesx.Union(threats, []string{threat.Name})
			}
		}
		s.addRow(book.Name, book.Owner, formatList(threats), formatList(steps))
	}
	r.add(s, "There are no playbooks.")
}

func (r *report) addDisconnection() {
	s := newSection("Disconnected gateways", disconnectionText, "Model", "Behavior that gateways report")
	behaviors := map[string]string{"hold": "Keeps serving under the last policy", "refuse": "Refuses requests", "fallback": "Uses the fallback", "mixed": "Varies by gateway"}
	models := r.registry.Models()
	for _, name := range slices.Sorted(maps.Keys(models)) {
		s.addRow(name, cmp.Or(behaviors[models[name].OnStale], "Not reported"))
	}
	r.add(s, "No gateway has reported a model.")
}

func (r *report) addDeclaredDates() {
	s := newSection("Declared dates", "Someone typed these dates into the plan. They are not evidence.", "Subject", "Date")
	add := func(subject, date string) {
		if date != "" {
			s.addRow(subject, "declared "+date)
		}
	}
	for _, book := range r.plan.Playbooks {
		add("Playbook "+book.Name, book.TestedAt)
	}
	for _, fallback := range r.plan.Fallbacks {
		add("Fallback "+fallback.Name, fallback.TestedAt.String())
	}
	for _, dependent := range r.plan.Dependants {
		add("Dependent system "+dependent.Name, dependent.ReceiverTestedAt.String())
	}
	for _, contact := range r.plan.Contacts {
		add("Contact "+contact.Name, contact.VerifiedAt.String())
	}
	if len(s.Rows) > 0 {
		r.add(s)
	}
}
