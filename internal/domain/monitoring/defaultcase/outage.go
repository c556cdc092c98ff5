package defaultcase

import (
	"fmt"
	"hash/crc32"
	"time"

	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/monitoring/outage"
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
	if b.IsWidespread {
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
