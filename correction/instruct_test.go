package correction

import (
	"strings"
	"testing"
	"time"
)

func TestValidate_InstructionsAndQuietMode(t *testing.T) {
	t.Parallel()
	const instruct, quiet = `"kind":"capability","params":{"instruct":`, `"quiet":true,"kind":`
	const filter = quiet + `"capability","params":{"filter":{"detector":"patterns","patterns":["a"],`
	for members, want := range map[string]string{
		instruct + `{"add":" "}}`:                                      "is empty",
		instruct + `{"add":"` + strings.Repeat("a", 4097) + `"}}`:      "at most 4096",
		instruct + `{"add":"a","replace":[{"old":"b"}]}}`:              "both add and replace",
		instruct + `{"replace":[{"new":"b"}]}}`:                        "replace[0].old",
		instruct + `{"replace":[{"old":"b"},{"old":"b"}]}}`:            "twice",
		instruct + `{"add":"a","unseen":"skip"}}`:                      "block, pass",
		quiet + `"stop","params":{"level":"L3"}`:                       "Only a block",
		quiet + `"access","params":{"mode":"block"},"legal_order":"7"`: "legal order",
		quiet + `"access","params":{"mode":"block"},"fallback":"m"`:    "fallback",
		filter + `"direction":"both","action":"block"}}`:               "output filter",
		filter + `"direction":"input","action":"redact"}}`:             "action block",
	} {
		c, err := Parse([]byte(`{"scope":{"all":true},"reason":"r",` + members + "}"))
		if err == nil {
			err = c.Validate(time.Time{})
		}
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.120s: got %v, want %q", members, err, want)
		}
	}
}

func TestInstruction_EndsOnlyRunningRealtimeSessions(t *testing.T) {
	t.Parallel()
	p, err := Compile([]Correction{{ID: "c-1", Kind: Capability, Params: Params{Instruct: &Instruction{Add: "a"}}, Scope: Scope{All: true}}})
	if err != nil {
		t.Fatal(err)
	}
	for features, want := range map[Features]bool{Realtime: false, Batch: true, Streaming: true} {
		var v Verdict
		if p.Decide(&Request{Generates: true, Live: true, Prompt: PromptUnseen, Features: features}, Span{}, &v); v.Allowed() != want {
			t.Errorf("features %v: allowed is %v", features, v.Allowed())
		}
	}
}
