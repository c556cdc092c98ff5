package withdrawal

import (
	"regexp"
	"slices"
	"strings"

	"andon/internal/lib/words"
	suggestions "andon/test/scenarios/operator"
)

// operator is one of the people in the frontier example.
type operator struct{ name, role string }

var (
	onlyOperator = operator{role: "administrator"} // of an installation without a plan
	responder    = operator{"safety-1", "responder"}
	operators    = []operator{responder, {"commander-1", "commander"}, {"approver-1", "approver"}, {"approver-2", "approver"}}
)

var actorLine = regexp.MustCompile(`(?m)^The next step must be taken by (.*)$`)

// step is a command that Andon has suggested, and who is to run it.
type step struct {
	operator operator
	args     []string
}

// startsWith reports whether the step's command begins with these words.
func (s step) startsWith(prefix ...string) bool {
	return suggestions.StartsWith(s.args, prefix...)
}

// runStep runs a command, and returns its output. An error ends the scenario, because Andon has suggested the command.
func (w *world) runStep(s step) string {
	output := w.tryStep(s)
	if strings.Contains("\n"+output, "\nerror: ") {
		w.t.Fatal("This command has failed.")
	}
	return output
}

// tryStep runs a command that may be refused, and returns its output.
func (w *world) tryStep(s step) string {
	var output string
	if s.operator == onlyOperator {
		output, _ = w.in.RunCommand(s.args...)
	} else {
		output, _ = w.in.RunCommandAs(w.tokens[s.operator.name], s.args...)
	}
	w.t.Logf("$ andon %s  # %s\n%s", words.Quote(s.args...), s.operator.name, output)
	return output
}

// readNextStep returns the step that ends an operator's output. It reports false if there is none.
func (w *world) readNextStep(reader operator, output string) (step, bool) {
	args, err := suggestions.ReadNext(output)
	w.failOnError(err)
	if args == nil {
		return step{}, false
	}
	return step{operator: findActor(reader, output), args: w.fillPlaceholders(args)}, true
}

// findActor returns the operator whom an output names for its next step, or else its reader.
func findActor(reader operator, output string) operator {
	if reader == onlyOperator {
		return reader
	}
	named := strings.FieldsFunc(actorLine.FindString(output), func(r rune) bool { return strings.ContainsRune(" ,.", r) })
	for _, o := range operators {
		if slices.Contains(named, o.name) || slices.Contains(named, o.role) {
			return o
		}
	}
	return reader
}

// fillPlaceholders adds what only an operator knows. It drops --follow from a restoration, so that customers can send
// their requests between two commands.
func (w *world) fillPlaceholders(args []string) (filled []string) {
	answers := strings.NewReplacer(
		"TEXT", "as suggested",
		"FILE", w.locateEval(),
		"ADDRESS", "desk@example.com",
		"CHOICE", "take it away",
		"VERSION", w.versions[len(w.versions)-1],
	)
	for _, arg := range args {
		if arg != "--follow" || args[0] == "evals" {
			filled = append(filled, answers.Replace(arg))
		}
	}
	return filled
}
