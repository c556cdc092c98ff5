package decide

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"andon/api"
	"andon/correction"
	"andon/internal/control/execution/runs"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/words"
	"andon/playbook"
)

// For a threat of the plan, a decision offers the plan's own playbooks in addition to the
// proposals for the threat's class: the temporary containment, and each step that applies a
// correction. They are pinned like any option that refers to a playbook.

// planOptions returns the options from the plan's playbooks against a threat, least
// restrictive first, and the reasons why others are left out.
func (c *Service) planOptions(books []*playbook.Playbook, vars map[string]string) (options []incident.Option, lacks []string, err error) {
	var known []string
	for _, b := range books {
		given := map[string]string{}
		for _, v := range b.Vars {
			if known = append(known, v.Name); vars[v.Name] != "" {
				given[v.Name] = vars[v.Name]
			}
		}
		filled, faults := b.FillPart(given)
		if err := runs.RefuseFaults(faults); err != nil {
			return nil, nil, err
		}
		given, err := c.registry.Pseudonymizer().ApplyToPlaybook(filled, given)
		if err != nil {
			return nil, nil, err
		}
		add := func(step string, rs []runs.Prepared) {
			o := playbookOption(b.Name, step, given, rs)
			if why := c.whyLeftOut(o.Apply); why != "" {
				lacks = append(lacks, fmt.Sprintf("Option %q was omitted: %s.", o.Title, strings.TrimSuffix(why, ".")))
			} else if len(o.Apply) > 0 {
				options = append(options, o)
			}
		}
		add("", runs.PreparedCorrections(filled, true))
		for i := range filled.Steps {
			if s := &filled.Steps[i]; s.Correction != nil {
				add(s.Name, []runs.Prepared{{At: "", What: "step " + strconv.Quote(s.Name), Correction: *s.Correction}})
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(vars)) {
		if !slices.Contains(known, name) {
			return nil, nil, api.BadField("vars."+api.Short(name), "No playbook for this threat has a variable with this name.", known...)
		}
	}
	slices.SortStableFunc(options, func(a, b incident.Option) int { return narrownessOf(a.Apply) - narrownessOf(b.Apply) })
	return options, lacks, nil
}

// playbookOption returns the option that applies the corrections of a playbook's step, or of its
// temporary containment if step is "".
func playbookOption(book, step string, vars map[string]string, rs []runs.Prepared) incident.Option {
	o := incident.Option{Title: cmp.Or(step, "temporary containment") + ", playbook " + book, Why: "Your plan prepares this as the temporary containment of playbook " + book,
		Playbook: &incident.FromPlaybook{Name: book, Step: step, Vars: vars}}
	if step != "" {
		o.Why = "Your plan prepares this as step " + strconv.Quote(step) + " of playbook " + book
	}
	for i := range rs {
		o.Apply = append(o.Apply, rs[i].Correction)
	}
	return o
}

// whyLeftOut returns why an option with these corrections cannot be offered; "" if it can.
func (c *Service) whyLeftOut(cors []correction.Correction) string {
	for i := range cors {
		if names := playbook.Unfilled(&cors[i]); len(names) > 0 {
			return "set the playbook variable " + words.Either(names) + ", which has no default"
		}
		if _, err := c.correct.Check(cors[i]); err != nil {
			return api.AsProblem(err).Error()
		}
	}
	if len(cors) > incident.MaxInOption {
		return fmt.Sprintf("it applies %d corrections, which is too many for one option", len(cors))
	}
	return ""
}

// narrownessOf returns how much an option's corrections take away.
func narrownessOf(cors []correction.Correction) (most int) {
	for i := range cors {
		rank, _ := narrowness(&cors[i])
		most = max(most, rank)
	}
	return most
}

// ranked merges the plan's options with the proposed ones by how much they take away. If
// there are too many, it first drops proposals from the middle, so that the most
// restrictive one stays. The reasons for dropped options are returned.
func ranked(planned, ladder []incident.Option, room, corrections int) (out []incident.Option, lacks []string) {
	used := 0
	for i := range planned {
		used += len(planned[i].Apply)
	}
	drop := func(list []incident.Option, i int) []incident.Option {
		lacks = append(lacks, "Option "+strconv.Quote(list[i].Title)+" was omitted because the decision has reached its limit on options.")
		return slices.Delete(list, i, i+1)
	}
	for len(ladder) > 0 && (len(planned)+len(ladder) > room || used+len(ladder) > corrections) {
		ladder = drop(ladder, max(0, len(ladder)-2))
	}
	for len(planned) > 0 && (len(planned) > room || used > corrections) {
		i := max(0, len(planned)-2)
		used -= len(planned[i].Apply)
		planned = drop(planned, i)
	}
	for _, o := range ladder {
		for len(planned) > 0 && narrownessOf(planned[0].Apply) <= narrownessOf(o.Apply) {
			out, planned = append(out, planned[0]), planned[1:]
		}
		out = append(out, o)
	}
	out = append(out, planned...)
	for i := range out {
		if out[i].Playbook != nil {
			out[i].Apply = nil // filled in when the decision is opened
		}
	}
	return out, lacks
}

// alsoMissing adds the reasons for left-out options to what is missing.
func alsoMissing(missing string, lacks []string) string {
	if len(lacks) == 0 {
		return missing
	}
	text := strings.Join(lacks, "\n")
	if missing != "" {
		text = missing + "\n" + text
	}
	if len(text) > incident.MaxKnown {
		return missing
	}
	return text
}
