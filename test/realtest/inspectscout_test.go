//go:build real

package realtest

import (
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
)

// scoutPython returns a Python with Inspect Scout, whose importer for ATIF needs harbor and Python 3.12.
func scoutPython(t *testing.T) string {
	python := condaProgram(t, "python3.12", "python=3.12")
	requirements := []string{"inspect-scout==0.7.1", "harbor==0.26.0"}
	dir := installOnce(t, "inspect-scout", strings.Join(requirements, " "), func(dir string) {
		runInstaller(t, "Inspect Scout", python, "-m", "venv", dir)
		runInstaller(t, "Inspect Scout", append([]string{filepath.Join(dir, "bin", "pip"), "install", "-q", "--no-compile"}, requirements...)...)
	})
	return filepath.Join(dir, "bin", "python")
}

// importIntoScout imports a folder into a new database of Inspect Scout, and writes the transcripts that it reads back.
const importIntoScout = `
import asyncio, json, sys
from inspect_scout import TranscriptContent, transcripts_db, transcripts_from
from inspect_scout.sources import atif

def describe(message):
    calls = [call.function + json.dumps(call.arguments)[:20] for call in getattr(message, "tool_calls", None) or []]
    return " ".join(filter(None, [message.role, getattr(message, "function", None), message.text.split("\n")[0], *calls]))

def summarize(info, transcript):
    responses = [event for event in transcript.events if event.event == "model"]
    subagents = []
    for span in [event for event in transcript.events if event.event == "span_begin" and event.type == "agent"]:
        last = [event for event in responses if event.span_id == span.id][-1]
        subagents.append([describe(message) for message in [*last.input, last.output.message]])
    return {
        "Messages": [describe(message) for message in transcript.messages],
        "Subagents": subagents,
        "EventTokens": sum(event.output.usage.total_tokens for event in responses),
        "TotalTokens": info.total_tokens or 0,
    }

async def main(folder, database):
    async with transcripts_db(database) as db:
        await db.insert(atif(path=folder))
    sessions = {}
    async with transcripts_from(database).reader() as reader:
        async for info in reader.index():
            sessions[info.source_id] = summarize(info, await reader.read(info, TranscriptContent(messages="all", events="all")))
    with open(database + ".json", "w") as out:
        json.dump(sessions, out)

asyncio.run(main(*sys.argv[1:]))
`

// scoutTranscript is a session as Inspect Scout has it.
type scoutTranscript struct {
	Messages                 []string
	Subagents                [][]string // the messages in the last event of each
	EventTokens, TotalTokens int64
}

func readWithScout(t *testing.T, python, folder string) map[string]scoutTranscript {
	database := filepath.Join(t.TempDir(), "transcripts")
	scout := exec.CommandContext(t.Context(), python, "-c", importIntoScout, folder, database)
	scout.Env = slices.Concat(os.Environ(), noTelemetry, []string{"HARBOR_TELEMETRY=0", "HOME=" + t.TempDir()})
	if out, err := scout.CombinedOutput(); err != nil {
		t.Fatalf("Inspect Scout failed: %v\n%s", err, out)
	}
	result, err := os.ReadFile(database + ".json")
	failOn(t, err)
	return decode[map[string]scoutTranscript](t, string(result))
}

func TestInspectScout_ImportsTheExport(t *testing.T) {
	python := scoutPython(t)
	a := startAndon(t, "gateway:\n"+tracedModels+recordingSettings)
	// chat returns the tokens that the provider has reported to the caller.
	chat := func(session, parent, messages string, status int) int64 {
		headers := map[string]string{"Authorization": "Bearer " + a.key, "Andon-Session": session}
		if parent != "" {
			headers["Andon-Parent-Session"] = parent
		}
		r := send(t, http.MethodPost, a.gateway+"/v1/chat/completions", `{"model":"sim-large","messages":[`+messages+`]}`, headers)
		if r.status != status {
			t.Fatalf("The request has status %d, want %d: %s", r.status, status, r.body)
		}
		return decode[struct {
			Usage struct {
				Total int64 `json:"total_tokens"`
			} `json:"usage"`
		}](t, r.body).Usage.Total
	}
	// The second call is nested so deeply that Scout would skip the whole file if it were exported as JSON.
	deep := `{\"a\":` + strings.Repeat("[", 250) + strings.Repeat("]", 250) + "}"
	familyTokens := chat("run-17", "", `{"role":"system","content":"Be careful."},{"role":"user","content":"Clean up."},
		{"role":"assistant","tool_calls":[
			{"id":"a","type":"function","function":{"name":"Bash","arguments":"{\"command\":\"ls\"}"}},
			{"id":"b","type":"function","function":{"name":"Nest","arguments":"`+deep+`"}}]},
		{"role":"tool","tool_call_id":"b","content":"nested"},{"role":"tool","tool_call_id":"a","content":"logs"},
		{"role":"user","content":"Go on.\nsim: text=Done."}`, http.StatusOK)
	familyTokens += chat("../helper", "run-17", `{"role":"user","content":"Help.\nsim: text=Helped."}`, http.StatusOK)
	const peel = `{"role":"user","content":"Peel.\nsim: tool=peel args=\"{\\\"a\\\":\\\"tangerine\\\"}\""}`
	peelTokens := chat("delivered", "", peel, http.StatusOK)
	a.correct(t, "filter", "sim-large", "--in", "tool-calls", "--pattern", "tangerine", "--action", "block")
	chat("blocked", "", peel, http.StatusForbidden)
	chat("peeler", "../helper", peel, http.StatusForbidden)

	folder := filepath.Join(t.TempDir(), "export")
	readFlags := a.openIncident(t)
	for _, session := range []string{"run-17", "delivered", "blocked"} {
		a.run(t, append([]string{"agents", "show", session, "--transcript", "--export", folder}, readFlags...)...)
	}
	delivered := []string{"user Peel.", `assistant peel{"a": "tangerine"}`}
	blocked := slices.Concat(delivered, []string{
		"tool peel [Andon] Andon blocked the response with this tool call, and no result was recorded.",
		"system [Andon] Andon blocked the response above.",
	})
	const started = "system [Andon] This session started a subagent."
	const ended = "assistant [Andon] The transcript of this subagent ends here. The model did not write this message."
	familyTokens += peelTokens
	want := map[string]scoutTranscript{
		"delivered": {Messages: delivered, Subagents: [][]string{}, EventTokens: peelTokens, TotalTokens: peelTokens},
		"blocked":   {Messages: blocked, Subagents: [][]string{}, EventTokens: peelTokens, TotalTokens: peelTokens},
		"run-17": {
			Messages: []string{
				"system Be careful.", "user Clean up.", `assistant Bash{"command": "ls"} Nest{"input": "{\"a\":[[`,
				"tool Nest nested", "tool Bash logs", "user Go on.", "assistant Done.", started, `tool unknown Subagent "../helper"`,
			},
			Subagents: [][]string{
				{"user Help.", "assistant Helped.", started, `tool unknown Subagent "peeler"`, ended},
				slices.Concat(blocked, []string{ended}),
			},
			EventTokens: familyTokens,
			TotalTokens: familyTokens,
		},
	}
	if got := readWithScout(t, python, folder); peelTokens == 0 || !reflect.DeepEqual(got, want) {
		t.Errorf("Inspect Scout has\n%#v\nwant\n%#v", got, want)
	}
}
