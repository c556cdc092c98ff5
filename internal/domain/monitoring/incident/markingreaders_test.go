package incident

import (
	"errors"
	"slices"
	"testing"

	"andon/authority"
	"andon/internal/lib/paged"
)

func markFor(operators ...string) *Marking {
	return &Marking{Need: &Need{Operators: operators}}
}

func TestMarking_Allows(t *testing.T) {
	t.Parallel()
	marking := &Marking{Need: &Need{Operators: []string{"op-1"}, Teams: []string{"safety"}, Roles: []string{"commander"}}}
	for _, tc := range []struct {
		name   string
		reader Reader
		want   bool
	}{
		{"listed operator", Reader{ID: "op-1"}, true},
		{"listed team", Reader{Teams: []string{"sales", "safety"}}, true},
		{"listed role", Reader{Roles: setOf(authority.Commander)}, true},
		{"auditor", Reader{Roles: setOf(authority.Auditor)}, true},
		{"administrator", Reader{Roles: setOf(authority.Administrator)}, true},
		{"anyone else", Reader{ID: "op-2", Teams: []string{"sales"}, Roles: setOf(authority.Responder)}, false},
	} {
		if got := marking.Allows(tc.reader); got != tc.want {
			t.Errorf("%s: got %t", tc.name, got)
		}
	}
}

func TestMarking_CheckNamesTheInvalidField(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name    string
		marking *Marking
		field   string
	}{
		{"only a label", &Marking{TLP: "GREEN"}, ""},
		{"unknown label", &Marking{TLP: "BLUE"}, "marking.tlp"},
		{"red without readers", &Marking{TLP: "RED"}, "marking.need_to_know"},
		{"empty lists", markFor(), "marking.need_to_know"},
		{"too many operators", markFor(slices.Repeat([]string{"op-1"}, maxNeed+1)...), "marking.need_to_know.operators"},
		{"unknown role", &Marking{Need: &Need{Roles: []string{"boss"}}}, "marking.need_to_know.roles"},
	} {
		got := ""
		if refusal, ok := errors.AsType[*Error](tc.marking.check("marking")); ok {
			got = refusal.Field
		}
		if got != tc.field {
			t.Errorf("%s: got a refusal of %q, want %q", tc.name, got, tc.field)
		}
	}
}

func TestMarking_Loosens(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name     string
		from, to *Marking
		want     bool
	}{
		{"wider label", &Marking{TLP: "AMBER"}, &Marking{TLP: "GREEN"}, true},
		{"default instead of a stricter label", &Marking{TLP: "AMBER+STRICT"}, &Marking{}, true},
		{"stricter label", nil, &Marking{TLP: "AMBER+STRICT"}, false},
		{"default made explicit", nil, &Marking{TLP: DefaultTLP}, false},
		{"list added", &Marking{}, markFor("op-1"), false},
		{"list removed", markFor("op-1"), &Marking{}, true},
		{"marking removed", markFor("op-1"), nil, true},
	} {
		if got := tc.from.loosens(tc.to); got != tc.want {
			t.Errorf("%s: got %t", tc.name, got)
		}
	}
}

func TestBook_SeesOnlyWhileTheReaderHasARole(t *testing.T) {
	t.Parallel()
	in := &Incident{Marking: markFor("op-1"), Roles: []RoleHeld{{Operator: "op-2"}, {Operator: "op-3", Until: noon}}}
	book := NewBook()
	for id, want := range map[string]bool{"op-1": true, "op-2": true, "op-3": false, "op-4": false} {
		if got := book.Sees(Reader{ID: id}, in); got != want {
			t.Errorf("%s: got %t", id, got)
		}
	}
	reader := Reader{Roles: authority.All}
	if book.Sees(reader, nil) || book.SeesCase(reader, nil) || book.SeesSignal(reader, nil) {
		t.Error("a record that does not exist is visible")
	}
}

func TestBook_SignalIsHiddenByItsOwnMarkingItsCaseOrItsIncident(t *testing.T) {
	t.Parallel()
	restricted := markFor("op-1")
	for _, tc := range []struct {
		name                       string
		signal, ofCase, ofIncident *Marking
		sender                     string
		want                       bool
	}{
		{name: "unmarked", want: true},
		{name: "marked signal", signal: restricted},
		{name: "marked case", ofCase: restricted},
		{name: "marked incident", ofIncident: restricted},
		{name: "the reader's own signal", signal: restricted, ofCase: restricted, sender: "op-2", want: true},
	} {
		book := NewBook()
		paged.Set(&book.incidents, "i-1", &Incident{Marking: tc.ofIncident})
		paged.Set(&book.cases, "t-1", &Case{Marking: tc.ofCase, Incident: "i-1"})
		signal := &Signal{Marking: tc.signal, Case: "t-1", By: tc.sender}
		if got := book.SeesSignal(Reader{ID: "op-2"}, signal); got != tc.want {
			t.Errorf("%s: got %t", tc.name, got)
		}
	}
}
