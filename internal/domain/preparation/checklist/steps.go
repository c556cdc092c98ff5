// Package checklist declares the steps of an installation's setup, from its first request to production. The control
// plane collects the facts, and the console and the CLI show the resulting steps.
package checklist

import (
	"slices"
	"time"

	"andon/api"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/plan"
)

// The names of the steps.
const (
	Provider     = "provider"
	Gateway      = "gateway"
	Key          = "key"
	Request      = "request"
	Password     = "password"
	EmergencyKey = "emergency-key"
	Alerts       = "alerts"
	AlertTest    = "alert-test"
	Prices       = "prices"
	Transcripts  = "transcripts"
	Correction   = "correction"
	Team         = "team"
	Backup       = "backup"
	Plan         = "plan"
	PlanFindings = "plan-findings"
	Heartbeat    = "heartbeat"
)

// EmergencyKeyFile is the file that the step EmergencyKey creates in the working folder.
const EmergencyKeyFile = "emergency.key"

// alertsPage is the console's page of alert destinations.
const alertsPage = "/settings/channels"

// Facts is what the control plane knows about the setup.
type Facts struct {
	Now          time.Time
	Reader       api.Operator
	Models       []api.Model
	Gateways     []api.Point
	Destinations []api.AlertEndpoint
	Prepared     plan.Setup

	HasKey        bool // an operator has created an API key that still works
	HasRequest    bool
	HasCorrection bool
	HasTeam       bool
	HasPlan       bool
	IsPlanBlocked bool // the active plan has blocking findings
}

// ListSteps returns all steps, in the order in which to take them.
func ListSteps(f *Facts) []api.SetupStep {
	steps := slices.Concat(listFirstSteps(f), listResponseSteps(f), listTeamSteps(f))
	for i := range steps {
		if steps[i].Done {
			steps[i].Action = nil
		}
	}
	return steps
}

// listFirstSteps returns the steps up to the first request and the first login.
func listFirstSteps(f *Facts) []api.SetupStep {
	isConnected := func(p api.Point) bool { return p.State != "stale" && p.State != "refused" }
	return []api.SetupStep{
		{Name: Provider, Title: "Connect a provider", Done: len(f.Models) > 0, Page: "/settings/models", Button: "View models"},
		{
			Name: Gateway, Title: "Start a gateway", Done: slices.ContainsFunc(f.Gateways, isConnected),
			Action: words.CreateJoinToken.New().Flag("gateway", "gw-1"), Page: "/gateways", Button: "View gateways",
		},
		{
			Name: Key, Title: "Create an API key", Done: f.HasKey || f.HasRequest, // A proxy can identify callers too.
			Advice: "Your applications use this key instead of the provider’s, so that Andon knows who is calling.",
			Action: words.CreateKey.New().Switch("help"), Page: "/settings/keys", Button: "View API keys",
		},
		{Name: Request, Title: "Send your first request", Done: f.HasRequest},
		checkPassword(&f.Reader),
	}
}

// checkPassword is done once the reader can log in without a link. A program with an API token never logs in.
func checkPassword(reader *api.Operator) api.SetupStep {
	step := api.SetupStep{
		Name: Password, Title: "Set your password", Done: len(reader.Factors) > 0, Optional: reader.Kind == "api_token",
		Advice: "With a password, you can log in as " + words.QuoteInput(reader.Name) + " from any browser, including on a phone.",
		Action: words.SetPassword.With(), Page: "/settings/password", Button: "Set password",
	}
	if !step.Done {
		step.State = "You have no password, and a login link works only once."
	}
	return step
}

// listResponseSteps returns the steps that let you notice an incident and respond to it.
func listResponseSteps(f *Facts) []api.SetupStep {
	alerts := CheckAlerts(f.Destinations, f.HasPlan)
	steps := []api.SetupStep{
		{
			Name: EmergencyKey, Title: "Add an emergency key", Done: f.Prepared.EmergencyKeys > 0, Production: true, Need: "an emergency key",
			Advice: "An emergency key lets you stop a model while the control plane is down.",
			Action: words.CreateEmergencyKey.New().Flag("f", EmergencyKeyFile),
		},
		alerts,
	}
	untested := f.Prepared.Paging.Untested
	if len(untested) > 0 && !alerts.IsNeeded() {
		steps = append(steps, api.SetupStep{
			Name: AlertTest, Title: "Test your alerts", Production: true, Need: "a test of its alerts",
			Advice: "Destination " + untested[0] + " takes pages, but has never accepted an alert.",
			Action: words.TestAlert.On(untested[0]), Page: alertsPage, Button: "Test alerts",
		})
	}
	return append(steps, CheckPrices(f.Models), CheckTranscripts(f.Gateways), api.SetupStep{
		Name: Correction, Title: "Try a correction", Done: f.HasCorrection,
		Advice: "Shadow mode counts what a correction would do and changes nothing for callers.",
		Page:   "/corrections/new?shadow=1", Button: "New correction",
	})
}

// listTeamSteps returns the steps after which a team can rely on the installation.
func listTeamSteps(f *Facts) []api.SetupStep {
	steps := []api.SetupStep{
		{
			Name: Team, Title: "Add your team", Done: f.HasTeam,
			Advice: "Add a second operator so that someone can approve your requests.",
			Page:   "/settings/operators", Button: "Add operator",
		},
		{
			Name: Backup, Title: "Create a backup", Done: !f.Prepared.LastBackup.IsZero(), Production: true, Need: "a backup",
			Advice: "A backup saves your audit log and signing keys. Create it on the control plane's machine.",
			Action: words.CreateBackup.New().Operand("file", NameBackupFile(f.Now)),
		},
		{
			Name: Plan, Title: "Apply a response plan", Done: f.HasPlan, Need: "a plan",
			Advice: "A plan says who is on call, and which changes need a second operator.",
			Action: words.FirstPlan(), Page: "/plan", Button: "View plan",
		},
	}
	if f.IsPlanBlocked {
		steps = append(steps, api.SetupStep{
			Name: PlanFindings, Title: "Fix the plan's blocking findings", Production: true, Need: "a plan without blocking findings",
			Action: words.CheckPlan.With(), Page: "/plan", Button: "View findings",
		})
	}
	return append(steps, checkHeartbeat(f.Destinations))
}

// NameBackupFile returns the file that the step Backup creates in the working folder.
func NameBackupFile(now time.Time) string { return "andon-" + now.UTC().Format(time.DateOnly) + ".tar" }

// checkHeartbeat is done while an outside monitor accepts heartbeats.
func checkHeartbeat(destinations []api.AlertEndpoint) api.SetupStep {
	step := api.SetupStep{
		Name: Heartbeat, Title: "Add a heartbeat", Production: true, Need: "a heartbeat",
		Advice: "A destination of the kind heartbeat lets an outside monitor page you when Andon is down.",
		Action: words.ListAlerts.New().Operand("command", "create").Switch("help"), Page: alertsPage, Button: "Add heartbeat",
	}
	monitors := slicesx.Filter(destinations, func(d api.AlertEndpoint) bool { return d.Kind == api.AlertHeartbeat })
	step.Done = slices.ContainsFunc(monitors, isWorking)
	if len(monitors) > 0 && !step.Done {
		step.Advice = "Destination " + monitors[0].Name + " is not known to accept heartbeats. Send it a test."
		step.Action = words.TestAlert.On(monitors[0].Name)
	}
	return step
}

// isWorking reports whether a destination has accepted a message, and is not failing now.
func isWorking(d api.AlertEndpoint) bool { return d.State == "ready" && !d.Untested }
