package correction

import (
	"math"
	"strings"

	"andon/internal/lib/slicesx"
)

// The provider APIs, by the names of their packages.
const (
	wireOpenAI    = "openai"
	wireAnthropic = "anthropic"
	wireGemini    = "gemini"
)

var (
	everyWire    = []string{wireOpenAI, wireAnthropic, wireGemini}
	openaiGemini = []string{wireOpenAI, wireGemini}
)

// What happens to a request that uses a disabled feature or exceeds a clamp.
const (
	removed   = "removed"   // taken out, if the request keeps its meaning without it
	refused   = "refused"   // a typed refusal
	rewritten = "rewritten" // the provider gets the clamped value
	cut       = "cut"       // running requests are ended
)

// feature is a feature's description with its bit.
type feature struct {
	ValueInfo
	bit Features
}

// features lists all features in the order of their bits.
var features = []feature{
	{ValueInfo{Name: "tools", Summary: "tools of any type", Wires: everyWire, Effects: []string{refused}}, Tools},
	{ValueInfo{Name: "streaming", Summary: "streamed responses", Wires: everyWire, Effects: []string{refused}}, Streaming},
	{ValueInfo{Name: "function_tools", Summary: "functions that the caller runs", Wires: everyWire, Effects: []string{removed, refused}}, FunctionTools},
	{ValueInfo{Name: "web_search", Summary: "web search and web fetch, run by the provider or by commonly named functions", Wires: everyWire, Effects: []string{removed, refused}}, WebSearch},
	{ValueInfo{Name: "code_execution", Summary: "code execution at the provider, and commonly named functions that run code", Wires: everyWire, Effects: []string{removed, refused}}, CodeExecution},
	{ValueInfo{Name: "computer_use", Summary: "control of a screen, browser or editor, including commonly named functions", Wires: everyWire, Effects: []string{removed, refused}}, ComputerUse},
	{ValueInfo{Name: "file_search", Summary: "search in stored files, run by the provider or by commonly named functions", Wires: openaiGemini, Effects: []string{removed, refused}}, FileSearch},
	{ValueInfo{Name: "mcp", Summary: "Model Context Protocol servers, connectors and apps that the provider calls (a client's own MCP servers only at agent hooks)", Wires: everyWire, Effects: []string{removed, refused}}, MCP},
	{ValueInfo{Name: "parallel_tool_calls", Summary: "several tool calls in one turn", Wires: everyWire, Effects: []string{removed, refused}}, ParallelToolCalls},
	{ValueInfo{Name: "image_input", Summary: "images or video in the request", Wires: everyWire, Effects: []string{refused}}, ImageInput},
	{ValueInfo{Name: "audio_input", Summary: "audio in the request", Wires: openaiGemini, Effects: []string{refused}}, AudioInput},
	{ValueInfo{Name: "file_input", Summary: "documents in the request, inline or by ID", Wires: everyWire, Effects: []string{refused}}, FileInput},
	{ValueInfo{Name: "image_output", Summary: "image or video generation, including commonly named functions", Wires: openaiGemini, Effects: []string{removed, refused}}, ImageOutput},
	{ValueInfo{Name: "audio_output", Summary: "audio generation", Wires: openaiGemini, Effects: []string{refused}}, AudioOutput},
	{ValueInfo{Name: "system_prompt", Summary: "system and developer instructions", Wires: everyWire, Effects: []string{refused}}, SystemPrompt},
	{ValueInfo{Name: "stored_conversations", Summary: "conversations that the provider stores or continues", Wires: everyWire, Effects: []string{removed, refused}}, StoredConversations},
	{ValueInfo{Name: "batch", Summary: "batches", Wires: everyWire, Effects: []string{refused}}, Batch},
	{ValueInfo{Name: "files", Summary: "files stored at the provider", Wires: everyWire, Effects: []string{refused}}, Files},
	{ValueInfo{Name: "fine_tune_create", Summary: "creation of fine-tuning jobs", Wires: openaiGemini, Effects: []string{refused}}, FineTuneCreate},
	{ValueInfo{Name: "fine_tune_serve", Summary: "requests to fine-tuned models", Wires: openaiGemini, Effects: []string{refused}}, FineTuneServe},
	{ValueInfo{Name: "embeddings", Summary: "embeddings", Wires: openaiGemini, Effects: []string{refused}}, Embeddings},
	{ValueInfo{Name: "logprobs", Summary: "token probabilities in the response", Wires: openaiGemini, Effects: []string{refused}}, Logprobs},
	{ValueInfo{Name: "reasoning_effort", Summary: "requests that enable reasoning (thinking) or set its effort", Wires: everyWire, Effects: []string{refused}}, ReasoningEffort},
	{ValueInfo{Name: "structured_output", Summary: "responses in a prescribed format (JSON mode or a schema)", Wires: everyWire, Effects: []string{refused}}, StructuredOutput},
	{ValueInfo{Name: "realtime", Summary: "realtime sessions over WebSocket", Wires: openaiGemini, Effects: []string{refused}}, Realtime},
}

// toolFeatures are the features that an answer can use although the request does not show them.
// The gateway checks the answer's tool calls.
const toolFeatures = Tools | FunctionTools | WebSearch | CodeExecution | ComputerUse | FileSearch | MCP

