package plan

import (
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/authority"
	"andon/correction"
	"andon/internal/lib/slicesx"
)

// missed says what is lost if an entry is removed, for sections in which that loosens.
var missed = map[string]string{
	"models": "a model is no longer in the inventory", "surfaces": "a way to models is no longer in the inventory", "partners": "a partner is no longer in the inventory",
	"threats": "a threat is no longer in the plan", "triggers": "nothing watches for it any more", "playbooks": "a playbook is gone", "fallbacks": "there is no fallback any more",
	"limits": "a limit is gone", "rosters": "it no longer puts people on call", "dependants": "the system is no longer considered or notified, and gets no fallback first",
	"contacts": "notices can no longer be sent to it", "terms": "the agreement is no longer considered", "retention": "the plan no longer says how long records are kept",
	"drills": "the drill is no longer scheduled", "examples": "the classifier's filters can no longer be probed",
}

// direction says which change of a field loosens.
type direction int

const (
	up     direction = iota // a larger number, a later day or a longer time
	down                    // a smaller one
	lost                    // something is removed from the list, or no longer given
	gained                  // something is added to the list
	off                     // true becomes false
	longer                  // a longer time or a larger number, where none is the least
	other                   // any value that was not there before
)

// ways lists the fields whose change can loosen, by section and path without indexes.
var ways = map[string]struct {
	direction
	why string
}{
	"plan.review_by": {up, "the next review is later"}, "plan.assurance": {lost, "no other team checks the owner's work"},
	"plan.undo_alone": {longer, "one person can undo a correction of their own for longer"},
	"models.versions": {lost, "a version is no longer in the inventory"}, "models.derivatives": {lost, "a derivative is no longer in the inventory"},
	"models.surfaces": {lost, "a way to the model is no longer in the inventory"}, "models.fallback": {lost, "there is no fallback any more"},
	"surfaces.gateways": {lost, "fewer gateways are in between"}, "partners.controls": {lost, "the partner carries out less"}, "partners.within": {up, "the partner takes longer"},
	"surfaces.url":      {lost, "its public address is no longer checked"},
	"partners.contacts": {lost, "fewer people are notified"},
	"threats.severity":  {up, "it counts as less severe"}, "threats.models": {lost, "a model is left out"}, "threats.indicators": {lost, "it has fewer indicators"},
	"threats.triggers": {lost, "fewer triggers"}, "threats.playbooks": {lost, "fewer playbooks"}, "threats.detect_within": {up, "it may be detected later"}, "threats.review_by": {up, "the next review is later"},
	"triggers.count": {up, "more has to happen"}, "triggers.window": {down, "it has to happen faster"}, "triggers.severity": {up, "it counts as less severe"},
	"triggers.stop_gap": {off, "its stop-gap is no longer pre-authorised"}, "triggers.playbook": {lost, "nothing is proposed any more"}, "triggers.ceiling": {down, "automation may do less"},
	"triggers.when": {other, "it may count less"}, "triggers.then": {other, "something else has to follow"}, "triggers.share": {longer, "more has to happen"},
	"triggers.where": {gained, "it counts less"}, "triggers.owner": {lost, "it has no owner"},
	"playbooks.stop_gap": {lost, "no stop-gap any more"}, "playbooks.stop_gap.for": {down, "the stop-gap ends earlier"}, "playbooks.steps": {lost, "a step is gone"},
	"playbooks.exit": {lost, "fewer conditions before it ends"}, "playbooks.steps.correction": {lost, "a correction is gone"},
	"limits.count": {up, "more restrictions before others have to review them"}, "limits.per": {down, "more restrictions before others have to review them"},
	"teams.members": {gained, "more people are in the team, and may read what is restricted to it"}, "teams.roles": {gained, "the plan counts on its members for more roles; their accounts do not change"},
	"rosters.shifts.people": {lost, "fewer people are on call"}, "rosters.shifts.deputy": {lost, "there is no deputy"},
	"dependants.hold_down": {off, "it is cut without its fallback"}, "dependants.notice": {down, "it is told later"}, "dependants.contacts": {lost, "fewer people are told"},
	"dependants.orgs": {lost, "an org is no longer considered"}, "dependants.models": {lost, "a model is no longer considered"}, "dependants.fallback": {lost, "it has no fallback"},
	"dependants.criticality": {down, "it counts as less critical"},
	"contacts.channels":      {lost, "fewer ways to it"}, "contacts.verify_every": {up, "tested less often"},
	"contacts.orgs": {lost, "a customer is no longer told"}, "contacts.audience": {other, "notices to it may need fewer operators"}, "playbooks.release": {other, "customers may be told without an operator"},
	"plan.evaluations": {other, "regression cases get other bounds, and a commander may be allowed to except them alone"}, "plan.evaluations.commander_alone": {other, "a commander can except regression cases alone"},
	"plan.evaluations.calls": {up, "regression cases may make more calls"}, "plan.evaluations.for": {up, "their exception lasts longer"}, "plan.evaluations.dollars": {up, "their calls may cost more"},
	"drills.every":  {up, "it is held less often"},
	"terms.default": {up, "corrections need more than before"}, "terms.clauses.word": {up, "corrections need more than before"}, "terms.clauses.notice": {up, "corrections wait longer"},
}

