package preview

import (
	"andon/api"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

// noteGaps makes the counts of a preview lower bounds if records are missing, because the affected callers may have
// used exactly those gateways. Merged.View describes the gateways that are connected but have not answered.
func noteGaps(v *api.Preview, gaps []api.MissingRecord) {
	v.Coverage.Missing = gaps
	var disconnected, lost []string
	for _, gap := range gaps {
		switch {
		case gap.Kind == api.GapDisconnected:
			disconnected = append(disconnected, gap.Gateway)
		case gap.Kind.IsLoss():
			lost = append(lost, gap.Gateway)
		}
	}
	if disconnected != nil && v.Requests != nil {
		v.Incomplete = true
		v.Unknown = append(v.Unknown, "past traffic of disconnected gateways ("+words.Few(disconnected, 3)+")")
	}
	if lost == nil {
		return
	}
	v.Incomplete = true
	v.ShareOfTraffic = nil
	v.Unknown = slicesx.AppendUnique(v.Unknown, "share_of_traffic")
	v.Unknown = append(v.Unknown, "past traffic of gateways that have left or lost their disk ("+words.Few(lost, 3)+")")
}
