package api

import (
	"cmp"
	"slices"
	"strings"

	"andon/internal/lib/slicesx"
)

// Warning is a finding about a change. It is either a mistake, which needs consent, or a note.
type Warning struct {
	Code   string `json:"code"`            // the kind of finding, for programs; later releases can add others
	Field  string `json:"field,omitempty"` // the field that the finding is about
	Detail string `json:"detail"`          // what is wrong, or what may help

	Dependant string `json:"dependant,omitempty"` // of hold_down and dependant_notice: the dependent system
	KeyOrg    string `json:"key_org,omitempty"`   // of unknown_caller: the org to which the key belongs, if the scope names only others

	Action *Action `json:"action,omitempty"` // a command that helps; of a mistake, the one that was probably meant
}

// These are the mistakes. Each means that a command would not do what it says.
const (
	MistakeMatchesNobody = "matches_nobody"  // No caller can be in the scope.
	MistakeRefusesMost   = "refuses_most"    // Most callers would be refused for a reason that the operator did not ask for.
	MistakeLooserLimit   = "looser_limit"    // A stricter limit would keep the new one from having any effect.
	MistakeBudgetUsed    = "budget_used"     // The callers have already used up a new budget.
	MistakeSharedUser    = "shared_user"     // Several organizations have the user.
	MistakeSharedSession = "shared_session"  // Several organizations have the agent session.
	MistakeAliasNotMoved = "alias_not_moved" // The provider may still answer a pinned model's alias with a stopped version.
)

// consents says for each mistake what an operator agrees to.
var consents = map[string]string{
	MistakeMatchesNobody: "apply it anyway",
	MistakeRefusesMost:   "apply it anyway",
	MistakeLooserLimit:   "keep both limits",
	MistakeBudgetUsed:    "refuse these callers until the month ends",
	MistakeSharedUser:    "cover all of these organizations",
	MistakeSharedSession: "cover all of these organizations",
	MistakeAliasNotMoved: "lift the pin anyway",
}

// These are the notes that several packages refer to.
const (
	WarningResponsesWithheld = "responses_withheld" // A stop withholds responses, which the provider still bills.
	WarningNameCovered       = "name_covered"       // A stop also refuses the requests for a name outside its scope.
)

// NoteCodes has every kind of note, the most important first.
var NoteCodes = []string{
	// Nothing else explains these, and a later look at the correction cannot find them again.
	"already", "secret_given", "refused_as_it_is", "common_text", "fingerprint", "replaced",

	// The harm may go on.
	"not_enforced", "reaches_nobody", "unknown_session", "unknown_version", "unknown_tool", "unknown_caller", "value_unknown",
	"unknown_value", "unknown_model", "model_not_served", "text_not_found", "shortened_number", "pseudonym_key", "pseudonym_mark",
	"same_model", "untested_model", "restriction_dropped", "copy_out_of_control", "copy_remains", "eval_unmet", "criteria_unmet",
	"probes", "not_watched", "unreviewed_tools", "unreported_sessions",
	"price_per_token", "declared_only", "unknown_use_case", "own_tools", "mcp_server",

	// More callers than intended may be refused.
	"no_price", "unknown_detector", "detector_failing", "refuses_instead", "fallback_refused", "hold_down", "unseen",
	WarningResponsesWithheld, WarningNameCovered, "other_orgs", "reached_by_link", "spares_nobody", "claimed_user",
	"appeal_overturned", "allow_only", "other_pin", "still_refused", "still_listed", "already_spent", "schema_ignored", "failover",

	// A list may differ from its file.
	"list_table", "list_header", "spreadsheet_row", "list_markup", "list_comments", "list_back", "list_kept", "list_not_kept",
	"private_network",

	// Somebody may have to follow up.
	"terms", "dependant_notice", "filing", "revoked_advice", "stop_level", "stage_traffic", "return_together", "duplicate",
	"nobody_can", "unknown_operator", "no_finding", "unknown_type", "clock", "public_reason_hidden", "no_option_price",
}

// MaxShownNotes is how many notes follow a new correction in a terminal.
const MaxShownNotes = 3

// IsMistake reports whether the finding needs consent.
func (w Warning) IsMistake() bool { return consents[w.Code] != "" }

// IsAboutPromise reports whether a note is about contract terms or promised notice, and not about an effect.
func (w Warning) IsAboutPromise() bool { return w.Code == "terms" || w.Code == "dependant_notice" }

// rank is lower for more important findings.
func (w Warning) rank() int {
	if w.IsMistake() {
		return -1
	}
	if at := slices.Index(NoteCodes, w.Code); at >= 0 {
		return at
	}
	return len(NoteCodes)
}

// SortFindings puts the most important findings first.
func SortFindings(all []Warning) []Warning {
	slices.SortStableFunc(all, func(a, b Warning) int { return cmp.Compare(a.rank(), b.rank()) })
	return all
}

// MergeFindings returns the mistakes, and then the notes that are about other fields, the most important first.
func MergeFindings(mistakes, notes []Warning) []Warning {
	isNews := func(note Warning) bool {
		return !slices.ContainsFunc(mistakes, func(mistake Warning) bool { return strings.HasPrefix(note.Field, mistake.Field) })
	}
	return SortFindings(slices.Concat(mistakes, slicesx.Filter(notes, isNews)))
}

// DescribeConsent returns what an operator agrees to with some mistakes, such as "apply it anyway".
func DescribeConsent(mistakes []Warning) string {
	var all []string
	for _, mistake := range mistakes {
		all = slicesx.AppendUnique(all, consents[mistake.Code])
	}
	return strings.Join(all, " and ")
}

// RequireConsent returns an error with the mistakes whose codes a request has not accepted, or nil if there are none.
func RequireConsent(mistakes []Warning, accepted []string) error {
	open := slicesx.Filter(mistakes, func(w Warning) bool { return !slices.Contains(accepted, w.Code) })
	if len(open) == 0 {
		return nil
	}
	details := slicesx.Map(open, func(w Warning) string { return w.Detail })
	p := NewProblem("needs_consent", "Nothing has changed. "+strings.Join(details, " "))
	p.Warnings = open
	p.Hint = "To " + DescribeConsent(open) + ", repeat the command with --yes."
	if meant := open[0].Action; meant != nil {
		p.Hint += " You probably meant: " + meant.Command()
	}
	return p
}

// ListMistakes returns the codes of the mistakes among some findings, as a request lists them in accept.
func ListMistakes(findings []Warning) (codes []string) {
	for _, w := range slicesx.Filter(findings, Warning.IsMistake) {
		codes = slicesx.AppendUnique(codes, w.Code)
	}
	return codes
}
