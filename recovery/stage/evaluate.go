package stage

import (
	"cmp"
	"slices"
	"strings"

	"cel.dev/cel-go/cel"
	"cel.dev/cel-go/common/types"
)

// Reading is what one condition of a stage says now.
type Reading struct {
	Text    string `json:"text"`                        // the condition: a term of pass or breach, or one that every stage has
	Is      string `json:"is"`                          // the values that it has read
	Samples int64  `json:"samples"`                     // calls that they are computed from; 0 if they are not about calls
	Holds   Truth  `json:"holds" enum:"yes,no,unknown"` // whether the condition is true
	Why     string `json:"why"`                         // why it is unknown, or not true yet; may be empty
}

// String returns the condition in words, with its values: "filter or judge matches reach 5 (measured: 7)".
func (r *Reading) String() string {
	condition := DescribeGate(r.Text)
	switch {
	case r.Why != "":
		return condition + " (" + r.Why + ")"
	case r.Is != "":
		return condition + " (measured: " + r.DescribeValues() + ")"
	}
	return condition
}

// All joins readings as && does: No if one is No, else Unknown if one is not Yes.
func All(readings []Reading) Truth { return join(readings, No, Yes) }

// Any joins readings as || does: Yes if one is Yes, else Unknown if one is not No.
func Any(readings []Reading) Truth { return join(readings, Yes, No) }

func join(readings []Reading, decides, neutral Truth) Truth {
	out := neutral
	for i := range readings {
		if is := readings[i].Holds; is == decides {
			return decides
		} else if is != neutral {
			out = Unknown
		}
	}
	return out
}

// Evaluate returns a reading for each term. calls is the number of calls that the facts are computed from.
func (g *Gate) Evaluate(facts Facts, calls int64) []Reading {
	out := make([]Reading, len(g.terms))
	for i := range g.terms {
		t := &g.terms[i]
		out[i] = t.evaluate(facts, g.role == Breach && t.rises)
		if slices.ContainsFunc(t.reads, OfCalls) {
			out[i].Samples = calls
		}
	}
	return out
}

// evaluate computes a term. With least, the known part of a count can make it true, but not false: five finds
// at one gateway are a breach although another is silent.
func (t *term) evaluate(facts Facts, least bool) Reading {
	values, keyed := map[string]any{}, map[string]map[string]any{Signals: {}, Eval: {}}
	var unknown []*cel.AttributePatternType
	var is, why []string
	partial := false
	for _, name := range t.reads {
		f := facts[name]
		if is = append(is, name+" = "+f.String()); f.Value == nil {
			f.Why = cmp.Or(f.Why, name+" has no data")
		}
		if f.Why != "" && !slices.Contains(why, f.Why) {
			why = append(why, f.Why)
		}
		if f.Value == nil && least && f.Least > 0 {
			f.Value, partial = f.Least, true
		}
		switch of, key := split(name); {
		case f.Value == nil && key == "":
			unknown = append(unknown, cel.AttributePattern(name))
		case f.Value == nil:
			unknown = append(unknown, cel.AttributePattern(of).QualString(key))
		case key == "":
			values[name] = f.Value
		default:
			keyed[of][key] = f.Value
		}
	}
	values[Signals], values[Eval] = keyed[Signals], keyed[Eval]
	r := Reading{Text: t.text, Is: strings.Join(is, ", "), Holds: Unknown, Why: strings.Join(why, "; ")}
	vars, err := cel.PartialVars(values, unknown...)
	if err != nil {
		r.Why = err.Error()
		return r
	}
	for _, divisor := range t.divisors {
		if v, _, err := divisor.Eval(vars); err == nil && v == types.Double(0) {
			r.Why = "the gate expression divides by zero"
			return r
		}
	}
	switch v, _, err := t.program.Eval(vars); {
	case err != nil:
		r.Why = err.Error()
	case v == types.True:
		r.Holds, r.Why = Yes, ""
	case v == types.False && !partial:
		r.Holds = No
	}
	return r
}