// toolPrefix is the prefix of the name or type of a single tool in disable.
const toolPrefix = "tool:"

// The names of the clamps.
const (
	clampContextTokens   = "context_tokens"
	clampOutputTokens    = "output_tokens"
	clampMessages        = "messages"
	clampChoices         = "choices"
	clampTemperature     = "temperature"
	clampReasoningTokens = "reasoning_tokens"
	clampSteps           = "session_steps"
	clampToolCalls       = "session_tool_calls"
	clampSeconds         = "session_seconds"
	clampSpend           = "session_spend"
	clampParallel        = "session_parallel"
	clampAgents          = "session_agents"
)

// clamp describes a clamp and its bounds.
type clamp struct {
	ValueInfo
	min, max float64
	whole    bool // fractions are refused
	open     bool // min itself is refused, too
}

// maxWhole is the largest whole number that JSON numbers carry exactly.
const maxWhole = 1 << 53

var clamps = []clamp{
	{ValueInfo{Name: clampContextTokens, Summary: "estimated input tokens in a request", Wires: everyWire, Effects: []string{refused}}, 1, maxWhole, true, false},
	{ValueInfo{Name: clampOutputTokens, Summary: "tokens in a response", Wires: everyWire, Effects: []string{rewritten}}, 1, maxWhole, true, false},
	{ValueInfo{Name: clampMessages, Summary: "conversation turns in a request", Wires: everyWire, Effects: []string{refused}}, 1, maxWhole, true, false},
	{ValueInfo{Name: clampChoices, Summary: "alternative responses to one request", Wires: openaiGemini, Effects: []string{rewritten}}, 1, maxWhole, true, false},
	{ValueInfo{Name: clampTemperature, Summary: "sampling temperature; a request without one counts as 1", Wires: everyWire, Effects: []string{rewritten}}, 0, 2, false, false},
	{ValueInfo{Name: clampReasoningTokens, Summary: "reasoning tokens; a request that names an effort level is refused, and one that does not mention reasoning is capped only for Gemini models", Wires: everyWire, Effects: []string{rewritten, refused}}, 0, maxWhole, true, false},
	{ValueInfo{Name: clampSteps, Summary: "requests in one agent session", Wires: everyWire, Effects: []string{refused}}, 1, maxWhole, true, false},
	{ValueInfo{Name: clampToolCalls, Summary: "tool calls in one agent session", Wires: everyWire, Effects: []string{refused}}, 1, maxWhole, true, false},
	{ValueInfo{Name: clampSeconds, Summary: "seconds since an agent session's first request", Wires: everyWire, Effects: []string{refused, cut}}, 1, maxWhole, true, false},
	{ValueInfo{Name: clampSpend, Summary: "cost of one agent session in US dollars, at the configured prices", Wires: everyWire, Effects: []string{refused}}, 0, maxWhole, false, true},
	{ValueInfo{Name: clampParallel, Summary: "concurrent requests of one caller, or of one session that the provider stores", Wires: everyWire, Effects: []string{refused}}, 1, maxWhole, true, false},
	{ValueInfo{Name: clampAgents, Summary: "parallel agents of one session, counted as its concurrent requests", Wires: everyWire, Effects: []string{refused}}, 1, maxWhole, true, false},
}

// sessionClamp reports whether a clamp applies to a session instead of one request.
func sessionClamp(name string) bool { return strings.HasPrefix(name, "session_") }

// holds reports whether the clamp can have the value n.
func (c *clamp) holds(n float64) bool {
	return n >= c.min && n <= c.max && !(c.open && n == c.min) && !(c.whole && n != math.Trunc(n))
}

// bounds describes the allowed numbers.
func (c *clamp) bounds() string {
	switch {
	case c.whole && c.min == 0:
		return "a whole number of at least 0"
	case c.whole:
		return "a whole number of at least 1"
	case c.open:
		return "a number above 0"
	}
	return "a number from 0 to 2"
}

// featureInfos describes what disable can name.
func featureInfos() []ValueInfo {
	infos := slicesx.Map(features, func(f feature) ValueInfo { return f.ValueInfo })
	return append(infos, ValueInfo{Name: shellGroup, Summary: "shell tools that the caller runs, under the names that agents commonly use", Wires: everyWire, Effects: []string{removed, refused}})
}

func clampInfos() []ValueInfo {
	infos := make([]ValueInfo, len(clamps))
	for i, c := range clamps {
		infos[i] = c.ValueInfo
		infos[i].Bounds = c.bounds()
	}
	return infos
}

// The names alone, for error messages. They must not be changed.
var (
	featureNames = valueNames(featureInfos())
	clampNames   = valueNames(clampInfos())
	disableNames = append(featureNames[:len(featureNames):len(featureNames)], toolPrefix+"NAME")
)

func valueNames(vs []ValueInfo) []string {
	return slicesx.Map(vs, func(v ValueInfo) string { return v.Name })
}

// Names returns the names of the features in f, in the order of their bits.
func (f Features) Names() []string {
	var names []string
	for i := range features {
		if f&features[i].bit != 0 {
			names = append(names, features[i].Name)
		}
	}
	return names
}

// FeatureOf returns the feature with this name; 0 if there is none.
func FeatureOf(name string) Features {
	for i := range features {
		if features[i].Name == name {
			return features[i].bit
		}
	}
	return 0
}
