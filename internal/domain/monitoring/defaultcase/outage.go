package defaultcase

import (
	"fmt"
	"hash/crc32"
	"time"

	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/monitoring/outage"
	"andon/internal/domain/monitoring/outcomes"
	"andon/internal/lib/words"
	"andon/signaltype"
)

// NameOutageGroup returns the group of an outage's signal. Each outage has its own, because a signal that joined an
// old case would alert nobody.
func NameOutageGroup(model string, start time.Time) string {
	return cleanLine("outage at " + start.UTC().Format(time.RFC3339) + " of model " + model)
}

// NameOutageSignal returns the deduplication key for the signal of an outage that no single signal of a gateway shows.
// IsCopy holds for it.
func NameOutageSignal(model string, start time.Time) string {
	return fmt.Sprintf("g-outage-%d-%08x", start.Unix(), crc32.ChecksumIEEE([]byte(model)))
}

// ExplainOutage returns the signal that opens the case of an outage. It names no callers, because they are its victims.
func ExplainOutage(b outage.Began) incident.SignalSpec {
	severity := incident.Sev3
	if b.Figures.IsOneCallersRejection {
		severity = incident.Sev4 // It pages nobody.
	} else if b.IsWidespread {
		severity = incident.Sev2
	}
	return incident.SignalSpec{
		Type:       signaltype.UpstreamFailing,
		Source:     cleanLine("provider:" + b.Provider),
		Title:      cleanLine(outage.Headline(b.Model, b.Figures.Cause)),
		Text:       words.Capital(b.Figures.Describe(cleanLine(b.Provider))) + ".",
		Severity:   severity,
		Subject:    incident.Subject{Models: cleanNames([]string{b.Model})},
		ObservedAt: b.Figures.From,
		Dedup:      b.Signal,
		Group:      b.Group,
	}
}

// NameLaneSignal returns the deduplication key for the trouble of a lane. It changes once a day, so that a tier which
// comes and goes opens no more cases than that.
func NameLaneSignal(model string, lane outcomes.Lane, now time.Time) string {
	return NameOutageSignal(model+" "+string(lane), now.UTC().Truncate(24*time.Hour))
}

// ExplainLaneTrouble returns the signal that opens a case about requests which say nothing about the model's other
// callers. It pages nobody.
func ExplainLaneTrouble(model, provider string, lane outcomes.Lane, figures outage.Figures, dedup string) incident.SignalSpec {
	requests := "requests in a best-effort tier, such as flex"
	advice := "The tier may lack capacity. If these requests cannot wait, send them in the standard tier."
	if lane == outcomes.OwnKey {
		requests = "requests with the callers' own provider keys"
		advice = "Ask those callers to check their accounts at the provider."
	}
	return incident.SignalSpec{
		Type:       signaltype.UpstreamFailing,
		Source:     cleanLine("provider:" + provider),
		Title:      cleanLine(model + " no longer serves most " + requests),
		Text:       "Of the " + requests + ", " + figures.Describe(cleanLine(provider)) + ". " + advice,
		Severity:   incident.Sev4,
		Subject:    incident.Subject{Models: cleanNames([]string{model})},
		ObservedAt: figures.From,
		Dedup:      dedup,
		Group:      dedup,
	}
}
