package changes_test

import (
	"testing"
	"time"

	"andon/internal/control/core"
	"andon/internal/control/monitoring/changes"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
)

func TestDraftDetected_ARolloutOfNewGatewaysIsOneChange(t *testing.T) {
	t.Parallel()
	gateways := registry.New(nil)
	draftDetected := changes.New(&core.Core{Cfg: core.Config{Now: time.Now}}, fleet.New(nil, nil, gateways), gateways, nil, nil).Module().Clock
	s := state.New()
	for _, step := range []struct {
		gateway, model, version string
		want                    int
	}{{"a", "m", "v1", 0}, {"b", "m", "v1", 0}, {"c", "m", "v2", 1}, {"d", "m", "v2", 0}, {"e", "other", "v9", 0}} {
		p := &registry.Point{Gateway: step.gateway, Lease: time.Now().Add(time.Hour), Name: step.gateway, Models: []string{step.model}}
		p.Current, p.Settings = map[string]string{step.model: step.version}, map[string]string{"models." + step.model: "digest"}
		gateways.Add(p)
		if drafts := draftDetected(s, time.Now()); len(drafts) != step.want {
			t.Errorf("gateway %s: %+v", p.Gateway, drafts)
		}
		p.Known, s.Points[p.Gateway] = true, &p.PointBody
	}
}