var brackets = regexp.MustCompile(`\[[^\]]*\]`)

// weaker returns why a change of a field loosens; "" if it does not.
func weaker(section, path string, a, b any) string {
	at := section + "." + brackets.ReplaceAllString(path, "")
	if section == "retention" && path == "keep" {
		return weakerKeep(a, b)
	}
	if at == "surfaces.route" {
		if scale(a) < scale(b) {
			return "the way is less controlled"
		}
		return ""
	}
	if strings.HasPrefix(at+".", section+".restoration.") && (a != nil || path != "restoration") {
		return "access may return sooner, or through weaker gates"
	}
	if strings.HasPrefix(at+".", "plan.signal_senders.") {
		return "other operators can tell gates that a source of signals works"
	}
	if at == "plan.way_back" {
		if a == WayBackRequired {
			return "a lift in one step no longer needs --at-once"
		}
		return ""
	}
	w, known := ways[at]
	if !known {
		return ""
	}
	x, _ := a.([]any)
	y, _ := b.([]any)
	loosens := false
	switch w.direction {
	case up:
		loosens = a != nil && (b == nil || scale(b) > scale(a))
	case down:
		loosens = a != nil && (b == nil || scale(b) < scale(a))
	case lost: // an empty list of a threat's models means all models
		loosens = len(less(x, y)) > 0 && !(at == "threats.models" && len(y) == 0) || at == "threats.models" && len(x) == 0 && len(y) > 0 ||
			x == nil && a != nil && (b == nil || b == NoFallback)
	case gained:
		loosens = len(less(y, x)) > 0 || y == nil && a == nil && b != nil
	case off:
		loosens = a == true && b != true
	case longer:
		loosens = scale(b) > scale(a)
	case other:
		loosens = b != nil
	}
	if loosens {
		return w.why
	}
	return ""
}

// weakerKeep does the same for retention: evidence of decisions is erased earlier, or personal
// data is kept longer.
func weakerKeep(a, b any) string {
	switch {
	case scale(b) < scale(a):
		return "records are erased earlier"
	case scale(b) > scale(a):
		return "records of people are kept longer"
	}
	return ""
}

// scale converts values to numbers, so that they can be compared: numbers, days, durations and
// words that have an order.
func scale(v any) float64 {
	switch v := v.(type) {
	case float64:
		return v
	case string:
		for _, words := range [][]string{Criticalities, ceilings, termWords, {RouteGateway, RoutePartner, RouteDirect}} {
			if i := slices.Index(words, v); i >= 0 {
				return float64(i)
			}
		}
		if d, err := ParseDate(v); err == nil {
			return float64(d.Unix())
		}
		if d, err := correction.ParseDuration(v); err == nil {
			return float64(d)
		}
	}
	return 0
}

