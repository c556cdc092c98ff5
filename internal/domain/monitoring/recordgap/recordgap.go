// Package recordgap summarizes the gaps in the request history, so that a rolling update of many gateways does not
// fill the CLI and the console with one warning for each. Every gap belongs to exactly one group.
package recordgap

import (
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
