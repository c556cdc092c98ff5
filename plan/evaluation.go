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
		return "calls", fmt.Sprintf("%d is out of bounds; give 1 to 5000, such as 200", e.Calls)
	case d < time.Minute || d > 24*time.Hour:
		return "for", e.For.String() + " is out of bounds; give 1m to 24h, such as 1h"
	case !(e.Dollars >= 0 && e.Dollars <= 100_000):
		return "dollars", fmt.Sprintf("%g is out of bounds; give up to 100000, such as 5", e.Dollars)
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
		c.wrong("evaluations.dollars", "missing: give the most that the calls may cost, such as 5")
	}
}
