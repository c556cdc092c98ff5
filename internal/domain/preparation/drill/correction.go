package drill

import (
	"strings"
	"time"

	"andon/correction"
	"andon/order"
)

// The kinds of rows of a halt drill.
const (
	Block     = "block"
	Filter    = "filter"
	Limit     = "limit"
	Stop      = "stop"      // L3
	Emergency = "emergency" // a stop L3 by an emergency order
)

// Kinds lists the kinds that the control plane orders.
var Kinds = []string{Block, Filter, Limit, Stop}

// Lasts is how long a drill's correction stays in force if nothing removes it.
const Lasts = time.Minute

// Owns reports whether an id is that of a drill's correction.
func Owns(id string) bool { return strings.HasPrefix(id, Prefix) }

func scopeOf(user string) correction.Scope {
	return correction.Scope{Orgs: []string{order.DrillOrg}, Users: []string{user}}
}

// Correction returns the correction of a kind, for one user of order.DrillOrg. Each measurement has a
// user of its own, so that none waits until the one before is lifted. Gateways of every release can
// enforce it as it is.
func Correction(kind, user string, now time.Time) correction.Correction {
	c := correction.Correction{Scope: scopeOf(user), ExpiresAt: now.Add(Lasts).UTC(), Reason: "a drill measures the time to halt", Fallback: "none"}
	switch kind {
	case Block:
		c.Kind, c.Params.Mode = correction.Access, "block"
	case Filter: // every word of the simulated provider has a vowel
		c.Kind, c.Fallback = correction.Capability, ""
		c.Params.Filter = &correction.Filter{Direction: "output", Detector: "patterns", Patterns: []string{"a", "e", "i", "o", "u"}, Action: "cut"}
	case Limit:
		c.Kind, c.Fallback = correction.Rate, ""
		c.Params = correction.Params{Metric: "requests", Limit: new(int64(1)), Window: correction.Window(time.Hour)}
	default:
		c.Kind, c.Params.Level = correction.Stop, "L3"
	}
	return c
}
