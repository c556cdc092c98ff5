package plan

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"andon/authority"
	"andon/correction"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

// answered is the answer of the authority rules to one case of an act.
type answered struct {
	authority.Answer
	act   authority.Act
	first authority.Question // for which it was given
}

// shares returns the shares of traffic at which the rules' answers can change.
func shares(rules []authority.Rule) []float64 {
	out := []float64{0}
	for _, r := range rules {
		if s := math.Nextafter(r.ShareOver, 2); r.ShareOver > 0 && !slices.Contains(out, s) {
			out = append(out, s)
		}
	}
	const most = 16 // if there are more, the smallest and the largest represent them
	if slices.Sort(out); len(out) > most {
		out = []float64{0, out[len(out)-1]}
	}
	return out
}

// answers returns the different answers that the plan's rules give, for all combinations of
// act, kind, level, severity, share and terms.
func (g *gate) answers() []answered {
	if g.rulings != nil {
		return g.rulings
	}
	var out []answered
	seen := map[string]bool{}
	ask := func(q authority.Question) {
		a := answered{authority.Ask(g.p.Authority, true, q), q.Act, q}
		key := fmt.Sprint(q.Act, a.Rules)
		if !seen[key] {
			seen[key] = true
			out = append(out, a)
		}
	}
	for _, act := range authority.Acts {
		cases := [][2]string{{"", ""}}
		switch act {
		case authority.Tighten, authority.Loosen:
			cases = corrections(0, 4)
		case authority.Instruct, authority.Transcripts:
			if !g.hasRuleFor(act) {
				continue
			}
		case authority.Irreversible:
			if !g.p.hasWeights() {
				continue
			}
			cases = [][2]string{{string(correction.Stop), "L5"}, {string(correction.Stop), "L6"}}
		}
		for _, k := range cases {
			for severity := 1; severity <= 4; severity++ {
				for _, share := range shares(g.p.Authority) {
					for _, forbid := range []bool{false, true} {
						ask(authority.Question{Act: act, Kind: k[0], Level: k[1], Severity: severity, Share: &share, TermsForbid: forbid})
					}
				}
			}
		}
	}
	g.rulings = out
	return out
}

// hasRuleFor reports whether a rule names an act. A plan gets findings about the optional acts instruct and
// transcripts only if it does.
func (g *gate) hasRuleFor(act authority.Act) bool {
	return slices.ContainsFunc(g.p.Authority, func(r authority.Rule) bool { return slices.Contains(r.Acts, act) })
}

// corrections returns the kinds of correction, and the levels of a stop.
func corrections(from, to int) [][2]string {
	var out [][2]string
	for _, k := range Kinds {
		if k != string(correction.Stop) {
			out = append(out, [2]string{k, ""})
		}
	}
	for l := from; l <= to; l++ {
		out = append(out, [2]string{string(correction.Stop), "L" + strconv.Itoa(l)})
	}
	return out
}

// authority checks that acts are permitted to someone, and that enough others can approve them.
func (g *gate) authority() {
	g.holes()
	g.checkRolesAreHeld()
	alone := []string{}
	var quorums []*quorum
	for _, a := range g.answers() {
		if a.act == authority.Loosen && a.Approvals == 0 {
			alone = append(alone, a.Rules...)
		}
		if a.Approvals == 0 {
			continue
		}
		q := &quorum{act: a.act, others: a.Approvals, approvers: authority.SetOf(a.Approvers...)}
		i := slices.IndexFunc(quorums, func(o *quorum) bool { return o.act == q.act && o.others == q.others && o.approvers == q.approvers })
		if i < 0 {
			quorums = append(quorums, q)
			i = len(quorums) - 1
		}
		q = quorums[i]
		q.proposers |= authority.SetOf(a.Roles...)
		q.rules = slicesx.AppendUnique(q.rules, a.Rules...)
	}
	g.ask(ruleOwnLoosening, "act/loosen", "authority", len(alone) > 0, "One operator can lift a correction without anyone's approval, under these rules: %s", words.Few(alone, shownNames))
	for _, q := range quorums {
		g.quorum(q)
	}
}

