package overview

import (
	"slices"
	"strconv"

	"andon/api"
)

// A page shows only the first few of each list, and is made again for every event. With a limit, the
// overview does not read the corrections that it would leave out.

// readSome reads the corrections that need ratification or review, and returns the newest ones,
// oldest first.
func (m *maker) readSome(limit int) (newest []api.Correction, err error) {
	var due, last api.CorrectionList
	if err := m.read(standingList+"&due=true", &due); err != nil {
		return nil, err
	}
	if err := m.read(standingList+"&order=newest&limit="+strconv.Itoa(limit), &last); err != nil {
		return nil, err
	}
	m.out.Corrections, m.out.Revision = due.Corrections, max(m.out.Revision, last.Revision)
	slices.Reverse(last.Corrections)
	return last.Corrections, nil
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
