package words

import (
	"fmt"
	"strings"
	"time"

	"andon/internal/lib/slicesx"
)

// RunAction returns the action with which a person does what a playbook run waits for. step is "" for the whole
// run, and for its temporary containment. choice is the option of a decision, or the number of an exit criterion;
// if one is needed and not known, the action shows the run.
func RunAction(do, run, step string, choice ...string) *Action {
	if (do == "decide" || do == "met") && len(choice) == 0 {
		return ShowRun.On(run)
	}
	args := []string{do, run}
	if step != "" && do != "resume" {
		args = append(args, step)
	}
	return AdvanceRun.With(append(args, choice...)...)
}

// RunStep returns the command of RunAction for each choice.
func RunStep(do, run, step string, choices ...string) string {
	if len(choices) == 0 {
		return RunAction(do, run, step).Command()
	}
	all := slicesx.Map(choices, func(choice string) string { return RunAction(do, run, step, choice).Command() })
	return strings.Join(all, ", or ")
}

// DrillAction returns the action that holds a kind of drill, or that says what the drill needs.
func DrillAction(what string) *Action {
	switch what {
	case "halt":
		return RunDrill.With("run")
	case "backup":
		return RunDrill.With(what)
	}
	return RunDrill.With(what, "--help")
}

// Gap describes a time in which a roster leaves no one on call. whom is the subject of the
// sentence, such as "nobody of team safety". begun means that the gap has already begun.
func Gap(whom string, from, to time.Time, begun bool, now time.Time) string {
	end := to.UTC().Format("Mon 15:04 UTC")
	if begun {
		return fmt.Sprintf("%s is on call NOW, until %s", whom, end)
	}
	return fmt.Sprintf("%s is on call from %s (%s) to %s", whom, from.UTC().Format("Mon 2006-01-02 15:04"), Until(from, now), end)
}

// Restored describes what is known about a ledger that was restored from a backup.
type Restored struct {
	How          string // how the restore was noticed
	Heard        string // how many gateways have reported what they hold: none, some, all; "": unknown
	Newer        bool   // at least one gateway had newer entries
	NothingNewer bool   // all gateways have reported, and none had newer entries
	Open         int    // recovered corrections that no one has reviewed yet
}

// Says returns a sentence about the restore and what may be missing since. late reports
// whether an operator has to look at it now.
func (r *Restored) Says() (says string, late bool) {
	taken, backup := r.backupTime()
	from, repeat := "restored from a backup of "+taken, "repeat what you restricted since, if not done yet; keys revoked since work again"
	if !backup {
		from, repeat = "the data folder is a copy", "if the copy is older, repeat what you restricted since; keys revoked since work again"
	}
	missing := "corrections and key revocations since may be missing"
	switch {
	case r.NothingNewer:
		return from + "; no gateway holds anything newer now: " + repeat, backup
	case r.Heard == "none" && !r.Newer:
		return from + "; no gateway has connected yet: " + missing, true
	case r.Heard == "some" && !r.Newer:
		return from + "; so far no gateway has sent anything newer: " + missing, true
	}
	return "the ledger was restored from a backup: " + r.How, r.Open > 0
}

// Awaited names the gateways that have not reported yet and may hold newer orders than a
// restored ledger; the first five by name.
func Awaited(names []string) string {
	return "gateways that have not reported yet and may hold newer orders than the backup: " + Few(names, 5) +
		" (for one that will not come back: " + Command("gateways", "delete", names[0]) + ")"
}

// RolesLost returns a sentence that a restore has cost an operator a role, and the command that
// gives it back.
func RolesLost(name string, had, has []string) (says string, do *Action) {
	now := "no role"
	if len(has) > 0 {
		now = "only " + strings.Join(has, " and ")
	}
	return name + " has " + now + ": the change to " + strings.Join(had, " and ") + " came after the backup, and a restore grants no role",
		SetRoles.On(name, "--role", strings.Join(had, ","))
}

// Beside returns a sentence that the backup's form of a recovered correction is in force, too,
// and the command that ends that form.
func Beside(id, backups string) (says string, do *Action) {
	return backups + " is in force beside " + id + " as the backup has it, also for any calls that " + id + " leaves out; to keep only " + id, Lift.On(backups)
}

// Unlinked returns a sentence that a restore has undone an unlink, and the command that
// repeats it.
func Unlinked(id, link string) (says string, do *Action) {
	return id + " reaches accounts by " + link + " again, which was unlinked after the backup", Unlink.On(id, link)
}

// TakenOut returns a sentence that a restore has put users back into the scope of a correction,
// and the command that takes them out again.
func TakenOut(id string, users []string) (says string, do *Action) {
	return id + " reaches user " + strings.Join(users, ", ") + " again, taken out of its scope after the backup", Except.On(id, Condition("user", users...), "--from-scope")
}

// Acknowledged returns a sentence that a restore has undone an acknowledgement, and the
// command that repeats it. who is an org, or key:k-1.
func Acknowledged(id, who string) (says string, do *Action) {
	do = Acknowledge.On(id, "--org", who)
	if key, ok := strings.CutPrefix(who, "key:"); ok {
		do = Acknowledge.On(id, "--key", key)
	}
	return id + " waits for " + who + " again, who acknowledged after the backup", do
}

// NoRatification says why a correction needs no ratification, once its share of traffic is measured.
func NoRatification(share *float64, rules []string) string {
	text := "not needed: the rules ask for none"
	if share != nil && *share == 0 { // not "0 %": records cannot show what a correction on sessions reaches
		text += " at its measured share of traffic (it is not known to refuse or change any recorded request)"
	} else if share != nil {
		text += fmt.Sprintf(" at its measured share of traffic (at most %.3g %%)", 100**share)
	}
	if len(rules) > 0 {
		text += "; rules that apply: " + strings.Join(rules, ", ")
	}
	return text
}

// NoApprover says for whom a request waits that no operator can approve.
const NoApprover = "its requester, who has to withdraw it and ask again once another operator has the role"
