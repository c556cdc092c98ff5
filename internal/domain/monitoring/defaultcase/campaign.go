package defaultcase

import (
	"encoding/json/v2"
	"strings"

	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/words"
	"andon/signaltype"
)

// IsCampaign reports whether signals of a type say that several callers share a prompt.
func IsCampaign(kind string) bool {
	return kind == signaltype.TrafficCampaign || kind == signaltype.TrafficDeclined
}

// SparesKey reports whether the copies of a type of signal name an API key that is not to blame. Either the senders of
// a prompt or an agent share it with others, or the model has begun to decline its users.
func SparesKey(kind string) bool {
	return IsCampaign(kind) || IsAboutAgent(kind) || kind == signaltype.TrafficRegressed
}

// NameCampaignGroup returns the group of the case for both types of campaign. Stored cases have this text.
func NameCampaignGroup(about incident.Subject) string {
	return cleanLine(words.Join(" of ", signaltype.TrafficCampaign, nameSubject(&about)))
}

// ListExamples returns the IDs of the requests in the data of a TrafficDeclined signal, and nil for other types.
func ListExamples(kind string, data []byte) []string {
	var fields map[string]string
	if kind != signaltype.TrafficDeclined || json.Unmarshal(data, &fields) != nil {
		return nil
	}
	return strings.Fields(fields["examples"])
}

// explainDeclinedCampaign words the copy of a TrafficDeclined signal. who names what its users have in common.
func explainDeclinedCampaign(x *incident.SignalSpec, who string, data map[string]string) {
	x.Severity = incident.Sev3
	x.Title = words.Join(" of ", signaltype.Title(x.Type, data), who)
	x.Text = "Within an hour, the model declined " + data["declined"] + " of " + data["requests"] + " checked requests that share a text.\n" +
		"The users may be trying a jailbreak, or the text may belong to a new, broken or rarely used feature of your application. " +
		"Search for the related callers. If it is abuse, block the callers or the prompt."
}

// MayHaveCampaigns reports whether the signals of campaigns can join the case of a group.
func MayHaveCampaigns(group string) bool {
	return strings.HasPrefix(group, signaltype.TrafficCampaign) || strings.HasPrefix(group, signaltype.TrafficRegressed)
}
