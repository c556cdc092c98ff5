package restrict

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/correction"
	"andon/internal/cli/term"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

// kindsCmd prints the closed catalogue of this program. It asks nobody: what a
// correction may say is fixed when the program is built. Only what was measured the
// control plane knows.
func (c *command) kindsCmd() *cobra.Command {
	var measured bool
	cmd := &cobra.Command{
		Use: "kinds", Short: "List the kinds of corrections and their parameters", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if measured {
				return c.showLatencies(cmd.Context())
			}
			return c.printKinds()
		},
	}
	cmd.Flags().BoolVar(&measured, "measured", false, "show how long each kind of correction took to reach every gateway")
	term.MarkNoun(cmd, nil)
	return cmd
}

func (c *command) printKinds() error {
	list := correction.Catalogue()
	if c.Output == "json" {
		return c.JSON(list)
	}
	for _, k := range list {
		c.printKind(&k)
		c.Printf("\n")
	}
	c.Printf("RANK says how restrictive a correction is, from 1 (least) to 15 (most). APIS lists the provider APIs that have the feature.\n")
	c.Printf("Gateways use the first EFFECT that preserves the meaning of the request.\n")
	return nil
}

func (c *command) showLatencies(ctx context.Context) error {
	list, err := term.Fetch(ctx, c.Command, ops.Call(ops.ListKinds))
	if err != nil {
		return err
	}
	if c.Output == "json" {
		return c.JSON(list.Kinds)
	}
	ms := func(n float64) string { return words.Span(time.Duration(n * float64(time.Millisecond))) }
	rows := [][]string{{"KIND", "RANK", "LAST", "P50", "P99", "MEASURED", "TIME"}}
	row := func(name, rank string, m *api.Measured) {
		if m == nil {
			rows = append(rows, []string{name, rank, "-", "-", "-", "never", "-"})
			return
		}
		count := words.Plural(int64(m.Count), "time")
		if m.InDrills {
			count = words.Plural(int64(m.Count), "drill")
		}
		rows = append(rows, []string{name, rank, ms(m.Last), ms(m.P50), ms(m.P99), count, words.Until(m.At, c.Now())})
	}
	for _, k := range list.Kinds {
		row(strings.Join(k.Kind.Commands(), ", "), strconv.Itoa(k.Narrowness), k.Measured)
		for _, m := range k.Classes {
			row("  "+strings.TrimPrefix(m.Class, string(k.Kind)+"."), "", &m.Measured)
		}
		if m := k.Drilled; m != nil {
			row("  "+strings.TrimPrefix(m.Class, string(k.Kind)+"."), "", &m.Measured)
		}
	}
	term.Table(c.Stdout, rows)
	c.Printf("\nLatency is the time from saving a correction until every connected gateway enforces it. P50 and P99 cover the last 100 corrections.\n")
	if slices.ContainsFunc(list.Kinds, func(k api.Kind) bool { return k.Drilled != nil }) {
		c.Printf("In a drill, latency is the time until the test caller was stopped on the slowest gateway and API.\n")
	}
	return nil
}

func (c *command) printKind(k *correction.KindInfo) {
	c.Printf("%s  %s\n", strings.Join(k.Kind.Commands(), ", "), k.Summary)
	c.Printf("  The API and plans call this kind %s.\n  Its rank is %d, and refused requests get status %d. Reversible: %s.\n\n", k.Kind, k.Narrowness, k.Status, k.Reversible)
	rows := [][]string{{"  PARAMETER", "TYPE", "DESCRIPTION", ""}}
	for _, p := range k.Params {
		rows = append(rows, []string{"  " + p.Name, p.Type, p.Summary, paramBounds(&p)})
	}
	term.Table(c.Stdout, rows)
	if len(k.Levels) > 0 {
		rows = [][]string{{"  LEVEL", "RANK", "EFFECT", "REVERSIBLE"}}
		for _, v := range k.Levels {
			rows = append(rows, []string{"  " + v.Name, strconv.Itoa(v.Narrowness), v.Summary, v.Reversible})
		}
		c.Printf("\n")
		term.Table(c.Stdout, rows)
	}
	for _, group := range []struct {
		name   string
		values []correction.ValueInfo
	}{{"  FEATURE", k.Features}, {"  CLAMP", k.Clamps}} {
		if len(group.values) == 0 {
			continue
		}
		rows = [][]string{{group.name, "APIS", "EFFECT", "DESCRIPTION", ""}}
		for _, v := range group.values {
			rows = append(rows, []string{"  " + v.Name, strings.Join(v.Wires, " "), strings.Join(v.Effects, " or "), v.Summary, v.Bounds})
		}
		c.Printf("\n")
		term.Table(c.Stdout, rows)
	}
}

// manyAllowed is how many words a row of the table can still hold; more stand in
// a table of their own.
const manyAllowed = 8

func paramBounds(p *correction.ParamInfo) string {
	var parts []string
	if p.Required {
		parts = append(parts, "required")
	}
	if p.Narrowness != 0 {
		parts = append(parts, "rank "+strconv.Itoa(p.Narrowness))
	}
	if n := len(p.Allowed); n > manyAllowed {
		parts = append(parts, "see the table below")
	} else if n > 0 {
		parts = append(parts, strings.Join(p.Allowed, " | "))
	}
	if p.Default != "" {
		parts = append(parts, "default "+p.Default)
	}
	if p.Bounds != "" {
		parts = append(parts, p.Bounds)
	}
	if p.Status != 0 {
		parts = append(parts, "refused requests get status "+strconv.Itoa(p.Status))
	}
	return strings.Join(parts, "; ")
}