// acts compares the combined effect of the authority rules, by asking both plans about every
// kind of case. So a rule that was only rewritten is not a change, while one that affects
// another case is found.
func acts(old, new *Plan) []Change {
	if old == nil || new == nil {
		return nil
	}
	type group struct {
		Change
		cases int
		first string
	}
	var groups []*group
	shares := []float64{0, 1}
	for _, p := range []*Plan{old, new} {
		for _, r := range p.Authority {
			shares = append(shares, r.ShareOver)
		}
	}
	shares = slicesx.SortUnique(shares)
	for _, act := range authority.Acts {
		for _, q := range questions(act, shares) {
			a, b := authority.Ask(old.Authority, true, q), authority.Ask(new.Authority, true, q)
			for _, c := range compare(a, b, act) {
				i := slices.IndexFunc(groups, func(g *group) bool { return g.Change == c })
				if i < 0 {
					i = len(groups)
					groups = append(groups, &group{Change: c, first: caseWords(q)})
				}
				groups[i].cases++
			}
		}
	}
	var out []Change
	for _, g := range groups {
		g.Loosens += fmt.Sprintf(" (in %d cases, such as: %s)", g.cases, g.first)
		out = append(out, g.Change)
	}
	return out
}

// questions returns the cases of an act that rules can distinguish.
func questions(act authority.Act, shares []float64) (out []authority.Question) {
	kinds := [][2]string{{"", ""}}
	if act == authority.Tighten || act == authority.Loosen || act == authority.Irreversible {
		kinds = nil
		for _, k := range Kinds[1:] {
			kinds = append(kinds, [2]string{k, ""})
		}
		for l := range 7 {
			kinds = append(kinds, [2]string{string(correction.Stop), "L" + strconv.Itoa(l)})
		}
	}
	for _, k := range kinds {
		for severity := 1; severity <= 4; severity++ {
			for i := range shares {
				for _, forbid := range []bool{false, true} {
					out = append(out, authority.Question{Act: act, Kind: k[0], Level: k[1], Share: &shares[i], Severity: severity, TermsForbid: forbid})
				}
			}
		}
	}
	return out
}

// compare describes how an answer requires less than the previous one.
func compare(a, b authority.Answer, act authority.Act) (out []Change) {
	add := func(field string, old, new any, why string) {
		out = append(out, Change{Section: "acts", Name: string(act), Field: field, What: Changed, Old: fmt.Sprint(old), New: fmt.Sprint(new), Loosens: why})
	}
	if b.Approvals < a.Approvals {
		add("approvals", a.Approvals, b.Approvals, "fewer others have to agree")
	}
	was, is := authority.SetOf(a.Roles...), authority.SetOf(b.Roles...)
	if is&^was != 0 {
		add("roles", was, is, "more people may do it")
	}
	if act == authority.Tighten && was&^is != 0 {
		add("roles", was, is, "fewer people may tighten")
	}
	if b.Approvals == 0 {
		return out
	}
	if was, is := authority.SetOf(a.Approvers...), authority.SetOf(b.Approvers...); a.Approvals > 0 && is&^was != 0 {
		add("approvers", was, is, "more people may agree to it")
	}
	if a.Approvals > 0 && b.Within > a.Within {
		add("within", time.Duration(a.Within), time.Duration(b.Within), "others have more time to approve")
	}
	if act == authority.Tighten && a.Approvals > 0 && a.Then == authority.Stay && b.Then == authority.Lapse {
		add("then", a.Then, b.Then, "a restriction ends if it is not ratified")
	}
	return out
}

func caseWords(q authority.Question) string {
	s := "severity " + strconv.Itoa(q.Severity)
	if q.Kind != "" {
		s = commandOf(q) + ", " + s
	}
	if q.Share != nil && *q.Share > 0 {
		over := ""
		if *q.Share > math.Round(*q.Share*1000)/1000 { // the next number after the one in a rule
			over = "over "
		}
		s += fmt.Sprintf(", share %s%.3g", over, *q.Share)
	}
	if q.TermsForbid {
		s += ", against the terms"
	}
	return s
}
