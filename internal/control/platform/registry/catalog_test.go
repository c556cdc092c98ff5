package registry

import (
	"slices"
	"testing"

	"andon/order"
)

func TestListDifferingDefaults(t *testing.T) {
	t.Parallel()
	for _, test := range []struct{ reported, want []string }{
		{reported: []string{"v1", "v1"}},
		{reported: []string{"v1", ""}},
		{reported: []string{"v2", "v1", "v2"}, want: []string{"v1", "v2"}},
	} {
		var reports []*order.ModelNames
		for _, version := range test.reported {
			reports = append(reports, &order.ModelNames{Current: version})
		}
		if got := listDifferingDefaults(reports); !slices.Equal(got, test.want) {
			t.Errorf("gateways report %q: got %q, want %q", test.reported, got, test.want)
		}
	}
}
