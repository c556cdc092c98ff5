package incident

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"andon/internal/lib/slicesx"
)

// Severity is the severity of an incident, which depends on its harm. SEV-1 is the worst.
type Severity string

// The severities, the worst first.
const (
	Sev1 Severity = "SEV-1"
	Sev2 Severity = "SEV-2"
	Sev3 Severity = "SEV-3"
	Sev4 Severity = "SEV-4"
)

// Severities lists all severities, the worst first.
var Severities = []Severity{Sev1, Sev2, Sev3, Sev4}

// Worse reports whether s is worse than t. Any severity is worse than "".
func (s Severity) Worse(t Severity) bool {
	if s == "" || t == "" {
		return s != "" && t == ""
	}
	return s < t
}

// Harm is a kind of harm that counts for severity.
type Harm string

// HarmOf maps each kind of harm to its severity.
var HarmOf = map[Harm]Severity{
	"death": Sev1, "serious_health": Sev1, "critical_infrastructure": Sev1, "catastrophic_risk": Sev1, "loss_of_control": Sev1,
	"rights": Sev2, "serious_property": Sev2, "serious_environment": Sev2, "weight_exfiltration": Sev2, "deceptive_subversion": Sev2,
	"personal_data": Sev2, "cyber_breach": Sev2, "serious_outage": Sev2,
	"limited_harm": Sev3,
	"near_miss":    Sev4, "hazard": Sev4,
}

// Harms lists all kinds of harm, the worst first.
var Harms = func() []Harm {
	out := slices.Collect(maps.Keys(HarmOf))
	slices.SortFunc(out, func(a, b Harm) int {
		if x, y := HarmOf[a], HarmOf[b]; x != y {
			if x < y {
				return -1
			}
			return 1
		}
		if a < b {
			return -1
		}
		return 1
	})
	return out
}()

// How certain a fact is. A suspected fact counts like a known one, so that the higher severity
// applies if unsure.
const (
	FactKnown     = "known"
	FactSuspected = "suspected"
	FactRuledOut  = "ruled_out"
)

// Fact is a kind of harm, and how certain it is.
type Fact struct {
	Harm   Harm   `json:"harm"`
	Status string `json:"status,omitempty"` // known (default), suspected, ruled_out
	Text   string `json:"text,omitempty"`   // evidence for it
}

func checkFacts(field string, facts []Fact) error {
	if len(facts) > len(HarmOf) {
		return wrong(field, fmt.Sprintf("The list has %d entries, but there are only %d kinds of harm. List each kind once.", len(facts), len(HarmOf)))
	}
	seen := map[Harm]bool{}
	for i, f := range facts {
		at := fmt.Sprintf("%s[%d].", field, i)
		if err := oneOf(at+"harm", f.Harm, Harms); err != nil {
			return err
		}
		if seen[f.Harm] {
			return wrong(at+"harm", "The harm "+string(f.Harm)+" is listed twice. Remove the duplicate.")
		}
		seen[f.Harm] = true
		if f.Status != "" {
			if err := oneOf(at+"status", f.Status, []string{FactKnown, FactSuspected, FactRuledOut}); err != nil {
				return err
			}
		}
		if err := optional(at+"text", f.Text, MaxReason); err != nil {
			return err
		}
	}
	return nil
}

// FloorOf returns the lowest severity that the facts allow; "" if there are none.
func FloorOf(facts []Fact) Severity {
	var worst Severity
	for _, f := range facts {
		if s := HarmOf[f.Harm]; f.Status != FactRuledOut && s.Worse(worst) {
			worst = s
		}
	}
	return worst
}

// withFacts returns old with the facts of more added or replaced, in the order of Harms. Their
// texts are left out: they are in the ledger entry.
func withFacts(old, more []Fact) []Fact {
	out := slices.Clone(old)
	for _, f := range more {
		f.Text = ""
		f.Status = cmp.Or(f.Status, FactKnown)
		if i := slices.IndexFunc(out, func(x Fact) bool { return x.Harm == f.Harm }); i >= 0 {
			out[i] = f
		} else {
			out = append(out, f)
		}
	}
	slices.SortFunc(out, func(a, b Fact) int { return slices.Index(Harms, a.Harm) - slices.Index(Harms, b.Harm) })
	return out
}

// SeverityChange adds facts of harm, sets a severity, or both.
type SeverityChange struct {
	Severity Severity `json:"severity,omitempty"`
	Harm     []Fact   `json:"harm,omitempty"`
	Reason   string   `json:"reason,omitempty"` // required to lower a severity that was not only assumed, and to rule out a fact
}

func (SeverityChange) kind() string { return "incident.severity" }

func (x SeverityChange) step(_ *Book, in *Incident, m Meta) (func(), error) {
	if x.Severity == "" && len(x.Harm) == 0 {
		return nil, wrong("severity", "To change the incident's severity, pass a severity, the harm that it caused, or both.", slicesx.Strings(Severities)...)
	}
	if x.Severity != "" {
		if err := oneOf("severity", x.Severity, Severities); err != nil {
			return nil, err
		}
	}
	if err := checkFacts("harm", x.Harm); err != nil {
		return nil, err
	}
	facts := withFacts(in.Harm, x.Harm)
	next, floor := x.Severity, FloorOf(facts)
	if next == "" {
		if next = in.Severity; floor.Worse(next) || in.Assumed && floor != "" {
			next = floor
		}
	}
	if floor.Worse(next) {
		return nil, &Error{Code: CodeField, Field: "severity", Detail: fmt.Sprintf("The severity cannot be %s, because the recorded harm requires at least %s.", next, floor),
			Allowed: slicesx.Strings(Severities[:slices.Index(Severities, floor)+1]), Hint: ruleOutHint}
	}
	ruledOut := slices.ContainsFunc(x.Harm, func(f Fact) bool { return f.Status == FactRuledOut })
	if in.Severity.Worse(next) && !in.Assumed || ruledOut || x.Reason != "" {
		if err := text("reason", x.Reason, MaxReason); err != nil {
			return nil, err
		}
	}
	return func() {
		if in.Severity.Worse(next) && !in.Assumed && in.Severity.Worse(in.Lowered) {
			in.Lowered = in.Severity
		}
		in.Graded = append(in.Graded, Graded{Entry: m.Seq, From: in.Severity, To: next})
		in.Severity, in.Harm, in.Assumed = next, facts, false
		in.LastTransition = Transition{m, TransitionSeverity}
	}, nil
}

// Graded is the severity before and after an entry, which itself may have only facts of harm.
type Graded struct {
	Entry    uint64
	From, To Severity // From is "" at the opening
	Assumed  bool
}

// done reports whether the incident has this severity, and not only by assumption.
func (x SeverityChange) done(_ *Book, in *Incident) bool {
	return len(x.Harm) == 0 && x.Reason == "" && x.Severity == in.Severity && !in.Assumed
}

// ruleOutHint says how to proceed when recorded harm prevents a change.
const ruleOutHint = "If the harm did not occur, first record it as ruled_out, with a reason. To see how: andon incidents severity --help"
