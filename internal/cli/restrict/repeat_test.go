package restrict

import (
	"errors"
	"strings"
	"testing"

	"andon/internal/cli/term"
)

func TestRepeatCommand_DropsPreviewAndToken(t *testing.T) {
	cmd := (&command{Command: &term.Command{}}).correct(blockVerb())
	cmd.Flags().String("token", "", "")
	for typed, want := range map[string]string{
		"block --list related org=initech --preview --incident i-1": "andon block --list related org=initech --incident i-1",
		"--token secret block org=acme --preview=true":              "andon block org=acme",
		"block org=acme --reason --preview --preview --token=x":     "andon block org=acme --reason --preview",
	} {
		if got := repeatCommand(cmd, strings.Fields(typed), nil, "preview").Command(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestDisable_SuggestsToolPrefix(t *testing.T) {
	c := &command{Command: &term.Command{Env: term.Env{Args: strings.Fields("disable send_email sim-large --reason misuse")}}}
	err := c.suggestTool(c.correct(disableVerb()), c.Args[1:3], errNoScope)
	if usage, ok := errors.AsType[*term.UsageError](err); !ok || usage.Hint.Plain() != "andon disable tool:send_email sim-large --reason misuse" {
		t.Errorf("got %#v", err)
	}
}
