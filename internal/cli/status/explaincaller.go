package status

import (
	"cmp"
	"net/url"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/correction"
	"andon/internal/cli/term"
	"andon/internal/domain/effect"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/order"
)

const (
	// notOfCallers are the dimensions that an explanation cannot ask for.
	notOfCallers = correction.DimTools | correction.DimLists | correction.DimVersions
	// repeatable are the dimensions for which an explanation takes several values.
	repeatable = correction.DimAttributes | correction.DimUseCases | correction.DimModels
)

// callerAmong reads the conditions that name a caller.
func (c *command) callerAmong(args []string) (who correction.Scope, err error) {
	for _, a := range args {
		if name, is := strings.CutPrefix(a, "user="); is && len(words.SplitList(strings.Trim(name, ", "))) > 1 { // a caller has one user
			c.Eprintf("%s %q is treated as one user name. To check several users, run the command once for each.\n", term.Warning, name)
			who.Users = append(who.Users, name)
			continue
		}
		ok, err := term.Pair(a, &who)
		if err != nil {
			return who, err
		}
		if !ok { // a model, as in other commands
			who.Models = append(who.Models, a)
		}
	}
	return who, nil
}

// explainCaller says what holds a caller, by the conditions that name one.
func (c *command) explainCaller(cmd *cobra.Command, args []string) error {
	who, err := c.callerAmong(args)
	if err != nil {
		return err
	}
	if who.Has(notOfCallers) {
		return term.Usagef(words.ExplainRequest.With("user=mallory"),
			"A tool, list or version does not identify a caller. Use a condition such as user=, org= or key=.")
	}
	q := url.Values{}
	for d := range correction.AllDims.Each() {
		name, values := strings.ReplaceAll(d.Flag(), "-", "_"), *who.Values(d)
		if len(values) > 1 && d&repeatable == 0 {
			return term.Usagef(words.ExplainRequest.With(words.Condition(name, values[0])),
				"You gave %d values for %s, but a caller has only one. Run the command once for each value.", len(values), name)
		}
		for _, v := range values {
			q.Add(name, v)
		}
	}
	return term.Run(c.Command, cmd, ops.Call(ops.ExplainCaller).WithQuery(q), c.printExplainedCaller)
}

func (c *command) printExplainedCaller(e *api.Explanation) error {
	c.Printf("Current access for %s:\n", callerWords(&e.Caller))
	for _, n := range e.Notes {
		c.Printf("note: %s\n", term.Prose(n))
	}
	rows := [][]string{{"MODEL", "OUTCOME", "CORRECTIONS"}}
	for i := range e.Models {
		now, ids := outcomeOf(e, &e.Models[i])
		rows = append(rows, []string{modelWords(e.Models, i), now, term.Dash(strings.Join(ids, " "))})
	}
	term.Table(c.Stdout, rows)
	if ids := besideRefusal(e.Models); len(ids) > 0 {
		c.Printf("%s: %s\n", besideWords(e.Models), strings.Join(ids, " "))
	}
	for _, d := range e.Depends {
		if inStages(e.Corrections, d.ID) {
			c.Printf("Correction %s is being lifted in stages, so whether it applies depends on the %s.\n", d.ID, listDimensions(d.On))
			continue
		}
		c.Printf("Correction %s may also apply to this caller, depending on the %s.\n", d.ID, listDimensions(d.On))
	}
	if len(e.Corrections) > 0 {
		c.Printf("\n")
		c.printCorrections(c.Stdout, e.Corrections)
	}
	return nil
}

// modelWords says which requests the entry at index i is about.
func modelWords(models []api.ExplainedModel, i int) string {
	m := &models[i]
	text := m.Model
	if len(m.Channels) > 0 {
		text += ", requests " + strings.Join(slicesx.Map(m.Channels, effect.DescribeChannel), " or ")
	}
	switch {
	case m.KnownSessions:
		return text + ", known sessions"
	case i+1 < len(models) && models[i+1].KnownSessions:
		return text + ", new sessions"
	}
	return text
}

