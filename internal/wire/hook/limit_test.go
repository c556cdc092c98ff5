package hook

import (
	"errors"
	"runtime"
	"strings"
	"testing"

	"andon/internal/lib/jsonlimit"
)

func measureAllocated(run func()) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	run()
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}

func TestRead_RefusesLongListsWithoutDecodingThem(t *testing.T) {
	for _, element := range []string{"0", "{}"} {
		list := "[" + strings.Repeat(element+",", 600_000) + element + "]"
		for _, name := range append([]Name{Anthropic}, Agents...) {
			read := name.Read
			body := []byte(`{"tool_input":{"rows":` + list + `},"hook_event_name":"` + name.EventName(ToolCall) + `","session_id":"s","tool_name":"Bash"}`)
			if name == Anthropic {
				body = []byte(`{"messages":[{"role":"assistant","content":` + list + `}],"type":"tool_call"}`)
				read = func(body []byte) (Check, error) {
					frame, err := ReadFrame(body)
					return frame.Check, err
				}
			}
			want := ToolCall
			if name == CopilotCLI { // Only the members of its checks show their event.
				want = Unreadable
			}
			var check Check
			var err error
			allocated := measureAllocated(func() { check, err = read(body) })
			if _, isTooLarge := errors.AsType[*jsonlimit.Error](err); !isTooLarge || check.Event != want {
				t.Errorf("%s, a list of %s: got the event %v and the error %v", name, element, check.Event, err)
			}
			if allocated > 256<<10 {
				t.Errorf("%s, a list of %s: the refusal allocated %d bytes", name, element, allocated)
			}
		}
	}
}
