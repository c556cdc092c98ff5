package respond

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"andon/correction"
	"andon/internal/cli/term"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

// recordVerb describes a command that changes an incident or a triage case with a POST request.
type recordVerb struct {
	use, short, long, example string
	args                      []string // arguments after the id: fields of the body
	op                        *ops.Spec
	flags                     []recordFlag
	undo                      func(id string, next []incident.Status) *words.Action // may be nil, or return nil
}

// recordFlag is a flag that sets a field of the body.
type recordFlag struct {
	name, field, help string
	read              func(text string) (any, error) // nil: the text itself
	many, yes         bool
	needed            bool // of a reason: if the control plane asks for one, a person has to give it
}

var (
	textFlag   = recordFlag{name: "text", field: "text", help: "explanation for the timeline"}
	reasonFlag = recordFlag{name: "reason", field: "reason", help: "reason for the change, for the audit log"}
)

var incidentVerbs = []recordVerb{
	{use: "note ID [TEXT]", short: "Add a note to an incident's timeline", args: []string{"text"}, op: ops.AddNote.Spec, example: `  andon incidents note i-7 "the caller uses two keys" --ref c-5
  andon incidents note i-7 "the provider called" --at "yesterday 18:40"
  andon incidents note i-7 "the reporter is …" --personal`,
		flags: []recordFlag{{name: "at", field: "happened_at", help: "time of the event on the timeline, such as \"20m ago\" or 14:05 (default: now)"}, {name: "ref", field: "refs", help: "ID or URL that the note refers to, such as c-5", many: true}, {name: "personal", field: "personal", help: "store the note separately as personal data, so that it can be erased", yes: true}}},
	{use: "status ID STATUS", short: "Change an incident's status",
		example: "  andon incidents status i-7 contained",
		args:    []string{"to"}, op: ops.SetStatus.Spec, flags: []recordFlag{reasonFlag},
		long: "Set an incident's status to investigating, contained, recovering or resolved. You can skip a status,\nbut going back requires --reason. Resolving an incident does not lift its corrections.",
		undo: func(id string, next []incident.Status) *words.Action {
			if !slices.Contains(next, incident.StatusInvestigating) {
				return nil
			}
			return words.SetStatus.On(id, "investigating")
		}},
	{use: "severity ID [SEVERITY]", short: "Set an incident's severity, or record the harm that it caused", args: []string{"?severity"}, op: ops.SetSeverity.Spec, example: "  andon incidents severity i-7 --harm rights:suspected\n  andon incidents severity i-7 2",
		long: `Set an incident's severity, or record harm. Known or suspected harm sets a minimum severity:

  SEV-1  death, serious_health, critical_infrastructure, catastrophic_risk, loss_of_control
  SEV-2  rights, serious_property, serious_environment, weight_exfiltration, deceptive_subversion,
         personal_data, cyber_breach, serious_outage
  SEV-3  limited_harm
  SEV-4  near_miss, hazard

Lowering the severity requires a reason, and does not reduce the approvals that a lift needs.`,
		flags: []recordFlag{{name: "harm", field: "harm", help: "harm to record, as `HARM[:known|suspected|ruled_out]`: " + strings.Join(harmNames(), ", "), many: true}, {name: "reason", field: "reason", help: "reason for the change; required to lower the severity", needed: true}}},
	{use: "role ID ROLE OPERATOR", short: "Assign a role in an incident, or hand over the lead", args: []string{"role", "operator"}, op: ops.SetRole.Spec, example: "  andon incidents role i-7 lead oncall-2 --text \"two API keys blocked; see h-1\"",
		long:  "Record who does what in an incident. ROLE is lead, deputy, scribe, liaison, investigator,\ncommunications or legal. An open incident has exactly one lead. These roles grant no permissions.",
		flags: []recordFlag{{name: "end", field: "end", help: "remove the operator from the role", yes: true}, {name: "text", field: "text", help: "handover notes"}}},
	{use: "hypothesis ID [TEXT]", short: "Add or update a possible cause of an incident",
		example: `  andon incidents hypothesis i-7 "the new weights" --confidence 0.6 --for "c-5: it ended with the pin"
  andon incidents hypothesis i-7 --change h-1 --status refuted --reason "the old weights do it, too"`,
		args: []string{"?text"}, op: ops.SetHypothesis.Spec,
		flags: []recordFlag{{name: "change", field: "id", help: "ID of the `hypothesis` to update, such as h-1"}, {name: "confidence", field: "confidence", help: "probability that the hypothesis is true, from 0 to 1", read: readNumber}, {name: "status", field: "status", help: "new status: open, confirmed, refuted or set_aside"},
			{name: "for", field: "for", help: "evidence that supports the hypothesis, as \"TEXT\" or \"ID: TEXT\"", many: true, read: readEvidence}, {name: "against", field: "against", help: "evidence against the hypothesis, as \"TEXT\" or \"ID: TEXT\"", many: true, read: readEvidence}, reasonFlag}},
	{use: "time ID NAME [VALUE]", short: "Record when an incident started, ended or reached a milestone", long: "Record a milestone of an incident, such as the time that starts a reporting deadline. NAME is one of\n  " + term.WrapWords(incident.TimeNames) + "\nWrite VALUE as precisely as you know it: 2026, 2026-11, 2026-11-26, 2026-11-26T14Z or\n2026-11-26T14:05Z. You can also write 14:05, \"yesterday 18:40\" or \"20m ago\".", args: []string{"name", "?value"}, op: ops.SetTime.Spec,
		example: "  andon incidents time i-7 started_at \"yesterday 18:40\" --reason \"first wrong answer in the logs\"\n  andon incidents time i-7 ended_at --status unknown --reason \"logs were lost\"",
		flags:   []recordFlag{{name: "status", field: "status", help: "certainty of the time: known, estimated or unknown"}, {name: "precision", field: "precision", help: "precision of the time, from year to second (default: as VALUE is written)"}, reasonFlag}},
	{use: "task ID [TEXT]", short: "Add or update a task in an incident",
		example: `  andon incidents task i-7 "ask the provider" --owner operations --due "tomorrow 12:00"
  andon incidents task i-7 --change k-1 --status done`,
		args: []string{"?text"}, op: ops.SetTask.Spec,
		flags: []recordFlag{{name: "change", field: "id", help: "ID of the `task` to update, such as k-1"}, {name: "owner", field: "owner", help: "operator (name or ID) or team from the plan that owns the task"}, {name: "due", field: "due", help: "due time, such as 2h or \"tomorrow 12:00\""},
			{name: "status", field: "status", help: "new status: open, done or dropped"}, reasonFlag}},
	{use: "update ID", short: "Change an incident's title, mark it as internal use, or add corrections", op: ops.DescribeIncident.Spec,
		example: "  andon incidents update i-7 --correction c-5\n  andon incidents update i-7 --internal-use",
		flags: []recordFlag{{name: "title", field: "title", help: "new title, in one line"}, {name: "correction", field: "corrections", help: "IDs of existing `corrections` to add to the incident", many: true},
			{name: "internal-use", field: "internal_use", help: "list the incident in periodic summaries of internal use; =false removes the mark", yes: true}}},
	{use: "near-miss ID PATTERN", short: "Record that an incident caused no harm, and what prevented it",
		example: `  andon incidents near-miss i-7 "key in a public place" --barrier "the filter found it"`,
		args:    []string{"pattern"}, op: ops.SetNearMiss.Spec, flags: []recordFlag{{name: "barrier", field: "barrier", help: "safeguard that prevented the harm"}, textFlag}},
	{use: "mark ID TLP", short: "Limit who can see an incident", args: []string{"tlp"}, op: ops.SetMarking.Spec, example: "  andon incidents mark i-7 RED --operator lead-1,lead-2",
		long: "Set how widely an incident may be shared, with a Traffic Light Protocol (TLP) label: RED,\nAMBER+STRICT, AMBER, GREEN or CLEAR. To hide the incident, also list who needs to know; RED requires\nsuch a list. The incident's role holders, auditors and administrators can always see it.",
		flags: []recordFlag{{name: "operator", field: "operators", help: "`operators` who need to know, by name or ID", many: true}, {name: "team", field: "teams", help: "teams that need to know", many: true}, {name: "role", field: "roles", help: "roles that need to know", many: true},
			{name: "entry", field: "entry", help: "mark only this `entry` of the timeline", read: readEntry}, {name: "reason", field: "reason", help: "reason for the change; required to make the incident visible to more people", needed: true}}},
	{use: "redact ID", short: "Remove a text or a field from what outsiders get to read", op: ops.AddRedaction.Spec,
		long:    "Hide a text or a field of an incident from outsiders. Andon replaces it with a marker such as\n[redacted: trade_secret], and matches the text in upper or lower case. This applies to the\nincident's filings, STIX and OCSF exports, peer bundles, and notices to authorities, peers and\npartners. The audit log is not redacted. You cannot undo a redaction.",
		example: "  andon incidents redact i-7 --text \"Project Falcon\" --category trade_secret --reason \"not announced\"\n  andon incidents redact i-7 --field root_cause --category security --recipient aiid --reason \"not fixed\"",
		flags: []recordFlag{{name: "text", field: "text", help: "text to remove"}, {name: "field", field: "field", help: "`name` of the field to remove, such as title, models or a field of a filing"},
			{name: "category", field: "category", help: "personal, trade_secret, security or privileged"},
			{name: "recipient", field: "recipients", help: "redact only for the regime or peer with this `name` (default: all recipients)", many: true},
			{name: "reason", field: "reason", help: "justification, for the audit log", needed: true}}},
	{use: "merge ID INTO", short: "Merge an incident into another, keeping both timelines",
		example: `  andon incidents merge i-8 i-7 --reason "the same cause"`,
		args:    []string{"into"}, op: ops.MergeIncident.Spec, flags: []recordFlag{reasonFlag, {name: "confirm", field: "confirm", help: "merge even if some operators lose access to the incident", yes: true}},
		long: "Merge two incidents that have the same cause. To separate them again, reopen the first incident.\nThe second incident then keeps the severity that the merge gave it.",
		undo: func(id string, _ []incident.Status) *words.Action {
			return words.ReopenIncident.On(id)
		}},
	{use: "reopen ID", short: "Reopen a closed incident, or undo a merge",
		example: `  andon incidents reopen i-7 --reason "it happened again"`,
		op:      ops.ReopenIncident.Spec, flags: []recordFlag{reasonFlag, {name: "lead", field: "commander", help: "`operator` who leads the incident, by name or ID (default: you)"}}},
}

