package evaluation

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/lib/words"
	"andon/order"
	"andon/plan"
)

// The types of ledger entries.
const (
	TypeAdded     = "evaluation.added"
	TypeRequested = "evaluation.requested"
	TypeStarted   = "evaluation.started"
	TypeFixFailed = "evaluation.fix_failed"
	TypeFinished  = "evaluation.finished"
	TypeStopped   = "evaluation.stopped"
)

// Ref names the case of an entry.
type Ref struct {
	ID       string `json:"id"`
	Incident string `json:"incident"`
}

// Incidents returns the incidents on whose timelines the entry is.
func (r Ref) Incidents() []string { return []string{r.Incident} }

// Added adds a case, after the entry that attaches its file.
type Added struct {
	api.EvaluationCase
	Served   string `json:"served,omitempty"`   // the model's configured version at that time
	Replaces string `json:"replaces,omitempty"` // a case of the same name that is not Decided

	// BehindAlias says that the provider may serve IncidentVersion to requests for Served, which is then only a label.
	BehindAlias bool `json:"behind_alias,omitzero"`

	Recorded RecordedUsers `json:"recorded,omitzero"` // of a case with From
	Test     string        `json:"test,omitempty"`    // a digest of its requests and judge; release 0.4 and earlier stored none
}

// RecordedUsers says whose text the recorded requests of a case have.
type RecordedUsers struct {
	Users   []string `json:"users,omitempty"` // pseudonyms
	IsKnown bool     `json:"known,omitzero"`  // false: an earlier release has left users out

	Orgs map[string][]string `json:"orgs,omitempty"` // by user; a user without any may be of every organization
}

// Has reports whether the users include an end user, who belongs to any organization if org is empty.
func (r RecordedUsers) Has(org, user string) bool {
	mayBeOfOrg := org == "" || len(r.Orgs[user]) == 0 || slices.Contains(r.Orgs[user], org)
	return mayBeOfOrg && slices.Contains(r.Users, user)
}

// MayHaveTextOf reports whether the case's file may have a recorded request of an end user.
func (b Added) MayHaveTextOf(org, user string) bool {
	return len(b.From) > 0 && (!b.Recorded.IsKnown || b.Recorded.Has(org, user))
}

// Ref returns the case's Ref.
func (b Added) Ref() Ref { return Ref{b.ID, b.Incident} }

// Incidents is as for Ref.
func (b Added) Incidents() []string { return b.Ref().Incidents() }

// Text describes the entry.
func (b Added) Text() string {
	text := fmt.Sprintf("eval %s (%s) was created for %s", b.ID, b.Name, cmp.Or(b.IncidentVersion, b.Model))
	if len(b.From) > 0 {
		text += " from " + words.Plural(int64(len(b.From)), "recorded request")
	}
	if b.Replaces != "" {
		text += ", replacing " + b.Replaces
	}
	return text
}

// Requested queues a run.
type Requested struct {
	Ref
	Reason    string                   `json:"reason,omitempty"`
	Automatic bool                     `json:"automatic,omitzero"`
	Allowance *api.EvaluationAllowance `json:"allowance,omitempty"` // missing: the case's allowance stays
	For       correction.Duration      `json:"for,omitzero"`        // how long such an allowance lasts when it is renewed

	MaxFailureRate plan.FailureRate `json:"max_failure_rate,omitzero"` // that the operator has asked for
	FixVersion     string           `json:"fix_version,omitempty"`     // missing: the case's Candidate
}

// Text describes the entry.
func (b Requested) Text() string {
	text := "a run of eval " + b.ID + " was requested"
	if b.FixVersion != "" {
		text += " on version " + b.FixVersion
	}
	if a := b.Allowance; a != nil {
		text += ", for " + Bounds(a.Calls, a.Dollars) + " until " + a.Until.UTC().Format(time.RFC3339)
		if len(a.Except) > 0 {
			text += ", with an exception for " + order.EvalOrg + " from " + strings.Join(a.Except, ", ")
		}
		if a.Alone != "" {
			text += ", authorized by the incident lead alone"
		}
	}
	if b.MaxFailureRate > 0 {
		text += ", to show a failure rate below " + b.MaxFailureRate.String()
	}
	if b.Reason != "" {
		text += ": " + b.Reason
	}
	return text
}

