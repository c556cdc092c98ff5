package defaultcase

import (
	"fmt"
	"hash/crc32"
	"time"

	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/monitoring/refusing"
	"andon/internal/lib/words"
	"andon/signaltype"
)

// IsAboutRefusals reports whether a signal with this sender, type and deduplication key says that Andon is refusing
// requests without intent.
func IsAboutRefusals(sender, kind, dedup string) bool {
	return kind == signaltype.TrafficCalls && IsCopy(sender, dedup)
}

// NameRefusals returns the deduplication key and the group for the signal of a period of refusals. Each period has a
// group of its own, because a signal that joined an old case would alert nobody.
func NameRefusals(f refusing.Finding) (dedup, group string) {
	sum := crc32.ChecksumIEEE([]byte(f.Key())) // The key may name a confidential correction.
	return fmt.Sprintf("g-refusals-%d-%08x", f.From.Unix(), sum), fmt.Sprintf("refusals at %s (%08x)", f.From.UTC().Format(time.RFC3339), sum)
}

// ExplainRefusals returns the signal that opens the case of a period of refusals. It names no callers, because they are
// its victims, and no correction, because not every reader of the case may see that.
func ExplainRefusals(b refusing.Began) incident.SignalSpec {
	severity := incident.Sev3
	if b.IsWidespread {
		severity = incident.Sev2
	}
	return incident.SignalSpec{
		Type:       signaltype.TrafficCalls,
		Source:     "andon",
		Title:      cleanLine(b.Headline()),
		Text:       "Andon cannot do its job, so " + b.DescribeFigures() + ". No operator has asked for that, and a failover would not help.\n" + words.Capital(refusing.Problem{Cause: b.Cause}.SuggestFix().Says) + ".",
		Severity:   severity,
		Subject:    incident.Subject{Models: cleanNames(b.Models[:min(len(b.Models), maxRefusedModels)])},
		ObservedAt: b.From,
		Dedup:      b.Signal,
		Group:      b.Group,
	}
}

// maxRefusedModels keeps the subject within the limits of a signal.
const maxRefusedModels = 20
