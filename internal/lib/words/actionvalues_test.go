package words

import (
	"slices"
	"strings"
	"testing"
)

func TestAction_ValuesAgreeWithReleasedArguments(t *testing.T) {
	t.Parallel()
	for released, action := range map[string]*Action{
		"big|--to|small":                       Failover.New().Bare("model", "big").Flag("to", "small").OptionalFlag("incident", ""),
		`session="a,b"|--org|acme,globex`:      Stop.New().Select("session", "a,b").Select("key").Select("org", "acme", "globex"),
		"model=--all|--shadow|--reason|a=b, c": Stop.New().Bare("model", "--all").Switch("shadow").Flag("reason", "a=b, c"),
		"user=a,b|org=acme|org=globex":         Block.New().Condition("user", "a", "b").Conditions("org", "acme", "globex"),
		"c-2|--reason|--preview":               Lift.On("c-1").Operand("id", "c-2").Flag("reason", "--preview"),
		"--org|acme|--|--run":                  ShowAgent.New().Flag("org", "acme").FreeOperand("id", "--run"),
		"done|pr-1|call|--note|TEXT":           RunAction("done", "pr-1", "call").Flag("note", "TEXT"),
		"decide|pr-1|scope|wide":               RunAction("decide", "pr-1", "scope", "wide"),
		"decide|pr-1|replace|--reason|TEXT":    RunAction("decide", "pr-1", "", "replace").Flag("reason", "TEXT"),
	} {
		old := &Action{Verb: action.Verb, ID: action.ID, Args: strings.Split(released, "|")}
		if !slices.Equal(action.Args, old.Args) {
			t.Errorf("a released client gets %q, want %q", action.Args, old.Args)
		}
		if !slices.Equal(old.ListValues(), action.Values) {
			t.Errorf("%q is read as %v, want %v", old.Args, old.ListValues(), action.Values)
		}
	}
}

func TestAction_AddingAValueKeepsTheOriginal(t *testing.T) {
	t.Parallel()
	stop := Stop.New().Bare("model", "a", "b", "c")
	first := stop.Flag("incident", "i-1")
	stop.Flag("incident", "i-2")
	if stop.Has("incident") || first.Get("incident") != "i-1" || first.Command() != "andon stop a b c --incident i-1" {
		t.Errorf("got %+v and %+v", stop, first)
	}
}

func FuzzLegacyAction(f *testing.F) {
	for _, seed := range []string{"run-1", `say "hi",`, "--", "--preview", "decide|pr-1|--|x", `org="a"b`} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		AdvanceRun.With(strings.Split(text, "|")...).ListValues() // It must not panic.
		stop := Stop.New().Bare("model", text).Select("session", text).Flag("reason", text)
		if got := Stop.With(stop.Args...).ListValues(); text != "" && !slices.Equal(got, stop.Values) {
			t.Errorf("%q is read as %v", stop.Args, got)
		}
	})
}
