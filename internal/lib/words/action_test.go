package words

import "testing"

func TestAction_CommandOr(t *testing.T) {
	t.Parallel()
	const sent = "the text that the control plane sent"
	for _, tc := range []struct {
		name   string
		action *Action
		want   string
	}{
		{"with an ID", SetStatus.On("i-1", "contained"), "andon incidents status i-1 contained"},
		{"quoted for a shell", Stop.With("m", "--reason", "it's wrong"), `andon stop m --reason 'it'\''s wrong'`},
		{"an older control plane sends none", nil, sent},
		{"a newer control plane sends an unknown verb", &Action{Verb: "model.teleport", ID: "m"}, sent},
	} {
		if got := tc.action.CommandOr(sent); got != tc.want {
			t.Errorf("%s: got %q, want %q", tc.name, got, tc.want)
		}
	}
}

func TestStep_LineOr(t *testing.T) {
	t.Parallel()
	const sent = "the text that the control plane sent"
	lift := Lift.On("c-1")
	for step, want := range map[*Step]string{
		nil: sent,
		{Says: "why", Action: &Action{Verb: "model.teleport"}}: sent,
		{Action: lift}: "andon lift c-1",
		{Who: "ann", Again: "again", Says: "why", Action: lift}:       "ann: again; why: andon lift c-1",
		{Says: "why", TerminalSays: "why, with --flag", Action: lift}: "why, with --flag: andon lift c-1",
	} {
		if got := step.LineOr(sent); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
