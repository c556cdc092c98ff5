package term

import (
	"andon/api"
	"andon/internal/domain/execution/unreached"
)

// PrintUnreachedIfNotable is PrintUnreached for a new stop. It omits the sentence that is true of every ordinary stop,
// unless there is something to do about it. A detected bypass opens a case instead.
func (c *Command) PrintUnreachedIfNotable(v *api.Unreached) {
	if v != nil && (len(v.Offers) > 0 || v.Says != unreached.Describe("L3")) {
		c.PrintUnreached(v)
	}
}

// PrintUnreached prints what a stop does not reach, and the commands that do. v may be nil.
func (c *Command) PrintUnreached(v *api.Unreached) {
	if v == nil {
		return
	}
	c.Printf("%s\n", v.Says)
	c.PrintOffers(v)
}

// PrintOffers prints the commands that reach what a stop does not. v may be nil.
func (c *Command) PrintOffers(v *api.Unreached) {
	if v == nil {
		return
	}
	for _, offer := range v.Offers {
		c.PrintHint("%s: %s", offer.Says, offer.Action)
	}
}
