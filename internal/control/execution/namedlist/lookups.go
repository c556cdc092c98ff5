package namedlist

import (
	"context"
	"slices"

	"andon/internal/control/state"
)

// Lookups answers for code that holds mu whether entries are on lists, whose contents the state
// does not have.
type Lookups struct {
	asked   map[*state.ListRecord][]string
	answers map[*state.ListRecord]map[string]bool // only those without doubt
}

// Has reports whether a list has an entry, and whether that is known.
func (k *Lookups) Has(l *state.ListRecord, entry string) (listed, known bool) {
	if !slices.Contains(k.asked[l], entry) && len(k.asked[l]) < MaxAsked {
		k.asked[l] = append(k.asked[l], entry)
	}
	listed, known = k.answers[l][entry]
	return listed, known
}

// WithLookups calls run. If that asks about entries, it looks them up and calls run again. The
// caller must not hold mu.
func (c *Service) WithLookups(ctx context.Context, run func(*Lookups) error) error {
	k := &Lookups{asked: map[*state.ListRecord][]string{}, answers: map[*state.ListRecord]map[string]bool{}}
	if err := run(k); err != nil || len(k.asked) == 0 {
		return err
	}
	for l, entries := range k.asked {
		found, _ := c.Members(ctx, l, entries) // on error they stay unknown
		k.answers[l] = map[string]bool{}
		for i, m := range found {
			if doubt(l, entries[i], m) == "" {
				k.answers[l][entries[i]] = m.Listed
			}
		}
	}
	return run(k)
}
