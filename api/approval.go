package api

import (
	"slices"
	"time"

	"andon/authority"
	"andon/correction"
)

// PendingAct is an act that others have to approve.
type PendingAct struct {
	ID        string           `json:"id"`
	Act       authority.Act    `json:"act" enum:"tighten,loosen,irreversible,plan,decide,unmask,staff,rekey,disclose,instruct,transcripts"`
	Do        string           `json:"do"`                  // what is done: lift, unlink, list, …
	Subject   string           `json:"subject,omitempty"`   // what the act is about, such as the id of a correction
	Subjects  []string         `json:"subjects,omitempty"`  // all of them, if the act is about several
	Incidents []string         `json:"incidents,omitempty"` // incidents that it is about
	Exercise  bool             `json:"exercise,omitempty"`  // it belongs to an exercise
	Says      string           `json:"says"`                // the act, as text
	Reason    string           `json:"reason"`
	AskedBy   string           `json:"asked_by"` // operator who asked for it
	AskedAt   time.Time        `json:"asked_at"`
	Until     time.Time        `json:"until"` // until when it can be approved
	State     string           `json:"state" enum:"open,carried,declined,withdrawn,lapsed,failed"`
	Overdue   bool             `json:"overdue,omitempty"`
	EndedAt   time.Time        `json:"ended_at,omitzero"`
	Why       string           `json:"why,omitempty"` // why it failed, was declined or withdrawn
	Takes     authority.Answer `json:"takes"`
	Answers   []Answer         `json:"answers"`
	Counted   int              `json:"counted"`             // approvals that count now
	CanAnswer []string         `json:"can_answer"`          // names of operators whose approval would count; at most 20
	ToEnrol   []string         `json:"to_enrol,omitempty"`  // names of operators whose approval would count once they have enrolled; at most 20
	YourWord  string           `json:"your_word,omitempty"` // why your approval would not count
	Evidence  *EvidenceWish    `json:"evidence,omitempty"`  // whether evidence is taken when the act is carried out

	Excluded *Exclusion `json:"excluded_approvers,omitzero"` // set if an incident's marking leaves too few approvers

	Document string `json:"document,omitempty"` // the filing that it would finalize, in Markdown; not in lists

	Changes []ActChange       `json:"changes,omitempty"` // what it would do if it were approved now; at most 100, not in lists
	Traffic []AffectedTraffic `json:"traffic,omitempty"` // what the corrections that it would end apply to, and what the stages of a restoration can expect; not in lists

	Results  []ActChange `json:"results,omitempty"`  // once it is carried out: what its corrections do now, and what still restricts the callers of lifted ones; at most 100, not in lists
	Warnings []Warning   `json:"warnings,omitempty"` // what may be a mistake in the corrections that it puts in force; not in lists

	Bundle *PeerBundle `json:"bundle,omitempty"` // everything that a peer would get; not in lists

	Revision     uint64   `json:"revision,omitempty"`          // revision of the order that the approved act made; missing: it made none
	Corrections  []string `json:"corrections,omitempty"`       // corrections that the approved act changed; if it is one, the answer to the last approval has its address in Location
	Effect       *Effect  `json:"effect,omitempty"`            // on which gateways the approved act is enforced; not in lists
	TimeToEffect *float64 `json:"time_to_effect_ms,omitempty"` // milliseconds from when the command was saved until the last live gateway enforced it; missing: not every gateway does
}

// Kinds of changes of an act.
const (
	ChangeEnds    = "ends"
	ChangeBegins  = "begins"
	ChangeChanges = "changes"
	ChangeNone    = "none" // it cannot be done now; then says why
)

// SubjectWarning is the subject of an ActChange that repeats a warning to the requester.
const SubjectWarning = "warning:"

// ActChange is one effect of an act, before and after.
type ActChange struct {
	What    string   `json:"what" enum:"ends,begins,changes,none"`
	Subject string   `json:"subject,omitempty"` // such as c-3, list banned, or a field of the plan
	Now     string   `json:"now,omitempty"`     // before; missing: it does not exist yet
	Then    string   `json:"then,omitempty"`    // after, such as who is served again
	Still   []string `json:"still,omitempty"`   // corrections that restrict the same callers afterwards; at most 5
	Unmet   []string `json:"unmet,omitempty"`   // evals that have not passed, and criteria for lifting it that are not met
	Loosens string   `json:"loosens,omitempty"` // in a plan: what becomes less strict

	Correction *correction.Correction `json:"correction,omitempty"` // all values of the correction after the change; of one that ends, before it
	Stage      *RestorationStage      `json:"stage,omitempty"`      // the stage of a restoration, as it is requested

	Kept *KeptStop `json:"kept_stopped,omitempty"` // of a restoration: a version or model that it does not give back
}

