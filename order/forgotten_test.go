package order

import (
	"reflect"
	"slices"
	"testing"

	"andon/correction"
)

// TestARestoreCoversEveryMember fails for a new member of a key, a list or a state. If the member
// can change after a backup, Forgotten has to keep it in force and package reconcile has to
// recover it. Then add it here.
func TestARestoreCoversEveryMember(t *testing.T) {
	for typ, covered := range map[reflect.Type][]string{
		// UseCases change with an application: Kept.Uses. Hash and Rotation: Kept.Rotated. The others are
		// fixed when the key is created.
		reflect.TypeFor[Key](): {"ID", "Hash", "Org", "User", "Tier", "Surface", "Attributes", "UseCases", "ExpiresAt", "SealedUser", "Rotation"},
		// All but Name change only together with Digest.
		reflect.TypeFor[ListRef](): {"Name", "Dimension", "Digest", "Entries", "Bytes", "Pseudonyms"},
		// covers compares all members of corrections. Adopted is recovered as emergency orders.
		reflect.TypeFor[State](): {"Revision", "Head", "IssuedAt", "Corrections", "Keys", "Adopted", "Lists"},
	} {
		for field := range typ.Fields() {
			if name := field.Name; !slices.Contains(covered, name) {
				t.Errorf("%s.%s: a restored backup would undo a change of it", typ.Name(), name)
			}
		}
	}
}

func TestTheUseCasesOfAKeyAreKept(t *testing.T) {
	with := func(uses ...string) *State { return &State{Keys: []Key{{ID: "k-1", Hash: "h", UseCases: uses}}} }
	for _, pair := range [][2]*State{{with("medical"), with()}, {with(), with("medical")}} {
		held, now := pair[0], pair[1]
		k := Forgotten(held, now, Since{})
		if got := now.With([]*Kept{&k}); k.Empty() || !reflect.DeepEqual(got.Keys, held.Keys) {
			t.Errorf("in force: %v, want %v", got.Keys, held.Keys)
		}
		if later := with("legal"); !reflect.DeepEqual(later.With([]*Kept{&k}).Keys, later.Keys) {
			t.Error("a later change does not apply")
		}
	}
}

func TestCutDescent(t *testing.T) {
	t.Parallel()
	for behind, want := range map[string][2]string{
		"":             {"", ""},
		"{}":           {"{}", ""},
		"{}\nlog\n7\n": {"{}", "log\n7\n"},
		"log\n7\n":     {"", "log\n7\n"},
	} {
		descent, checkpoint := CutDescent([]byte(behind))
		expectEqual(t, behind, [2]string{string(descent), string(checkpoint)}, want)
	}
}

func TestCovers_EndsAndStages(t *testing.T) {
	t.Parallel()
	type c = correction.Correction
	first := correction.Clause{Stage: "1", Scope: correction.Scope{Orgs: []string{"acme"}}}
	second := correction.Clause{Stage: "2", Scope: correction.Scope{All: true}}
	for name, row := range map[string]struct {
		restored, held c
		want           bool
	}{
		"it ends, and the held one does not": {c{ExpiresAt: t0}, c{}, false},
		"only the held one ends":             {c{}, c{ExpiresAt: t0}, true},
		"it ends earlier":                    {c{ExpiresAt: t0}, c{ExpiresAt: t0.Add(1)}, false},
		"both end together":                  {c{ExpiresAt: t0}, c{ExpiresAt: t0}, true},
		"it lacks a linked account":          {c{Links: []string{"a"}}, c{Links: []string{"a", "b"}}, false},
		"it has another acknowledgement":     {c{Acknowledged: []string{"a"}}, c{}, false},
		"it has another stage":               {c{Returned: []correction.Clause{second}}, c{Returned: []correction.Clause{first}}, false},
		"it lacks a stage without a cap":     {c{Returned: []correction.Clause{first}}, c{Returned: []correction.Clause{first, second}}, true},
		"neither can be encoded":             {c{ID: notUTF8}, c{ID: notUTF8}, false},
	} {
		expectEqual(t, name, covers(&row.restored, &row.held), row.want)
	}
}

func TestForgotten_KeepsTheListsOfKeptCorrections(t *testing.T) {
	t.Parallel()
	listing := func(scope, except string) *correction.Correction {
		return &correction.Correction{
			ID:     "c-1",
			Scope:  correction.Scope{Lists: []string{scope}},
			Except: &correction.Scope{Lists: []string{except}},
		}
	}
	before := &State{
		Corrections: []*correction.Correction{listing("banned", "trusted")},
		Lists:       []ListRef{listed("banned", 1), listed("trusted", 2), listed("unused", 3)},
	}
	since := Since{List: func(l ListRef) string { return l.Name + "-r2" }}
	all := Kept{
		Corrections: []*correction.Correction{listing("banned-r2", "trusted-r2")},
		Lists:       []ListRef{listed("banned-r2", 1), listed("trusted-r2", 2)},
	}
	for name, c := range map[string]struct {
		lists []ListRef
		want  Kept
	}{
		"the same lists":           {before.Lists[:2], Kept{}},
		"the exception is missing": {before.Lists[:1], all},
		"a list has other entries": {[]ListRef{listed("banned", 9), listed("trusted", 2)}, all},
	} {
		now := &State{Corrections: before.Corrections, Lists: c.lists}
		expectEqual(t, name, Forgotten(before, now, since), c.want)
	}
	expectEqual(t, "the gateway's correction", before.Corrections[0], listing("banned", "trusted"))
}

func TestForgotten_Keys(t *testing.T) {
	t.Parallel()
	before := &State{Keys: []Key{{Hash: "both"}, {Hash: "lost"}, {Hash: "revoked since"}}}
	now := &State{Keys: []Key{{Hash: "both"}, {Hash: "new"}, {Hash: "revoked before"}}}
	got := Forgotten(before, now, Since{
		IsNew:   func(k *Key) bool { return k.Hash == "new" },
		Revoked: func(k *Key) bool { return k.Hash == "revoked since" },
	})
	expectEqual(t, "kept", got, Kept{Keys: []Key{{Hash: "lost"}}, Revoked: []string{"revoked before"}})
}

func TestState_WithAddsEachItemOnce(t *testing.T) {
	t.Parallel()
	s := &State{Lists: []ListRef{listed("b", 1)}, Keys: []Key{{Hash: "1"}, {Hash: "2"}}}
	kept := &Kept{
		Lists:   []ListRef{listed("a", 2), listed("b", 3)},
		Keys:    []Key{{Hash: "1", Org: "acme"}, {Hash: "3"}},
		Revoked: []string{"2"},
	}
	want := &State{Lists: []ListRef{listed("a", 2), listed("b", 1)}, Keys: []Key{{Hash: "1"}, {Hash: "3"}}}
	expectEqual(t, "state", s.With([]*Kept{kept, kept}), want)
	if s.With(nil) != s {
		t.Error("the state was copied although nothing is kept")
	}
}
