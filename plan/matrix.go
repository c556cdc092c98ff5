package plan

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/correction"
	"andon/internal/lib/slicesx"
	"andon/playbook"
)

// Matrix lists the corrections against each threat, with how fast they take effect and what
// prevents them.
type Matrix struct {
	Rows []Row `json:"rows"`
}

// Row lists the corrections against one threat.
type Row struct {
	Threat   string   `json:"threat"`
	Severity int      `json:"severity"`
	Models   []string `json:"models"`  // empty: all
	Rungs    []Rung   `json:"rungs"`   // the narrowest first
	Covered  bool     `json:"covered"` // at least one correction can be enforced, as far as is known
}

// Whether a correction can be enforced.
const (
	CanYes     = "yes"
	CanNo      = "no"
	CanUnknown = "unknown" // no control plane was asked, or no gateway has answered
)

// Rung is one correction of a playbook.
type Rung struct {
	Playbook   string              `json:"playbook"`
	Step       string              `json:"step"` // name of the step; "stop_gap" for the temporary containment
	Kind       correction.Kind     `json:"kind"`
	Class      string              `json:"class"` // correction.Class
	Rank       int                 `json:"rank"`  // how much it takes away, by the catalogue; 1 is the least
	Scope      string              `json:"scope"`
	P99        *float64            `json:"p99_ms,omitempty"`     // time to effect; missing: not measured
	Measured   int                 `json:"measured"`             // number of measurements
	Enforced   string              `json:"enforced"`             // yes, no, unknown
	Lacks      []string            `json:"lacks"`                // what prevents it, by gateway
	Partners   []string            `json:"partners_cannot"`      // partners that serve the model and do not carry out the kind
	Forbidden  Orgs                `json:"terms_forbid"`         // orgs whose terms forbid it
	NoticeFor  Orgs                `json:"terms_notice"`         // orgs whose terms require notice
	Notice     correction.Duration `json:"notice,omitempty"`     // the longest notice
	DrilledAt  Date                `json:"drilled_at,omitzero"`  // when the playbook was last completed in an exercise
	DeclaredAt Date                `json:"declared_at,omitzero"` // the playbook's tested_at, which does not count as a drill
	Fallback   string              `json:"fallback,omitempty"`   // the model that answers instead; "none": none

	path string
	cor  *correction.Correction
}

// Orgs counts orgs and names some of them.
type Orgs struct {
	Count int      `json:"count"`
	Names []string `json:"names"` // at most 20
}

func (o *Orgs) add(names ...string) {
	const most = 20
	o.Names = append(o.Names, names[:min(len(names), most-len(o.Names))]...)
	o.Count += len(names)
}

// String returns a few names.
func (o *Orgs) String() string {
	if more := o.Count - shownNames; more > 0 {
		return strings.Join(o.Names[:shownNames], ", ") + fmt.Sprintf(" and %d more", more)
	}
	return strings.Join(o.Names, ", ")
}

const stopGapStep = "stop_gap"

// open reports whether a name contains a variable that is only set when the playbook is run.
func open(name string) bool { return strings.Contains(name, variable) }

// Limits of what is checked, so that the largest plan takes no longer than a few seconds. They
// are far beyond what people can maintain.
const (
	maxShifts = 5000       // of all rosters together
	maxWork   = 20_000_000 // corrections × models and terms, plus corrections that name orgs × orgs with terms
)

// tooLarge says why a plan cannot be checked; "" if it can.
func (g *gate) tooLarge() string {
	shifts, orgs := 0, 0
	for i := range g.p.Rosters {
		shifts += len(g.p.Rosters[i].Shifts)
	}
	for i := range g.p.Terms {
		orgs += len(g.p.Terms[i].Orgs)
	}
	rungs, named := 0, 0
	for j := range g.p.Playbooks {
		all, some := size(&g.p.Playbooks[j])
		times := 1
		for i := range g.p.Threats {
			if g.answersTo(j, &g.p.Threats[i]) {
				times++
			}
		}
		rungs, named = rungs+all*times, named+some*times
	}
	switch {
	case shifts > maxShifts:
		return fmt.Sprintf("The plan's on-call rosters have %d shifts, but Andon can check at most %d", shifts, maxShifts)
	case rungs*(len(g.p.Models)+len(g.p.Terms))+named*orgs > maxWork:
		return fmt.Sprintf("The plan is too large to check, with %d corrections, %d models and %d contracts for %d organizations", rungs, len(g.p.Models), len(g.p.Terms), orgs)
	}
	return ""
}

