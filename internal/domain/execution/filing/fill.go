package filing

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/internal/domain/execution/actuator"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/recovery/afteraction"
	"andon/internal/domain/recovery/afteraction/document"
	"andon/internal/domain/recovery/afteraction/draft"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/plan"
)

// Fills are the texts that the record provides, by the names in plan.RegimeField.Fill. What is unknown is empty.
type Fills map[string]string

// Add appends the texts of other to those with the same name.
func (x Fills) Add(other Fills) {
	for name, text := range other {
		x[name] = words.Join("\n", x[name], text)
	}
}

// addRow appends a text as one line, so that no part of it can pass for another row.
func (x Fills) addRow(name, text string) { x.Add(Fills{name: document.Plain(text)}) }

var harmWords = map[incident.Harm]string{
	"serious_health": "serious harm to health", "critical_infrastructure": "disruption of critical infrastructure", "rights": "infringement of fundamental rights",
	"serious_property": "serious harm to property", "serious_environment": "serious harm to the environment", "weight_exfiltration": "exfiltration of model weights",
	"deceptive_subversion": "deceptive subversion of controls", "personal_data": "personal data breach", "cyber_breach": "cybersecurity breach",
	"serious_outage": "serious outage of a service",
}

var timeLayouts = map[string]string{"year": "2006", "month": "2006-01", "day": time.DateOnly, "hour": "2006-01-02, in the hour from 15:04 UTC",
	"minute": "2006-01-02 15:04 UTC", "second": "2006-01-02 15:04:05 UTC"}

// FillFromIncident returns what the incident's header and the plan, which may be nil, say for a regime.
func (g *Group) FillFromIncident(r *plan.Regime, p *plan.Plan) Fills {
	x, in := Fills{}, g.Root
	if p != nil {
		x["org"] = p.Org
	}
	if d := g.FindDecision(r.Name); d.Answer == Yes {
		x["applicability"] = d.Reason
	}
	if in == nil {
		x["internal_use"] = describeInternalUse(p, incident.Subject{})
		return x
	}
	x["title"], x["severity"] = in.Title, string(in.Severity)+", on a scale from SEV-1 (most severe) to SEV-4"
	if in.Assumed {
		x["severity"] += " (assumed)"
	}
	for _, name := range incident.TimeNames {
		if t := g.findTime(name); !t.Value.IsZero() {
			x[name] = t.Value.Format(timeLayouts[t.Precision]) + markEstimate(t.Status)
		}
	}
	for _, fact := range in.Harm {
		line := cmp.Or(harmWords[fact.Harm], string(fact.Harm)) + " (" + fact.Status + ")"
		x.Add(Fills{"harms": words.Capital(strings.ReplaceAll(line, "_", " "))})
	}
	if len(in.Subject.Orgs) > 0 {
		x["affected"] = "Organizations involved: " + strings.Join(in.Subject.Orgs, ", ") + "."
	}
	for _, h := range in.Hypotheses {
		if h.Status == "confirmed" {
			x.addRow("root_cause", h.Text)
		}
	}
	if miss := in.NearMiss; miss != nil {
		x.addRow("patterns", "Near miss ("+miss.Pattern+"), stopped by: "+miss.Barrier)
	}
	return x
}

func markEstimate(status string) string {
	if status == "estimated" {
		return " (estimated)"
	}
	return ""
}

// FillFromPostmortem returns what the draft of the incident's postmortem says. It leaves out paperwork, so that one
// recipient does not learn what was decided about another. surfaces are those that the incident names.
func FillFromPostmortem(f *draft.Facts, surfaces []string) Fills {
	f.Timeline = slices.DeleteFunc(f.Timeline, func(e draft.Entry) bool {
		kind, _, _ := strings.Cut(e.Type, ".")
		return slices.Contains([]string{"", "filing", "approval", "evidence", "peer"}, kind) || e.Type == "incident.redacted" || e.Type == "incident.task"
	})
	v := draft.Make(f)
	x := Fills{"models": strings.Join(v.Models, ", "), "timeline": joinSentences(v.Timeline),
		"summary":  joinSentences(slicesx.Filter(v.Summary, func(s api.Sentence) bool { return len(s.Entries) > 0 })),
		"response": joinSentences(slices.Concat(v.Restrictions, describeActuators(f.Timeline), v.Restoration))}
	if v.Truncated {
		x.Add(Fills{"timeline": "The record has further events, which are not listed."})
	}
	if n := v.Exposure.Requests; n != nil {
		x["affected"] = "Requests served in the affected scope between the first signal and containment: " + words.Number(*n) + markEstimate(v.Exposure.Status) +
			". Requests before the first signal are not counted."
	}
	if len(v.Models)+len(surfaces) > 0 {
		x["internal_use"] = describeInternalUse(f.Plan, incident.Subject{Models: v.Models, Surfaces: surfaces})
	}
	for _, a := range v.Actions {
		x.addRow("response", "Action item ("+a.Status+"): "+a.Text)
	}
	for _, origin := range v.Findings.Origins {
		x.Add(Fills{"root_cause": "Origin: " + afteraction.Origins.Says(origin) + "."})
	}
	for _, cause := range v.Findings.LetThrough {
		x.Add(Fills{"root_cause": "Contributing factor: " + afteraction.LetThrough.Says(cause) + "."})
	}
	signals := map[string]int64{}
	for _, s := range f.Signals {
		signals[s.Type+" from "+s.Source]++
	}
	for _, kind := range slices.Sorted(maps.Keys(signals)) {
		x.addRow("patterns", "Monitoring recorded at least "+words.Plural(signals[kind], "signal")+" of type "+kind+".")
	}
	return x
}

