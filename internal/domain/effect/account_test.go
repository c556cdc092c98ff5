package effect

import (
	"slices"
	"testing"

	"andon/correction"
	"andon/order"
)

// accountModels has big at two accounts, which no same_as relates. The entry helpdesk is big at the first account.
func accountModels() Catalog {
	big := []order.ModelSource{{ID: "big"}}
	return NewCatalog([]Entry{
		{Name: "big", Version: "big-2", Versions: map[string]string{"big-1": ""}, Account: "one", Sources: big, Fallback: "helpdesk"},
		{Name: "helpdesk", Account: "one", Sources: big, Fallback: "big-two"},
		{Name: "big-two", Account: "two", Sources: big, Fallback: "small"},
		{Name: "small", Account: "two", Sources: []order.ModelSource{{ID: "small"}}, Fallback: "big-two"},
	})
}

func formatFailover(model, fallback string) string {
	return `"kind":"stop","params":{"level":"L2","cause":"` + correction.FailoverParams().Cause + `"},` +
		`"scope":{"models":["` + model + `"],"only_named":true},"fallback":"` + fallback + `"`
}

func TestResolve_AnotherAccountServesOnlyInAFailover(t *testing.T) {
	t.Parallel()
	const big = `{"models":["big"]}`
	for name, tc := range map[string]struct {
		active []string
		want   string
	}{
		"failover":                         {[]string{formatFailover("big", "big-two")}, "big-two"},
		"failover to the own fallback":     {[]string{formatFailover("big", "")}, "big-two"},
		"failover to the same account":     {[]string{formatFailover("big", "helpdesk")}, ""},
		"failover through a stopped model": {[]string{formatFailover("big", "small"), stop + `{"models":["small"]}`}, "big-two"},
		"each other's failover":            {[]string{formatFailover("big", "big-two"), formatFailover("big-two", "big")}, ""},
		"stop":                             {[]string{stop + big}, "small"},
		"stop that names the account":      {[]string{stop + big + `,"fallback":"big-two"`}, ""},
		"stop and then a failover":         {[]string{stop + big, formatFailover("small", "big-two")}, ""},
		"block beside a failover":          {[]string{block + big + `,"fallback":"big-two"`, formatFailover("big", "big-two")}, ""},
		"pin that the account lacks":       {[]string{pin + `"big-1"}`, formatFailover("big", "big-two")}, ""},
	} {
		models := accountModels()
		route := NewRoute(*models["big"], Constraints{})
		got := ""
		if worldWith(t, models, tc.active...).Serves(&route, new(Trial)) {
			got = route.Model.Name
		}
		if got != tc.want {
			t.Errorf("%s: callers of big get %q, want %q", name, got, tc.want)
		}
	}
}

func TestResolve_AStaleGatewayAvoidsEveryAccount(t *testing.T) {
	t.Parallel()
	models := accountModels()
	models["big"].OnStale = StaleFallBack
	world := worldWith(t, models)
	world.Stale = true
	route := NewRoute(*models["big"], Constraints{})
	if !world.Serves(&route, new(Trial)) || route.Model.Name != "small" {
		t.Errorf("the request ends at %s, want small", route.Model.Name)
	}
}

func TestWidenStop_NamesEveryAccount(t *testing.T) {
	t.Parallel()
	models := accountModels()
	widened := models.WidenStop(parsed(t, "c-1", stop+`{"models":["big-two"]}`))
	if got := slices.Sorted(slices.Values(widened.Scope.Models)); !slices.Equal(got, []string{"big", "big-two", "helpdesk"}) {
		t.Errorf("the stop names %v", got)
	}
}
