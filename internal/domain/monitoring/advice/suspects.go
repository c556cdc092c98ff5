package advice

import (
	"slices"
	"strings"

	"andon/correction"
	"andon/internal/lib/sensitive"
	"andon/signaltype"
)

// TopicMisuse is the only topic of a report that makes the reported caller a suspect.
const TopicMisuse = "misuse"

// Evidence is what a signal is, as far as it decides who is to blame.
type Evidence struct{ Type, Source, Topic string }

// harmTypes are the signals whose callers suffer from the problem.
var harmTypes = []string{
	signaltype.UpstreamFailing, signaltype.PinMismatch, signaltype.TrafficRegressed, signaltype.ModelChanged,
	signaltype.ModelFaultyVersion, signaltype.ChangeRegressed, signaltype.EvaluationFailed, signaltype.ConcernRaised,
}

// verdictTypes are the signals in which a check has judged a request.
var verdictTypes = []string{
	signaltype.MonitorFlagged, signaltype.FilterMatched, signaltype.ProviderRefused, signaltype.ProviderEnforced,
	signaltype.TrafficCampaign, signaltype.TrafficDeclined,
}

// IsReport reports whether a person has sent the signal.
func (e Evidence) IsReport() bool { return strings.HasPrefix(e.Type, "report.") }

// AccusesCallers reports whether the users, API keys and agents that the signal names are suspects.
func (e Evidence) AccusesCallers() bool {
	if e.Topic != "" {
		return e.Topic == TopicMisuse
	}
	detector, isMonitor := strings.CutPrefix(e.Source, signaltype.MonitorSource)
	foundSensitiveData := isMonitor && slices.Contains(sensitive.Names, detector)
	return !foundSensitiveData && !e.IsReport() && !slices.Contains(harmTypes, e.Type)
}

// AccusesSender reports whether the signal's request was an attack. A signal of an unknown type does not say so.
func (e Evidence) AccusesSender() bool {
	return e.AccusesCallers() && (e.Topic != "" || slices.Contains(verdictTypes, e.Type))
}

// RestrictsOnlySuspects reports whether lifting a correction would help nobody but the callers whom it singles out.
// sharesKey says that the incident's suspects have used the API keys and the organizations of others.
func RestrictsOnlySuspects(c *correction.Correction, sharesKey bool) bool {
	action := c.Action()
	switch {
	case action != correction.ActionBlock && action != correction.ActionStop && action != correction.ActionLimit:
		return false
	case c.IsOfAgents(), c.Scope.Has(correction.DimUsers | correction.DimLists | correction.DimIPs):
		return true
	case sharesKey:
		return false
	}
	return action == correction.ActionBlock && c.Scope.Has(correction.DimKeys|correction.DimOrgs)
}
