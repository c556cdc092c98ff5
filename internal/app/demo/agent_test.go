package demo

import (
	"bytes"
	"context"
	"regexp"
	"strings"
	"testing"
)

func TestDemo_PausesAnAgent(t *testing.T) {
	elsewhere(t)
	var out bytes.Buffer
	var checked []scene
	for _, s := range agentScenes {
		checked = append(checked, scene{s.title, func(p *player, ctx context.Context) error {
			from := out.Len()
			err := s.play(p, ctx)
			if err == nil {
				runCommands(ctx, t, p, out.String()[from:])
				expectNoDoubts(ctx, t, p)
			}
			return err
		}})
	}
	err := playScenes(t.Context(), Options{In: strings.NewReader(""), Out: &out, Agent: true}, small, checked)
	t.Log("\n" + out.String())
	if err != nil {
		t.Fatal(err)
	}
	unwrapped := regexp.MustCompile(`\n +`).ReplaceAllString(out.String(), " ")
	for text, count := range map[string]int{
		"the detector follow a script":             1,
		"pauses session run-17":                    1,
		"waiting: . deploy/prod.env && ./migrate":  1,
		"ran: . deploy/prod.env":                   0,
		"waiting:":                                 1,
		"(not delivered)":                          1,
		"tool_result":                              3,
		"ran: sed":                                 1,
		"has run 3 commands":                       1,
		"tool_call    cat deploy/prod.env":         1,
		"tool_call    . deploy/prod.env && ./migr": 1,
	} {
		if got := strings.Count(unwrapped, text); got != count {
			t.Errorf("the output has %q %d times, want %d", text, got, count)
		}
	}
}
