package incident

import "testing"

// needLists has, for each list of a marking, a way to fill it and two values.
var needLists = map[string]struct {
	fill          func(values ...string) *Need
	first, second string
}{
	"operators": {func(values ...string) *Need { return &Need{Operators: values} }, "op-1", "op-2"},
	"teams":     {func(values ...string) *Need { return &Need{Teams: values} }, "safety", "sales"},
	"roles":     {func(values ...string) *Need { return &Need{Roles: values} }, "commander", "responder"},
}

func TestMerge_DoesNotExposeAnIncidentToOtherReaders(t *testing.T) {
	t.Parallel()
	for name, list := range needLists {
		t.Run(name, func(t *testing.T) {
			d := newDesk(t)
			openFor := func(readers ...string) string {
				return d.open(OpenSpec{Marking: &Marking{Need: list.fill(readers...)}}).ID
			}
			confidential := openFor(list.first)
			other := openFor(list.second)
			shared := openFor(list.first, list.second)

			for _, into := range []string{other, shared} {
				err := d.try("op-1", &Merged{Incident: confidential, Into: into, Reason: "same cause"})
				if code(err) != CodeState {
					t.Fatalf("merging into %s returned %v, want the code %s", into, err, CodeState)
				}
			}
			d.do("op-1", &Merged{Incident: shared, Into: confidential, Reason: "same cause"})
		})
	}
}

func TestMarking_AddingAReaderNeedsAReason(t *testing.T) {
	t.Parallel()
	for name, list := range needLists {
		t.Run(name, func(t *testing.T) {
			d := newDesk(t)
			narrow := &Marking{Need: list.fill(list.first)}
			wide := &Marking{Need: list.fill(list.first, list.second)}
			id := d.open(OpenSpec{Marking: narrow}).ID

			if err := d.try("op-1", on(id, Marked{Marking: wide})); code(err) != CodeField {
				t.Fatalf("adding a reader without a reason returned %v, want the code %s", err, CodeField)
			}
			d.do("op-1", on(id, Marked{Marking: wide, Reason: "they run the model"}))
			d.do("op-1", on(id, Marked{Marking: narrow})) // Removing a reader needs no reason.
		})
	}
}
