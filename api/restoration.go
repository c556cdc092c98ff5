package api

import (
	"cmp"
	"slices"
	"time"

	"andon/correction"
	"andon/recovery/stage"
)

// NewRestoration asks to give access back in stages. Without steps, the stages are those of the playbook that
// applied the corrections, else those of the plan at that time, else Andon's own.
type NewRestoration struct {
	Corrections []string `json:"corrections"`        // ids of corrections in force; they come back together
	Incident    string   `json:"incident,omitempty"` // whose cases the gates read; default: that of the corrections
	Reason      string   `json:"reason,omitzero"`    // why; not needed with preview
	stage.Stages
	Announcement
	Preview bool `json:"preview,omitempty"` // change nothing

	AllVersions bool `json:"all_versions,omitzero"` // also give back the versions and models that kept_stopped would list

	Seed          string `json:"seed,omitempty"`   // from a preview, so that the stages select the same callers; default: a new one
	PreviewDigest string `json:"digest,omitempty"` // from a preview; the request is refused if the corrections or stages differ from it
}

// ResumeRestoration lets a paused or tightened restoration go on.
type ResumeRestoration struct {
	Reason       string `json:"reason"` // why
	stage.Stages        // with steps: these replace the stages that have not passed, and need approval as at the start
}

// TightenRestoration closes stages.
type TightenRestoration struct {
	Reason string `json:"reason"`        // why
	Step   *int   `json:"step,omitzero"` // the widest stage that stays open; 0 closes all. Default: one less than now
}

// Restoration gives access back in stages.
type Restoration struct {
	ID    string `json:"id"` // empty in a preview
	State string `json:"state" enum:"waiting,running,paused,tightened,done,aborted"`
	Cause string `json:"cause,omitempty" enum:"operator,breach,no_data,inconclusive,failing,backup,declined,overtaken,unmet,counts_missing"` // why it is paused, tightened or aborted, or done without its gates
	Why   string `json:"why,omitempty"`                                                                                                      // the same in words
	Says  string `json:"says"`                                                                                                               // its state in one line

	Headline string `json:"headline,omitempty"` // a sentence to show instead of state and says, after restrictions have been applied again

	Step   int             `json:"step"`   // the widest open stage, from 1; 0: none
	Proven int             `json:"proven"` // number of stages that have passed and are open
	Needs  []string        `json:"needs"`  // everything that has to happen before more access returns
	Gates  []stage.Reading `json:"gates"`  // all must hold for the open stage to pass. While none is open: as they were last recorded
	Breach []stage.Reading `json:"breach"` // if one holds, access is restricted again. After a breach, while no stage is open: those that held
	Next   RestorationNext `json:"next"`

	// AwaitsTraffic says from whom the open stage needs requests. It is set while the stage has none, and when it has
	// too few after its soak time.
	AwaitsTraffic string `json:"awaits_traffic,omitempty"`

	// AwaitsGateways names the gateways that have not confirmed that they opened the stage under test. Its soak time
	// does not run until they do.
	AwaitsGateways []string `json:"awaits_gateways,omitempty"`

	Unmet    []Unmet           `json:"unmet,omitempty"`    // evals and criteria that hold it, or are overridden; only until it has ended
	Traffic  []AffectedTraffic `json:"traffic,omitempty"`  // only in a preview: what each of its corrections applies to
	Announce []string          `json:"announce,omitempty"` // what its notices say has changed

	Seed string   `json:"seed,omitempty"` // only in a preview: send it with the request to select the same callers
	Orgs []string `json:"orgs,omitempty"` // only in a preview: the affected organizations that can each get a stage, in the suggested order

	StillRefusing []string `json:"still_refusing,omitempty"` // other corrections that refuse some of its callers; only until it has ended

	KeptStopped []KeptStop `json:"kept_stopped,omitempty"` // what stays stopped when its corrections are lifted
	AllVersions bool       `json:"all_versions,omitzero"`  // it was asked to give back faulty and untested versions too

	Coverage *RestorationCoverage `json:"coverage,omitempty"`

	Corrections []string                       `json:"corrections"`
	Models      []string                       `json:"models,omitempty"` // of its corrections; missing: all
	Incident    string                         `json:"incident,omitempty"`
	Steps       []RestorationStage             `json:"steps"`
	Watch       []string                       `json:"watch,omitempty"`  // detectors whose matches count as finds
	Unwatched   string                         `json:"unwatched"`        // how long a stage that has not passed stays open without data
	Every       map[string]correction.Duration `json:"every,omitempty"`  // by type of signal: after this time without one, its count is unknown
	Source      string                         `json:"source"`           // where the stages come from
	Digest      string                         `json:"digest"`           // SHA-256 of the corrections' ids and the stages; approvals name it
	Counts      *RestorationCounts             `json:"counts,omitempty"` // of the widest open stage; missing: none is open
	Breaches    int                            `json:"breaches"`
	OnBreach    int                            `json:"on_breach"` // stages that stay open after a breach now
	Warnings    []string                       `json:"warnings,omitempty"`

	Approval *PendingAct `json:"approval,omitempty"` // the open request to start, resume or advance it
	Command  *Trial      `json:"command,omitempty"`  // only in a preview: what the request would do
	Revision uint64      `json:"revision,omitempty"` // of the last change of its corrections
	Effect   *Effect     `json:"effect,omitempty"`   // on which gateways that is enforced; not in lists

	RequestedBy string              `json:"requested_by"` // name of the operator
	RequestedAt time.Time           `json:"requested_at"`
	History     []RestorationChange `json:"history,omitempty"` // the last 200 entries, oldest first; not in lists

	SuitsClaimedUsers bool `json:"suits_claimed_users,omitzero"` // of a preview: a stage may get no traffic because many users share few API keys, which by: claimed_user would solve
}

