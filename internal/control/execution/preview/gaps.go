package preview

import (
	"slices"

	"andon/api"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

// noteGaps makes the counts of a preview lower bounds if records are missing, because the affected callers may have
// used exactly those gateways. Merged.View describes the gateways that are connected but have not answered.
func noteGaps(v *api.Preview, gaps []api.MissingRecord) {
	v.Coverage.Missing = gaps
	var disconnected, undelivered, lost []string
	for _, gap := range gaps {
		switch {
		case gap.Kind == api.GapDisconnected:
			disconnected = append(disconnected, gap.Gateway)
		case gap.Kind == api.GapStoreDown:
			v.Unknown = append(v.Unknown, "requests that only ClickHouse has ("+gap.Why+")")
		case isOnlyInStore(gap):
			undelivered = append(undelivered, gap.Gateway)
		case gap.Kind.IsLoss():
			lost = append(lost, gap.Gateway)
		}
	}
	if disconnected != nil && v.Requests != nil {
		v.Incomplete = true
		v.Unknown = append(v.Unknown, "past traffic of disconnected gateways ("+words.Few(disconnected, 3)+")")
	}
	if undelivered != nil {
		v.Unknown = append(v.Unknown, "requests that gateways could not deliver to ClickHouse ("+words.Few(undelivered, 3)+")")
	}
	if lost == nil {
		return
	}
	v.Incomplete = true
	v.ShareOfTraffic = nil
	v.Unknown = slicesx.AppendUnique(v.Unknown, "share_of_traffic")
	v.Unknown = append(v.Unknown, "past traffic of gateways that have left or lost their disk ("+words.Few(lost, 3)+")")
}

// isOnlyInStore reports whether a gap concerns records that a preview would not have without ClickHouse either.
func isOnlyInStore(gap api.MissingRecord) bool {
	isBrief := gap.Kind == api.GapOther && !gap.Until.IsZero() // such as the second before a crash
	return isBrief || gap.Kind == api.GapStoreDown || gap.Kind == api.GapNotKept
}

// LacksGateways reports whether a preview lacks the recent requests of some gateway. An outage of ClickHouse alone does
// not count, because it must not change who may apply a correction.
func LacksGateways(v *api.Preview) bool {
	return slices.ContainsFunc(v.Coverage.Missing, func(gap api.MissingRecord) bool { return !isOnlyInStore(gap) })
}
