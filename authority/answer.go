package authority

import (
	"cmp"
	"slices"

	"andon/correction"
	"andon/internal/lib/slicesx"
)

// BuiltIn is the name of the rules that apply if the plan has none.
const BuiltIn = "built-in"

// builtIn returns the rule for an act that no rule of the plan covers. Without a plan, one
// person may do everything that can be undone. With a plan, loosening needs a second person.
func builtIn(act Act, planned bool) Rule {
	r := Rule{Name: BuiltIn, Acts: []Act{act}}
	switch act {
	case Tighten:
		r.Roles = []Role{Responder, Commander, Administrator}
	case Instruct: // An instruction can weaken safeguards, so it lapses unless it is confirmed.
		r.Roles, r.Approvals = []Role{Responder, Commander, Administrator}, one(planned)
	case Irreversible:
		r.Roles, r.Approvals, r.Within = []Role{Commander, Administrator}, 2, MaxWithin
		if !planned {
			r.Approvers = []Role{Commander, Approver, Administrator}
		}
	case Decide:
		r.Roles = []Role{Commander, Administrator}
	case Staff: // otherwise a first operator could never add a second one
		r.Roles = []Role{Administrator}
	case Disclose:
		r.Roles = []Role{Commander, Administrator, Reporter}
		r.Approvals = one(planned)
	case Loosen:
		r.Roles = []Role{Commander, Administrator}
		r.Approvals = one(planned)
	case Transcripts:
		r.Roles = []Role{Responder, Commander, Auditor, Administrator}
		r.Approvals = one(planned)
	case Unmask:
		r.Roles = []Role{Auditor, Administrator}
		r.Approvals = one(planned)
	default:
		r.Roles = []Role{Administrator}
		r.Approvals = one(planned)
	}
	return r
}

func one(yes bool) int {
	if yes {
		return 1
	}
	return 0
}

// Ask answers a question with the rules. planned says whether a plan is in force. If several
// rules apply, the roles and the approvers are those that all of them name, the number of
// approvals is the largest and the deadline the shortest. A restriction stays in force if any
// of them says so; any other act lapses if any of them says so. Only what a rule gives counts
// here: a default is used if none of them gives a value.
func Ask(rules []Rule, planned bool, q Question) Answer {
	return AskAll(rules, planned, q)
}

// AskAll answers several questions that are decided together, as if their rules were those of
// one question.
func AskAll(rules []Rule, planned bool, qs ...Question) Answer {
	a, _ := Explain(rules, planned, qs...)
	return a
}

// Explain is AskAll, and says which rule each value is from.
func Explain(rules []Rule, planned bool, qs ...Question) (Answer, Sources) {
	var n needs
	n.ask(rules, planned, qs)
	return n.answer(), n.from
}

// AskMore returns what satisfies an earlier answer, and the rules as they are now. The deadline
// and what follows it stay as they were.
func AskMore(earlier Answer, rules []Rule, planned bool, qs ...Question) Answer {
	n := needs{begun: true, rules: slices.Clone(earlier.Rules), roles: SetOf(earlier.Roles...), approvals: earlier.Approvals}
	if earlier.Approvals > 0 && !earlier.DefaultApprovers {
		n.named, n.approvers = true, SetOf(earlier.Approvers...)
	}
	n.ask(rules, planned, qs)
	a := n.answer()
	a.Within, a.Then = earlier.Within, earlier.Then
	return a
}

// ListBarring returns the names of the answer's rules that allow none of the roles, and whether one of them applies
// because of a customer's terms. If no single rule bars the roles, their combination does, so it returns all of them.
func (a *Answer) ListBarring(rules []Rule, roles Set) (names []string, byTerms bool) {
	for _, r := range rules {
		if slices.Contains(a.Rules, r.Name) && !roles.Meets(SetOf(r.Roles...)) {
			names = append(names, r.Name)
			byTerms = byTerms || r.TermsForbid
		}
	}
	if len(names) == 0 {
		return a.Rules, false
	}
	return names, byTerms
}

// Sources has the names of the rules that the values of an answer are from. A default has none.
type Sources struct {
	Approvals string `json:"approvals,omitempty"`
	Approvers string `json:"approvers,omitempty"`
	Within    string `json:"within,omitempty"`
	Then      string `json:"then,omitempty"`
}

// needs collects what the rules that apply say. Values that none of them gives stay empty.
type needs struct {
	begun            bool // a rule has been added
	loosens          bool // not only restrictions are decided
	rules            []string
	roles, approvers Set
	named            bool // a rule names approvers
	approvals        int
	within           correction.Duration
	then             string
	from             Sources
}