// describeActuators says what checks found after an actuator's commands. A command alone proves nothing, so it is left out.
func describeActuators(timeline []draft.Entry) (out []api.Sentence) {
	for _, e := range timeline {
		switch e.Type {
		case actuator.TypeConfirmed, actuator.TypeDrifted, actuator.TypeOverdue:
			out = append(out, api.Sentence{At: e.At, Text: words.Capital(e.Text) + "."})
		}
	}
	return out
}

// joinSentences returns one line for each sentence, whatever its text contains.
func joinSentences(all []api.Sentence) string {
	return strings.Join(slicesx.Map(all, func(s api.Sentence) string {
		if s.At.IsZero() {
			return document.Plain(s.Text)
		}
		return FormatTime(s.At) + ": " + document.Plain(s.Text)
	}), "\n")
}

// findSurfaces returns the plan's surfaces that a subject names, or else those of its models. An empty subject has all.
func findSurfaces(p *plan.Plan, about incident.Subject) (internal, external []string) {
	if p == nil {
		return nil, nil
	}
	names := about.Surfaces
	for _, m := range p.Models {
		if len(about.Surfaces) == 0 && (len(about.Models) == 0 || slices.Contains(about.Models, m.Name)) {
			names = slices.Concat(names, m.Surfaces)
		}
	}
	for _, s := range p.Surfaces {
		if slices.Contains(names, s.Name) && s.Internal {
			internal = append(internal, s.Name)
		} else if slices.Contains(names, s.Name) {
			external = append(external, s.Name)
		}
	}
	return internal, external
}

func describeInternalUse(p *plan.Plan, about incident.Subject) string {
	internal, external := findSurfaces(p, about)
	names := strings.Join(internal, ", ")
	switch {
	case len(internal)+len(external) == 0:
		return ""
	case len(internal) == 0:
		return "No. None of these surfaces is internal: " + strings.Join(external, ", ") + "."
	case len(about.Surfaces)+len(about.Models) == 0:
		used := slicesx.Filter(p.Models, func(m plan.Model) bool { return slicesx.Overlap(m.Surfaces, internal) })
		return "Models: " + strings.Join(slicesx.Map(used, func(m plan.Model) string { return m.Name }), ", ") + ". Internal surfaces: " + names + "."
	case len(about.Surfaces) == 0 && len(external) > 0:
		return "Possibly. The models involved are also used on these internal surfaces: " + names + "."
	}
	return "Yes, on these internal surfaces: " + names + "."
}

// DescribeInternalIncidents lists the incidents that may involve internal use and were open in a filing's period.
// It also returns their IDs, because their redactions apply.
func (g *Group) DescribeInternalIncidents(f *Filing, p *plan.Plan) (text string, ids []string) {
	since := f.Since
	if since.IsZero() && g.Root != nil {
		since = g.Root.OpenedAt
	}
	var lines []string
	for _, in := range g.incidents.OpenSince(since) {
		internal, _ := findSurfaces(p, in.Subject)
		if len(internal) > 0 && len(in.Subject.Models)+len(in.Subject.Surfaces) > 0 && in.Kind == incident.Real && in.MergedInto == "" && !in.NeedToKnow() {
			ids, lines = append(ids, in.ID), append(lines, fmt.Sprintf("%s: %s (%s, %s)", FormatTime(in.OpenedAt), document.Plain(in.Title), in.ID, in.Severity))
		}
	}
	heading := "Incidents since " + FormatTime(since) + " that may involve internal use, apart from any that are marked need-to-know:\n"
	return heading + cmp.Or(strings.Join(lines, "\n"), "None were recorded."), ids
}
