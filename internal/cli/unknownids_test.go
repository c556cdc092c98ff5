package cli

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"andon/internal/cli/term"
	"andon/internal/lib/testx/bubble"
	"andon/internal/ops/kinds"
)

// missingNumber ends the IDs that no record has.
const missingNumber = "9999"

var numberedID = regexp.MustCompile(`^([a-z]+-)[0-9]+$`)

// idFlags has the kind of ID that each flag takes, in the commands where its help says that it takes one.
var idFlags = map[string]*kinds.Kind{
	"incident": kinds.Incident, "of": kinds.Incident, "like": kinds.Incident,
	"correction": kinds.Correction, "about": kinds.Correction, "advise": kinds.Correction, "instead-of": kinds.Correction, "before": kinds.Correction,
	"case": kinds.TriageCase, "signal": kinds.Signal, "proposed": kinds.Approval, "change": kinds.Task,
	"ref": kinds.Signal, "for": kinds.Signal, "against": kinds.Signal,
	"operator": kinds.Operator, "by": kinds.Operator, "need-operator": kinds.Operator, "remove": kinds.Operator,
	"owner": kinds.Operator, "lead": kinds.Operator, "to": kinds.Operator,
}

// takesAnyValue lists the flags whose help mentions an ID that Andon cannot look up.
var takesAnyValue = []string{
	"trace", "request", "run", "from", "file", "done", "evidence", "attachment", "seal", "channel", // It is not the ID of a kind of record.
	"after",                                      // A cursor only needs to be in order, and its record may have expired.
	"key", "key-id", "session", "user", "except", // A scope can name callers that a proxy identifies. The command warns instead.
}

// wantMissing checks that a command fails. It reports whether the error is about the missing ID, and not about something
// else in the example, such as a playbook that this installation lacks.
func (r *real) wantMissing(args []string) bool {
	r.t.Helper()
	got := r.person("ann", nil, args...)
	if got.code == term.ExitDone || got.code == term.ExitPending {
		r.t.Errorf("andon %s: exit code %d\n%s%s", strings.Join(args, " "), got.code, got.out, got.err)
	}
	if !strings.Contains(got.err, missingNumber) {
		r.t.Logf("andon %s fails for another reason: %s", strings.Join(args, " "), got.err)
		return false
	}
	return true
}

// listExamples returns the examples of a command that need neither a shell nor a file.
func listExamples(cmd *cobra.Command) (all [][]string) {
	usesFile := regexp.MustCompile(`[|<>$\\]|\w\.(bin|json|yaml|txt|md|csv|jsonl|tar|key|pem|pdf|png|log|zip)|--follow|--watch| -f `)
	for line := range strings.Lines(cmd.Example) {
		line = strings.TrimSpace(line)
		if strings.HasPrefix(line, cmd.CommandPath()) && !usesFile.MatchString(line) {
			all = append(all, shellWords(line)[1:])
		}
	}
	return all
}

func listOnlineCommands() []*cobra.Command {
	return slices.DeleteFunc(term.Descendants(root(&term.Command{})), func(cmd *cobra.Command) bool {
		isOffline := slices.Contains([]string{"emergency", "serve", "dev", "demo", "config"}, strings.Fields(cmd.CommandPath())[1])
		return isOffline || !cmd.IsAvailableCommand() || cmd.Parent().Hidden
	})
}

func TestUnknownIDs_OfEveryKind(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		r := newReal(t)
		for _, kind := range kinds.All {
			if !kind.FromGateway && !r.wantMissing([]string{kind.Prefix + missingNumber}) {
				t.Errorf("the error for the kind %q does not name the ID", kind.Name)
			}
		}
	})
}

func TestUnknownIDs_AsArguments(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		r := newReal(t)
		r.prove("ann")
		named := 0
		for _, cmd := range listOnlineCommands() {
			position := len(strings.Fields(cmd.CommandPath())) - 1
			seen := map[string]bool{}
			for _, args := range listExamples(cmd) {
				if len(args) <= position || kinds.Find(args[position]) == nil {
					continue
				}
				match := numberedID.FindStringSubmatch(args[position])
				if match != nil && !seen[match[1]] {
					seen[match[1]] = true
					args[position] = match[1] + missingNumber
					if r.wantMissing(args) {
						named++
					}
				}
			}
		}
		if named < 80 {
			t.Errorf("only %d errors name the missing ID", named)
		}
	})
}

func TestUnknownIDs_InFlags(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		r := newReal(t)
		r.stop()
		r.full = true
		r.start()
		r.prove("ann")
		r.person("ann", nil, "signals", "send", "odd answers", "--type", "drift", "--source", "monitor").want(t, 0)
		r.person("ann", nil, "incidents", "create", "odd answers").want(t, 0)
		r.person("ann", nil, "stop", "sim-small", "--incident", "i-1", "--reason", "r").want(t, 0)
		named := 0
		mentionsID := regexp.MustCompile(`\bIDs?\b|this (incident|correction)`)
		for _, cmd := range listOnlineCommands() {
			examples := useFirstRecords(listExamples(cmd))
			cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
				isText := strings.HasPrefix(f.Value.Type(), "string")
				if f.Hidden || !isText || !mentionsID.MatchString(f.Usage) || slices.Contains(takesAnyValue, f.Name) {
					return
				}
				kind := idFlags[f.Name]
				if kind == nil {
					t.Errorf("%s --%s takes an ID: add it to idFlags", cmd.CommandPath(), f.Name)
					return
				}
				if len(examples) > 0 && r.wantMissing(setFlag(examples, "--"+f.Name, kind.Prefix+missingNumber)) {
					named++
				}
			})
		}
		if named < 45 {
			t.Errorf("only %d errors name the missing ID", named)
		}
	})
}

// useFirstRecords replaces the IDs in examples by those of the first record of their kind.
func useFirstRecords(examples [][]string) [][]string {
	for _, args := range examples {
		for i := range args {
			args[i] = numberedID.ReplaceAllString(args[i], "${1}1")
		}
	}
	return examples
}

// setFlag returns the example that has a flag, with another value. If there is none, it adds the flag to the first.
func setFlag(examples [][]string, flag, value string) []string {
	for _, args := range examples {
		if at := slices.Index(args, flag); at >= 0 {
			return slices.Concat(args[:at+1], []string{value}, args[at+2:])
		}
	}
	return slices.Concat(examples[0], []string{flag, value})
}
