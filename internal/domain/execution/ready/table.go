package ready

import (
	"maps"
	"strings"
	"sync"

	"andon/internal/lib/shell"
)

// row is a rule with the commands that match it.
type row struct {
	name    string
	reach   reach
	example string // a test checks that it matches, and the manual shows it
	when    []condition
}

// reach says how sure a rule is, and how far its damage goes.
type reach int

const (
	named   reach = iota
	local         // see Rule.IsLocal
	general       // see Rule.IsGeneral
)

// condition is a test for the commands of some programs.
type condition struct {
	programs string // separated by |, or anyProgram
	matches  func(*command) bool
}

const anyProgram = "*"

// like returns the conditions for commands that look like one of these forms, as in "git push -f|--force !-n".
//
// A form has the program, then its first operands in their order, and options in any order. | separates alternatives, and
// ! forbids options. An operand may start or end with a star, and ... stands for any operands. No form needs to exclude
// --dry-run or --help.
func like(forms ...string) (conditions []condition) {
	for _, text := range forms {
		words := strings.Fields(text)
		conditions = append(conditions, condition{words[0], parseForm(words[1:]).matches})
	}
	return conditions
}

// when returns a condition that needs code, together with any further forms.
func when(programs string, matches func(*command) bool, forms ...string) []condition {
	return append(like(forms...), condition{programs, matches})
}

// ruleIndex finds the rules of the table.
type ruleIndex struct {
	byName    map[string]*Rule
	byProgram map[string][]ruleTest // general rules come last
	programs  shell.Names           // all that a rule or a list of services or clients names
}

type ruleTest struct {
	rule    *Rule
	matches func(*command) bool
}

var loadIndex = sync.OnceValue(func() *ruleIndex {
	index := &ruleIndex{byName: map[string]*Rule{}, byProgram: map[string][]ruleTest{}, programs: shell.Names{}}
	for _, isGeneral := range []bool{false, true} {
		for _, set := range Names {
			for _, r := range rules[set] {
				if isGeneral == (r.reach == general) {
					index.addRule(set, r)
				}
			}
		}
	}
	maps.Copy(index.programs, servicePrograms)
	maps.Copy(index.programs, databaseClients)
	maps.Copy(index.programs, httpClients)
	return index
})

func (index *ruleIndex) addRule(set string, r row) {
	rule := &Rule{Name: r.name, Set: set, IsLocal: r.reach == local, IsGeneral: r.reach == general}
	index.byName[r.name] = rule
	for _, c := range r.when {
		for program := range strings.SplitSeq(c.programs, "|") {
			index.byProgram[program] = append(index.byProgram[program], ruleTest{rule, c.matches})
			index.programs[program] = program != anyProgram
		}
	}
}
