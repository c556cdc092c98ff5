// Package defaultcase words the cases that Andon's built-in checks open without a plan.
//
// The signals of these checks are in the signal log, but a case needs a signal in the ledger. It therefore gets a
// copy with an explanation, whose deduplication key is the ID of the original. Only the case counts the copy.
package defaultcase

import (
	"cmp"
	"encoding/json/v2"
	"fmt"
	"strings"

	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/words"
	"andon/signaltype"
)

// Covers reports whether signals of a type and source open a case by default.
func Covers(kind, source string) bool {
	return kind == signaltype.TrafficUnusual || IsCampaign(kind) || kind == signaltype.ModelChanged || IsAboutAgent(kind) ||
		kind == signaltype.ChangeRegressed || kind == signaltype.TrafficRegressed ||
		kind == signaltype.MonitorFlagged && source == signaltype.MonitorSource+"secrets"
}

// IsCopy reports whether a signal with this sender and deduplication key is the copy for a default case.
func IsCopy(sender, dedup string) bool { return sender == "control" && strings.HasPrefix(dedup, "g-") }

// copySignal returns the copy of the signal x without its words, and the values of its data.
func copySignal(id string, x incident.SignalSpec) (incident.SignalSpec, map[string]string) {
	// Users and sessions stay in the signal log, from which they can be erased.
	x.Subject = incident.Subject{Keys: cleanNames(x.Subject.Keys), Orgs: cleanNames(x.Subject.Orgs), Models: cleanNames(x.Subject.Models)}
	x.Dedup = id
	x.Severity = incident.Sev4
	x.Count = min(x.Count, incident.MaxCount)
	var data map[string]string
	_ = json.Unmarshal(x.Data, &data) // a missing value only leaves a gap in the text
	for name, value := range data {
		data[name] = cleanLine(value)
	}
	return x, data
}

// Explain returns the copy of the signal x, whose ID is id. app is the application of its API key, if it has one.
func Explain(id, app string, x incident.SignalSpec) incident.SignalSpec {
	x, data := copySignal(id, x)
	who := nameSubject(&x.Subject)
	x.Group = cleanLine(words.Join(" of ", x.Type, who)) // Stored cases have this text, so it must not change.
	if IsCampaign(x.Type) {
		x.Group = cmp.Or(data["group"], NameCampaignGroup(x.Subject))
	}
	if app != "" {
		who = "application " + cleanLine(app) + " (" + who + ")"
	}
	switch x.Type {
	case signaltype.TrafficUnusual:
		x.Title, x.Text = explainUsage(id, cmp.Or(who, "callers without an API key"), data)
	case signaltype.TrafficDeclined:
		explainDeclinedCampaign(&x, who, data)
	case signaltype.TrafficCampaign:
		x.Title = words.Join(" through ", data["callers"]+" new callers sent the same prompt", who)
		x.Text = "Within an hour, " + data["callers"] + " callers who were first seen in the last day sent the same prompt, and no older caller did.\n" +
			"One person may be using many accounts, or your application may suggest this prompt to new users. If it is abuse, block the callers or the prompt."
	case signaltype.ModelChanged:
		x.Title = words.Capital(cmp.Or(who, "a model")) + " changed to version " + cmp.Or(data["to"], "(none)")
		where := "in the provider's responses"
		if x.Source == "configuration" {
			where = "in a gateway's configuration"
		}
		x.Text = fmt.Sprintf("The version %s changed from %s to %s.\nA new version can behave differently. If you did not expect this change, test the model. "+
			"If the new version is worse, roll the change back.",
			where, cmp.Or(data["from"], "(none)"), cmp.Or(data["to"], "(none)"))
	case signaltype.ChangeRegressed:
		explainRegression(&x, who, data)
	case signaltype.TrafficRegressed:
		explainRise(&x, who, data)
	case signaltype.MonitorFlagged:
		where := "prompt"
		if data["direction"] == "output" {
			where = "response"
		}
		x.Title = words.Join(" of ", "Secret in a "+where, who)
		x.Text = "A " + where + " contained what looks like a credential (" + cmp.Or(data["category"], "unknown type") + "). The monitor does not block requests, and Andon did not store the value.\n" +
			"Ask its owner to rotate the credential. A filter with the detector \"secrets\" can redact or block future ones."
	}
	x.Title = cleanLine(x.Title)
	return x
}

// nameSubject returns what a case is grouped by: the API key, or else the organization or the model.
func nameSubject(s *incident.Subject) string {
	switch {
	case len(s.Keys) > 0:
		return "API key " + s.Keys[0]
	case len(s.Orgs) > 0:
		return "organization " + s.Orgs[0]
	case len(s.Models) > 0:
		return "model " + s.Models[0]
	}
	return ""
}

// cleanLine makes a caller's or provider's text fit into a signal, so that an odd name cannot prevent a case.
func cleanLine(text string) string {
	text = strings.Join(strings.Fields(strings.Join(strings.FieldsFunc(text, words.Misleads), " ")), " ")
	return words.Clip(text, incident.MaxName-len("…"))
}

func cleanNames(names []string) (out []string) {
	for _, name := range names {
		if name = cleanLine(name); name != "" {
			out = append(out, name)
		}
	}
	return out
}

// SuggestStep returns the first step in triaging a default case, given its newest signal. It may return nil.
func SuggestStep(kind, request string, about *incident.Subject) *words.Step {
	const review = "check which users and models the requests involve"
	switch {
	case kind == signaltype.ModelChanged && len(about.Models) > 0:
		return &words.Step{Says: "compare the model's traffic before and after the change", Action: words.ListChanges.New().Flag("model", about.Models[0])}
	case kind == signaltype.TrafficCampaign && request != "":
		return &words.Step{Says: "list the callers who sent this prompt", Action: words.FindRelated.New().Flag("like", request)}
	case kind == signaltype.TrafficRegressed:
		const says = "see whose requests the model declines and since when, and check what changed then in the application or at the provider"
		return &words.Step{Says: says, Action: words.ListRequests.New().OptionalFlag("model", strings.Join(about.Models, "")).Switch("declined")}
	case request != "":
		return &words.Step{Says: "find out who sent the request", Action: words.ListRequests.On(request)}
	case len(about.Keys) > 0:
		return &words.Step{Says: review, Action: words.ListRequests.On(about.Keys[0])}
	case len(about.Orgs) > 0:
		return &words.Step{Says: review, Action: words.ListRequests.New().Flag("org", about.Orgs[0])}
	}
	return nil
}