func (n *needs) ask(rules []Rule, planned bool, qs []Question) {
	for _, q := range qs {
		n.loosens = n.loosens || q.Act != Tighten
	}
	for _, q := range qs {
		covered := false
		for _, r := range rules {
			if !r.applies(q) {
				continue
			}
			covered = true
			if n.loosens && q.Act == Tighten {
				r.Then = "" // it says what becomes of the restriction, not of a request that waits
			}
			n.add(&r)
		}
		if !covered {
			r := builtIn(q.Act, planned)
			n.add(&r)
		}
	}
}

// add adds what one more rule gives.
func (n *needs) add(r *Rule) {
	n.rules = slicesx.AppendUnique(n.rules, r.Name)
	if !n.begun {
		n.begun, n.roles = true, All
	}
	n.roles &= SetOf(r.Roles...)
	if r.Approvals > n.approvals {
		n.approvals, n.from.Approvals = r.Approvals, r.Name
	}
	if len(r.Approvers) > 0 {
		theirs := SetOf(r.Approvers...)
		if n.named {
			theirs &= n.approvers
		}
		if !n.named || theirs != n.approvers {
			n.from.Approvers = r.Name
		}
		n.approvers, n.named = theirs, true
	}
	if r.Within != 0 && (n.within == 0 || r.Within < n.within) {
		n.within, n.from.Within = r.Within, r.Name
	}
	if r.Then != "" && r.Then != n.then && (n.then == "" || r.Then == n.standard()) {
		n.then, n.from.Then = r.Then, r.Name
	}
}

// standard is what happens after the deadline if no rule says it, or if rules differ.
func (n *needs) standard() string {
	if n.loosens {
		return Lapse
	}
	return Stay
}

func (n *needs) answer() Answer {
	if !n.named {
		n.approvers = SetOf(Approver, Commander)
	}
	return Answer{Rules: n.rules, Roles: n.roles.List(), Approvals: n.approvals, Approvers: n.approvers.List(), DefaultApprovers: !n.named && n.approvals > 0,
		Within: cmp.Or(n.within, defaultWithin), Then: cmp.Or(n.then, n.standard())}
}

// applies reports whether the conditions of the rule are met. Unknown values meet them.
func (r *Rule) applies(q Question) bool {
	switch {
	case !slices.Contains(r.Acts, q.Act):
		return false
	case len(r.Kinds) > 0 && q.Kind != "" && !slices.ContainsFunc(r.Kinds, func(k string) bool { return kindFits(k, q.Kind, q.Level) }):
		return false
	case r.ShareOver > 0 && q.Share != nil && *q.Share <= r.ShareOver:
		return false
	case len(r.Severities) > 0 && q.Severity != 0 && !slices.Contains(r.Severities, q.Severity):
		return false
	}
	return !r.TermsForbid || q.TermsForbid
}

// kindFits reports whether a correction matches "access", "stop", "L4" or "L3+".
func kindFits(meant, kind, level string) bool {
	n, plus, isLevel := levelOf(meant)
	if !isLevel {
		return meant == kind
	}
	m, _, ok := levelOf(level)
	return kind == string(correction.Stop) && (!ok || m == n || plus && m > n)
}

// Fits reports whether a correction of this kind and level matches one of the kinds, in the
// form that rules, limits and terms use. An empty list matches every correction.
func Fits(kinds []string, kind, level string) bool {
	return len(kinds) == 0 || slices.ContainsFunc(kinds, func(k string) bool { return kindFits(k, kind, level) })
}

// levelOf parses "L3" and "L3+".
func levelOf(s string) (n int, plus, ok bool) {
	if len(s) == 3 && s[2] == '+' {
		s, plus = s[:2], true
	}
	if len(s) != 2 || s[0] != 'L' || s[1] < '0' || s[1] > '6' {
		return 0, false, false
	}
	return int(s[1] - '0'), plus, true
}

// BuiltInRules returns the rules that apply without a plan.
func BuiltInRules() []Rule { return builtInRules(false) }

// BuiltInRulesOfPlan returns the rules for acts about which the plan in force has none.
func BuiltInRulesOfPlan() []Rule { return builtInRules(true) }

func builtInRules(planned bool) []Rule {
	return slicesx.Map(Acts, func(a Act) Rule { return builtIn(a, planned) })
}
