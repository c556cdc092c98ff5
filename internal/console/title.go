package console

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"andon/correction"
	"andon/internal/lib/words"
)

// title says in a few words what a correction does, and to whom.
func title(c correction.Correction) string {
	p, whom := &c.Params, c.Reaches()
	what := ""
	switch c.Kind {
	case correction.Stop:
		what = "Stopped"
		if p.Drain > 0 {
			what = "Drained, then stopped"
		}
	case correction.Access:
		if p.Mode == "allow_only" {
			return capital(whom)
		}
		what = "Blocked"
		if len(p.Linked) > 0 {
			what = "Blocked with linked accounts"
		}
	case correction.Use:
		what = "Prohibited: " + p.UseCase
	case correction.Rate:
		what = "Limited"
		if p.Limit != nil {
			what += " to " + number(*p.Limit) + " " + words.Metric(*p.Limit, p.Metric)
			if p.Window > 0 {
				what += " in " + p.Window.String()
			}
		}
		if p.Per != "" {
			what += " for each " + p.Per
		}
	case correction.Capability:
		switch {
		case len(p.Disable) > 0:
			what = "Off: " + strings.Join(p.Disable, ", ")
		case p.Pin != "":
			what = "Pinned to " + p.Pin
		case p.Filter != nil:
			if rest, all := strings.CutPrefix(whom, "everything"); all {
				return "Filter on all calls" + rest
			}
			return "Filter on calls of " + whom
		default:
			var all []string
			for _, name := range slices.Sorted(maps.Keys(p.Clamp)) {
				all = append(all, strings.ReplaceAll(name, "_", " ")+" at most "+strconv.FormatFloat(p.Clamp[name], 'f', -1, 64))
			}
			what = capital(strings.Join(all, ", "))
		}
	}
	return what + ": " + whom
}
