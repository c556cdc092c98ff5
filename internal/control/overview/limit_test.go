package overview

import (
	"slices"
	"testing"

	"andon/api"
)

func TestAShortOverviewNamesEachModelOnce(t *testing.T) {
	served := []string{"sim-large", "sim-small"}
	points := []api.Point{{Models: served[:1]}, {Models: served}, {Models: served}}
	nameModelsOnce(points)
	if !slices.Equal(points[0].Models, []string{"sim-large"}) || !slices.Equal(points[1].Models, []string{"sim-small"}) || points[2].Models != nil || served[0] != "sim-large" {
		t.Errorf("%+v, from %v", points, served)
	}
}