// size returns the number of corrections in a playbook, and the number of orgs that they name.
func size(b *playbook.Playbook) (all, named int) {
	add := func(c *correction.Correction) {
		if all++; c != nil && len(c.Scope.Orgs) > 0 {
			named += len(c.Scope.Orgs)
		}
	}
	for i := range b.Steps {
		add(b.Steps[i].Correction)
	}
	if b.StopGap != nil {
		for i := range b.StopGap.Corrections {
			add(&b.StopGap.Corrections[i])
		}
	}
	return all, named
}

// answersTo reports whether a playbook is meant for a threat.
func (g *gate) answersTo(book int, t *Threat) bool {
	b := &g.p.Playbooks[book]
	return slices.Contains(t.Playbooks, b.Name) || slices.Contains(b.Threats, t.Name)
}

// cover returns the matrix.
func (g *gate) cover() Matrix {
	m := Matrix{Rows: []Row{}}
	for i := range g.p.Threats {
		t := &g.p.Threats[i]
		row := Row{Threat: t.Name, Severity: t.Severity, Models: t.Models, Rungs: []Rung{}}
		if row.Models == nil {
			row.Models = []string{}
		}
		for j := range g.p.Playbooks {
			if g.answersTo(j, t) {
				row.Rungs = append(row.Rungs, g.rungs(j, t.Models)...)
			}
		}
		slices.SortStableFunc(row.Rungs, func(a, b Rung) int {
			return cmp.Or(cmp.Compare(a.Rank, b.Rank), cmp.Compare(wide(a.cor), wide(b.cor)))
		})
		row.Covered = slices.ContainsFunc(row.Rungs, func(r Rung) bool { return r.Enforced != CanNo })
		m.Rows = append(m.Rows, row)
	}
	return m
}

// wide orders scopes of the same rank: first those that name subjects, then those that name
// anything else, then all.
func wide(c *correction.Correction) int {
	s := &c.Scope
	switch {
	case s.All:
		return 2
	case s.Has(correction.CallerDims), s.When != "":
		return 0
	}
	return 1
}

// rungs returns the corrections of a playbook against a threat to models.
func (g *gate) rungs(book int, models []string) []Rung {
	b := &g.p.Playbooks[book]
	drilled := g.drilled(b)
	declared, _ := ParseDate(b.TestedAt) // zero if the plan has none
	var out []Rung
	add := func(step, path string, c *correction.Correction) {
		r := Rung{Playbook: b.Name, Step: step, Kind: c.Kind, Class: c.Class(), Rank: playbook.Narrowness(c), Scope: c.Scope.String(),
			DrilledAt: drilled, DeclaredAt: declared, Lacks: []string{}, Partners: []string{}, Forbidden: Orgs{Names: []string{}}, NoticeFor: Orgs{Names: []string{}}, cor: c, path: path}
		for _, s := range g.seen.Speeds {
			if s.Class == r.Class {
				r.P99, r.Measured = new(s.P99), s.Count
			}
		}
		r.Enforced, r.Lacks = g.enforced(c, models)
		r.Partners = g.partnersCannot(c, models)
		g.permit(&r)
		r.Fallback = g.instead(c, models)
		out = append(out, r)
	}
	if b.StopGap != nil {
		for i := range b.StopGap.Corrections {
			add(stopGapStep, ref("playbooks", book, "stop_gap.corrections["+strconv.Itoa(i)+"]"), &b.StopGap.Corrections[i])
		}
	}
	for i := range b.Steps {
		if c := b.Steps[i].Correction; c != nil {
			add(b.Steps[i].Name, ref("playbooks", book, "steps["+strconv.Itoa(i)+"].correction"), c)
		}
	}
	return out
}

func ref(section string, i int, field string) string {
	return section + "[" + strconv.Itoa(i) + "]." + field
}

// drilled returns the day on which a playbook was last completed in an exercise; zero if it never was.
func (g *gate) drilled(b *playbook.Playbook) Date {
	var at time.Time
	for _, d := range g.seen.Drills {
		if d.Playbook == b.Name && d.At.After(at) {
			at = d.At
		}
	}
	return Date{at.UTC().Truncate(24 * time.Hour)}
}

// concerned returns the models that a correction reaches, out of those that a threat is about;
// all models of the plan if neither names any.
func (g *gate) concerned(c *correction.Correction, models []string) []*Model {
	var out []*Model
	for i := range g.p.Models {
		m := &g.p.Models[i]
		if len(models) > 0 && !slices.ContainsFunc(models, m.Called) {
			continue
		}
		if names := c.Scope.Models; len(names) > 0 && !slices.ContainsFunc(names, func(n string) bool { return open(n) || m.Called(n) }) {
			continue
		}
		out = append(out, m)
	}
	return out
}

