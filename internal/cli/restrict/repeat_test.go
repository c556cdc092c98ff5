package restrict

import (
	"errors"
	"strings"
	"testing"

	"andon/internal/cli/term"
)

func TestDisable_SuggestsToolPrefix(t *testing.T) {
	c := &command{Command: &term.Command{Args: strings.Fields("disable send_email sim-large --reason misuse")}}
	err := c.suggestTool(c.correct(disableVerb()), c.Args[1:3], errNoScope)
	if usage, ok := errors.AsType[*term.UsageError](err); !ok || usage.Hint.Plain() != "andon disable tool:send_email sim-large --reason misuse" {
		t.Errorf("got %#v", err)
	}
}
