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
	switch c.Action() {
	case correction.ActionStop:
		what = "Stopped"
		if p.Drain > 0 {
			what = "Drained, then stopped"
		}
	case correction.ActionAllowOnly:
		return capital(whom)
	case correction.ActionBlock:
		what = "Blocked"
		if len(p.Linked) > 0 {
			what = "Blocked with linked accounts"
		}
	case correction.ActionProhibit:
		what = "Prohibited: " + p.UseCase
	case correction.ActionLimit:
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
	case correction.ActionDisable:
		what = "Off: " + strings.Join(p.Disable, ", ")
	case correction.ActionPin:
		what = "Pinned to " + p.Pin
	case correction.ActionFilter:
		if c.Scope.All {
			return "Filter on all calls" + strings.TrimPrefix(whom, c.Scope.String())
		}
		return "Filter on calls of " + whom
	case correction.ActionClamp:
		var all []string
		for _, name := range slices.Sorted(maps.Keys(p.Clamp)) {
			all = append(all, strings.ReplaceAll(name, "_", " ")+" at most "+strconv.FormatFloat(p.Clamp[name], 'f', -1, 64))
		}
		what = capital(strings.Join(all, ", "))
	default:
		what = capital(c.Act())
	}
	return what + ": " + whom
}
