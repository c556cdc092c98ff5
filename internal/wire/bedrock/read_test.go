package bedrock

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"testing"

	"andon/correction"
	"andon/internal/wire"
)

// Members of requests.
const (
	hello      = `"messages":[{"role":"user","content":[{"text":"Hello."}]}]`
	afterCall  = `"messages":[{"role":"assistant","content":[{"toolUse":{"name":"a","input":{}}}]},{"role":"user","content":[{"toolResult":{"content":[{"text":"1"}]}}]}]`
	toolA      = `{"toolSpec":{"name":"a"}}`
	toolB      = `{"toolSpec":{"name":"b"}}`
	cachePoint = `{"cachePoint":{"type":"default"}}`
	thinking   = `"thinking":{"type":"enabled","budget_tokens":4000}`
)

func withTools(tools ...string) string {
	return `"toolConfig":{"tools":[` + strings.Join(tools, ",") + `]}`
}

func withVendor(fields string) string { return `"additionalModelRequestFields":{` + fields + `}` }
func withBlock(block string) string   { return `"messages":[{"role":"user","content":[` + block + `]}]` }
func makeBody(members ...string) string {
	return "{" + strings.Join(members, ",") + "}"
}

func countInvoke(body string) string {
	return `{"input":{"invokeModel":{"body":"` + base64.StdEncoding.EncodeToString([]byte(body)) + `"}}}`
}

func readBody(t *testing.T, rt wire.Route, body string) *wire.Envelope {
	t.Helper()
	var e wire.Envelope
	if err := Wire.Read(rt, []byte(body), &e); err != nil {
		t.Fatalf("%s: %v", body, err)
	}
	return &e
}

var featureExamples = map[string]correction.Features{
	`"system":[{"text":"Be brief."}]`:                            correction.SystemPrompt,
	withVendor(`"system":"Be brief."`):                           correction.SystemPrompt,
	withTools(toolA):                                             correction.Tools | correction.FunctionTools | correction.ParallelToolCalls,
	withTools(`{"systemTool":{"name":"nova_grounding"}}`):        correction.Tools | correction.WebSearch,
	withTools(`{"systemTool":{"name":"new"}}`):                   wire.UnknownTool,
	withTools(`{"newKind":{}}`):                                  wire.UnknownTool,
	withVendor(`"tools":[{"type":"computer_20250124"}]`):         correction.Tools | correction.ComputerUse,
	withVendor(thinking):                                         correction.ReasoningEffort,
	withVendor(`"reasoning_config":"high"`):                      correction.ReasoningEffort,
	withVendor(`"reasoning_effort":"high"`):                      correction.ReasoningEffort,
	withVendor(`"reasoningConfig":{"type":"enabled"}`):           correction.ReasoningEffort,
	`"outputConfig":{"textFormat":{"type":"json_schema"}}`:       correction.StructuredOutput,
	withBlock(`{"image":{"source":{"bytes":"AAAA"}}}`):           correction.ImageInput,
	withBlock(`{"video":{"source":{"s3Location":{"uri":"s"}}}}`): correction.ImageInput,
	withBlock(`{"audio":{"source":{"bytes":"AAAA"}}}`):           correction.AudioInput,
	withBlock(`{"document":{"source":{"text":"a"}}}`):            correction.FileInput,
	withBlock(`{"guardContent":{"image":{}}}`):                   correction.ImageInput,
	withBlock(`{"toolResult":{"content":[{"image":{}}]}}`):       correction.ImageInput,
	withBlock(`{"newKind":{}}`):                                  wire.Media,
}

func TestRead_Features(t *testing.T) {
	t.Parallel()
	converse, count := findRoute(t, claude, "converse"), findRoute(t, claude, "count-tokens")
	if e := readBody(t, converse, makeBody(hello)); e.Features != 0 || e.Model != claude || e.Messages != 1 || e.Prior {
		t.Errorf("a plain request is read as %+v", e)
	}
	for member, want := range featureExamples {
		if got := readBody(t, converse, makeBody(member)).Features; got&want != want {
			t.Errorf("%s uses %v, want %v", member, got, want)
		}
		if got := readBody(t, count, `{"input":{"converse":`+makeBody(member)+`}}`).Features; got&want != want {
			t.Errorf("counting %s uses %v, want %v", member, got, want)
		}
	}
}

