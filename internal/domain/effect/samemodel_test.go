package effect

import (
	"slices"
	"testing"

	"andon/correction"
	"andon/order"
)

// linkedModels has big, which helpdesk and spare are other names of. The entry old is big's earlier version.
func linkedModels() Catalog {
	current, earlier := []order.ModelSource{{ID: "a"}}, order.ModelSource{Version: "big-1", ID: "b"}
	c := Catalog{
		"big":      {Version: "big-2", Versions: []string{"big-1"}, Fallback: "spare", Sources: append(current, earlier)},
		"helpdesk": {BaseVersion: "helpdesk-latest", Sources: current},
		"spare":    {BaseVersion: "spare-latest", Fallback: "small", Sources: current},
		"old":      {BaseVersion: "old-latest", Sources: []order.ModelSource{{ID: "b"}}},
		"small":    {BaseVersion: "small-latest", Sources: []order.ModelSource{{ID: "c"}}},
	}
	for name, m := range c {
		m.Name, m.Base = name, name
	}
	c.Link()
	return c
}

func TestWidenStop_StopsEveryNameOfTheModel(t *testing.T) {
	t.Parallel()
	models := linkedModels()
	asked := map[string]Model{"big-1": models["big"].AtVersion("big-1")}
	for name, m := range models {
		asked[name] = *m
	}
	for body, want := range map[string][]string{
		stop + `{"models":["big"]}`:                                  {"big", "big-1", "helpdesk", "old", "spare"},
		stop + `{"models":["old"]}`:                                  {"big-1", "old"},
		stop + `{"models":["helpdesk"]}`:                             {"big", "big-1", "helpdesk", "old", "spare"},
		stop + `{"models":["small"]}`:                                {"small"},
		stop + `{"models":["big"],"versions":["big-2"]}`:             {"big", "helpdesk", "spare"},
		stop + `{"versions":["big-1"]}`:                              {"big-1", "old"},
		stop + `{"models":["big"]},"except":{"models":["helpdesk"]}`: {"big", "big-1", "old", "spare"},
		block + `{"models":["helpdesk"]}`:                            {"helpdesk"},
	} {
		widened := models.WidenStop(parsed(t, "c-1", body))
		if models.WidenStop(widened) != widened {
			t.Errorf("%s is widened twice", body)
		}
		matcher, err := NewMatcher(widened, nil)
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for name, m := range asked {
			var q correction.Request
			if m.Describe(&q); matcher.Applies(&q) == All {
				got = append(got, name)
			}
		}
		if slices.Sort(got); !slices.Equal(got, want) {
			t.Errorf("%s refuses %v, want %v", body, got, want)
		}
	}
}

func TestResolve_AModelIsNeverItsOwnFallback(t *testing.T) {
	t.Parallel()
	const big = `{"models":["big"]}`
	for _, tc := range []struct {
		active []string
		want   string
	}{
		{[]string{stop + big}, "small"},
		{[]string{block + big + `,"fallback":"helpdesk"`}, ""},
		{[]string{block + big + `,"fallback":"small"`, block + `{"models":["small"]},"fallback":"helpdesk"`}, ""},
		{[]string{stop + `{"versions":["big-2"]},"fallback":"old"`}, "old"},
	} {
		models := linkedModels()
		route, got := NewRoute(*models["big"], Constraints{}), ""
		if worldWith(t, models, tc.active...).Serves(&route, new(Trial)) {
			got = route.Model.Name
		}
		if got != tc.want {
			t.Errorf("under %v, callers of big get %q, want %q", tc.active, got, tc.want)
		}
	}
}

func TestResolve_APinKeepsTheUpstreamOfARequestThatNamesOtherModels(t *testing.T) {
	t.Parallel()
	models := linkedModels()
	models["big"].Upstreams = map[string]string{"big-1": "second"}
	for _, keep := range []bool{false, true} {
		route := NewRoute(*models["big"], Constraints{KeepUpstream: keep})
		if served := worldWith(t, models, pin+`"big-1"}`).Serves(&route, new(Trial)); served == keep {
			t.Errorf("with KeepUpstream %t, served is %t", keep, served)
		}
	}
}

func TestObstacleTo_Stops(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		active, org string
		want        Extent
		servedBy    []string
	}{
		{stop + `{"models":["small"]}`, "", None, nil},
		{stop + `{"versions":["big-1"]}`, "", All, []string{"small"}},
		{stop + `{"versions":["big-2"]},"fallback":"none"`, "", All, nil},
		{stop + `{"models":["big"],"orgs":["acme"]},"fallback":"none"`, "", Some, nil},
		{stop + `{"models":["big"],"orgs":["acme"]},"fallback":"none"`, "acme", All, nil},
		{stop + `{"models":["big"],"orgs":["acme"]},"fallback":"none"`, "globex", None, nil},
		{block + `{"users":["u-1"]}`, "", None, nil},
	} {
		s := Snapshot{Models: linkedModels()}.With(parsed(t, "c-1", tc.active))
		if got := s.ObstacleTo(parsed(t, "c-2", pin+`"big-1"}`), tc.org); got.Extent != tc.want || !slices.Equal(got.ServedBy, tc.servedBy) {
			t.Errorf("%s for org %q: got %+v, want extent %d and %v", tc.active, tc.org, got, tc.want, tc.servedBy)
		}
	}
}
