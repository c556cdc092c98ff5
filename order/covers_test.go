package order

import (
	"testing"

	"andon/correction"
)

func TestCovers_ComparesOnlyTextsThatChangeAResponse(t *testing.T) {
	t.Parallel()
	held := correction.Correction{ID: "c-1", Kind: correction.Stop, Params: correction.Params{Level: "L3"}}
	changed := held
	for f, text := range changed.Texts() {
		*text = "other"
		want := f.Class == correction.NoteField && f.Name != "legal_order"
		if got := covers(&changed, &held); got != want {
			t.Errorf("with another %s, covers = %v, want %v", f.Name, got, want)
		}
		*text = ""
	}
}
