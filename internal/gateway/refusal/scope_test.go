package refusal

import (
	"testing"

	"andon/correction"
	"andon/internal/domain/effect"
)

func TestScope_NamesOnlyTheRequestedModels(t *testing.T) {
	t.Parallel()
	both := []string{"large", "preview"}
	large := effect.Model{Name: "large", Base: "large", Version: "large-2"}
	tuned := effect.Model{Name: "legal", Base: "preview", Derivative: "legal"}
	for _, test := range []struct {
		scope     correction.Scope
		requested []effect.Model
		want      string
	}{
		{correction.Scope{Models: both}, []effect.Model{large}, "model large"},
		{correction.Scope{Models: both}, []effect.Model{tuned}, "model legal"},
		{correction.Scope{Models: both}, []effect.Model{large, tuned}, "model large or legal"},
		{correction.Scope{Versions: []string{"preview-1", "large-2"}}, []effect.Model{large}, "version large-2"},
		{correction.Scope{Models: both}, nil, "certain models"},
		{correction.Scope{Models: both, Orgs: []string{"acme"}}, nil, "certain models, your organization"},
		{correction.Scope{All: true}, []effect.Model{large}, "everything"},
	} {
		stop := &correction.Correction{Kind: correction.Stop, Scope: test.scope}
		if got := Scope(stop, test.requested); got != test.want {
			t.Errorf("Scope(%s) = %q, want %q", &test.scope, got, test.want)
		}
	}
}
