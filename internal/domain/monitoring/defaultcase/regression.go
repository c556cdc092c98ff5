package defaultcase

import (
	"strings"

	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/monitoring/regression"
	"andon/internal/lib/words"
	"andon/signaltype"
)

// regressionGroup, followed by the ID of a change, is the group of its case. Stored cases have this text.
const regressionGroup = signaltype.ChangeRegressed + ":"

// FindRegressedChange returns the ID of the change that a default case's signal blames for a rise, or "".
func FindRegressedChange(x *incident.Signal) string {
	if x.Type != signaltype.ChangeRegressed || !IsCopy(x.By, x.Dedup) {
		return ""
	}
	return strings.TrimPrefix(x.Group, regressionGroup)
}

// explainRegression words the copy of a ChangeRegressed signal. who names its first API key, or its model.
func explainRegression(x *incident.SignalSpec, who string, data map[string]string) {
	rise := regression.ParseData(data)
	if len(x.Subject.Keys) > 1 {
		who += " and others"
	}
	counted := "Requests that failed, or that the provider rejected"
	if rise.Measure == regression.Declined {
		counted = "Checked responses in which the model declined"
	}
	x.Severity = incident.Sev3
	x.Group = regressionGroup + data["change"]
	x.Title = words.Capital(rise.Describe()) + " after the " + words.Join(" of ", data["kind"], who) + " changed"
	x.Text = counted + ": " + rise.Before.Describe() + " before change " + data["change"] + ", and " + rise.After.Describe() + " after it.\n" +
		"The rise may be intended, for example if the change is meant to be stricter. If it is, close this case. Otherwise, roll the change back."
}
