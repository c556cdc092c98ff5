package overview

import (
	"slices"
	"strconv"

	"andon/api"
	"andon/internal/ops"
)

// A page shows only the first few of each list, and is made again for every event. With a limit, the
// overview does not read the corrections that it would leave out.

// readSome reads the corrections that need ratification or review, and returns the newest ones,
// oldest first.
func (m *maker) readSome(limit int) (newest []api.Correction, err error) {
	due, err := read(m, m.listStanding().WithFlag("due", true))
	if err != nil {
		return nil, err
	}
	last, err := read(m, m.listStanding().With("order", "newest").With("limit", strconv.Itoa(limit)))
	if err != nil {
		return nil, err
	}
	m.out.Corrections = due.Corrections
	m.out.Revision = max(m.out.Revision, last.Revision)
	slices.Reverse(last.Corrections)
	return last.Corrections, nil
}

// counts returns an overview for a navigation: the gateways and the number of open incidents.
func (m *maker) counts() (*api.Overview, error) {
	if err := m.begin(); err != nil {
		return nil, err
	}
	if _, err := read(m, m.listCorrections().With("limit", "1")); err != nil { // the caller may count them
		return nil, err
	}
	for i := range m.out.Points {
		m.out.Points[i].Features = nil
	}
	open, err := read(m, ops.Call(ops.ListIncidents).WithFlag("open", true).With("limit", "1"))
	if err != nil {
		m.failed("incidents", err)
	}
	m.out.MoreIncidents = open.Total
	return m.out, nil
}

// nameModelsOnce leaves out the features of gateways, and lists each model only for the first gateway
// that serves it. In a large fleet, these are most of a short overview.
func nameModelsOnce(points []api.Point) {
	named := map[string]bool{}
	for i := range points {
		var first []string
		for _, name := range points[i].Models {
			if !named[name] {
				first, named[name] = append(first, name), true
			}
		}
		points[i].Models, points[i].Features = first, nil
	}
}

// shorten keeps the first items of each kind, and counts the others.
func shorten(o *api.Overview, limit int) {
	listed := map[string]int{}
	o.Waiting = slices.DeleteFunc(o.Waiting, func(t api.WaitingItem) bool {
		switch listed[t.Kind]++; {
		case listed[t.Kind] <= limit:
			return false
		case t.Yours:
			o.MoreYours++
		default:
			o.MoreOthers++
		}
		return true
	})
}
