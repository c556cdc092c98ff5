package overview

import (
	"slices"
	"strconv"

	"andon/api"
	"andon/internal/ops"
)

// readCorrections returns the corrections that the overview lists, and reads no others, except those that need
// ratification or review. It leaves these in m.out, where the search for waiting items finds them.
func (m *maker) readCorrections(limit int) ([]api.Correction, error) {
	request := m.listStanding().With("limit", strconv.Itoa(ops.MaxOverviewItems))
	switch {
	case m.summarize != nil: // This only checks that the caller may read corrections.
		request = m.listStanding().With("limit", "1")
	case limit > 0:
		request = m.listStanding().With("order", "newest").With("limit", strconv.Itoa(limit))
	}
	page, err := read(m, request)
	if err != nil {
		return nil, err
	}
	m.out.Revision = max(m.out.Revision, page.Revision)
	listed := page.Corrections
	switch {
	case m.summarize != nil:
		listed, m.out.CorrectionSummary = m.summarize()
	case limit > 0:
		slices.Reverse(listed)
	case page.Next == "": // It has all corrections.
		m.out.Corrections = listed
		return listed, nil
	default:
		m.out.Next = page.Next
	}
	due, err := read(m, ops.Call(ops.ListCorrections).WithFlag("brief", true).With("state", "active", "scheduled").WithFlag("due", true))
	m.out.Corrections = due.Corrections
	return listed, err
}

// counts returns an overview for a navigation: the gateways and the number of open incidents.
func (m *maker) counts() (*api.Overview, error) {
	if err := m.begin(); err != nil {
		return nil, err
	}
	if _, err := read(m, m.listCorrections().With("limit", "1")); err != nil { // the caller may count them
		return nil, err
	}
	open, err := read(m, ops.Call(ops.ListIncidents).WithFlag("open", true).With("limit", "1"))
	if err != nil {
		m.failed("incidents", err)
	}
	m.out.MoreIncidents = open.Total
	return m.out, nil
}

// nameModelsOnce lists each model only for the first gateway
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
		points[i].Models = first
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