// Final reports whether the act cannot be undone, so that each approval needs a reason.
func (a *PendingAct) Final() bool { return a.Act == authority.Irreversible || a.Do == "erase" }

// withoutBreakGlass are the values of Do whose commands do not take break-glass, although their act
// allows it.
var withoutBreakGlass = []string{"acknowledge", "app", "list", "release", "replace_eval", "unlink", "waive", "withdraw"}

// TakesBreakGlass reports whether a command can be run with break-glass. do is as in PendingAct.
func TakesBreakGlass(act authority.Act, do string) bool {
	acts := []authority.Act{authority.Tighten, authority.Loosen, authority.ApplyPlan, authority.Decide}
	return slices.Contains(acts, act) && !slices.Contains(withoutBreakGlass, do)
}

type ApprovalList struct {
	Approvals []PendingAct `json:"approvals"`
}

// Waiting is the answer to a command that others have to approve first.
type Waiting struct {
	Approval PendingAct `json:"approval"`
	Done     string     `json:"done,omitempty"`     // what needed no approval and was done: "2 entries were added"
	Warnings []Warning  `json:"warnings,omitempty"` // of a change of a list: what may be a mistake, in the part that was done or in the one that waits
}

// Authority holds the rules in force that say who may decide what.
type Authority struct {
	GoodFaith string            `json:"good_faith"`
	Planned   bool              `json:"planned"` // true: the rules are those of the plan in force; false: built-in rules
	Rules     []authority.Rule  `json:"rules"`
	Limits    []authority.Limit `json:"limits"`

	UndoAlone correction.Duration `json:"undo_alone,omitzero"` // how long the operator who applied a correction can lift it without others; missing: the rules always apply
}

// AuthorityQuestion describes an act whose rules are asked for in advance.
type AuthorityQuestion struct {
	Act         authority.Act `json:"act" enum:"tighten,loosen,irreversible,plan,decide,unmask,staff,rekey,disclose,instruct,transcripts"`
	Kind        string        `json:"kind,omitempty"`     // kind of the correction
	Level       string        `json:"level,omitempty"`    // level of the stop
	Share       *float64      `json:"share,omitempty"`    // share of traffic that it reaches; missing: not measured
	Severity    int           `json:"severity,omitempty"` // severity of the incident, 1 to 4; missing: not known
	TermsForbid bool          `json:"terms_forbid,omitempty"`
}

// AuthorityAnswer says what the act would take, and from whom.
type AuthorityAnswer struct {
	Takes  authority.Answer `json:"takes"`
	You    bool             `json:"you"`           // you may do it, or ask for it
	People []string         `json:"people"`        // names of operators who may do it; at most 20
	Others []string         `json:"others"`        // names of operators whose approval would count; at most 20
	Why    string           `json:"why,omitempty"` // why you may not, although you have the role

	UndoAlone correction.Duration `json:"undo_alone,omitzero"` // to loosen: how long whoever applied the correction can lift it without others
}

// Ratification says which operators have to ratify a correction, and who has.
type Ratification struct {
	State     string           `json:"state" enum:"pending,ratified,overdue"` // ratified: no ratification is missing. With approvals 0 and an empty by, none was needed and nobody gave one: the rules ask for none at the measured share
	Rules     []string         `json:"rules"`
	Approvals int              `json:"approvals"` // how many others have to ratify it
	Approvers []authority.Role `json:"approvers" enum:"viewer,responder,commander,approver,auditor,administrator,reporter"`
	By        []string         `json:"by"` // operators who have ratified it
	Until     time.Time        `json:"until"`
	Then      string           `json:"then" enum:"lapse,stay"` // what happens if they do not
	Share     *float64         `json:"share,omitempty"`        // share of traffic that it reaches, as measured
	Notes     []string         `json:"notes,omitempty"`        // operators in by whose account or role was given by the correction's author less than a week before

	CanAnswer []string `json:"can_answer,omitempty"` // names of operators whose ratification would count; at most 20. Not in the corrections of a run
	YourWord  string   `json:"your_word,omitempty"`  // why your ratification would not count. Not in the corrections of a run

	Provisional bool `json:"provisional,omitzero"` // its share of traffic is being measured, and fewer approvals may then be needed

	ShareGap string `json:"share_gap,omitempty"` // why that share cannot be measured; it takes the place of provisional
}

