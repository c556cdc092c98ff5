package people

import (
	"slices"
	"testing"
	"time"

	"andon/authority"
)

func TestTenures_KeepAPeriodWithoutRoles(t *testing.T) {
	t.Parallel()
	viewer := authority.SetOf(authority.Viewer)
	left := noon.Add(time.Hour)
	returned := noon.Add(2 * time.Hour)
	got := Tenures{}.Begin(viewer, noon).Begin(0, left).Begin(viewer, returned)
	want := Tenures{{Roles: viewer, Since: noon, Until: left}, {Roles: viewer, Since: returned}}
	if !slices.Equal(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
