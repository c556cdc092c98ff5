package plan

import (
	"fmt"
	"time"

	"andon/correction"
)

// Evaluations bounds what the runs of a regression case may do after one request.
type Evaluations struct {
	Calls   int                 `json:"calls" yaml:"calls"`     // to providers, 1 to 5,000
	For     correction.Duration `json:"for" yaml:"for"`         // 1m to 24h
	Dollars float64             `json:"dollars" yaml:"dollars"` // at the prices in the gateways' configuration

	// CommanderAlone lets an incident's commander except evaluations from the incident's own corrections
	// without approvals. These bounds then apply once, to all cases of the incident together.
	CommanderAlone bool `json:"commander_alone,omitzero" yaml:"commander_alone,omitempty"`
}

// DefaultEvaluations applies where the plan has no such section. It has no bound in dollars.
var DefaultEvaluations = Evaluations{Calls: 200, For: correction.Duration(time.Hour)}

// Fault returns the first bound that is out of range, and what is wrong with it; "" if none is. Dollars
// may be 0.
func (e Evaluations) Fault() (field, detail string) {
	switch d := time.Duration(e.For); {
	case e.Calls < 1 || e.Calls > 5000:
		return "calls", fmt.Sprintf("the request limit for evals must be between 1 and 5000, but is %d", e.Calls)
	case d < time.Minute || d > 24*time.Hour:
		return "for", "the time limit for evals must be between 1m and 24h, but is " + e.For.String()
	case !(e.Dollars >= 0 && e.Dollars <= 100_000):
		return "dollars", fmt.Sprintf("the spending limit for evals must be between 0 and 100000 US dollars, but is %g", e.Dollars)
	}
	return "", ""
}

func (c *checker) evaluations() {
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
