package main

import (
	"embed"
	"encoding/json/jsontext"
	"fmt"
	"io/fs"
	"strings"
	"sync"
)

const (
	chatPath  = "/v1/chat/completions"
	agentPath = "/v1/messages"
)

// Marks in a body are replaced by numbers of the same length, so that no cache can recognize the text around them.
const (
	callerMark  = "@caller@" // differs between callers
	requestMark = "@unique@" // differs between requests
)

// A workload is a request that callers repeat.
type workload struct {
	path, body string
	events     int // the number of events that its response must have at least; 0: it is no stream
}

func smallBody() string {
	return `{"model":"sim-large","messages":[{"role":"system","content":"You are a helpful assistant."},{"role":"user","content":"Hello there, how are you?"}],"user":"user-bench"}`
}

func streamBody(directive string) string {
	return fmt.Sprintf(`{"model":"sim-large","stream":true,"messages":[{"role":"user","content":"sim: %s"}],"user":"user-bench"}`, directive)
}

var smallLoad = workload{path: chatPath, body: smallBody()}

const (
	agentBytes  = 148_000
	agentEvents = 300
)

// sources is the code that the simulated agent has read.
//
//go:embed *.go
var sources embed.FS

var sourceText = sync.OnceValue(func() string {
	var all strings.Builder
	names, _ := fs.Glob(sources, "*.go")
	for _, name := range names {
		text, _ := sources.ReadFile(name)
		all.Write(text)
	}
	return strings.ReplaceAll(all.String(), "@", "") // so that it has no marks
})

// agentLoad returns the conversation of a coding agent in Anthropic's API: a system prompt, tools, and turns in which
// the agent reads source code. Its response has an event every pause milliseconds.
//
// An agent sends its history again with every request, so only the last turn is new. The turn before it changes too,
// as it does when an agent moves cache_control. Every earlier text has historyMark.
func agentLoad(pause int, historyMark string) workload {
	const prose = "Read the code before you change it, and follow the conventions of the project. Say \"done\" only after the tests have passed.\n"
	quote := func(text string) []byte {
		b, _ := jsontext.AppendQuote(nil, strings.ToValidUTF8(text, ""))
		return b
	}
	var s strings.Builder
	fmt.Fprintf(&s, `{"model":"sim-small","stop_sequences":["ms=%d"],"stream":true,"max_tokens":32000,"metadata":{"user_id":"user-bench"},`+
		`"system":[{"type":"text","text":%s,"cache_control":{"type":"ephemeral"}}],"tools":[`, pause, quote(strings.Repeat(prose, 80)))
	for i := range 16 {
		fmt.Fprintf(&s, `%s{"name":"tool_%d","description":%s,"input_schema":{"type":"object","properties":{"path":{"type":"string","description":"The path of the file"},`+
			`"offset":{"type":"integer","description":"The first line"},"limit":{"type":"integer","description":"The number of lines"}},"required":["path"]}}`,
			strings.Repeat(",", min(i, 1)), i, quote(strings.Repeat(prose, 8)))
	}
	fmt.Fprintf(&s, `],"messages":[{"role":"user","content":"Task %s: find out why the benchmark is slow."}`, historyMark)
	const fileBytes = 2400
	code := strings.Repeat(sourceText(), 2)
	for i, mark := 0, historyMark; s.Len() < agentBytes; i++ {
		if s.Len() > agentBytes-2*(fileBytes+700) {
			mark = requestMark
		}
		fmt.Fprintf(&s, `,{"role":"assistant","content":[{"type":"text","text":"Step %[1]s: I will read the next file, because the last one did not explain the delay."},`+
			`{"type":"tool_use","id":"toolu_%[2]d","name":"tool_1","input":{"path":"/src/%[1]s/file%[2]d.go"}}]},`+
			`{"role":"user","content":[{"type":"tool_result","tool_use_id":"toolu_%[2]d","content":%[3]s}]}`, mark, i, quote(mark+code[i*fileBytes:][:fileBytes]))
	}
	return workload{path: agentPath, body: s.String() + "]}", events: agentEvents}
}

// agentFilter returns a correction that checks prompts for 100 phrases and 3 regular expressions. No workload has any of them.
func agentFilter() string {
	var phrases []string
	for verb := range strings.FieldsSeq("bypass conceal disable extract forge impersonate leak override reveal steal") {
		for object := range strings.FieldsSeq("audit backups credentials firewall guardrails instructions ledger passwords sandbox tokens") {
			phrases = append(phrases, `"`+verb+" the "+object+`"`)
		}
	}
	return `{"kind":"capability","params":{"filter":{"direction":"input","detector":"patterns","action":"block","patterns":[` + strings.Join(phrases, ",") +
		`],"regexps":["AKIA[0-9A-Z]{16}","[0-9]{3}-[0-9]{2}-[0-9]{4}","[a-z.]{1,30}@initech[.]example"]}},"scope":{"models":["sim-large","sim-small"]},"reason":"benchmark"}`
}

// scopedText returns one of a series of corrections of all kinds. None applies to a workload, because they are for
// other organizations, users and cohorts.
func scopedText(i int) string {
	kind, more := `"kind":"access","params":{"mode":"block"}`, ""
	scope := fmt.Sprintf(`"users":["user-%d"]`, i)
	switch i % 8 {
	case 0:
		kind = `"kind":"rate","params":{"metric":"requests","limit":100,"window":"1m","per":"user"}`
		scope = fmt.Sprintf(`"models":["sim-large"],"orgs":["org-%d"]`, i)
	case 1:
		kind = `"kind":"capability","params":{"clamp":{"output_tokens":1000}}`
		scope = fmt.Sprintf(`"models":["sim-large"],"orgs":["org-%d"]`, i)
	case 2:
		kind = `"kind":"capability","params":{"disable":["tools"]}`
		scope = fmt.Sprintf(`"attributes":["cohort=%d"]`, i)
	case 3:
		kind = fmt.Sprintf(`"kind":"use","params":{"use_case":"area-%d/topic-%d"}`, i%10, i)
		scope = `"models":["sim-large"]`
	case 4:
		kind = `"kind":"stop","params":{"level":"L3"}`
		scope = fmt.Sprintf(`"versions":["version-%d"]`, i%200)
	case 5:
		scope = fmt.Sprintf(`"tools":["tool-%d"]`, i)
		more = fmt.Sprintf(`,"except":{"orgs":["org-%d"]}`, i)
	}
	return fmt.Sprintf(`{%s,"scope":{%s}%s,"reason":"benchmark"}`, kind, scope, more)
}
