// Package recordgap summarizes the gaps in the request history, so that a rolling update of many gateways does not
// fill the CLI and the console with one warning for each. Every gap belongs to exactly one group.
package recordgap

import (
	"maps"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/internal/lib/words"
)

// maxNames limits the other gateways that a group names.
const maxNames = 3

// Group is a gap, with the gateways whose records are missing for the same reason until the same or an earlier time.
type Group struct {
	api.MissingRecord
	Others []string
}

// NameOthers returns a text such as "pod-a, pod-b, pod-c and 4 more".
func (g Group) NameOthers() string { return words.Few(g.Others, maxNames) }

// Merge groups the gaps that have an end and the same reason under the latest of them, and otherwise keeps their order.
// A gap without an end stays alone.
func Merge(gaps []api.MissingRecord) []Group {
	var groups []Group
	indexByReason := map[string]int{}
	for _, gap := range gaps {
		if gap.Until.IsZero() {
			groups = append(groups, Group{MissingRecord: gap})
			continue
		}
		i, found := indexByReason[gap.Why]
		if !found {
			indexByReason[gap.Why] = len(groups)
			groups = append(groups, Group{MissingRecord: gap})
			continue
		}
		group := &groups[i]
		if gap.Until.After(group.Until) {
			group.Others = append(group.Others, group.Gateway)
			group.MissingRecord = gap
		} else {
			group.Others = append(group.Others, gap.Gateway)
		}
	}
	return groups
}

// NameSource returns whose records a gap is about, such as "gateway gw-1" or "ClickHouse".
func NameSource(gap api.MissingRecord) string {
	if gap.Gateway == api.StoreName {
		return "ClickHouse"
	}
	return "gateway " + gap.Gateway
}

// DescribePeriod returns a phrase such as "before 12:00", or "" if the gap has neither a start nor an end.
func DescribePeriod(gap api.MissingRecord, format func(time.Time) string) string {
	switch {
	case gap.Since.IsZero() && gap.Until.IsZero():
		return ""
	case gap.Since.IsZero():
		return "before " + format(gap.Until)
	case gap.Until.IsZero():
		return "after " + format(gap.Since)
	}
	return "between " + format(gap.Since) + " and " + format(gap.Until)
}

// predicates has what Summarize says about one gateway and about several, by the kind of their gap.
var predicates = map[api.GapKind]struct{ one, several string }{
	api.GapSilent:       {"did not respond", "did not respond"},
	api.GapDisconnected: {"is disconnected", "are disconnected"},
	api.GapTooOld:       {"runs an older version of Andon", "run an older version of Andon"},
	api.GapDeparted:     {"has left with its records", "have left with their records"},
	api.GapLostDisk:     {"has lost its disk", "have lost their disks"},
	api.GapNotKept:      {"no longer keeps the whole period", "no longer keep the whole period"},
	api.GapOther:        {"gave no complete answer", "gave no complete answer"},
}

// Summarize returns a clause of bounded length that can follow "because", such as "gateway gw-2 did not respond, and
// gateways pod-a and pod-b have left with their records". It returns "" if there are no gaps.
func Summarize(gaps []api.MissingRecord) string {
	namesByKind := map[api.GapKind][]string{}
	var clauses []string
	for _, gap := range gaps {
		if gap.Gateway == api.StoreName {
			clauses = append(clauses, "ClickHouse gave no complete answer")
			continue
		}
		if _, isKnown := predicates[gap.Kind]; !isKnown {
			gap.Kind = api.GapOther
		}
		namesByKind[gap.Kind] = append(namesByKind[gap.Kind], gap.Gateway)
	}
	for _, kind := range slices.Sorted(maps.Keys(namesByKind)) {
		names := namesByKind[kind]
		if len(names) == 1 {
			clauses = append(clauses, "gateway "+names[0]+" "+predicates[kind].one)
		} else {
			clauses = append(clauses, "gateways "+words.Few(names, maxNames)+" "+predicates[kind].several)
		}
	}
	return strings.Join(clauses, ", and ")
}
