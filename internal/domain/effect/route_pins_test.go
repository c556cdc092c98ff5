package effect

import "testing"

func TestResolve_LeasesAndPins(t *testing.T) {
	t.Parallel()
	big := testModels.Model("big")
	deployment := big
	deployment.Derivative = "deployment"
	onStale := func(setting OnStale) Model {
		m := big
		m.OnStale = setting
		return m
	}
	circle := []string{pinOldOn + `{"models":["big"],"versions":["big-2"]}`, pinCurrentOn + `{"models":["big"],"versions":["big-1"]}`}
	for _, tc := range []struct {
		name        string
		asked       Model
		constraints Constraints
		active      []string
		want        string // The version that serves the request.
	}{
		{"on_stale refuse with a lease", onStale(StaleRefuse), Constraints{}, nil, "big-2"},
		{"on_stale fallback with a lease", onStale(StaleFallBack), Constraints{}, nil, "big-2"},
		{"a pin leaves a deployment for the same version", deployment, Constraints{KeepVersion: true}, []string{pinCurrentOn + onBig}, "big-2"},
		{"a pin within the upstream", big, Constraints{KeepUpstream: true}, []string{pinOldOn + onBig}, "big-1"},
		{"pins in a circle", big, Constraints{}, circle, ""},
		{"a fallback with another API", big, Constraints{API: "openai"}, []string{stop + onBig + `,"fallback":"claude"`}, ""},
	} {
		route := NewRoute(tc.asked, tc.constraints)
		got := ""
		if worldWith(t, testModels, tc.active...).Serves(&route, new(Trial)) {
			got = route.Model.Version
		}
		checkEqual(t, tc.name, got, tc.want)
		checkEqual(t, tc.name+", derivative", route.Model.Derivative, "")
	}
}

func TestOffersFallback(t *testing.T) {
	t.Parallel()
	checkPredicate(t, OffersFallback, []string{stop + onBig, block + onBig + toSmall}, []string{block + onBig, stop + onBig + noFallback})
}
