package term

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

func TestRepeatCommand_DropsPreviewAndToken(t *testing.T) {
	cmd := &cobra.Command{Use: "block"}
	cmd.Flags().Bool("preview", false, "")
	for _, name := range []string{"list", "incident", "reason", "token"} {
		cmd.Flags().String(name, "", "")
	}
	for typed, want := range map[string]string{
		"block --list related org=initech --preview --incident i-1": "andon block --list related org=initech --incident i-1",
		"--token secret block org=acme --preview=true":              "andon block org=acme",
		"block org=acme --reason --preview --preview --token=x":     "andon block org=acme --reason --preview",
	} {
		if got := RepeatCommand(cmd, strings.Fields(typed), nil, "preview").Command(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
