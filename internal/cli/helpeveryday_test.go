package cli

import (
	"strings"
	"testing"

	"andon/internal/cli/term"
)

func TestHelp_ListsEverydayCommandsAndNamesTheRest(t *testing.T) {
	t.Parallel()
	everyday := runWith(t, term.Env{Args: []string{"--help"}})
	everyday.want(t, 0, "andon help --all")
	all := runWith(t, term.Env{Args: []string{"help", "--all"}})

	andon := root(&term.Command{})
	listed := 0
	for _, cmd := range andon.Commands() {
		if !cmd.IsAvailableCommand() {
			continue
		}
		line := "\n  " + cmd.Name() + " "
		if strings.Contains(everyday.out, line) {
			listed++
		}
		if !strings.Contains(all.out, line) {
			t.Errorf("andon help --all lacks %s", cmd.Name())
		}
	}
	if listed < 18 || listed > 30 {
		t.Errorf("andon --help lists %d commands, want 18 to 30", listed)
	}
	for _, group := range everydayCommands {
		for _, name := range group.names {
			if cmd := commandAt(andon, name); cmd.Name() != name || cmd.Hidden {
				t.Errorf("andon --help lists %s, which is not a current command", name)
			}
		}
	}
}

func TestHelp_IsTheSameWithoutTheFlag(t *testing.T) {
	t.Parallel()
	withFlag := runWith(t, term.Env{Args: []string{"--help"}})
	for _, name := range []string{"stop", "incidents", "notices", "evals", "pin", "restore"} {
		if !strings.Contains(withFlag.out, "\n  "+name+" ") {
			t.Errorf("andon --help lacks %s, which an operator needs to withdraw a model", name)
		}
	}
	for _, args := range [][]string{{}, {"help"}, {"-h"}} {
		got := runWith(t, term.Env{Args: args})
		if got.code != 0 || got.out != withFlag.out {
			t.Errorf("andon %v exits with %d and differs from andon --help:\n%s", args, got.code, got.out)
		}
	}
}
