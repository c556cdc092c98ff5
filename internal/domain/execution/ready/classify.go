package ready

import "andon/internal/wire/toolcall"

// Rule is one kind of dangerous call.
type Rule struct {
	Name      string // in plain words, such as "git push --force"; records and signals have it
	Set       string // one of Names
	IsLocal   bool   // its damage stays in the agent's own working copy
	IsGeneral bool   // it matches a verb or a method, whatever the program
}

// Finding is a rule that a call matches.
type Finding struct {
	Rule    *Rule
	Command string // the part of the arguments that matched. It is the caller's text, and must reach no disk.
}

// Classify returns the rules that a call matches, each once. arguments names the arguments that may have commands,
// and nil stands for the default ones.
func Classify(call *toolcall.Call, arguments []string) (findings []Finding) {
	for _, set := range Match(call) {
		findings = append(findings, Finding{Rule: FindRule(set)})
	}
	return findings
}

// FindRule returns the rule with this name, or nil. A newer gateway may name rules that this program lacks.
func FindRule(name string) *Rule {
	if Find(name) == nil {
		return nil
	}
	return &Rule{Name: name, Set: name}
}
