package restrict

import (
	"slices"

	"andon/api"
	"andon/correction"
)

// includeDependents returns a new stop with only the exceptions that the operator asked for. The control plane also
// exempts dependent systems from it, but they have stops of their own.
func includeDependents(v api.Correction, asked *correction.Scope) *api.Correction {
	if len(v.Held) > 0 {
		v.Except = asked
	}
	return &v
}

// mayServeDependents reports whether the dependent systems of a new stop may get a fallback. At L4, they get none if
// the stop itself has none.
func mayServeDependents(v *api.Correction) bool {
	hasFallback := func(x api.Instead) bool { return x.By != "" || len(x.RefusedBy) > 0 }
	return len(v.Held) > 0 && (v.Level() < 4 || len(v.Instead) == 0 || slices.ContainsFunc(v.Instead, hasFallback))
}
