package commandline

import (
	"reflect"
	"testing"

	"andon/api"
	"andon/correction"
	"andon/internal/lib/words"
)

func TestReadAction_Failover(t *testing.T) {
	t.Parallel()
	got, ok := ReadAction(words.Failover.With("big", "--to", "small", "--incident", "i-1"))
	want := api.NewCorrection{Kind: correction.Stop, Params: correction.FailoverParams(), Scope: correction.Scope{Models: []string{"big"}},
		Fallback: "small", Incident: "i-1", Reason: "provider outage"}
	if !ok || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v", got)
	}
}

func TestReadAction_ASessionsNameStaysText(t *testing.T) {
	t.Parallel()
	for _, id := range []string{"run-1", "a,b", `say "hi",`, "--preview", "--to", "org=globex", " padded\n"} {
		agent := api.Agent{ID: id, Org: "acme"}
		got, ok := ReadAction(agent.StopAction())
		if !ok || !reflect.DeepEqual(got.Scope, agent.StopScope()) || got.Params.Level != "L3" {
			t.Errorf("the stop of session %q is %+v", id, got)
		}
	}
}

func TestReadAction_SkipsNoArgument(t *testing.T) {
	t.Parallel()
	for _, action := range []*words.Action{
		nil, words.Lift.On("c-1"), words.Block.With("acme"), words.Stop.With("m", "--except", "org=acme"),
		words.Stop.With("m", "--org"), words.Stop.With("m", "org="), words.Stop.With("m", `org="a"b`), words.Stop.With("m", "--for", "long"),
	} {
		if got, ok := ReadAction(action); ok {
			t.Errorf("%s is read as %+v", action.Command(), got)
		}
	}
}

func TestReadAction_ReadsOnlyFiltersForAPrompt(t *testing.T) {
	t.Parallel()
	filter := words.Filter.New().Flag("like", "t-1").Switch("all")
	got, ok := ReadAction(filter.Switch("common").Flag("incident", "i-1"))
	if !ok || got.Params.Filter.Like != "t-1" || !got.Scope.All || !got.Prompt.Common || got.Incident != "i-1" {
		t.Errorf("got %+v", got)
	}
	for _, action := range []*words.Action{
		words.Filter.New().Switch("all"), filter.Flag("action", "hold"), filter.Flag("like", "t-2"), words.Block.New().Switch("all"),
	} {
		if got, ok := ReadAction(action); ok {
			t.Errorf("%s is read as %+v", action.Command(), got)
		}
	}
}
