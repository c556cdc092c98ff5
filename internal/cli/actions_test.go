package cli

import (
	"go/ast"
	"go/types"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"andon/internal/cli/term"
	"andon/internal/lib/testx/bubble"
	"andon/internal/lib/words"
)

// declaredVerbs holds the verbs by the names of their variables, in package words and beside the commands.
var declaredVerbs = sync.OnceValue(func() map[string]words.Verb {
	own, _ := filepath.Glob("*.go")
	below, _ := filepath.Glob("*/*.go")
	shared, _ := filepath.Glob("../lib/words/*.go")
	declaration := regexp.MustCompile(`(\w+) += (?:words\.)?NewVerb\("([^"]+)"`)
	verbs := map[string]words.Verb{}
	for _, name := range slices.Concat(own, below, shared) {
		source, err := os.ReadFile(name)
		if err != nil {
			panic(err)
		}
		for _, m := range declaration.FindAllStringSubmatch(string(source), -1) {
			verbs[m[1]] = words.Verb(m[2])
		}
	}
	return verbs
})

// evaluateAction returns the action that a call such as words.Lift.On(id).Flag("reason", text) makes, or nil for any
// other call. evaluate returns the text of an argument.
func evaluateAction(call *ast.CallExpr, evaluate func(ast.Expr) string) *words.Action {
	selector, isMethod := call.Fun.(*ast.SelectorExpr)
	if !isMethod {
		return nil
	}
	var receiver any
	if inner, isChained := selector.X.(*ast.CallExpr); isChained {
		action := evaluateAction(inner, evaluate)
		if action == nil {
			return nil
		}
		receiver = action
	} else {
		parts := strings.Split(types.ExprString(selector.X), ".")
		verb := declaredVerbs()[parts[len(parts)-1]]
		if len(parts) > 2 || words.Commands[verb] == nil || call.Ellipsis.IsValid() {
			return nil
		}
		receiver = verb
	}
	method := reflect.ValueOf(receiver).MethodByName(selector.Sel.Name)
	if !method.IsValid() || method.Type().Out(0) != reflect.TypeFor[*words.Action]() {
		return nil
	}
	var args []reflect.Value
	for i, arg := range call.Args {
		value := reflect.ValueOf(evaluate(arg))
		if !method.Type().IsVariadic() && method.Type().In(i).Kind() == reflect.Map { // It has users by organization.
			value = reflect.ValueOf(map[string][]string{"acme": {"u-1"}, "globex": {"u-2"}})
		}
		args = append(args, value)
	}
	return method.Call(args)[0].Interface().(*words.Action)
}

func TestVerbs_NameCommands(t *testing.T) {
	t.Parallel()
	andon := root(&term.Command{})
	if len(declaredVerbs()) != len(words.Commands) {
		t.Errorf("%d variables declare %d verbs: two have the same name", len(declaredVerbs()), len(words.Commands))
	}
	for verb, path := range words.Commands {
		hasNoWords := verb == words.ShowRecord || verb == words.ApplyCorrection || verb == term.AnyCommand
		if cmd, rest, err := andon.Find(path); err != nil || (cmd == andon) != hasNoWords || len(rest) > 0 {
			t.Errorf("%s is rendered as %q, which is not a command: %v", verb, path, err)
		}
	}
}

func TestSuggestions_NameCommands(t *testing.T) {
	t.Parallel()
	andon := root(&term.Command{})
	for _, line := range term.ListSuggestions() {
		if wrong := wrongCommand(andon, strings.Fields(line), false); wrong != "" {
			t.Errorf("andon %s: %s", line, wrong)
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
			bubble.Run(t, func(t *testing.T) {
				f := newFake(t).on("GET /cases/t-1", 200, `{"id": "t-1", "status": "new", `+tc.members+`}`)
				f.run(t, "cases", "show", "t-1").want(t, 0, tc.want)
			})
		})
	}
}

func TestProblem_HintFromTypedMembers(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		for members, want := range map[string]string{
			`"near": "justified"`: "try: justified",
			`"hint": "sent as text", "action": {"verb": "approval.show", "id": "a-1"}`: "try: andon approvals show a-1",
			`"hint": "sent as text"`: "try: sent as text",
		} {
			f := newFake(t).on("GET /cases/t-1", 409, `{"status": 409, "detail": "any words", `+members+`}`)
			f.run(t, "cases", "show", "t-1").want(t, 1, want)
		}
	})
}