// outcomeOf says what becomes of a caller's requests to a model, and which corrections cause that.
func outcomeOf(e *api.Explanation, m *api.ExplainedModel) (now string, ids []string) {
	now = map[string]string{"restricted": "served, but some requests are changed or refused", "fallback": m.By + " responds instead"}[m.Outcome]
	now = cmp.Or(now, m.Outcome)
	if m.Failover != "" {
		now += " (failover, because " + order.DescribeCause(m.Failover) + ")"
	}
	ids = m.Refuse
	if len(ids) == 0 {
		ids = slices.Clone(m.Change)
	}
	if m.Unenforced {
		return "served, because no gateway enforces the corrections", ids
	}
	if m.Outcome == "refused" {
		return now, ids
	}
	var on []string
	staged := false
	for _, d := range e.Depends {
		if slices.Contains(m.Depends, d.ID) && (m.Outcome == "served" || mayRefuse(e.Corrections, d.ID)) {
			ids, on, staged = append(slices.Clip(ids), d.ID), append(on, d.On...), staged || inStages(e.Corrections, d.ID)
		}
	}
	depends := "depends on the caller"
	if on = slices.Compact(slices.Sorted(slices.Values(on))); len(on) == 0 && !staged {
		return now, ids
	} else if len(on) <= 2 && !staged {
		depends = "depends on the " + listDimensions(on)
	}
	if m.Outcome == "fallback" {
		return now + ", or refused: " + depends, ids
	}
	return depends, ids
}

// mayRefuse reports whether a correction refuses all calls that it reaches, and does not only limit or change them.
func mayRefuse(all []api.Correction, id string) bool {
	return slices.ContainsFunc(all, func(v api.Correction) bool {
		return v.ID == id && v.Action().Refuses()
	})
}

// besideRefusal returns the limits, filters and the like that reach a caller only at models which
// other corrections refuse.
func besideRefusal(models []api.ExplainedModel) (ids []string) {
	for _, m := range models {
		for _, id := range m.Change {
			named := func(o api.ExplainedModel) bool { return len(o.Refuse) == 0 && slices.Contains(o.Change, id) }
			if !slices.Contains(ids, id) && !slices.ContainsFunc(models, named) {
				ids = append(ids, id)
			}
		}
	}
	return ids
}

// besideWords introduces the corrections that besideRefusal returns.
func besideWords(models []api.ExplainedModel) string {
	if slices.ContainsFunc(models, func(m api.ExplainedModel) bool { return m.Outcome == "refused" }) {
		return "These corrections do not cause the refusal, but apply to requests that are served"
	}
	return "These corrections also apply to the model or its fallback"
}

// inStages reports whether a restoration has given a correction back to some callers.
func inStages(all []api.Correction, id string) bool {
	return slices.ContainsFunc(all, func(v api.Correction) bool { return v.ID == id && len(v.Returned) > 0 })
}

// callerWords says who a caller is.
func callerWords(w *api.ExplainedCaller) string {
	var parts []string
	for _, p := range [][2]string{{"user", w.User}, {"org", w.Org}, {"key", w.Key}, {"session", w.Session}, {"tier", w.Tier}, {"surface", w.Surface}, {"address", w.IP}, {"country", w.Country},
		{"attributes", strings.Join(w.Attributes, " ")}, {"uses", strings.Join(w.UseCases, " ")}} {
		if p[1] != "" {
			parts = append(parts, p[0]+" "+p[1])
		}
	}
	if len(parts) == 0 {
		return "any caller"
	}
	return strings.Join(parts, ", ")
}

// listDimensions names dimensions of a scope after a "the", as in "API key and the user".
func listDimensions(names []string) string {
	return strings.Join(slicesx.Map(names, effect.NameDimension), " and the ")
}
