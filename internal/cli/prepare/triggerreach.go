package prepare

import (
	"context"
	"fmt"
	"strings"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

// previewed is for how many proposals of a trigger the gateways are asked.
const previewed = 3

// printReach prints whom the playbook that a firing proposes would affect: its temporary containment, or else the
// corrections of its steps.
func (c *command) printReach(ctx context.Context, f *api.TriggerFiring) {
	request := ops.Send(ops.SimulatePlaybook, api.NewSimulation{Vars: f.Vars, Incident: f.Incident}, f.Playbook)
	v, err := term.Fetch(ctx, c.Command, request)
	switch {
	case err != nil:
		c.Printf("  Cannot estimate the impact of the suggested playbook: %v\n", err)
	case v.StopGap != nil:
		for i, what := range v.StopGap.What {
			c.Printf("    %s: %s\n", what, term.Prose(reach(&v.StopGap.Corrections[i])))
		}
	default:
		for _, s := range v.Steps {
			if s.Effect != nil {
				c.Printf("    %s: %s\n", s.What, term.Prose(reach(s.Effect)))
			}
		}
	}
}

func reach(e *api.SimulatedCorrection) string {
	p := e.Preview
	if p == nil && e.Refused != "" {
		return "would be refused: " + e.Refused
	}
	if p == nil || p.Requests == nil || p.ShareOfTraffic == nil {
		return "impact not measured"
	}
	text := "impact unknown"
	if p.Known(p.Requests) {
		text = fmt.Sprintf("would affect %s, %.1f%% of traffic", p.Qualify(p.Requests, words.Plural(*p.Requests, "recent request")), 100**p.ShareOfTraffic)
	}
	if p.Users != nil && *p.Users > 0 {
		text += ", " + words.Plural(*p.Users, "user")
	}
	if p.LiveStreams != nil && *p.LiveStreams > 0 {
		text += ", " + words.Plural(*p.LiveStreams, "running stream")
	}
	if why := p.LeftOut(); why != "" {
		text += "; " + why
	}
	if p.Partial() && len(p.Unknown) > 0 {
		text += "; unknown: " + strings.Join(p.Unknown, "; ")
	}
	return text
}
