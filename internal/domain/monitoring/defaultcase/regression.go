package defaultcase

import (
	"cmp"
	"strings"

	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/monitoring/mark"
	"andon/internal/domain/monitoring/regression"
	"andon/internal/lib/words"
	"andon/signaltype"
)

// regressionGroup, followed by the ID of a change, is the group of its case. Stored cases have this text.
const regressionGroup = signaltype.ChangeRegressed + ":"

// changeSource, followed by the ID of a change, is the source of a copy that has joined a case of another group.
const changeSource = "change:"

// FindRegressedChange returns the ID of the change that a default case's signal blames for a rise, or "".
func FindRegressedChange(x *incident.Signal) string {
	if x.Type != signaltype.ChangeRegressed || !IsCopy(x.By, x.Dedup) {
		return ""
	}
	if id, hasMoved := strings.CutPrefix(x.Source, changeSource); hasMoved {
		return id
	}
	return ReadChangeInGroup(x.Group)
}

// ReadChangeInGroup returns the ID of the change in the group that Explain gives a ChangeRegressed signal.
func ReadChangeInGroup(group string) string { return strings.TrimPrefix(group, regressionGroup) }

// MoveToGroup makes a copy join the case of another group. The state keeps no signal's data, so the ID of a change
// moves from the group to the source.
func MoveToGroup(x *incident.SignalSpec, group string) {
	if x.Type == signaltype.ChangeRegressed {
		x.Source = changeSource + ReadChangeInGroup(x.Group)
	}
	x.Group = group
}

// NameRiseGroup returns the group of the case for rises without a known cause. They are grouped by their model, because
// a provider's update reaches all its API keys at once. Stored cases have this text.
func NameRiseGroup(model string) string {
	return cleanLine(signaltype.TrafficRegressed + " of model " + model)
}

// explainRise words the copy of a TrafficRegressed signal. who names its API key.
func explainRise(x *incident.SignalSpec, who string, data map[string]string) {
	rise := regression.ParseData(data)
	model := strings.Join(x.Subject.Models, "")
	if len(x.Subject.Keys)+len(x.Subject.Orgs) == 0 {
		who = "callers without an API key"
	}
	x.Severity = incident.Sev3
	x.Group = NameRiseGroup(model)
	x.Title = words.Capital(rise.Describe()) + " for " + words.Join(" on ", who, model)
	if d, isOther := findOtherMark(rise); isOther {
		x.Group = cleanLine(x.Group + " for " + cmp.Or(strings.Join(x.Subject.Orgs, ""), "no organization")) // Its cause may be the customer's own.
		x.Text = describeMark(d) + ": " + rise.Before.Describe() + " before, and " + rise.After.Describe() + " now.\n" +
			"Andon has recognized no change that explains this. If the rise is intended, close this case."
		return
	}
	x.Text = "Checked responses in which the model declined: " + rise.Before.Describe() + " before, and " + rise.After.Describe() + " now.\n" +
		"Andon has recognized no change that explains this. The application may have a new system prompt, the provider may have updated the model, " +
		"or users may be sending other requests. If the rise is intended, close this case."
}

// explainRegression words the copy of a ChangeRegressed signal. who names its first API key, or its model.
func explainRegression(x *incident.SignalSpec, who string, data map[string]string) {
	rise := regression.ParseData(data)
	if len(x.Subject.Keys) > 1 {
		who += " and others"
	}
	if data["kind"] == "version" && len(x.Subject.Models) > 0 {
		who = "model " + x.Subject.Models[0]
	}
	advice := "The rise may be intended, for example if the change is meant to be stricter. If it is, close this case. Otherwise, roll the change back."
	counted := "Requests that failed, or that the provider rejected"
	if rise.Measure == regression.Declined {
		counted = "Checked responses in which the model declined"
	}
	if d, isOther := findOtherMark(rise); isOther {
		counted = describeMark(d)
		advice = "If the rise is intended, close this case. Otherwise, roll the change back."
	}
	x.Severity = incident.Sev3
	x.Group = regressionGroup + data["change"]
	x.Title = words.Capital(rise.Describe()) + " after the " + words.Join(" of ", data["kind"], who) + " changed"
	x.Text = counted + ": " + rise.Before.Describe() + " before change " + data["change"] + ", and " + rise.After.Describe() + " after it.\n" + advice
}

// findOtherMark returns the mark of a rise, unless it is about declined or failed requests.
func findOtherMark(rise regression.Rise) (mark.Definition, bool) {
	d, isMark := mark.Mark(rise.Measure).Find()
	return d, isMark && d.Mark != mark.Declined
}

func describeMark(d mark.Definition) string {
	return words.Capital(d.Plural) + " among the " + d.Compared
}
