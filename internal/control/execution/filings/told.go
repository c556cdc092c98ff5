package filings

import (
	"cmp"
	"slices"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/words"
)

// AddTold adds a row for each recipient of an incident's filings, with the last filing that was sent and the next that
// is due. The caller may see the incident, and holds no lock.
func (c *Service) AddTold(_ *core.Call, v *api.Incident) {
	if v.MergedInto != "" || v.Kind == incident.Exercise {
		return
	}
	var all []api.Filing
	c.readState(func(s *state.State) { all = s.FilingsOf(v.ID).List(c.RecordTime(s)) })
	var rows []api.ToldRow
	for _, f := range all { // The earliest deadline comes first.
		if f.SentAt.IsZero() && !f.Open() {
			continue
		}
		name := cmp.Or(f.To, f.Regime)
		i := slices.IndexFunc(rows, func(row api.ToldRow) bool { return row.Name == name })
		if i < 0 {
			i = len(rows)
			rows = append(rows, api.ToldRow{Kind: api.ToldAuthority, Name: name, State: api.ToldNothing})
		}
		row := &rows[i]
		switch {
		case f.SentAt.After(row.At):
			row.State = api.ToldSent
			row.Message = f.ID
			row.At = f.SentAt
		case f.Open() && row.Draft == "":
			row.Draft = f.ID
			row.Due = f.DueAt
			row.Action = words.ShowFiling.On(f.ID)
		}
	}
	v.Told = append(v.Told, rows...)
}
