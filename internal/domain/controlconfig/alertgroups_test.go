package controlconfig

import (
	"slices"
	"strings"
	"testing"

	"andon/api"
	"andon/internal/domain/monitoring/alertevent"
)

func TestAlertGroups(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		kind   api.AlertKind
		listed string
		want   string // "" if the list is refused
	}{
		{api.AlertSlack, "pull page", "pull page"},
		{api.AlertSlack, "ending changes hold", "ending access failover refusal hold"},
		{api.AlertSlack, "problems", "case incident gateway probe actuator restoration alarm"},
		{api.AlertPagerDuty, "problems", "case page incident gateway probe actuator alarm"},
		{api.AlertPagerDuty, "gateway", "gateway"},
		{api.AlertPagerDuty, "security", ""},
		{api.AlertPagerDuty, "access", ""},
		{api.AlertWebhook, "", ""},
	} {
		endpoint := AlertEndpoint{Name: "team", Kind: tc.kind, Events: strings.Split(tc.listed, " ")}
		got := strings.Join(endpoint.WithDefaults().Events, " ")
		isRefused := slices.ContainsFunc(CheckAlerts([]AlertEndpoint{endpoint}), func(f AlertFault) bool { return f.Field == "events" })
		if isRefused != (tc.want == "") || !isRefused && got != tc.want {
			t.Errorf("%s with %q gets %q (refused: %t), want %q", tc.kind, tc.listed, got, isRefused, tc.want)
		}
	}
	for _, event := range slices.Concat(alertevent.Default, alertevent.ForChats) {
		if strings.Count(alertevent.FormatHelp(), "  "+event+" ") != 1 {
			t.Errorf("the help does not explain %s exactly once", event)
		}
	}
}