var caseVerbs = []recordVerb{
	{use: "take ID SIGNAL…", short: "Move signals into a case",
		example: "  andon cases take t-3 s-8 s-9",
		args:    []string{"signals…"}, op: ops.GroupSignals.Spec},
	{use: "assess ID [TEXT]", short: "Record your assessment, which acknowledges a case",
		example: `  andon cases assess t-3 "the same caller as in t-1" --severity 2 --owner lead-1`,
		args:    []string{"text"}, op: ops.AssessCase.Spec,
		flags: []recordFlag{{name: "severity", field: "severity", help: "severity from SEV-1 (worst) to SEV-4", read: readSeverity}, {name: "owner", field: "owner", help: "operator who investigates the case, by name or ID"}}},
	{use: "close ID REASON", short: "Close a case that needs no incident",
		example: `  andon cases close t-3 false_positive --text "our own test"`,
		long:    "Close a case that needs no incident. REASON is one of\n  " + term.WrapWords(incident.CaseClosings), args: []string{"reason"}, op: ops.CloseCase.Spec,
		flags: []recordFlag{textFlag, {name: "of", field: "of", help: "ID of the `case` that this one duplicates"}},
		undo:  func(id string, _ []incident.Status) *words.Action { return reopenCase.On(id) }},
	{use: "reopen ID", short: "Reopen a closed case",
		example: `  andon cases reopen t-3 --reason "it happened again"`,
		op:      ops.ReopenCase.Spec, flags: []recordFlag{reasonFlag}},
	{use: "join ID INCIDENT", short: "Add a case to an existing incident",
		example: "  andon cases join t-3 i-7",
		args:    []string{"incident"}, op: ops.JoinCase.Spec, flags: []recordFlag{reasonFlag}},
}