// checkRolesAreHeld checks that operators have the roles on which the approval rules depend.
func (g *gate) checkRolesAreHeld() {
	var held authority.Set
	for _, roles := range g.roles {
		held |= roles
	}
	for _, role := range authority.Roles {
		isNamed := false
		var stuck []string
		for _, r := range g.p.Authority {
			for _, listed := range [][]authority.Role{r.Roles, r.Approvers} {
				if !slices.Contains(listed, role) {
					continue
				}
				isNamed = true
				if isVacant(role, listed, held) {
					stuck = slicesx.AppendUnique(stuck, r.Name)
				}
			}
		}
		if isNamed {
			g.askWithCause(g.findRoleCause(authority.SetOf(role)), ruleNobodyHolds, "role/"+string(role), "authority", len(stuck) > 0,
				"No operator has the role %s, which is used in these approval rules: %s", role, words.Few(stuck, shownNames))
		}
	}
}

// usualRoles are the roles that a small team may not have given to anyone yet.
var usualRoles = authority.SetOf(authority.Responder, authority.Commander, authority.Approver)

// isVacant reports whether it matters that a role in a rule's list is not among those that are held. A rule can name
// a usual role for future operators, as long as someone has another role of the list.
func isVacant(role authority.Role, listed []authority.Role, held authority.Set) bool {
	isOptional := usualRoles.Has(role) && held.Meets(authority.SetOf(listed...))
	return !held.Has(role) && !isOptional
}

// hasWeights reports whether the plan suggests that the organization has model weights, rather than only buying access
// to models. Without a rule of the plan, the built-in rule still requires two approvals to seal or destroy weights.
func (p *Plan) hasWeights() bool {
	hasRule := slices.ContainsFunc(p.Authority, func(r authority.Rule) bool { return slices.Contains(r.Acts, authority.Irreversible) })
	fearsTheft := slices.ContainsFunc(p.Threats, func(t Threat) bool { return t.Class == "weights_theft" })
	return hasRule || fearsTheft || len(p.Partners) > 0
}

// quorum says how many others with which roles have to approve an act.
type quorum struct {
	act                  authority.Act
	others               int
	proposers, approvers authority.Set
	rules                []string
}

// quorum checks that enough people can approve if the person who proposes does not count.
func (g *gate) quorum(q *quorum) {
	subject := fmt.Sprintf("quorum/%s/%d-of-%s", q.act, q.others, strings.Join(q.approvers.Names(), "+"))
	path := "authority"
	if i := slices.IndexFunc(g.p.Authority, func(r authority.Rule) bool { return slices.Contains(q.rules, r.Name) && r.Approvals == q.others }); i >= 0 {
		path = ref("authority", i, "approvals")
	}
	proposers, pool := g.holdersOf(q.proposers), g.holdersOf(q.approvers)
	if len(proposers) == 0 {
		return // nobody holds the roles, which is a finding of another rule
	}
	var short []string
	for _, p := range proposers {
		others := len(pool)
		if slices.Contains(pool, p) {
			others--
		}
		if others < q.others {
			short = append(short, p)
		}
	}
	none := len(short) == len(proposers)
	takes := fmt.Sprintf("To %s, an operator needs %s from the role %s (rule %s)", actText(q.act), words.Plural(int64(q.others), "approval"), strings.Join(q.approvers.Names(), " or "), words.Few(q.rules, shownNames))
	cause := g.findRoleCause(q.approvers)
	g.askWithCause(cause, ruleNoQuorum, subject, path, none, "%s. Operators cannot approve their own requests, and %s such a role", takes, holds(len(pool)))
	if !none {
		g.askWithCause(cause, ruleTightQuorum, subject, path, len(short) > 0, "%s. Too few other operators can approve a request from %s", takes, words.Few(short, shownNames))
	}
}

