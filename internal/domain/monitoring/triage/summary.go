package triage

import (
	"andon/internal/domain/monitoring/defaultcase"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/monitoring/outage"
	"andon/internal/domain/monitoring/refusing"
	"andon/internal/lib/words"
	"andon/signaltype"
)

// Summary is what every output says about a case.
type Summary struct {
	Headline string

	// AnonymousHeadline is Andon's own sentence, such as "An agent called DROP TABLE". It has no organization, user,
	// API key, session, typed title or reason.
	AnonymousHeadline string

	Severity incident.Severity // Severity is empty if nobody has rated the case. See Level.
	Step     *words.Step       // Step is the recommended action. Every open case has one.
	Label    string            // Label is the action as the words of a button. It says nothing about callers.
	Marked   bool              // The case or its incident has a marking.
	Open     bool              // The case is neither closed nor part of an incident.
	Complies bool              // The model answers the prompt of a campaign that it used to decline.
	New      bool              // Nobody has assessed the case.
	Stop     string            // Stop is the ID of the correction that has stopped the case's model or agent, if any.

	OutageNote  string // OutageNote is a sentence on how the provider failed, or on what follows a stop. It names no caller.
	SellerNote  string // SellerNote names the seller and the region of an outage's fallback, if they differ from the model's.
	Unrecovered bool   // The case is about an outage that has not ended with a recovery.
}

// ViewLabel is the label of the action that Andon recommends if it knows of no better one.
const ViewLabel = "View the case"

var actionLabels = map[words.Verb]string{
	words.Rollback:        "Roll back",
	words.RotateKey:       "Rotate the key",
	words.RevokeKey:       "Revoke the old secret",
	words.CloseCase:       "Close the case",
	words.DisableActuator: "Close the route",
	words.FindRelated:     "Find related callers",
	words.ListAgents:      "Review the agents",
	words.ListChanges:     "View the change",
	words.ListRequests:    "View the requests",
	words.Restore:         "Restore in stages",
	words.ShowChange:      "View the change",
	words.ShowRestoration: "View the restoration",
	words.ShowTraffic:     "Check the traffic",
}

// LabelAction returns a case's action as the words of a button, such as "Stop this agent". The action may be nil.
func LabelAction(action *words.Action) string {
	if action.Is(words.Stop) && action.Has("session") {
		return "Stop this agent"
	}
	if action.Is(words.Block) {
		return labelBlock(action)
	}
	if action.Is(words.Filter) && action.Has("like") {
		return "Block this prompt"
	}
	if action.Is(words.Failover) {
		return labelFailover(action)
	}
	if action.Is(words.Lift) && action.Get("reason") == outage.LiftReason {
		return "End the failover"
	}
	if action.Is(words.Lift) && action.Get("reason") == refusing.LiftReason {
		return "Lift " + action.ID
	}
	if action == nil || actionLabels[action.Verb] == "" {
		return ViewLabel
	}
	return actionLabels[action.Verb]
}

// labelBlock returns the words of a block's button. The narrowest condition names it, because the others only say where
// those callers are.
func labelBlock(action *words.Action) string {
	users := len(action.List("user")) + len(action.List(words.OrgUsersFlag))
	keys := len(action.List("key"))
	switch {
	case action.Has("session"):
		return "Block this agent"
	case users > 1:
		return "Block these users"
	case users == 1:
		return "Block this user"
	case keys == 1 && (action.Has("model") || action.Has("ip") || action.Has("when")):
		return "Block some requests of this API key"
	case keys > 1:
		return "Block these API keys"
	case keys == 1:
		return "Block this API key"
	}
	return ViewLabel
}

// labelFailover returns the words of a failover's button.
func labelFailover(action *words.Action) string {
	if action.Has("upstream") {
		return "Fail over from " + action.Get("upstream")
	}
	return words.Join(" to ", "Fail over", action.Get("to"))
}

// IsMarked reports whether a case or its incident has a marking.
func IsMarked(b *incident.Book, k *incident.Case) bool {
	if k.Marking != nil {
		return true
	}
	return k.Incident != "" && (b.Incident(k.Incident).Marking != nil || b.Root(k.Incident).Marking != nil)
}

// builtInHeadlines has the anonymous headlines for the signals of Andon's own checks.
var builtInHeadlines = map[string]string{
	signaltype.ChangeRegressed:  "More requests go wrong since a prompt or version changed",
	signaltype.ModelChanged:     "A model's version changed",
	signaltype.MonitorFlagged:   "A prompt or a response contained a secret",
	signaltype.SessionDangerous: "An agent made a destructive tool call",
	signaltype.SessionLoop:      "An agent keeps repeating its tool calls",
	signaltype.SessionRunaway:   "An agent made unusually many tool calls",
	signaltype.TrafficBypassed:  "Traffic bypasses the gateways",
	signaltype.TrafficCampaign:  "Many new callers sent the same prompt",
	signaltype.TrafficDeclined:  "A model declined a similar prompt from several users",
	signaltype.TrafficRegressed: "More of an application's responses are bad than before",
	signaltype.TrafficUnusual:   "A caller's usage is unusually high",
}

// reportedHeadlines has the anonymous headlines for the signals that people and other systems send.
var reportedHeadlines = map[string]string{
	signaltype.AlertFiring:      "A monitoring system reported a problem",
	signaltype.EvaluationFailed: "An eval failed",
	signaltype.PeerAdvisory:     "A peer sent a warning",
	signaltype.ProviderEnforced: "A provider reported a policy violation",
	signaltype.ReportCustomer:   "A customer reported a problem",
	signaltype.ReportPublic:     "A member of the public reported a problem",
	signaltype.ReportResearcher: "A researcher reported a problem",
}

// TitleRelapse returns the title of the case that Andon opens if an incident without cases is no longer contained.
func TitleRelapse(id string) string { return "Requests of incident " + id + " are still served" }

// DescribeAnonymously returns what the ledger knows of a case's Summary.AnonymousHeadline.
func DescribeAnonymously(b *incident.Book, k *incident.Case) string {
	if IsMarked(b, k) {
		return "A confidential case needs attention"
	}
	signal := b.FindMainSignal(k)
	if signal == nil && k.Title == TitleRelapse(k.Incident) {
		return "The requests of a contained incident are served again"
	}
	if signal == nil {
		return "An operator opened a case"
	}
	isBuiltIn := defaultcase.IsCopy(signal.By, signal.Dedup) || defaultcase.IsBypass(signal.By, signal.Type)
	cause := Cause(b, k.ID)
	switch {
	case isBuiltIn && signal.Type == signaltype.UpstreamFailing, defaultcase.IsAboutRefusals(signal.By, signal.Type, signal.Dedup):
		return signal.Title // It names only a configured model.
	case isBuiltIn && builtInHeadlines[signal.Type] != "":
		return builtInHeadlines[signal.Type]
	case cause != "":
		return words.Capital(cause)
	case reportedHeadlines[signal.Type] != "":
		return reportedHeadlines[signal.Type]
	}
	return "A problem was reported"
}