// KeptStop is a version or a model that a restoration does not give back.
type KeptStop struct {
	Model   string `json:"model"`
	Version string `json:"version"` // empty: the whole model
	Reason  string `json:"reason"`  // a clause such as "no eval has tested it"

	Correction string `json:"correction,omitempty"` // the stop that keeps it from callers; missing: the restoration has not begun
}

// Name returns the version, or the model if all its versions stay stopped.
func (k KeptStop) Name() string { return cmp.Or(k.Version, k.Model) }

// RestorationCoverage says what could show that the problem is back, and when dependent systems return.
type RestorationCoverage struct {
	CanMatch bool     `json:"can_match"`        // a judge, a lifted filter or a watched detector checks requests, so finds can be above 0
	Judges   []string `json:"judges,omitempty"` // the evals whose judges check responses

	UntestedModels []string          `json:"untested_models,omitempty"` // those that it restores and no eval covers; only until it has ended
	Dependents     []DependentReturn `json:"dependents,omitempty"`      // in the order of their return; only until it has ended
}

// DependentReturn says when a dependent system of the plan gets its access back.
type DependentReturn struct {
	Name        string `json:"name"`
	Criticality string `json:"criticality"`
	FirstStage  int    `json:"first_stage"` // the first stage that may serve some of its requests; 0: none does
	Stage       int    `json:"stage"`       // the first stage that serves all its callers; 0: only the final lift does
	Says        string `json:"says"`        // the same in words, such as "returns in stage 3"
}

// CannotMatch reports whether it is known that nothing checks the restoration's requests. A lack of matches is then no
// reason for a stage to pass.
func (r *Restoration) CannotMatch() bool { return r.Coverage != nil && !r.Coverage.CanMatch }

