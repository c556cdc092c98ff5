package order

import (
	"reflect"
	"slices"
	"testing"
)

// TestARestoreCoversEveryMember fails for a new member of a key, a list or a state. If the member
// can change after a backup, Forgotten has to keep it in force and package reconcile has to
// recover it. Then add it here.
func TestARestoreCoversEveryMember(t *testing.T) {
	for typ, covered := range map[reflect.Type][]string{
		// UseCases change with an application: Kept.Uses. The others are fixed when the key is created.
		reflect.TypeFor[Key](): {"ID", "Hash", "Org", "User", "Tier", "Surface", "Attributes", "UseCases", "ExpiresAt"},
		// All but Name change only together with Digest.
		reflect.TypeFor[ListRef](): {"Name", "Dimension", "Digest", "Entries", "Bytes", "Pseudonyms"},
		// covers compares all members of corrections. Adopted is recovered as emergency orders.
		reflect.TypeFor[State](): {"Revision", "Head", "IssuedAt", "Corrections", "Keys", "Adopted", "Lists"},
	} {
		for i := range typ.NumField() {
			if name := typ.Field(i).Name; !slices.Contains(covered, name) {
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