// Bounds words the bounds of an allowance. dollars may be 0.
func Bounds(calls int, dollars float64) string {
	text := "at most " + words.Plural(int64(calls), "request")
	if dollars > 0 {
		text += " and " + words.Dollars(strconv.FormatFloat(dollars, 'f', -1, 64))
	}
	return text
}

// Started is written before the first call of a run.
type Started struct {
	Ref
	Gateway string              `json:"gateway"`
	Setup   api.EvaluationSetup `json:"setup"`

	IsPinned bool `json:"pinned,omitzero"` // a pin gives callers the tested version, so it does not become the Candidate

	Candidate string `json:"candidate,omitempty"` // the tested version, if the request named none; release 0.6 and earlier stored none
}

// Text describes the entry.
func (b Started) Text() string {
	return "eval " + b.ID + " started running through gateway " + b.Gateway
}

// Finished ends a run, which may not have started.
type Finished struct {
	Ref
	State string `json:"state"`
	Why   string `json:"why,omitempty"` // what the counts do not say
	api.EvaluationCounts
}

// Summary says the result in a line.
func (b Finished) Summary() string {
	text := Counts(&b.EvaluationCounts)
	if b.State == Passed && b.Fix.Runs > 0 {
		text = Counts(&api.EvaluationCounts{Old: b.Old, Fix: b.Fix}) + ", " + describeBound(&b.EvaluationCounts)
		text = words.Join("; ", text, Counts(&api.EvaluationCounts{Fallback: b.Fallback}))
	}
	if b.Fix.CutOff > 0 {
		text = words.Join("; ", text, words.Plural(int64(b.Fix.CutOff), "cut-off response")+" did not count")
	}
	if b.Fix.OtherVersion > 0 {
		text = words.Join("; ", text, words.Plural(int64(b.Fix.OtherVersion), "response")+" named another version")
	}
	return words.Join("; ", text, b.Why)
}

// Text describes the entry.
func (b Finished) Text() string {
	outcome := b.State
	if outcome == Unknown {
		outcome = "was inconclusive"
	}
	return "eval " + b.ID + " " + outcome + ": " + b.Summary()
}

// Counts words the runs that were judged; "" if there are none.
func Counts(k *api.EvaluationCounts) string {
	var parts []string
	if k.Old.Runs > 0 {
		parts = append(parts, fmt.Sprintf("the old version%s failed %d of %d runs", named(k.Old.Version), k.Old.Failed, k.Old.Runs))
	}
	if k.Fix.Runs > 0 {
		parts = append(parts, fmt.Sprintf("the fix%s failed %d of %d runs", named(k.Fix.Version), k.Fix.Failed, k.Fix.Runs))
	}
	if k.Fallback.Failed > 0 {
		parts = append(parts, fmt.Sprintf("the fallback%s failed %d of %d runs", named(k.Fallback.Model), k.Fallback.Failed, k.Fallback.Runs))
	}
	return strings.Join(parts, ", and ")
}

func named(name string) string {
	if name == "" {
		return ""
	}
	return " (" + name + ")"
}

// Stopped ends a case's allowance, and with it the open run and automatic ones.
type Stopped struct {
	Ref
	Reason      string `json:"reason,omitempty"`
	Replaceable bool   `json:"replaceable,omitzero"` // the case has failed, and may be replaced until it has another result
}

// Text describes the entry.
func (b Stopped) Text() string {
	if b.Replaceable {
		return "eval " + b.ID + " was stopped, and may be replaced although it has failed: " + b.Reason
	}
	return strings.TrimSuffix("eval "+b.ID+" was stopped, and is no longer exempt from corrections: "+b.Reason, ": ")
}

// Act is the name of the action that queues a run, in requests for approval.
const Act = "evaluate"

// ReplaceAct is the name of the action that lets a failed case be replaced.
const ReplaceAct = "replace_eval"

// Asked is the payload of Act.
type Asked struct {
	ID     string            `json:"id"`
	Reason string            `json:"reason,omitempty"`
	Except []string          `json:"except,omitempty"`
	Bounds *plan.Evaluations `json:"bounds,omitempty"` // missing: the case's allowance stays
	Alone  string            `json:"alone,omitempty"`  // as in api.EvaluationAllowance

	MaxFailureRate plan.FailureRate `json:"max_failure_rate,omitzero"`
	FixVersion     string           `json:"fix_version,omitempty"`

	Lower   []string `json:"lower,omitempty"`   // the stops in Except that go from L4 to L3
	AskedAt uint64   `json:"asked_at,omitzero"` // with Lower: the ledger's last entry at that time
}