func TestRead_VendorsOwnBodies(t *testing.T) {
	t.Parallel()
	const messages = `{"max_tokens":9,"messages":[{"role":"user","content":"Hello."}],"tools":[{"name":"a","input_schema":{}}]}`
	for _, tc := range []struct {
		model, action, body string
		limit               int64
		readable            bool
	}{
		{claude, "invoke-with-response-stream", messages, 9, true},
		{claude, "count-tokens", countInvoke(messages), 0, true},
		{gpt, "invoke", `{"max_completion_tokens":9,"messages":[],"tools":[{"type":"function","function":{"name":"a"}}]}`, 9, true},
		{llama, "invoke-with-response-stream", messages, 0, false},
		{llama, "count-tokens", countInvoke(messages), 0, false},
	} {
		rt := findRoute(t, tc.model, tc.action)
		e := readBody(t, rt, tc.body)
		if e.Model != tc.model || e.Stream != rt.Stream ||
			e.MaxTokens != tc.limit || e.Unreadable == tc.readable || slices.Contains(e.Tools, "a") != tc.readable {
			t.Errorf("%s of %s: got %+v", tc.action, tc.model, e)
		}
	}
}

func TestRead_RejectsWhatAWSMayReadDifferently(t *testing.T) {
	t.Parallel()
	for action, bodies := range map[string][]string{
		"converse": {
			``, `null`, `[]`, `{} {}`, `{"messages":"Hello."}`, `{"InferenceConfig":{}}`, `{"inferenceConfig":{"MaxTokens":9}}`,
			`{"inferenceConfig":{"maxTokens":1,"maxTokens":9}}`, `{"inferenceConfig":{"maxTokens":"9"}}`, `{"toolConfig":{"Tools":[]}}`,
			makeBody(withTools(toolA), withTools(toolB)), makeBody(withTools(`{"toolSpec":{"name":"a","Name":"b"}}`)),
			makeBody(withTools(`{"toolSpec":{"name":"a"},"systemTool":{"name":"b"}}`)), makeBody(withBlock(`{"Image":{}}`)),
			makeBody(withVendor(`"Tools":[]`)),
		},
		"count-tokens": {
			`{}`, `{"input":{}}`, `{"input":{"converse":{},"invokeModel":{"body":""}}}`, `{"input":{"invokeModel":{"body":"!"}}}`, countInvoke(`{"messages":`),
		},
	} {
		for _, body := range bodies {
			err := Wire.Read(findRoute(t, claude, action), []byte(body), new(wire.Envelope))
			if p, ok := errors.AsType[*wire.Problem](err); !ok || p.Status != 400 {
				t.Errorf("%s with %s: got the error %v", action, body, err)
			}
		}
	}
}

var (
	limitOutput      = wire.Change{OutputTokens: 2000, Temperature: -1}
	limitTemperature = wire.Change{Temperature: 0.5}
	stripToolA       = wire.Change{StripTools: []string{"a"}, Temperature: -1}
)

