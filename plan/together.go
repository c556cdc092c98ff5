package plan

import (
	"cmp"
	"fmt"
	"strings"

	"andon/authority"
	"andon/internal/lib/words"
)

// Together says what counts where several rules of authority apply.
type Together struct {
	Act   authority.Act     `json:"act"`
	Case  string            `json:"case"` // an example: the first such case
	Rules []string          `json:"rules"`
	Takes authority.Answer  `json:"takes"`
	From  authority.Sources `json:"from"`
	Says  string            `json:"says"` // the same in words
}

// maxTogether is how many such cases a report has.
const maxTogether = 50

// merged lists the cases in which several rules apply and others have to agree.
func (g *gate) merged() []Together {
	out := []Together{}
	for _, a := range g.answers() {
		if len(a.Rules) < 2 || a.Approvals == 0 || len(out) == maxTogether {
			continue
		}
		_, from := authority.Explain(g.p.Authority, true, a.first)
		out = append(out, Together{Act: a.act, Case: caseWords(a.first), Rules: a.Rules, Takes: a.Answer, From: from, Says: together(&a.Answer, from)})
	}
	return out
}

// together says what an answer takes, and which rules its values are from.
func together(a *authority.Answer, from authority.Sources) string {
	outcome := "expires"
	if a.Then == authority.Stay {
		outcome = "becomes overdue"
	}
	text := fmt.Sprintf("needs %s from %s within %s, or it %s", words.Plural(int64(a.Approvals), "approval"), words.Any(authority.SetOf(a.Approvers...).Names()), a.Within, outcome)
	var rules []string
	values := map[string][]string{}
	for _, x := range [][2]string{{"approvals", from.Approvals}, {"approvers", from.Approvers}, {"deadline", from.Within}, {"outcome", from.Then}} {
		rule := cmp.Or(x[1], "default")
		if values[rule] == nil {
			rules = append(rules, rule)
		}
		values[rule] = append(values[rule], x[0])
	}
	if len(rules) == 1 {
		return text + " (rule " + rules[0] + ")"
	}
	for i, r := range rules {
		rules[i] = r + " sets " + strings.Join(values[r], ", ")
	}
	return text + " (" + strings.Join(rules, "; ") + ")"
}
