package problem

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"andon/api"
	"andon/internal/lib/slicesx"
	"andon/order"
)

func TestTable_HasTheKindsThatTheAPIDocuments(t *testing.T) {
	t.Parallel()
	field, _ := reflect.TypeFor[api.WaitingItem]().FieldByName("Kind")
	documented := slices.Sorted(strings.SplitSeq(field.Tag.Get("enum"), ","))
	declared := slicesx.Map(ListKinds(), func(kind *Kind) string { return kind.Name })
	slices.Sort(declared)
	if !slices.Equal(declared, documented) {
		t.Errorf("the table has\n%v\nbut the enum of WaitingItem.Kind has\n%v", declared, documented)
	}
}

func TestTable_PagersGetEveryKindThatPages(t *testing.T) {
	t.Parallel()
	for _, kind := range ListKinds() {
		if kind.Pages && !slices.Contains(ListPagedEvents(), kind.Event) {
			t.Errorf("%s pages, but nothing could resolve a page for its event %q", kind.Name, kind.Event)
		}
	}
}

func TestFindInFleet_HooksOfAnUnreportedGatewayAreUnknown(t *testing.T) {
	t.Parallel()
	hooked := api.Point{Name: "gw-1", State: "synced", Endpoints: []order.Endpoint{order.NewAgentHooks(true)}}
	for state, want := range map[string]int{"sent": 0, "synced": 1} {
		items := FindInFleet([]api.Point{hooked, {Name: "gw-2", State: state}}, nil)
		if len(items) != want {
			t.Errorf("with a gateway that is %s, the problems are %+v", state, items)
		}
	}
}
