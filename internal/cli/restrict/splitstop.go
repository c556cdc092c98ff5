package restrict

import (
	"slices"

	"andon/api"
	"andon/internal/lib/words"
)

// describeDependents names the stops of the dependent systems which a new stop exempts. It returns "" if the stop
// exempts none, as is always the case at L4.
func describeDependents(v *api.Correction) string {
	if len(v.Held) == 0 || v.Level() >= 4 {
		return ""
	}
	return "Each dependent system has its own stop (" + words.And(v.Held) + ")."
}

// mayServeDependents reports whether the dependent systems of a new stop may get a fallback. At L4, they get none if
// the stop itself has none.
func mayServeDependents(v *api.Correction) bool {
	hasFallback := func(x api.Instead) bool { return x.By != "" || len(x.RefusedBy) > 0 }
	return len(v.Held) > 0 && (v.Level() < 4 || len(v.Instead) == 0 || slices.ContainsFunc(v.Instead, hasFallback))
}
