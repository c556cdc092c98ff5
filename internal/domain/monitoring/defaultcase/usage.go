package defaultcase

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"fmt"
	"strconv"
	"time"

	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/monitoring/usage"
	"andon/internal/lib/words"
	"andon/signaltype"
)

func explainUsage(id, who string, data map[string]string) (title, text string) {
	format := func(field string) string {
		n, _ := strconv.ParseFloat(data[field], 64)
		return FormatAmount(n, data["metric"])
	}
	const baseline = "\nThe baseline comes from the previous 14 days. A caller with little history is compared with typical callers."
	switch data["rule"] {
	case usage.Burst:
		text = fmt.Sprintf("%s used %s in 10 minutes, against a baseline of %s.", words.Capital(who), format("used"), format("usual")) + baseline
	case usage.Runaway:
		text = fmt.Sprintf("%s used %s in 10 minutes, against at most %s before.", words.Capital(who), format("used"), format("usual")) +
			"\nThe key has too little history for a baseline, so Andon compares it with its own past and with all other keys."
	case usage.Sustained:
		text = fmt.Sprintf("%s used at least %s every 10 minutes for an hour or longer, against a baseline of %s.", words.Capital(who), format("used"), format("usual")) + baseline
	default:
		who = "a user of " + who
		text = fmt.Sprintf("%s used %s in an hour, against %s in their busiest hour of the past week. Signal %s identifies the user.", words.Capital(who), format("used"), format("usual"), id)
	}
	return "Unusual usage by " + who, text + "\nThe cause may be a new batch job, a retry loop or a stolen key. If the owner expects this usage, close the case, and Andon accepts the new level."
}

// FormatAmount returns an amount of a metric with its unit, such as "1,200 requests" or "5.25 USD".
func FormatAmount(n float64, metric string) string {
	if metric == signaltype.Spend {
		return fmt.Sprintf("%.2f USD", n)
	}
	return words.Number(int64(n)) + " " + words.Metric(int64(n), metric)
}

// NameUsageGroup returns the group of the cases about the usage of an API key, or of an organization if key is empty.
func NameUsageGroup(org, key string) string {
	about := incident.Subject{Keys: cleanNames([]string{key}), Orgs: cleanNames([]string{org})}
	return cleanLine(words.Join(" of ", signaltype.TrafficUnusual, nameSubject(&about)))
}

// Surge is the period in which an API key's usage has become unusual.
type Surge struct {
	Since, Until   time.Time
	CountsRequests bool // The number of requests was unusual, and not their size.
}

// ReadSurge returns the period of a signal about the usage of an API key, or nil for any other signal.
func ReadSurge(kind string, raw jsontext.Value) *Surge {
	var data map[string]string
	if kind != signaltype.TrafficUnusual || json.Unmarshal(raw, &data) != nil || data["by"] != "key" {
		return nil
	}
	at, err := time.Parse(time.RFC3339, data["at"])
	if err != nil { // An earlier release has sent it.
		return nil
	}
	length := usage.Interval
	if data["rule"] == usage.Sustained {
		length = time.Hour + usage.Interval
	}
	const margin = time.Minute // A signal's requests are dated by the first of them.
	return &Surge{Since: at.Add(-length - margin), Until: at.Add(margin), CountsRequests: data["metric"] == signaltype.Requests}
}
