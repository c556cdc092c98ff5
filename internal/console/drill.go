package console

import (
	"slices"

	"andon/api"
	"andon/internal/domain/preparation/drill"
	"andon/internal/ops"
	"andon/internal/ops/kinds"
	"andon/plan"
)

func drillRoutes() []route {
	return []route{
		{"GET /drills", (*visit).drills},
		{"POST /drills", (*visit).startHaltDrill},
		{"GET /drills/{id}", (*visit).drill},
	}
}

// How much the page of drills shows.
const (
	shownDrills        = "20"
	shownDrillGateways = 50
	shownDrillNotes    = 20
)

// drillsData is one drill, and on the page of all drills their list.
type drillsData struct {
	One  *api.Drill     // on the page of all: the latest halt drill with a result; nil if there is none
	List *api.DrillList // nil on the page of one drill

	Kinds    []drillBar // the slowest time of each kind
	Gateways []drillBar // those without a time first, then the slowest
	Surfaces []drillBar // at most shownDrillGateways
	More     int        // gateways that are not shown
	Notes    []string
}

// drillBar is a time beside that of the previous drill.
type drillBar struct {
	Name string
	drill.Cell
	Width, PreviousWidth float64 // of 100; all bars of a page have the same scale
}

func (d *drillsData) exercise() bool { return d.List == nil && d.One.Tabletop != nil }

func (v *visit) drills() error {
	list, err := fetchPointer(v, ops.Call(ops.ListDrills).With("limit", shownDrills))
	if err != nil {
		return err
	}
	d := &drillsData{List: list}
	if i := slices.IndexFunc(list.Schedule, func(s plan.DrillDue) bool { return s.What == plan.DrillHalt && s.Last != nil }); i >= 0 {
		if err := d.read(v, list.Schedule[i].Last.ID); err != nil {
			return err
		}
	}
	return v.show("drills", "drills", "Drills", d)
}

func (v *visit) drill() error {
	d := &drillsData{}
	if err := d.read(v, v.r.PathValue("id")); err != nil {
		return err
	}
	return v.show("drills", "drills", "Drill "+d.One.ID, d)
}

// startHaltDrill measures how fast gateways enforce corrections, and leads to the result.
func (v *visit) startHaltDrill() error {
	started, err := send(v, ops.Send(ops.StartDrill, api.NewDrill{}))
	if err != nil {
		return err
	}
	return v.goTo(kinds.Drill.Link(started.ID))
}

func (d *drillsData) read(v *visit, id string) (err error) {
	d.One, err = fetchPointer(v, ops.Call(ops.GetDrill, id))
	if err != nil || len(d.One.Gateways) == 0 {
		return err
	}
	var fleet api.DrillGateway
	for i := range d.One.Gateways {
		g := &d.One.Gateways[i]
		d.Gateways = append(d.Gateways, drillBar{Name: g.Name, HaltMS: g.HaltMS, PreviousMS: g.PreviousMS, Failed: g.HaltMS == nil, Slower: drill.Slower(g.HaltMS, g.PreviousMS)})
		d.Notes, fleet.Rows = append(d.Notes, drill.Notes(g)...), append(fleet.Rows, g.Rows...)
	}
	names := drill.KindsOf(d.One.Gateways)
	for i, c := range drill.Lines(&fleet, names, false)[0].Cells {
		d.Kinds = append(d.Kinds, drillBar{Name: names[i], Cell: c})
	}
	d.addSurfaces()
	longest := 0.001
	for _, b := range slices.Concat(d.Kinds, d.Gateways) {
		longest = max(longest, orZero(b.HaltMS), orZero(b.PreviousMS))
	}
	for _, bars := range [][]drillBar{d.Kinds, d.Gateways, d.Surfaces} {
		for i := range bars {
			bars[i].Width, bars[i].PreviousWidth = 100*orZero(bars[i].HaltMS)/longest, 100*orZero(bars[i].PreviousMS)/longest
		}
	}
	slices.SortStableFunc(d.Gateways, func(a, b drillBar) int { return b.urgency() - a.urgency() })
	d.More = max(len(d.Gateways)-shownDrillGateways, 0)
	d.Gateways, d.Notes = d.Gateways[:len(d.Gateways)-d.More], d.Notes[:min(len(d.Notes), shownDrillNotes)]
	return nil
}

func (d *drillsData) addSurfaces() {
	for _, s := range d.One.Surfaces[:min(len(d.One.Surfaces), shownDrillGateways)] {
		cell := drill.Cell{HaltMS: s.HaltMS, PreviousMS: s.PreviousMS, Slower: drill.Slower(s.HaltMS, s.PreviousMS)}
		d.Surfaces = append(d.Surfaces, drillBar{Name: s.Name, Cell: cell})
		if s.Problem != "" {
			d.Notes = append(d.Notes, "Surface "+s.Name+" was not measured, because "+s.Problem+".")
		}
	}
}

func orZero(ms *float64) float64 {
	if ms == nil {
		return 0
	}
	return *ms
}

// urgency is largest for a bar without a time, and else grows with its length.
func (b drillBar) urgency() int {
	if b.Failed {
		return 1 << 20
	}
	return int(b.Width * 1000)
}

// Before returns the time of the previous drill.
func (b drillBar) Before() string { return drill.Cell{HaltMS: b.PreviousMS}.String() }

// Clock writes a time since the start of an exercise.
func (*drillsData) Clock(ms float64) string { return drill.Clock(ms) }
