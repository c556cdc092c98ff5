package regression

import (
	"strconv"
	"strings"

	"andon/internal/domain/monitoring/mark"
	"andon/internal/lib/words"
	"andon/order"
)

// Measure is what can rise: failed requests, or the responses with a mark.Mark.
type Measure string

// The measures.
const (
	Declined Measure = "declined" // of the checked responses
	Failed   Measure = "failed"   // of all requests
)

// read returns the measure's rate among some requests.
func (m Measure) read(counts order.ResponseCounts) Rate {
	if m == Declined {
		return Rate{Events: counts.Declined, Trials: counts.Checked}
	}
	return Rate{Events: counts.Failed, Trials: counts.Requests}
}

// Rate says how many of some requests were declined, or failed.
type Rate struct {
	Events int64
	Trials int64
}

// plus returns the rate of two sets of requests together.
func (r Rate) plus(other Rate) Rate {
	return Rate{Events: r.Events + other.Events, Trials: r.Trials + other.Trials}
}

// minus returns the rate without some of its requests.
func (r Rate) minus(part Rate) Rate {
	return Rate{Events: r.Events - part.Events, Trials: r.Trials - part.Trials}
}

// share returns the rate as a number from 0 to 1.
func (r Rate) share() float64 { return float64(r.Events) / float64(max(r.Trials, 1)) }

// Describe returns a phrase such as "13 of 991 (1.3%)".
func (r Rate) Describe() string {
	return words.Number(r.Events) + " of " + words.Number(r.Trials) + " (" + words.Percent(r.share()) + ")"
}

// Rise has the rates of a measure before and after a change.
type Rise struct {
	Measure Measure
	Before  Rate
	After   Rate
}

// Describe returns a clause such as "declined requests rose from 1.3% to 60.7%".
func (r Rise) Describe() string {
	what := string(r.Measure) + " requests"
	if d, isMark := mark.Mark(r.Measure).Find(); isMark && r.Measure != Declined {
		what = d.Plural
	}
	return what + " rose from " + words.Percent(r.Before.share()) + " to " + words.Percent(r.After.share())
}

// FormatData returns the fields of a signal that hold the rise.
func (r Rise) FormatData() map[string]string {
	measure, name, hasName := strings.Cut(string(r.Measure), ":")
	data := map[string]string{
		"measure":      measure,
		"before":       strconv.FormatInt(r.Before.Events, 10),
		"before_total": strconv.FormatInt(r.Before.Trials, 10),
		"after":        strconv.FormatInt(r.After.Events, 10),
		"after_total":  strconv.FormatInt(r.After.Trials, 10),
	}
	if hasName {
		data["rating"] = name
	}
	return data
}

// ParseData returns the rise in a signal's fields. A missing number is zero.
func ParseData(data map[string]string) Rise {
	parse := func(side string) Rate {
		events, _ := strconv.ParseInt(data[side], 10, 64)
		trials, _ := strconv.ParseInt(data[side+"_total"], 10, 64)
		return Rate{Events: events, Trials: trials}
	}
	return Rise{Measure: Measure(words.Join(":", data["measure"], data["rating"])), Before: parse("before"), After: parse("after")}
}
