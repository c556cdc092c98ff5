package checklist

import (
	"slices"

	"andon/api"
	"andon/internal/domain/monitoring/alertevent"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

// maxNames limits the names in one sentence.
const maxNames = 3

// CheckAlerts is done once a working destination for cases or pages has accepted an alert.
func CheckAlerts(destinations []api.AlertEndpoint, hasPlan bool) api.SetupStep {
	item := api.SetupStep{Name: Alerts, Title: "Send alerts to your team", Need: "alerts", Page: alertsPage, Button: "Set up alerts"}
	subscribed := slicesx.Filter(destinations, func(d api.AlertEndpoint) bool {
		return slices.Contains(d.Events, alertevent.Case) || slices.Contains(d.Events, alertevent.Page)
	})
	var working []string
	for _, d := range subscribed {
		if isWorking(d) {
			working = append(working, d.Name)
		}
	}
	switch {
	case len(working) > 0:
		item.Done = true
		item.State = "Alerts go to " + words.AndFew(working, maxNames) + "."
	case len(subscribed) > 0:
		first := subscribed[0]
		item.State = "Alerts to " + first.Name + " are " + first.State + "."
		if first.State == "ready" {
			item.State = "Destination " + first.Name + " has never accepted an alert."
		}
		item.Advice = "Send it a test."
		item.Action = words.TestAlert.On(first.Name)
	default:
		item.Optional = hasPlan // A plan can page through its contacts, and its check says if it cannot.
		item.State = "No destination gets alerts about new cases."
		item.Advice = "Add Slack, PagerDuty, Teams or a webhook."
		item.Action = words.ListAlerts.New().Operand("command", "create").Switch("help")
	}
	return item
}

// CheckPrices is done once every model has a price. Self-hosted models often have none.
func CheckPrices(models []api.Model) api.SetupStep {
	item := api.SetupStep{Name: Prices, Title: "Set prices", Optional: true, Page: "/settings/models", Button: "View prices"}
	var unpriced []string
	for i := range models {
		if models[i].Price == nil {
			unpriced = append(unpriced, models[i].Name)
		}
	}
	switch {
	case len(models) == 0:
		item.State = "Andon needs prices to show and limit spend."
	case len(unpriced) > 0:
		item.State = "Andon knows no price for " + words.AndFew(unpriced, maxNames) + ", so it shows tokens instead of spend."
	default:
		item.Done = true
		item.State = "Every model has a price."
		return item
	}
	item.Advice = "Set gateway.prices_file or each model's price, and reload the configuration."
	return item
}

// CheckTranscripts is done once every gateway records transcripts. Recording stores prompts, so it is a choice.
func CheckTranscripts(gateways []api.Point) api.SetupStep {
	item := api.SetupStep{Name: Transcripts, Title: "Record transcripts", Optional: true}
	var missing []string
	for i := range gateways {
		if !gateways[i].Transcripts {
			missing = append(missing, gateways[i].Name)
		}
	}
	switch len(missing) {
	case len(gateways):
		item.State = "No connected gateway records transcripts, so you cannot read what an agent did."
	case 0:
		item.Done = true
		item.State = "Every gateway records transcripts."
		return item
	default:
		item.State = "Transcripts are missing from " + words.AndFew(missing, maxNames) + "."
	}
	item.Page = "/transcripts"
	item.Button = "Set up recording"
	item.Advice = "To store prompts and responses, set gateway.record.transcripts.key and restart the gateway."
	return item
}
