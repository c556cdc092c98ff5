package correction

import (
	"cmp"
	"time"

	"andon/internal/lib/words"
)

var (
	windowNames = map[time.Duration]string{time.Second: "second", time.Minute: "minute", time.Hour: "hour", day: "day"}
	callerNouns = map[string]string{"user": "user", "org": "organization", "key": "API key", "ip": "IP address"}

	spendWindows = map[time.Duration]string{time.Hour: "an hour", day: "a day"}
)

// describeLimit words a rate limit or a spend limit. on names the models, and callers may be empty.
func (d describer) describeLimit(on, callers string) Wording {
	rate, counted := d.describeRate(), d.describeCounted()
	label := "Rate limit: "
	if d.Params.Amount != "" {
		label = "Spend limit: "
	}
	title := label + rate + counted + on + addPrefix(" for ", callers)
	object := cmp.Or(callers, "all callers") + " to " + rate + counted + on
	if noun := callerNouns[d.Params.Per]; callers == "" && noun != "" {
		object = "each " + noun + " to " + rate + on
	}
	return Wording{title, "limit " + object, "Limited " + object}
}

// describeRate returns "10 requests per minute" or "$40 a day".
func (d describer) describeRate() string {
	p := &d.Params
	window := time.Duration(p.Window)
	text := words.Metric(0, p.Metric)
	if p.Amount != "" {
		text = words.Dollars(p.Amount)
	} else if p.Limit != nil {
		text = words.Number(*p.Limit) + " " + words.Metric(*p.Limit, p.Metric)
	}
	switch {
	case window <= 0:
		return text
	case p.Amount != "" && p.Window == Month:
		return text + " a month"
	case p.Amount != "" && spendWindows[window] != "":
		return text + " " + spendWindows[window]
	}
	return text + " per " + cmp.Or(windowNames[window], p.Window.String())
}

// describeCounted says whose requests share a count, as in " per API key". It returns "" if the scope names the only
// caller that is counted.
func (d describer) describeCounted() string {
	per, s := d.Params.Per, &d.Scope
	switch {
	case (per == "" || per == "global") && len(s.Keys) == 1:
		return ""
	case per == "" || per == "global":
		return " in total"
	case per == "key" && len(s.Keys) == 1,
		per == "org" && len(s.Orgs) == 1,
		per == "org" && len(s.Orgs) == 0 && len(s.Keys) == 1,
		per == "user" && len(s.Users) == 1 && len(s.Orgs) == 1:
		return ""
	}
	return " per " + cmp.Or(callerNouns[per], per)
}
