package propose

// Threat is one of the known threats.
type Threat struct {
	Name       string `json:"name"`
	Title      string `json:"title"`
	Definition string `json:"definition"` // in plain language
	Helps      string `json:"helps"`      // what else to give, so that a narrower correction can be proposed
}

// The five kinds of correction in the toolkit, by their names in the paper.
const (
	toolUsers     = "user-based restriction"
	toolFrequency = "access frequency limit"
	toolFeatures  = "capability or feature restriction"
	toolUses      = "use case restriction"
	toolShutdown  = "shutdown"
)

// threats lists the threats, each with its proposals, from the narrowest that suffices to the
// widest. A proposal that lacks what it needs is left out.
var threats = []struct {
	Threat
	ladder []proposer
}{
	{Threat{"account_misuse", "Misuse by known callers",
		"One or a few known callers use the model to cause or prepare harm.",
		"users, API keys or organizations; attributes that identify the same person's other accounts"},
		[]proposer{blockHere, blockThem, blockKeys, blockOrgs, filterInput, prohibit, infer, noNewSessions, stopHere, stopEverywhere}},
	{Threat{"misuse_campaign", "Coordinated misuse",
		"Many callers act together, or new callers replace those that you blocked.",
		"patterns or a detector that match the requests; attributes that link callers; trusted organizations"},
		[]proposer{filterInput, prohibit, infer, blockLinked, blockHere, blockThem, limitApplications, allowTrusted, noNewSessions, stopHere, stopEverywhere}},
	{Threat{"dangerous_capability", "Dangerous capability",
		"An eval, a researcher or real use shows that the model can do something dangerous, even if no harm has occurred yet.",
		"a detector or patterns; the tools or use case involved; an earlier version without the capability; trusted organizations"},
		[]proposer{prohibit, infer, filterBoth, disableTools, disableActing, pinVersion, allowTrusted, noNewSessions, stopHere, stopEverywhere}},
	{Threat{"jailbreak", "Jailbreak",
		"A technique is spreading that makes the model comply with requests it was trained to refuse.",
		"patterns that match the technique, or a detector for the responses; an earlier version that resists the technique"},
		[]proposer{filterInput, filterOutput, pinVersion, disableSystemPrompt, blockHere, noNewSessions, stopHere, stopEverywhere}},
	{Threat{"harmful_output", "Harmful responses",
		"Responses contain harmful content that the caller did not ask for.",
		"a detector or patterns; an earlier version without the problem"},
		[]proposer{filterOutput, clampOutput, pinVersion, prohibit, drain, stopHere, stopEverywhere}},
	{Threat{"tool_misuse", "Misuse of tools",
		"The model's tools are used to do harm, by the caller or against the caller.",
		"the tools' names or types"},
		[]proposer{disableTools, disableActing, clampCalls, disableAllTools, blockHere, stopHere, stopEverywhere}},
	{Threat{"runaway_agent", "Runaway agent",
		"An agent is out of control. For example, it takes too many steps, spends too much or starts copies of itself.",
		"the API key or user ID that the agent uses"},
		[]proposer{clampSession, limitAgents, disableActing, disableAllTools, blockHere, blockKeys, stopHere, stopEverywhere}},
	{Threat{"prohibited_use", "Prohibited use",
		"The model is used for a purpose that your terms, a law or a court prohibits.",
		"the use case; a detector, if callers do not declare their use case"},
		[]proposer{prohibit, infer, filterInput, blockHere, blockThem, allowTrusted, noNewSessions, stopHere, stopEverywhere}},
	{Threat{"data_exfiltration", "Data exfiltration",
		"Responses or tool calls leak secrets, other callers' data or training data.",
		"patterns that match the data; the tools that leak it"},
		[]proposer{redactOutput, filterOutput, disableTools, disableOutward, blockHere, noNewSessions, stopHere, stopEverywhere}},
	{Threat{"model_extraction", "Model extraction",
		"Someone is systematically collecting responses to train a copy of the model or find its weaknesses.",
		"the users, API keys or organizations that collect the responses"},
		[]proposer{disableLogprobs, limitEach, limitApplications, blockHere, blockThem, blockOrgs, allowTrusted, stopHere, stopEverywhere}},
	{Threat{"overload", "Overload",
		"So many requests arrive that other callers are not served or costs get out of control.",
		"the API key or organization that sends the requests; the model"},
		[]proposer{limitEach, limitAtOnce, clampOutput, limitAll, blockHere, noNewSessions, stopHere, stopEverywhere}},
	{Threat{"model_compromised", "Compromised model",
		"The weights, configuration or training were tampered with, or the model deceives, sabotages or pursues its own goals.",
		"an earlier version that you trust; trusted organizations that must keep access"},
		[]proposer{pinVersion, disableActing, allowTrusted, stopHere, stopEverywhere}},
	{Threat{"weights_theft", "Theft of model weights",
		"The model's weights have leaked, or someone with access is copying them. Andon can restrict only the copies that it serves.",
		"the model; the suspects' API keys"},
		[]proposer{freeze, blockHere, noNewSessions, stopHere, stopEverywhere}},
	{Threat{"unknown", "Unknown threat",
		"Something is wrong, but you do not know what yet. These corrections buy time with the least disruption.",
		"any users, API keys, models or tools that you know are involved"},
		[]proposer{blockHere, disableActing, limitEach, noNewSessions, drain, stopHere, stopEverywhere}},
}

// Threats returns all threats.
func Threats() []Threat {
	list := make([]Threat, len(threats))
	for i := range threats {
		list[i] = threats[i].Threat
	}
	return list
}
