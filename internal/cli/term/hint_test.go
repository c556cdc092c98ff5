package term

import (
	"testing"

	"github.com/spf13/cobra"

	"andon/internal/lib/words"
)

func TestRender_CompletesOnlyTypedCommands(t *testing.T) {
	t.Parallel()
	lift := &cobra.Command{Use: "lift ID --reason TEXT"}
	filter := &cobra.Command{Use: "filter --pattern TEXT"}
	filter.Flags().String("pattern", "", "")
	Instead(filter, "pattern", "detector")
	dev := &cobra.Command{Use: "dev"}
	MarkOffline(dev)
	c := &Command{root: Group("andon", "", lift, filter, dev), dev: "data"}
	c.repeatedFlags = map[Runner][]string{You: {"--dev", "data"}}
	for _, tc := range []struct {
		text Text
		want string
	}{
		{TextOf(words.Lift.On("c-1")), "andon --dev data lift c-1 --reason TEXT"},
		{TextOf(words.Lift.With()), "andon --dev data lift"},
		{TextOf(words.Lift.On("c-1", "--", "-x")), "andon --dev data lift c-1 --reason TEXT -- -x"},
		{TextOf(words.ShowRecord.On("c-1")), "andon --dev data c-1"},
		{WithShellText(words.Lift.On("c-1"), `--reason "a b"`), `andon --dev data lift c-1 --reason "a b"`},
		{TextOf(CommandLine("filter", "--all")), "andon --dev data filter --all --pattern TEXT"},
		{TextOf(CommandLine("filter", "--detector", "guard")), "andon --dev data filter --detector guard"},
		{TextOf(StartDev.With()), "andon dev"},
		{Textf("%s, %s", Prose("Run andon lift c-1. Then andon stops."), "andon lift c-2"),
			"Run andon --dev data lift c-1 --reason TEXT. Then andon stops., andon lift c-2"},
		{ActionOr(&words.Action{Verb: "model.teleport"}, "andon lift c-1"), "andon --dev data lift c-1 --reason TEXT"},
	} {
		if got := c.Render(tc.text); got != tc.want {
			t.Errorf("%s is rendered as %q, want %q", tc.text.Plain(), got, tc.want)
		}
	}
}
