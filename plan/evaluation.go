package plan

import (
	"fmt"
	"time"

	"andon/correction"
)

// Evaluations bounds what the runs of a regression case may do after one request.
type Evaluations struct {
	Calls   int                 `json:"calls,omitzero" yaml:"calls,omitempty"` // to providers, up to 20,000. Default: enough for a run and one automatic rerun
	For     correction.Duration `json:"for" yaml:"for"`                        // 1m to 24h
	Dollars float64             `json:"dollars" yaml:"dollars"`                // at the prices in the gateways' configuration

	// CommanderAlone lets an incident's commander except evaluations from the incident's own corrections
	// without approvals. These bounds then apply once, to all cases of the incident together.
	CommanderAlone bool `json:"commander_alone,omitzero" yaml:"commander_alone,omitempty"`
}

// MaxEvalCalls is the highest request limit of an eval.
const MaxEvalCalls = 20_000

// DefaultEvaluations applies where the plan has no such section. It has no fixed bound in calls or dollars.
var DefaultEvaluations = Evaluations{For: correction.Duration(time.Hour)}

// Fault returns the first bound that is out of range, and what is wrong with it; "" if none is. Calls and
// Dollars may be 0.
func (e Evaluations) Fault() (field, detail string) {
	switch d := time.Duration(e.For); {
	case e.Calls < 0 || e.Calls > MaxEvalCalls:
		return "calls", fmt.Sprintf("the request limit for evals must be between 1 and %d, but is %d", MaxEvalCalls, e.Calls)
	case d < time.Minute || d > 24*time.Hour:
		return "for", "the time limit for evals must be between 1m and 24h, but is " + e.For.String()
	case !(e.Dollars >= 0 && e.Dollars <= 100_000):
		return "dollars", fmt.Sprintf("the spending limit for evals must be between 0 and 100000 US dollars, but is %g", e.Dollars)
	}
	return "", ""
}

func (c *checker) evaluations() {
	c.failureRates()
	e := c.p.Evaluations
	if e == nil {
		return
	}
	if field, detail := e.Fault(); field != "" {
		c.wrong("evaluations."+field, detail)
	} else if e.Dollars == 0 {
		c.wrong("evaluations.dollars", "the spending limit for evals is missing; enter an amount in US dollars, such as 5")
	}
}
