package cli

import (
	"go/ast"
	"go/types"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"andon/internal/cli/term"
	"andon/internal/lib/words"
)

// declaredVerbs holds the verbs by the names of their variables in package words.
var declaredVerbs = sync.OnceValue(func() map[string]words.Verb {
	source, err := os.ReadFile("../lib/words/verbs.go")
	if err != nil {
		panic(err)
	}
	verbs := map[string]words.Verb{}
	for _, m := range regexp.MustCompile(`(\w+) += NewVerb\("([^"]+)"`).FindAllStringSubmatch(string(source), -1) {
		verbs[m[1]] = words.Verb(m[2])
	}
	return verbs
})

// commandOfAction returns the words of the command if a call makes an action, as words.Lift.On(id) does; else nil.
func commandOfAction(call *ast.CallExpr) []string {
	parts := strings.Split(strings.TrimPrefix(types.ExprString(call.Fun), "words."), ".")
	if len(parts) != 2 || parts[1] != "On" && parts[1] != "With" {
		return nil
	}
	return slices.Clone(words.Commands[declaredVerbs()[parts[0]]])
}

func TestVerbs_NameCommands(t *testing.T) {
	t.Parallel()
	andon := root(&term.Command{})
	if len(declaredVerbs()) != len(words.Commands) {
		t.Errorf("%d variables declare %d verbs: two have the same name", len(declaredVerbs()), len(words.Commands))
	}
	for verb, path := range words.Commands {
		if cmd, rest, err := andon.Find(path); err != nil || (cmd == andon) != (verb == words.ShowRecord) || len(rest) > 0 {
			t.Errorf("%s is rendered as %q, which is not a command: %v", verb, path, err)
		}
	}
}

func TestNextStep_FromActionOrText(t *testing.T) {
	t.Parallel()
	const sent = `"next_step": "sent as text: andon incidents show i-9"`
	for name, tc := range map[string]struct{ members, want string }{
		"an action":              {sent + `, "step": {"says": "why", "action": {"verb": "incident.show", "id": "i-2"}}`, "Why.\nnext: andon incidents show i-2"},
		"an older control plane": {sent, "next: sent as text: andon incidents show i-9"},
		"a newer control plane":  {sent + `, "step": {"action": {"verb": "model.teleport"}}`, "next: sent as text: andon incidents show i-9"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFake(t).on("GET /cases/t-1", 200, `{"id": "t-1", "status": "new", `+tc.members+`}`)
			f.run(t, "cases", "show", "t-1").want(t, 0, tc.want)
		})
	}
}

func TestProblem_HintFromTypedMembers(t *testing.T) {
	t.Parallel()
	for members, want := range map[string]string{
		`"near": "justified"`: "try: justified",
		`"hint": "sent as text", "action": {"verb": "approval.show", "id": "a-1"}`: "try: andon approvals show a-1",
		`"hint": "sent as text"`: "try: sent as text",
	} {
		f := newFake(t).on("GET /cases/t-1", 409, `{"status": 409, "detail": "any words", `+members+`}`)
		f.run(t, "cases", "show", "t-1").want(t, 1, want)
	}
}