// RestorationStage is a stage with all its defaults, and its state.
type RestorationStage struct {
	stage.Stage
	Whom  string    `json:"whom"`                            // its callers, in words
	State string    `json:"state" enum:"closed,open,passed"` // passed ones are open, too
	Since time.Time `json:"since,omitzero"`                  // when it opened or passed; missing: it is closed
	// Advanced is true for a stage in the state passed that an operator advanced without its gates.
	Advanced bool `json:"advanced,omitempty"`
	// Expected is only in a preview: the requests that the stage can expect within its soak time; missing: unknown.
	Expected *int64 `json:"expected,omitzero"`
	// ExpectedCallers is only in a preview: the API keys that send those requests; missing: unknown.
	ExpectedCallers *int64 `json:"expected_callers,omitzero"`
	// NoTraffic is only in a preview: the stage needs requests, and recent traffic suggests that it may get none.
	NoTraffic bool `json:"no_traffic,omitzero"`
}

// Concealed reports whether the stage's callers and gates are hidden from the reader. A visible stage always has gates.
func (s RestorationStage) Concealed() bool { return s.Pass == "" }

// Shown returns the state for people: "advanced" for a stage that counts as passed without its gates.
func (s RestorationStage) Shown() string {
	if s.Advanced {
		return "advanced"
	}
	return s.State
}

// RestorationCounts counts the calls that one stage has given back.
type RestorationCounts struct {
	Since     time.Time `json:"since"`
	Served    int64     `json:"served"`
	Errors    int64     `json:"errors"`     // the provider failed
	Cut       int64     `json:"cut"`        // ended by a correction or a filter
	Refused   int64     `json:"refused"`    // by the cap or by another correction
	Finds     int64     `json:"finds"`      // by the judges of evals, the restored filters and the watched detectors
	WatchedMS int64     `json:"watched_ms"` // time in which every gateway has reported
}

// RestorationNext is what comes next.
type RestorationNext struct {
	Says    string    `json:"says"`
	Step    int       `json:"step,omitempty"`    // the stage that opens next; missing: there is none
	At      time.Time `json:"at,omitzero"`       // the open stage passes then at the earliest
	Command string    `json:"command,omitempty"` // what an operator has to run; missing: it goes on by itself, or has ended
	Roles   []string  `json:"roles,omitempty"`   // that can resume it, while it is paused or tightened

	Who string `json:"who,omitempty"` // who must resume it, if that is the next step and you cannot
}

// RestorationChange is an entry in the history of a restoration.
type RestorationChange struct {
	At    time.Time `json:"at"`
	By    string    `json:"by"`   // name of the operator, or control for the control plane
	Type  string    `json:"type"` // of the ledger entry
	Step  int       `json:"step,omitempty"`
	Says  string    `json:"says"`
	Entry uint64    `json:"entry"` // number of the ledger entry
}

// RestorationList is a page of restorations.
type RestorationList struct {
	Restorations []Restoration `json:"restorations"`   // newest first
	Next         string        `json:"next,omitempty"` // there are more: send this value as after to get them
}

// Live reports whether the restoration has not ended.
func (r *Restoration) Live() bool { return r.State != "done" && r.State != "aborted" }

// DefaultRestored returns the corrections that a restoration of the incident lifts if the operator chooses none: the
// active ones, apart from those that one of the live restorations is already lifting, and the stops that an
// earlier restoration has kept.
func (in *Incident) DefaultRestored(live []Restoration) (ids []string) {
	for _, c := range in.Corrections {
		isTaken := slices.ContainsFunc(live, func(r Restoration) bool { return slices.Contains(r.Corrections, c.ID) })
		if c.Status.EnforcedOrSuspended() && !isTaken && c.KeptBy == "" && !c.ServesFix {
			ids = append(ids, c.ID)
		}
	}
	return ids
}

// LacksApprovers reports whether the command would wait for more approvals than operators can give.
func (t *Trial) LacksApprovers() bool {
	return t != nil && t.Outcome == "waits" && len(t.CanAnswer)+len(t.ToEnrol) < t.Approvals
}
