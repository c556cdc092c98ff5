package fleettest

import (
	"reflect"
	"strings"
	"testing"
	"time"

	"andon/internal/control/platform/fleet"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
)

func TestConnect_NamesEachMissingDependency(t *testing.T) {
	t.Parallel()
	takeSnapshot := func(effect.Catalog, *state.State, time.Time) *effect.Snapshot { return nil }
	complete := NewDependencies(struct{ fleet.Probes }{}, takeSnapshot)
	if err := fleet.New(nil, nil, nil).Connect(complete); err != nil {
		t.Fatal(err)
	}
	for field := range reflect.TypeFor[fleet.Dependencies]().Fields() {
		partial := complete
		reflect.ValueOf(&partial).Elem().FieldByIndex(field.Index).SetZero()
		err := fleet.New(nil, nil, nil).Connect(partial)
		if err == nil || !strings.Contains(err.Error(), " "+field.Name+";") {
			t.Errorf("without %s: %v", field.Name, err)
		}
	}
}