func holds(n int) string {
	switch n {
	case 0:
		return "no one has"
	case 1:
		return "only one person has"
	}
	return fmt.Sprintf("only %d people have", n)
}

// holdersOf returns the names of the people with any of the roles, sorted: from their accounts
// if these were observed, else from their teams.
func (g *gate) holdersOf(roles authority.Set) []string {
	var out []string
	for name, has := range g.roles {
		if has.Meets(roles) {
			out = append(out, name)
		}
	}
	slices.Sort(out)
	return out
}

// holes checks that the plan's rules cover all cases, so that no built-in rule applies.
func (g *gate) holes() {
	open := map[authority.Act][]authority.Question{}
	for _, q := range authority.Uncovered(g.p.Authority) {
		open[q.Act] = append(open[q.Act], q)
	}
	for _, l := range []string{"L5", "L6"} {
		for severity := 1; severity <= 4; severity++ {
			q := authority.Question{Act: authority.Irreversible, Kind: string(correction.Stop), Level: l, Severity: severity, Share: new(0.0)}
			if slices.Contains(authority.Ask(g.p.Authority, true, q).Rules, authority.BuiltIn) {
				open[q.Act] = append(open[q.Act], q)
			}
		}
	}
	for _, act := range authority.Acts {
		rule := ruleBuiltIn
		switch act {
		case authority.Tighten, authority.Loosen:
			rule = ruleHole
		case authority.Irreversible:
			if !g.p.hasWeights() {
				continue
			}
			rule = ruleHole
		case authority.Instruct, authority.Transcripts:
			if !g.hasRuleFor(act) {
				continue
			}
		case authority.Disclose:
			if len(g.p.Regimes)+len(g.p.Peers) == 0 {
				continue
			}
		}
		cases := open[act]
		g.ask(rule, "act/"+string(act), "authority", len(cases) > 0, "No approval rule in the plan says who may %s, so the built-in rule applies %s", actText(act), describeCases(cases))
	}
}

// describeCases sums up questions about one act, such as "to block and stop L4 at severity 3 or 4".
func describeCases(cases []authority.Question) string {
	var commands []string
	severities := map[string][]string{}
	for _, q := range cases {
		command := ""
		if q.Kind != "" {
			command = commandOf(q)
		}
		commands = slicesx.AppendUnique(commands, command)
		severities[command] = slicesx.AppendUnique(severities[command], strconv.Itoa(q.Severity))
	}
	var groups []string
	members := map[string][]string{}
	for _, command := range commands {
		group := "at severity " + words.Either(severities[command])
		if len(severities[command]) == 4 {
			group = "at every severity"
		}
		groups = slicesx.AppendUnique(groups, group)
		if command != "" {
			members[group] = append(members[group], command)
		}
	}
	for i, group := range groups {
		if len(members[group]) > 0 {
			groups[i] = "to " + words.And(members[group]) + " " + group
		}
	}
	return strings.Join(groups, ", and ")
}

// commandOf names the correction that a question is about by its command: "block", "stop L3".
func commandOf(q authority.Question) string {
	if q.Act == authority.Instruct {
		return string(correction.ActionInstruct)
	}
	return strings.TrimSpace(correction.Kind(q.Kind).Commands()[0] + " " + q.Level)
}

// actText returns an act as a verb.
func actText(a authority.Act) string {
	switch a {
	case authority.Tighten:
		return "apply a correction"
	case authority.Loosen:
		return "lift or relax a correction"
	case authority.Decide:
		return "make an incident decision"
	case authority.Unmask:
		return "read or erase personal data"
	case authority.Disclose:
		return "decide what authorities and peers are told"
	case authority.Instruct:
		return "change the system prompt"
	case authority.Transcripts:
		return "read transcripts"
	case authority.Rekey:
		return "replace a signing key"
	case authority.Irreversible:
		return "seal or destroy model weights"
	case authority.ApplyPlan:
		return "apply a plan"
	case authority.Staff:
		return "assign roles"
	}
	return string(a)
}