// enforced reports whether the gateways of the models can enforce a correction, and what they
// lack.
func (g *gate) enforced(c *correction.Correction, models []string) (can string, lacks []string) {
	lacks = []string{}
	if !g.seen.Made() {
		return CanUnknown, lacks
	}
	var points []playbook.Point
	for _, m := range g.concerned(c, models) {
		for _, s := range m.Surfaces {
			surface := g.surfaces[s]
			if surface == nil || surface.Route != RouteGateway {
				continue
			}
			for _, name := range g.listGateways(surface) {
				if w := g.points[name]; w != nil && !slices.ContainsFunc(points, func(p playbook.Point) bool { return p.Name == name }) {
					points = append(points, w.point())
					if gap := w.describeGap(c); gap != "" {
						lacks = append(lacks, strings.TrimSuffix(gap, "."))
					}
				}
			}
		}
	}
	if len(points) == 0 {
		return CanUnknown, lacks
	}
	if lacks = append(lacks, playbook.Lacks(c, points)...); len(lacks) > 0 {
		return CanNo, lacks
	}
	if slices.ContainsFunc(points, func(p playbook.Point) bool { return p.IsUnheard }) {
		return CanUnknown, lacks
	}
	return CanYes, lacks
}

// partnersCannot returns the partners that serve a model in the correction's scope and do not
// carry out its kind.
func (g *gate) partnersCannot(c *correction.Correction, models []string) []string {
	out := []string{}
	for _, m := range g.concerned(c, models) {
		for _, name := range m.Surfaces {
			s := g.surfaces[name]
			if s == nil || s.Route != RoutePartner || len(c.Scope.Surfaces) > 0 && !slices.Contains(c.Scope.Surfaces, name) {
				continue
			}
			if p := g.p.Partner(s.Partner); p != nil && !slices.Contains(p.Controls, string(c.Kind)) && !slices.Contains(out, p.Name) {
				out = append(out, p.Name)
			}
		}
	}
	return out
}

// permit records which agreements forbid a correction or require notice.
func (g *gate) permit(r *Rung) {
	for i := range g.p.Terms {
		t := &g.p.Terms[i]
		says := t.Says(r.cor.Kind, r.cor.Params.Level)
		to := &r.NoticeFor
		switch says.Word {
		case Forbidden:
			to = &r.Forbidden
		case WithNotice:
		default:
			continue
		}
		before := to.Count
		if !named(r.cor) {
			to.add(t.Orgs...)
		} else {
			for _, org := range t.Orgs {
				if reaches(r.cor, org) {
					to.add(org)
				}
			}
		}
		if says.Word == WithNotice && to.Count > before {
			r.Notice = max(r.Notice, says.Notice)
		}
	}
}

// named reports whether a correction is only for some orgs.
func named(c *correction.Correction) bool { return len(c.Scope.Orgs) > 0 }

// reaches reports whether a correction may reach an org. Only a list of orgs can rule that out.
func reaches(c *correction.Correction, org string) bool {
	return !named(c) || slices.ContainsFunc(c.Scope.Orgs, func(o string) bool { return open(o) || o == org })
}

// instead returns the model that answers while a correction is in force: the one that it names
// or, for a stop that names none, the fallback of the models.
func (g *gate) instead(c *correction.Correction, models []string) string {
	if c.Fallback != "" || c.Kind != correction.Stop {
		return c.Fallback
	}
	var names []string
	for _, m := range g.concerned(c, models) {
		name := NoFallback
		if f := g.fallback[m.Fallback]; f != nil {
			name = f.Model
		}
		names = slicesx.AppendUnique(names, name)
	}
	return strings.Join(names, ", ")
}

// Speed returns the measured time to effect as text.
func (r *Rung) Speed() string {
	if r.P99 == nil {
		return "not measured"
	}
	if *r.P99 < 10 {
		return fmt.Sprintf("%.1f ms", *r.P99)
	}
	return fmt.Sprintf("%.0f ms", *r.P99)
}

// Permitted describes what agreements say about the correction.
func (r *Rung) Permitted() string {
	var parts []string
	if r.Forbidden.Count > 0 {
		parts = append(parts, "not for "+r.Forbidden.String())
	}
	if r.NoticeFor.Count > 0 {
		parts = append(parts, r.Notice.String()+" notice for "+r.NoticeFor.String())
	}
	if len(parts) == 0 {
		return "yes"
	}
	return strings.Join(parts, "; ")
}
