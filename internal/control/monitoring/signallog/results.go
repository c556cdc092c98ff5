package signallog

import (
	"cmp"
	"encoding/json/v2"
	"strings"

	"andon/internal/domain/monitoring/outcomes"
	"andon/internal/domain/monitoring/outcomes/sums"
	"andon/signaltype"
)

// legacyResults has the result for each outcome in the stored signals of releases up to 0.5.
var legacyResults = map[string]outcomes.Result{
	"served":   outcomes.Served,
	"fallback": outcomes.Served,
	"failed":   outcomes.Failed,
	"broken":   outcomes.Abandoned,
	"refused":  outcomes.Refused,
	"limited":  outcomes.Refused,
	"cut":      outcomes.Refused,
}

// ReadRow reads a gateway's signal about requests, which names at most one model and one caller. It also returns the
// signal's data.
func (r *Record) ReadRow() (row sums.Row, data map[string]string) {
	_ = json.Unmarshal(r.Data, &data) // The signal log has written it.
	row = sums.Row{
		At:     r.ObservedAt,
		Count:  r.Count,
		Entry:  cmp.Or(data["entry"], strings.Join(r.Subject.Models, "")),
		Caller: sums.Caller{Org: strings.Join(r.Subject.Orgs, ""), Key: strings.Join(r.Subject.Keys, "")},
		Spend:  float64(r.Amounts[signaltype.Spend]) / signaltype.Unit,
	}
	row.Declined = r.Amounts[signaltype.Declined] / signaltype.Unit
	row.Facts, row.Timing = outcomes.Decode(data)
	if row.Result == "" {
		row.Result = legacyResults[data["outcome"]]
		row.IsLegacy = true
	}
	return row, data
}
