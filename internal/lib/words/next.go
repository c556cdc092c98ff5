package words

import (
	"fmt"
	"strings"
	"time"
)

// RunAction returns the action with which a person does what a playbook run waits for. step is "" for the whole
// run, and for its temporary containment. choice is the option of a decision, or the number of an exit criterion;
// if one is needed and not known, the action shows the run.
func RunAction(do, run, step string, choice ...string) *Action {
	if (do == "decide" || do == "met") && len(choice) == 0 {
		return ShowRun.On(run)
	}
	action := AdvanceRun.New().Operand("command", do).Operand("run", run)
	if step != "" && do != "resume" {
		action = action.Operand("step", step)
	}
	return action.Operand("choice", choice...)
}

// DrillAction returns the action that holds a kind of drill, or that says what the drill needs.
func DrillAction(what string) *Action {
	switch what {
	case "halt":
		return RunDrill.New().Operand("command", "run")
	case "backup":
		return RunDrill.New().Operand("command", what)
	}
	return RunDrill.New().Operand("command", what).Switch("help")
}

// Gap describes a time in which a roster leaves no one on call. whom is the subject of the
// sentence, such as "nobody of team safety". begun means that the gap has already begun.
func Gap(whom string, from, to time.Time, begun bool, now time.Time) string {
	end := to.UTC().Format("Mon 15:04 UTC")
	if begun {
		return fmt.Sprintf("%s is on call from now until %s", whom, end)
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
	from := "Andon was restored from a backup taken at " + taken + "."
	if !backup {
		from = "Andon is running on a copy of its data folder, which may be out of date."
	}
	const missing = "so later corrections and revocations of API keys may be missing"
	switch {
	case r.NothingNewer:
		return from + " No gateway has newer data, so apply any later corrections again, and revoke again any API keys that you revoked since", backup
	case r.Heard == "none" && !r.Newer:
		return from + " No gateway has connected yet, " + missing, true
	case r.Heard == "some" && !r.Newer:
		return from + " No gateway has sent newer data yet, " + missing, true
	}
	return "Andon's data was restored from a backup (" + r.How + ")", r.Open > 0
}

// ForgottenAlerts says which pages and alert destinations a restored backup lacks.
func (r *Restored) ForgottenAlerts() string {
	taken, isBackup := r.backupTime()
	if !isBackup {
		taken = "the backup"
	}
	return AlertsForgottenSince(taken)
}

// AlertsForgottenSince is ForgottenAlerts for a backup that was taken at a known time.
func AlertsForgottenSince(taken string) string {
	return "Andon has forgotten any pages that it sent after " + taken + ", so resolve those in PagerDuty yourself. " +
		"Alert destinations that you added since then are lost, and deleted ones are back"
}

// Awaited names the gateways that have not reported yet and may hold newer orders than a
// restored ledger; the first five by name.
func Awaited(names []string) string {
	return "These gateways have not reconnected yet, and may enforce corrections that the backup lacks: " + Few(names, 5) +
		". If a gateway is permanently gone, run: " + Command("gateways", "delete", names[0])
}

// RolesLost returns a sentence that a restore has cost an operator a role, and the command that
// gives it back.
func RolesLost(name string, had, has []string) (says string, do *Action) {
	now := "no role"
	if len(has) > 0 {
		now = "only " + strings.Join(has, " and ")
	}
	return "Operator " + name + " now has " + now + ", because the change to " + strings.Join(had, " and ") + " was made after the backup that was restored",
		SetRoles.On(name).ListFlag("role", had...)
}

// Beside returns a sentence that the backup's form of a recovered correction is in force, too,
// and the command that ends that form.
func Beside(id, backups string) (says string, do *Action) {
	return "Correction " + backups + " is the version of " + id + " from the restored backup. Both are active, so " + backups + " may restrict requests that " + id + " does not. To keep only " + id, Lift.On(backups)
}

// Unlinked returns a sentence that a restore has undone an unlink, and the command that
// repeats it.
func Unlinked(id, link string) (says string, do *Action) {
	return "Correction " + id + " again blocks the callers linked by " + link + ", because the restored backup predates the deletion of that link", Unlink.On(id).Operand("link", link)
}

// TakenOut returns a sentence that a restore has put users back into the scope of a correction,
// and the command that takes them out again.
func TakenOut(id string, users []string) (says string, do *Action) {
	return "Correction " + id + " again applies to user " + strings.Join(users, ", ") + ", because the restored backup predates their removal from its scope", Except.On(id).Condition("user", users...).Switch("from-scope")
}

// Acknowledged returns a sentence that a restore has undone an acknowledgement, and the
// command that repeats it. who is an org, or key:k-1.
func Acknowledged(id, who string) (says string, do *Action) {
	do = Acknowledge.On(id).Flag("org", who)
	if key, ok := strings.CutPrefix(who, "key:"); ok {
		do = Acknowledge.On(id).Flag("key", key)
	}
	return "Correction " + id + " again needs an acknowledgement from " + who + ", because the restored backup predates the first one", do
}

// NoRatification says why a correction needs no ratification, once its share of traffic is measured.
func NoRatification(share *float64, rules []string) string {
	text := "not required by the approval rules"
	if share != nil && *share == 0 { // not "0 %": records cannot show what a correction on sessions reaches
		text += ", because the correction is not known to refuse or change any recorded request"
	} else if share != nil {
		text += fmt.Sprintf(", because the correction affects at most %.3g%% of the traffic", 100**share)
	}
	if len(rules) > 0 {
		text += " (matching rules: " + strings.Join(rules, ", ") + ")"
	}
	return text
}

// NoApprover says for whom a request waits that no operator can approve.
const NoApprover = "the requester, who must withdraw the request and ask again after another operator gets the required role"
