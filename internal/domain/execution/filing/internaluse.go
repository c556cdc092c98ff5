package filing

import (
	"slices"
	"strings"
	"time"

	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/recovery/account"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/plan"
)

// isInternalUse reports whether any of some merged incidents is marked as internal use.
func isInternalUse(family []*incident.Incident) bool {
	return slices.ContainsFunc(family, func(in *incident.Incident) bool { return in.InternalUse })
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

// writeInternalUse says whether an incident involved internal use, or which models a periodic report is about.
func (w writer) writeInternalUse() {
	const name = "internal_use"
	if w.Facts == nil {
		if internal, _ := findSurfaces(w.plan, incident.Subject{}); len(internal) > 0 {
			used := slicesx.Filter(w.plan.Models, func(m plan.Model) bool { return slicesx.Overlap(m.Surfaces, internal) })
			w.fills.addLine(name, "We use "+account.NameModels(slicesx.Map(used, func(m plan.Model) string { return m.Name }))+" internally.")
		}
		return
	}
	if w.internalUse {
		w.fills.addLine(name, "Yes. The incident involved our own use of the model.")
		return
	}
	about := incident.Subject{Models: w.Facts.Models, Surfaces: w.surfaces}
	internal, external := findSurfaces(w.plan, about)
	switch {
	case len(about.Models)+len(about.Surfaces) == 0 || len(internal)+len(external) == 0:
	case len(internal) == 0:
		w.fills.addLine(name, "No. The incident involved only products that we offer to others.")
	case len(about.Surfaces) == 0 && len(external) > 0:
		w.fills.addLine(name, "Possibly. We also use the models involved internally.")
	default:
		w.fills.addLine(name, "Yes. The incident involved a product that we use internally.")
	}
	w.fills.addNote(name, "The incident is not marked as internal use. To mark it: "+suggestMark(w.id))
}

func suggestMark(incidentID string) string {
	return words.Command("incidents", "update", incidentID, "--internal-use")
}

// InternalIncidents are the incidents in internal use that were open in a filing's period.
type InternalIncidents struct {
	since    time.Time
	marked   []internalIncident
	unmarked []string // IDs of those that may be internal use according to the plan
}

type internalIncident struct {
	id       string
	title    string
	openedAt time.Time
	severity incident.Severity
}

// ListIDs returns the incidents that the filing describes, and whose redactions therefore apply.
func (x InternalIncidents) ListIDs() []string {
	return slicesx.Map(x.marked, func(in internalIncident) string { return in.id })
}

// FindInternalIncidents returns the incidents for a filing's summary of internal use.
func (g *Group) FindInternalIncidents(f *Filing, p *plan.Plan) InternalIncidents {
	x := InternalIncidents{since: f.Since}
	if x.since.IsZero() && g.Root != nil {
		x.since = g.Root.OpenedAt
	}
	for _, in := range g.incidents.OpenSince(x.since) {
		if in.Kind != incident.Real || in.MergedInto != "" || in.NeedToKnow() {
			continue
		}
		if isInternalUse(g.incidents.Family(in.ID)) {
			x.marked = append(x.marked, internalIncident{in.ID, in.Title, in.OpenedAt, in.Severity})
		} else if internal, _ := findSurfaces(p, in.Subject); len(internal) > 0 && len(in.Subject.Models)+len(in.Subject.Surfaces) > 0 {
			x.unmarked = append(x.unmarked, in.ID)
		}
	}
	return x
}

func (w writer) writeInternalIncidents() {
	const name = "internal_incidents"
	x := &w.Internal
	if len(x.marked) == 0 {
		w.fills.addLine(name, "We have recorded no incident in internal use since "+FormatTime(x.since)+".")
	} else {
		w.fills.addLine(name, "Since "+FormatTime(x.since)+", we have handled "+words.Plural(int64(len(x.marked)), "incident")+
			" in internal use. Our scale of severity runs from SEV-1 (most severe) to SEV-4.")
	}
	for _, in := range x.marked {
		title := "An incident"
		if w.mayQuote(name, in.title) {
			title = strings.TrimSuffix(in.title, ".")
		}
		w.fills.addLine(name, FormatTime(in.openedAt)+": "+title+" ("+string(in.severity)+").")
	}
	if len(x.unmarked) > 0 {
		w.fills.addNote(name, "Your plan suggests that these incidents may involve internal use, but they are not marked: "+words.Few(x.unmarked, 20)+
			". To list one: "+suggestMark(x.unmarked[0]))
	}
	w.fills.addNote(name, "Need-to-know incidents are never listed or counted. If any involved internal use, write the field yourself.")
}