func readNumber(s string) (any, error) {
	f, err := strconv.ParseFloat(s, 64)
	if err != nil {
		return nil, fmt.Errorf("%q is not a number", s)
	}
	return f, nil
}

func readEntry(s string) (any, error) {
	n, err := strconv.ParseUint(s, 10, 64)
	if err != nil {
		return nil, fmt.Errorf("%q is not a timeline entry number", s)
	}
	return n, nil
}

func readSeverity(s string) (any, error) { return severityFlag(s), nil }

// readEvidence parses "TEXT" or "REF: TEXT", where REF has no spaces.
func readEvidence(s string) (any, error) {
	if ref, text, ok := strings.Cut(s, ": "); ok && !strings.Contains(ref, " ") {
		return map[string]string{"ref": ref, "text": text}, nil
	}
	return map[string]string{"text": s}, nil
}

// severityFlag returns SEV-2 for 2 and sev-2.
func severityFlag(s string) string {
	s = strings.ToUpper(s)
	if len(s) == 1 && s >= "1" && s <= "4" {
		return "SEV-" + s
	}
	return s
}

func harmNames() []string {
	return slicesx.Strings(incident.Harms)
}

// harmWords maps words that people use for harm to its kinds.
var harmWords = map[string]string{"money": "serious_property", "financial": "serious_property", "fraud": "serious_property", "property": "serious_property", "damage": "serious_property",
	"health": "serious_health", "injury": "serious_health", "privacy": "rights", "data": "rights", "leak": "rights", "discrimination": "rights", "environment": "serious_environment",
	"infrastructure": "critical_infrastructure", "weights": "weight_exfiltration", "theft": "weight_exfiltration", "deception": "deceptive_subversion", "minor": "limited_harm", "small": "limited_harm", "none": "near_miss"}

// harmFlag parses facts such as "rights:suspected" and "death".
func harmFlag(values []string) ([]incident.Fact, error) {
	var out []incident.Fact
	for _, v := range values {
		written, status, _ := strings.Cut(v, ":")
		harm := strings.ReplaceAll(strings.ToLower(written), "-", "_")
		if incident.HarmOf[incident.Harm(harm)] == "" {
			hint := term.Textf("To see the severity of each kind of harm: %s", words.SetSeverity.With("--help"))
			if meant := cmp.Or(harmWords[harm], correction.Nearest(harm, harmNames())); meant != "" {
				hint = term.Textf("--harm %s", words.Join(":", meant, status))
			}
			return nil, term.Usagef(hint, "%q is not a known kind of harm. Use one of these: %s.", written, strings.Join(harmNames(), ", "))
		}
		out = append(out, incident.Fact{Harm: incident.Harm(harm), Status: status})
	}
	return out, nil
}
