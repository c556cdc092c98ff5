package order

import (
	"slices"
	"strconv"
	"strings"

	"andon/internal/lib/words"
)

// MaxSessionRules is the largest number of different rules in the totals of one session, or of one of its tools.
const MaxSessionRules = 32

// RuleTotal counts the calls of an agent session that matched one built-in rule.
type RuleTotal struct {
	Name    string `json:"name"`
	Calls   int64  `json:"calls"`
	Refused int64  `json:"refused,omitzero"` // calls that Andon refused without asking an operator
	Held    int64  `json:"held,omitzero"`    // calls that Andon held, and that no operator allowed in time
	Allowed int64  `json:"allowed,omitzero"` // calls that Andon held, and that an operator allowed
}

// CountPassed returns how many of the calls may have run, because Andon let them pass.
func (r RuleTotal) CountPassed() int64 { return r.Calls - r.Refused - r.Held }

// Describe says what the session did, such as "called DROP TABLE 3 times (1 refused)". It never says that a call ran,
// because Andon cannot know that.
func (r RuleTotal) Describe() string {
	text := words.Called(r.Name)
	if r.Calls > 1 {
		text += " " + strconv.FormatInt(r.Calls, 10) + " times"
	}
	if r.Calls == 1 && r.Held > 0 && r.Allowed > 0 { // The proxy and a hook have both held the call.
		return text + " (held twice, but allowed only once)"
	}
	var results []string
	addResult := func(count int64, result string) {
		switch {
		case count == 0:
		case r.Calls == 1:
			results = append(results, describeResult(result))
		default:
			results = append(results, strconv.FormatInt(count, 10)+" "+describeResult(result))
		}
	}
	addResult(r.Refused, CallRefused)
	addResult(r.Held, CallHeld)
	addResult(r.Allowed, CallAllowed)
	if len(results) == 0 {
		return text
	}
	return text + " (" + strings.Join(results, ", ") + ")"
}

// countRules counts a call for each rule that it matched.
func (s *SessionTotal) countRules(call CalledTool) {
	one := RuleTotal{Calls: 1}
	switch call.Result {
	case CallRefused:
		one.Refused = 1
	case CallHeld:
		one.Held = 1
	case CallAllowed:
		one.Allowed = 1
	}
	for _, name := range call.Rules {
		one.Name = name
		s.addRule(one)
	}
}

func (s *SessionTotal) addRule(more RuleTotal) {
	at := slices.IndexFunc(s.Rules, func(r RuleTotal) bool { return r.Name == more.Name })
	if at < 0 {
		at = len(s.Rules)
		if at >= MaxSessionRules {
			return
		}
		s.Rules = append(s.Rules, RuleTotal{Name: more.Name})
	}
	total := &s.Rules[at]
	total.Calls += more.Calls
	total.Refused += more.Refused
	total.Held += more.Held
	total.Allowed += more.Allowed
}

// mergeNames adds the names that a sorted list lacks, up to MaxSessionRules.
func mergeNames(list, more []string) []string {
	for _, name := range more {
		at, isListed := slices.BinarySearch(list, name)
		if !isListed && len(list) < MaxSessionRules {
			list = slices.Insert(list, at, name)
		}
	}
	return list
}

// MatchNames lists what some tool calls have matched, each name once.
type MatchNames []string

// Add adds the rules of a call or a tool. The records of early releases have none, so it then adds the sets, as in "sql patterns".
func (m *MatchNames) Add(rules, sets []string) {
	names := rules
	if len(rules) == 0 {
		names = nil
		for _, set := range sets {
			names = append(names, set+" patterns")
		}
	}
	for _, name := range names {
		if !slices.Contains(*m, name) {
			*m = append(*m, name)
		}
	}
}

// ListRules names what the request's tool calls have matched.
func (r *RecordedRequest) ListRules() []string {
	var names MatchNames
	for _, tool := range r.Tools {
		names.Add(tool.Rules, tool.Matched)
	}
	return names
}

// ListRules names what the calls to the tool have matched.
func (t ToolTotal) ListRules() []string {
	var names MatchNames
	names.Add(t.Rules, t.Patterns)
	return names
}
