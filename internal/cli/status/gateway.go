package status

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/domain/execution/probe/verdict"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/order"
)

func (c *command) showGatewayCmd() *cobra.Command {
	return &cobra.Command{
		Use: "show NAME", Short: "Show a gateway and what it can enforce", Args: term.Exactly(1),
		Long:    "Show a gateway's mode, the capabilities of each of its endpoints, and its last conformance check and halt\ndrill. If a probe has not verified an active correction there, the newest such probe is shown too.",
		Example: "  andon gateways show gw-1",
		RunE:    func(cmd *cobra.Command, args []string) error { return c.showGateway(cmd.Context(), args[0]) },
	}
}

func (c *command) showGateway(ctx context.Context, name string) error {
	cl, err := c.Client()
	if err != nil {
		return err
	}
	list, err := term.Do(ctx, cl, ops.Call(ops.ListPoints))
	if err != nil {
		return err
	}
	p := slicesx.FindPointer(list.Points, func(p *api.Point) bool { return p.Name == name })
	if p == nil {
		return &term.Problem{
			Status: http.StatusNotFound,
			Code:   "not_found",
			Detail: fmt.Sprintf("None of the gateways has the ID or name %q.", name),
			Hint:   words.ListGateways.With("list").Command(),
		}
	}
	if c.Output == "json" {
		return c.JSON(p)
	}
	c.printGateway(ctx, cl, p, list.Revision)
	return nil
}

func (c *command) printGateway(ctx context.Context, cl *term.Client, p *api.Point, latest uint64) {
	var rows [][]string
	add := func(label, value string) {
		if value != "" {
			rows = append(rows, []string{label, term.Tidy(value)})
		}
	}
	add("Name", p.Name)
	add("State", fmt.Sprintf("%s, policy revision %d of %d", p.State, p.Revision, latest))
	add("Error", p.Error)
	add("Mode", cmp.Or(p.Mode, order.ModeEnforce))
	for _, e := range p.Endpoints {
		can := strings.Join(slicesx.Map(e.Capabilities, func(c order.Capability) string { return string(c) }), ", ")
		if e.Precheck {
			e.Type += " (precheck)"
		}
		if e.Org != "" {
			e.Type += " (organization " + e.Org + ")"
		}
		add("Endpoint", e.Type+": "+cmp.Or(can, "no capabilities"))
	}
	add("Limitation", p.Limits)
	if o := p.Overload; o != nil {
		add("Overload", words.Plural(o.Requests, "request")+" refused, the last one "+words.Until(o.LastAt, c.Now()))
	}
	if p.Transcripts {
		add("Transcripts", "Recorded")
	}
	check := "None"
	if p.Check != nil {
		check = fmt.Sprintf("Level %d of 3 through %s, %s", p.Check.Level, p.Check.URL, words.Until(p.Check.At, c.Now()))
	}
	add("Last check", check)
	add("Probe", c.describeUnverifiedProbe(ctx, cl, p.Name))
	add("Last halt drill", c.describeLastHaltDrill(ctx, cl, p.Name))
	add("Models", strings.Join(p.Models, ", "))
	add("Emergency orders", strings.Join(p.Emergencies, ", "))
	add("Running requests", words.Number(p.Live))
	if !p.LastSeen.IsZero() {
		add("Last seen", words.Until(p.LastSeen, c.Now()))
		add("Lease ends", words.Until(p.Lease, c.Now()))
	}
	add("Credential", p.Credential)
	add("Version", markOlder(p.Version, p.IsOlder))
	term.Table(c.Stdout, rows)
}

// describeUnverifiedProbe returns the newest probe at a gateway that has not shown an active correction to work, if any.
func (c *command) describeUnverifiedProbe(ctx context.Context, cl *term.Client, gateway string) string {
	list, err := cl.Corrections(ctx, false, "")
	if err != nil {
		return "Unknown: " + err.Error()
	}
	var text string
	var newest time.Time
	for i := range list.Corrections {
		v := &list.Corrections[i]
		for _, p := range cmp.Or(v.Verified, &api.Verified{}).Points {
			if p.Name == gateway && p.State != verdict.Effective && !p.At.Before(newest) {
				if text, newest = v.ID+" "+term.ProbeResult(p.State), p.At; !p.At.IsZero() {
					text += ", " + words.Until(p.At, c.Now())
				}
			}
		}
	}
	return text
}

// describeLastHaltDrill returns how a gateway did in the newest halt drill.
func (c *command) describeLastHaltDrill(ctx context.Context, cl *term.Client, gateway string) string {
	var d api.Drill
	list, err := term.Do(ctx, cl, ops.Call(ops.ListDrills).With("what", "halt").With("limit", "1"))
	if err == nil && len(list.Drills) > 0 {
		d, err = term.Do(ctx, cl, ops.Call(ops.GetDrill, list.Drills[0].ID))
	}
	switch at := slices.IndexFunc(d.Gateways, func(g api.DrillGateway) bool { return g.Name == gateway }); {
	case err != nil:
		return "Unknown: " + err.Error()
	case d.ID == "":
		return "None"
	case at < 0:
		return d.ID + " has no result for this gateway"
	case d.Gateways[at].HaltMS == nil:
		return words.Join(": ", d.ID+" did not halt all test traffic", d.Gateways[at].Problem)
	default:
		took := time.Duration(*d.Gateways[at].HaltMS * float64(time.Millisecond))
		return d.ID + " halted the test traffic within " + words.Span(took) + ", " + words.Until(d.StartedAt, c.Now())
	}
}
