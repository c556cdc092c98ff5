package recovery

import "testing"

func TestOverride_CoversOnlyWhatWasUnmet(t *testing.T) {
	t.Parallel()
	failing, criterion := Unmet{ID: "ev-1", Failing: true, Failures: 1}, Unmet{ID: "d-1", Criterion: 1}
	override := Change{Event: &Event{Type: TypeOverridden, Unmet: []Unmet{failing, criterion, {ID: "ev-2"}}}}
	r := &Record{History: []Change{override, {Event: &Event{Type: TypeOpened}}}}
	for u, want := range map[Unmet]bool{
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
	for _, kind := range []string{TypeBreached, TypeTightened} {
		if (&Record{History: []Change{override, {Event: &Event{Type: kind}}}}).Overrides(failing) {
			t.Errorf("the override has outlasted %s", kind)
		}
	}
}
