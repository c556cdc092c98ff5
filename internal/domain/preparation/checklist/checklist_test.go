package checklist

import (
	"strings"
	"testing"

	"andon/api"
	"andon/order"
)

func TestCheckAlerts_NeedsAWorkingDestinationForCases(t *testing.T) {
	t.Parallel()
	cases := []string{"case"}
	failing := api.AlertEndpoint{Name: "pager", Events: cases, State: "failing"}
	for name, tc := range map[string]struct {
		destinations []api.AlertEndpoint
		command      string
	}{
		"none":         {nil, "andon alerts create --help"},
		"other events": {[]api.AlertEndpoint{{Name: "siem", Events: []string{"correction"}, State: "ready"}}, "andon alerts create --help"},
		"untested":     {[]api.AlertEndpoint{{Name: "chat", Events: cases, State: "ready", Untested: true}}, "andon alerts test chat"},
		"failing":      {[]api.AlertEndpoint{failing}, "andon alerts test pager"},
		"one works":    {[]api.AlertEndpoint{failing, {Name: "chat", Events: cases, State: "ready"}}, ""},
	} {
		item := CheckAlerts(tc.destinations, false)
		if item.Action.Command() != tc.command || item.IsNeeded() != (tc.command != "") {
			t.Errorf("%s: %+v suggests %q", name, item, item.Action.Command())
		}
	}
	if item := CheckAlerts(nil, true); item.Done || item.IsNeeded() {
		t.Errorf("with a plan, alerts should be open but optional: %+v", item)
	}
}

func TestCheckPrices_NamesModelsWithoutAPrice(t *testing.T) {
	t.Parallel()
	models := []api.Model{{Name: "large", Price: &order.Price{}}, {Name: "small"}}
	if item := CheckPrices(models); item.Done || !strings.Contains(item.State, "for small,") {
		t.Errorf("%+v", item)
	}
	if CheckPrices(nil).Done || !CheckPrices(models[:1]).Done {
		t.Error("the item must be done exactly if there are models, and all have a price")
	}
}

func TestCheckTranscripts_NamesGatewaysThatDoNotRecord(t *testing.T) {
	t.Parallel()
	gateways := []api.Point{{Name: "gw-1", Transcripts: true}, {Name: "gw-2"}}
	if item := CheckTranscripts(gateways); item.Done || !strings.Contains(item.State, "from gw-2.") {
		t.Errorf("%+v", item)
	}
	if CheckTranscripts(nil).Done || !CheckTranscripts(gateways[:1]).Done {
		t.Error("the item must be done exactly if there are gateways, and all record")
	}
}
