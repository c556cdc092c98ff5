package cli

import (
	"regexp"
	"strings"
	"testing"

	"andon/api"
	"andon/internal/lib/testx/bubble"
	"andon/internal/lib/words"
)

var nextLineWithMore = regexp.MustCompile(`(?m)^next: .*\n.`)

// checkFooter fails if anything follows a "next:" line, such as a second one. runWith checks every command of every
// test with it.
func checkFooter(t *testing.T, args []string, out string) {
	t.Helper()
	if nextLineWithMore.MatchString(strings.ReplaceAll(out, "\n\n", "\n")) {
		t.Errorf("andon %s prints more after its next step:\n%s", strings.Join(args, " "), out)
	}
}

func TestFooter_KeepsEveryStepButLabelsOnlyOne(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		var v api.Incident
		v.ID = "i-1"
		v.OtherSteps = []api.Step{
			{Says: "a report is due", Action: words.ShowFiling.On("f-1")},
			{Says: "a notice is waiting", Who: "a commander", Action: words.ShowNotice.On("n-1")},
		}
		v.Step = &api.Step{Says: "test the fix", Action: words.CreateEval.On("i-1", "FILE")}
		const want = `A report is due. Run: andon filings show f-1
A notice is waiting. Ask a commander to run: andon notices show n-1
hint: To see an example of an eval file: andon evals example
      To restore access without an eval: andon restore i-1 --preview
Test the fix.
next: andon evals create i-1 FILE
`
		got := newFake(t).on("GET /incidents/i-1", 200, toJSON(t, v)).run(t, "incidents", "show", "i-1")
		if !strings.HasSuffix(got.out, want) {
			t.Errorf("got:\n%s\nwant the ending:\n%s", got.out, want)
		}
	})
}

func TestResults_HaveOneUndoAndNoUnusedConcepts(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		unused := regexp.MustCompile(`(?i)\b(filings?|peers?|playbooks?|actuators?|levels?|L[0-6]|TLP|criticality|probes?|gates?)\b`)
		r := newReal(t)
		const flags = " --incident i-1 --reason r --wait 0"
		for _, command := range []string{
			"incidents create leak --severity 2",
			"keys create --org acme",
			"block key=k-1" + flags,
			"limit --requests 10/min org=acme" + flags,
			"instruct sim-large --add Hello" + flags,
			"filter --ready git --action hold --all" + flags,
			"stop sim-large" + flags,
			"incidents status i-1 contained",
		} {
			got := r.as("ann", strings.Fields(command)...)
			got.want(t, 0)
			if strings.Count(got.out, "\nundo: ") != 1 || strings.Count(got.out, "\nhint: ") > 1 {
				t.Errorf("andon %s: want one undo and at most one hint:\n%s", command, got.out)
			}
			if word := unused.FindString(got.out); word != "" {
				t.Errorf("andon %s mentions %q:\n%s", command, word, got.out)
			}
		}
	})
}

func TestLift_UndoAppliesTheCorrectionsAgain(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		for _, ids := range []string{"c-1", "c-1 c-2"} {
			r := newReal(t)
			run := func(command string) result { return r.as("ann", strings.Fields(command+" --reason r --wait 0")...) }
			run("block org=acme").want(t, 0)
			run("block org=globex").want(t, 0)
			lifted := run("lift " + ids)
			undo := regexp.MustCompile(`(?m)^undo: andon .*(corrections revert .*) --preview$`).FindAllStringSubmatch(lifted.out, -1)
			if len(undo) != 1 {
				t.Fatalf("want one undo:\n%s", lifted.out)
			}
			reverted := run(undo[0][1] + " --yes")
			if strings.Count(reverted.out, "Reapplied") != len(strings.Fields(ids)) || strings.Contains(reverted.out, "Lifted") {
				t.Errorf("want only %s to change:\n%s", ids, reverted.out)
			}
		}
	})
}

func TestErrors_NameTheMissingFlag(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		r := newReal(t)
		r.as("ann", "signals", "send", "odd", "--type", "drift").want(t, 2, "The flag --source is required.", "person or system")
		r.as("ann", "failover", "sim-large").want(t, 2, "allowed: sim-small\nhint: Choose the model with --to.")
	})
}

func TestIncidentChanges_SayWhatWasSaved(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		r := newReal(t)
		r.as("ann", "incidents", "create", "leak").want(t, 0)
		r.as("ann", "incidents", "task", "i-1", "call acme").want(t, 0, "Task k-1 is open: call acme")
		r.as("ann", "incidents", "task", "i-1", "call globex").want(t, 0, "Task k-2 is open: call globex")
		r.as("ann", "incidents", "task", "i-1", "--change", "k-1", "--status", "done").want(t, 0, "Task k-1 is done")
		r.as("ann", "incidents", "time", "i-1", "started_at", "2024-03", "--reason", "r").want(t, 0, "Recorded started_at as 2024-03")
	})
}
