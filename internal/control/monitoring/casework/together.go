package casework

import (
	"math"
	"strconv"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
)

// Several people work on an incident at once. Notes are only added. A field is saved against the
// version that was read: if another operator has changed the same field since, the change is refused.

// readUpTo returns the version that a change was made for; without one, everything was read.
func readUpTo(cl *core.Call) (uint64, error) {
	text := cl.R.URL.Query().Get("read")
	if text == "" {
		return math.MaxUint64, nil
	}
	n, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		return 0, core.BadQuery("read", strconv.Quote(api.Short(text))+" is not a valid incident version. Use the number in the incident's \"version\" field.")
	}
	return n, nil
}

func conflict(s *state.State, f *incident.FieldChange) error {
	p := api.NewProblem("field_changed", "Your change was not saved, because "+s.NameOf(f.By)+" changed the incident's "+f.Field+" at "+f.At.UTC().Format("15:04:05 UTC")+", after you loaded it.")
	p.Hint = "Reload the incident, then send your change with the new version number."
	return p
}
