package status

import (
	"io"
	"slices"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/domain/execution/ready"
	"andon/internal/lib/words"
)

const renewalAdvice = "To use the current rules, create the filter again with --ready, and then lift the old one."

// needsRenewal reports whether a filter has an earlier release's patterns instead of the built-in rules.
func needsRenewal(v *api.Correction) bool {
	return !v.CurrentStatus.Ended() && ready.HasOlderPatterns(&v.Params)
}

// suggestRenewals names the filters that need renewal, once every gateway has been upgraded.
func (c *command) suggestRenewals(w io.Writer, o *overview) {
	var ids []string
	for i := range o.Corrections {
		if needsRenewal(&o.Corrections[i]) {
			ids = append(ids, o.Corrections[i].ID)
		}
	}
	if len(ids) > 0 && !slices.ContainsFunc(o.Points, term.Older) {
		c.Fprintf(w, "An older version of the built-in rules is still used by %s.\n%s\n", words.Few(ids, 5), renewalAdvice)
	}
}
