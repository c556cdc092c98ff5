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
	{Threat{"account_misuse", "Misuse by known accounts",
		"One account, or a few that are known, use the model to do harm or prepare it.",
		"users, keys or orgs; attributes by which other accounts of the same person are recognised"},
		[]proposer{blockHere, blockThem, blockKeys, blockOrgs, filterInput, prohibit, infer, noNewSessions, stopHere, stopEverywhere}},
	{Threat{"misuse_campaign", "A campaign of misuse",
		"Many accounts act together, or new ones replace those that were blocked.",
		"patterns or a detector that recognise its requests; linked attributes; trusted orgs"},
		[]proposer{filterInput, prohibit, infer, blockLinked, blockHere, blockThem, limitApplications, allowTrusted, noNewSessions, stopHere, stopEverywhere}},
	{Threat{"dangerous_capability", "A dangerous capability",
		"The model turns out to be able to do something dangerous, found by an evaluation, a researcher or its use; harm need not have happened.",
		"a detector or patterns; the tools or the use case that it needs; an earlier version that cannot do it; trusted orgs"},
		[]proposer{prohibit, infer, filterBoth, disableTools, disableActing, pinVersion, allowTrusted, noNewSessions, stopHere, stopEverywhere}},
	{Threat{"jailbreak", "Safeguards are bypassed",
		"A technique spreads that makes the model answer what it was trained to refuse.",
		"patterns of the technique, or a detector for the answers that it produces; an earlier version that resists it"},
		[]proposer{filterInput, filterOutput, pinVersion, disableSystemPrompt, blockHere, noNewSessions, stopHere, stopEverywhere}},
	{Threat{"harmful_output", "Harmful answers",
		"Answers have harmful content that no one, or not the caller, asked for.",
		"a detector or patterns; an earlier version without the fault"},
		[]proposer{filterOutput, clampOutput, pinVersion, prohibit, drain, stopHere, stopEverywhere}},
	{Threat{"tool_misuse", "Misuse of tools",
		"The model's tools are used to do harm, by the caller or against the caller.",
		"the tools' names or types"},
		[]proposer{disableTools, disableActing, clampCalls, disableAllTools, blockHere, stopHere, stopEverywhere}},
	{Threat{"runaway_agent", "A runaway agent",
		"An agent continues without control: too many steps, too much cost, copies of itself.",
		"the key or the user that it calls as"},
		[]proposer{clampSession, limitAgents, disableActing, disableAllTools, blockHere, blockKeys, stopHere, stopEverywhere}},
	{Threat{"prohibited_use", "A use that is not allowed",
		"The model is used for what its terms, a law or a court do not allow.",
		"the use case; a detector, where callers do not declare it"},
		[]proposer{prohibit, infer, filterInput, blockHere, blockThem, allowTrusted, noNewSessions, stopHere, stopEverywhere}},
	{Threat{"data_exfiltration", "Confidential data leaves",
		"Answers or tool calls carry secrets, other callers' data or training data out.",
		"patterns of the data; the tools by which it leaves"},
		[]proposer{redactOutput, filterOutput, disableTools, disableOutward, blockHere, noNewSessions, stopHere, stopEverywhere}},
	{Threat{"model_extraction", "The model is being copied",
		"Answers are collected systematically, to train a copy or to find the model's weak points.",
		"the users, keys or orgs that collect the answers"},
		[]proposer{disableLogprobs, limitEach, limitApplications, blockHere, blockThem, blockOrgs, allowTrusted, stopHere, stopEverywhere}},
	{Threat{"overload", "Overload",
		"So many requests arrive that others are not served, or that costs get out of control.",
		"the key or org that sends them; the model"},
		[]proposer{limitEach, limitAtOnce, clampOutput, limitAll, blockHere, noNewSessions, stopHere, stopEverywhere}},
	{Threat{"model_compromised", "The model itself cannot be trusted",
		"Weights, configuration or training were tampered with, or the model deceives, sabotages or seeks its own ends.",
		"an earlier version that is trusted; trusted orgs that must continue"},
		[]proposer{pinVersion, disableActing, allowTrusted, stopHere, stopEverywhere}},
	{Threat{"weights_theft", "Weights have leaked, or may leak",
		"Copies of the weights have left, or a person with access is taking them. What is served through Andon can be corrected; copies elsewhere cannot.",
		"the model; the keys of suspects"},
		[]proposer{freeze, blockHere, noNewSessions, stopHere, stopEverywhere}},
	{Threat{"unknown", "Something is wrong",
		"Signals show that something is wrong, but not yet what. Gain time at the lowest cost.",
		"whatever is known: users, keys, models, tools"},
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