// Answer is one operator's answer to an approval.
type Answer struct {
	By     string    `json:"by"` // operator
	At     time.Time `json:"at"`
	Yes    bool      `json:"yes"`
	Reason string    `json:"reason"`
	Counts bool      `json:"counts"`         // the answer counts: its author is still an operator with a role that may approve
	Note   string    `json:"note,omitempty"` // which of the others involved had created this operator, or given them a role, less than a week before
}

// Review is a review that others owe for something that an operator did alone: a stop from L3
// on, or a use of break-glass.
type Review struct {
	ID      string    `json:"id"`                         // v-1
	Of      string    `json:"of" enum:"pull,break-glass"` // pull: a stop from L3 on; break-glass: an act without the approvals that it needed
	Subject string    `json:"subject,omitempty"`
	Says    string    `json:"says"`
	Reason  string    `json:"reason"`
	By      string    `json:"by"` // operator who did it
	At      time.Time `json:"at"`
	Due     time.Time `json:"due"`
	Entry   uint64    `json:"entry"` // number of the ledger entry
	Overdue bool      `json:"overdue,omitempty"`

	NoReviewer bool   `json:"no_reviewer,omitempty"` // it stays open: no other operator of that time has an account
	YourWord   string `json:"your_word,omitempty"`   // why you cannot conclude it

	Finding    string    `json:"finding,omitempty" enum:"justified,not_justified"` // missing: not reviewed yet
	Statement  string    `json:"statement,omitempty"`
	ReviewedBy string    `json:"reviewed_by,omitempty"`
	ReviewedAt time.Time `json:"reviewed_at,omitzero"`
}

type ReviewList struct {
	GoodFaith string   `json:"good_faith"`
	Reviews   []Review `json:"reviews"`

	Lost      string          `json:"lost,omitempty"`      // after a restore from a backup, in words: what this list lacks
	Recovered []RecoveredStop `json:"recovered,omitempty"` // hard stops that have no review, newest first, whatever state was asked for
}

// RecoveredStop is a hard stop that was recovered from a gateway after a restore. Its review was
// lost, and gateways do not know who gave it.
type RecoveredStop struct {
	Correction string    `json:"correction"` // c-7; it may have ended since
	Says       string    `json:"says"`
	At         time.Time `json:"at"` // when it was recovered
}

// Conclusion is the result of a review.
type Conclusion struct {
	Finding   string `json:"finding" enum:"justified,not_justified"`
	Statement string `json:"statement,omitempty"` // what was found
}

// Trial says what would happen if the reader sent a command now.
type Trial struct {
	Outcome   string           `json:"outcome" enum:"applied,waits,refused,unchanged"` // what would happen: applied at once, waits for approvals, refused, or unchanged because it is so already
	Problem   *Problem         `json:"problem,omitempty"`                              // why it would be refused
	Approvals int              `json:"approvals,omitempty"`                            // how many others would have to ratify it (applied) or approve it first (waits)
	Approvers []authority.Role `json:"approvers,omitempty"`                            // roles whose approval counts
	CanAnswer []string         `json:"can_answer,omitempty"`                           // names of operators who could do that
	ToEnrol   []string         `json:"to_enrol,omitempty"`                             // names of operators who could do that once they have enrolled
	Until     time.Time        `json:"until,omitzero"`
	Then      string           `json:"then,omitempty" enum:"lapse,stay"` // what happens if they do not do it in time
	Rules     []string         `json:"rules,omitempty"`                  // names of the rules that ask for this
	Waiting   string           `json:"waiting,omitempty"`                // id of an open approval for the same act

	Excluded *Exclusion `json:"excluded_approvers,omitzero"` // set if an incident's marking leaves too few approvers
}

// LacksApprovers reports whether too few operators can approve an open request. Operators who are added
// now do not change that.
func (a *PendingAct) LacksApprovers() bool {
	return a.State == "open" && a.Counted+len(a.CanAnswer)+len(a.ToEnrol) < a.Takes.Approvals
}
