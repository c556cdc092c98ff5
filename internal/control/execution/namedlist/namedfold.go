package namedlist

import (
	"andon/internal/control/state"
)

// naming returns for each list the corrections in force that use it.
func naming(s *state.State) map[string][]string {
	out := map[string][]string{}
	for _, r := range s.Unended {
		for _, name := range state.ListNames(&r.Correction) {
			if ids := out[name]; len(ids) == 0 || ids[len(ids)-1] != r.ID {
				out[name] = append(ids, r.ID)
			}
		}
	}
	return out
}
