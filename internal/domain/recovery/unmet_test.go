package recovery_test

import (
	"testing"

	"andon/internal/domain/recovery"
)

func TestOverride_CoversOnlyWhatWasUnmet(t *testing.T) {
	t.Parallel()
	failing, criterion := recovery.Unmet{ID: "ev-1", Failing: true, Failures: 1}, recovery.Unmet{ID: "d-1", Criterion: 1}
	override := recovery.Change{Event: &recovery.Event{Type: recovery.TypeOverridden, Unmet: []recovery.Unmet{failing, criterion, {ID: "ev-2"}}}}
	r := &recovery.Record{History: []recovery.Change{override, {Event: &recovery.Event{Type: recovery.TypeOpened}}}}
	for u, want := range map[recovery.Unmet]bool{
		failing:                                  true,
		criterion:                                true,
		{ID: "ev-2"}:                             true,
		{ID: "ev-1", Failing: true, Failures: 2}: false, // it has failed again, with another setup
		{ID: "ev-2", Failing: true, Failures: 1}: false, // it had not run when it was overridden
		{ID: "ev-3"}:                             false,
		{ID: "d-1", Criterion: 2}:                false,
	} {
		if got := r.Overrides(u); got != want {
			t.Errorf("%+v is covered: %t, want %t", u, got, want)
		}
	}
	for _, kind := range []string{recovery.TypeBreached, recovery.TypeTightened} {
		if (&recovery.Record{History: []recovery.Change{override, {Event: &recovery.Event{Type: kind}}}}).Overrides(failing) {
			t.Errorf("the override has outlasted %s", kind)
		}
	}
}