var rewriteExamples = []struct {
	change     wire.Change
	body, want string // want is empty if the request has to be refused
}{
	{limitOutput, `{}`, `{"inferenceConfig":{"maxTokens":2000}}`},
	{limitOutput, makeBody(hello), makeBody(`"inferenceConfig":{"maxTokens":2000}`, hello)},
	{limitOutput, `{"inferenceConfig":null}`, `{"inferenceConfig":{"maxTokens":2000}}`},
	{limitOutput, `{"inferenceConfig":{"topP":1}}`, `{"inferenceConfig":{"maxTokens":2000,"topP":1}}`},
	{limitOutput, `{"inferenceConfig":{"maxTokens":null}}`, `{"inferenceConfig":{"maxTokens":2000}}`},
	{limitOutput, `{"inferenceConfig":{"maxTokens":0}}`, `{"inferenceConfig":{"maxTokens":2000}}`},
	{limitOutput, `{"inferenceConfig":{"maxTokens":9}}`, `{"inferenceConfig":{"maxTokens":9}}`},
	{limitOutput, makeBody(`"inferenceConfig":{"maxTokens":9}`, withVendor(`"max_tokens":9000`)), makeBody(`"inferenceConfig":{"maxTokens":9}`, withVendor(`"max_tokens":2000`))},
	{limitOutput, makeBody(withVendor(`"max_gen_len":9000`)), makeBody(`"inferenceConfig":{"maxTokens":2000}`, withVendor(`"max_gen_len":2000`))},
	{limitOutput, makeBody(`"inferenceConfig":{"maxTokens":9000}`, withVendor(thinking)),
		makeBody(`"inferenceConfig":{"maxTokens":2000}`, withVendor(`"thinking":{"type":"enabled","budget_tokens":1024}`))},
	{limitTemperature, `{"inferenceConfig":{"temperature":1}}`, `{"inferenceConfig":{"temperature":0.5}}`},
	{limitTemperature, `{"inferenceConfig":{"topP":1}}`, `{"inferenceConfig":{"temperature":0.5}}`},
	{limitTemperature, makeBody(withVendor(`"temperature":1`)), makeBody(`"inferenceConfig":{"temperature":0.5}`, withVendor(`"temperature":0.5`))},
	{limitTemperature, makeBody(withVendor(thinking + `,"x":1`)), makeBody(`"inferenceConfig":{"temperature":0.5}`, withVendor(`"x":1`))},
	{stripToolA, makeBody(withTools(toolA, toolB)), makeBody(withTools(toolB))},
	{stripToolA, makeBody(afterCall, withTools(toolB, cachePoint, toolA)), makeBody(afterCall, withTools(toolB, cachePoint))},
	{stripToolA, makeBody(withTools(toolB), withVendor(`"x":1,"tools":[{"name":"a"}]`)), makeBody(withTools(toolB), withVendor(`"x":1`))},
	{stripToolA, makeBody(withTools(toolA, cachePoint), withVendor(`"tools":[{"name":"b"}]`)), makeBody(withVendor(`"tools":[{"name":"b"}]`))},
	{stripToolA, makeBody(afterCall, withTools(toolA)), ""},
	{stripToolA, makeBody(afterCall, withTools(toolA), withVendor(`"tools":[{"name":"b"}]`)), ""},
	{stripToolA, `{"toolConfig":{"tools":[` + toolA + `,` + toolB + `],"toolChoice":{"tool":{"name":"a"}}}}`, ""},
}

func TestRewrite_Converse(t *testing.T) {
	t.Parallel()
	for _, tc := range rewriteExamples {
		got, err := wire.Rewrite(nil, []byte(tc.body), readBody(t, findRoute(t, claude, "converse"), tc.body), &tc.change)
		if string(got) != tc.want || errors.Is(err, wire.ErrKept) != (tc.want == "") {
			t.Errorf("%s\nbecame %s (%v)\n  want %s", tc.body, got, err, tc.want)
		}
	}
}

// A rewritten request has to be valid, and within the limits when it is read again.
func FuzzRewrite(f *testing.F) {
	for _, tc := range rewriteExamples {
		f.Add(tc.body, uint8(0))
		f.Add(tc.body, uint8(14))
		f.Add(`{"input":{"converse":`+tc.body+`}}`, uint8(9))
	}
	for member := range featureExamples {
		f.Add(makeBody(member), uint8(14))
	}
	routes := []wire.Route{findRoute(f, claude, "converse"), findRoute(f, claude, "count-tokens")}
	f.Fuzz(func(t *testing.T, body string, choices uint8) {
		rt, change := routes[choices&1], wire.Unchanged
		if choices&2 != 0 {
			change.OutputTokens = 100
		}
		if choices&4 != 0 && rt.API == Converse {
			change.Temperature = 0.5
		}
		if choices&8 != 0 {
			change.StripTools = []string{"a"}
		}
		var e wire.Envelope
		if Wire.Read(rt, []byte(body), &e) != nil {
			return
		}
		got, err := wire.Rewrite(nil, []byte(body), &e, &change)
		if err != nil {
			return
		}
		again := readBody(t, rt, string(got))
		if !json.Valid(got) || change.StripTools != nil && slices.Contains(again.Tools, "a") ||
			change.OutputTokens > 0 && (again.MaxTokens > 100 || again.MaxTokens == 0) ||
			change.Temperature >= 0 && (again.Temperature > 0.5 || again.Temperature < 0) {
			t.Fatalf("%+v gave %s", change, got)
		}
	})
}
