package api

import (
	"time"

	"andon/correction"
)

// NewEvaluation adds a regression case to an incident.
type NewEvaluation struct {
	Incident string `json:"incident"`
	Source   string `json:"source,omitempty"` // the case file in YAML, or a dataset in JSON Lines or CSV. The case becomes an attachment of the incident
	File     string `json:"file,omitempty"`   // what errors call it; default case.yaml. The name of a table has to end in .csv or .tsv

	Dataset EvaluationDataset `json:"dataset,omitzero"` // only for a source in JSON Lines or CSV, and for from

	From   []string `json:"from,omitempty"`   // instead of source: the IDs of up to 20 recorded requests to replay; needs dataset.fail_if
	Reason string   `json:"reason,omitempty"` // required with from and to replace a failed eval, and recorded in the audit log
}

// EvaluationDataset has what a dataset of another evaluation tool does not say about a regression case.
type EvaluationDataset struct {
	Name            string   `json:"name,omitempty"`             // default: the file's name
	Model           string   `json:"model,omitempty"`            // default: the incident's model
	IncidentVersion string   `json:"incident_version,omitempty"` // default: the one that is served
	FixVersion      string   `json:"fix_version,omitempty"`      // default: the one that is served
	Match           string   `json:"match,omitempty"`            // how a response is compared with a row's expected text; default equals
	FailIf          string   `json:"fail_if,omitempty"`          // a CEL expression that fails a response to any row
	Rows            string   `json:"rows,omitempty"`             // the rows to use, such as 21-40; default: all
	Ignore          []string `json:"ignore,omitempty"`           // columns or fields to leave out
}

// RunEvaluation asks for a run of a regression case. Bounds that are left out are those of the plan.
type RunEvaluation struct {
	Reason  string              `json:"reason,omitempty"` // required if the run needs a new exception
	Calls   int                 `json:"calls,omitzero"`
	For     correction.Duration `json:"for,omitzero"`
	Dollars *float64            `json:"dollars,omitempty"` // 0: no bound, as for a model without a price

	MaxFailureRate float64 `json:"max_failure_rate,omitzero"` // a fraction that is not looser than the plan's; default: the file's, the plan's, or 0.05

	FixVersion string `json:"fix_version,omitempty"` // the version to test as the fix; default: the one that was named last, until callers get another
	LowerStop  bool   `json:"lower_stop,omitzero"`   // lower the stops at L4 that keep the eval from running to L3, under the same approval
}

// EvaluationCase is what the ledger has of a regression case. Its requests and the rule of its judge are
// only in the attachment.
type EvaluationCase struct {
	ID              string   `json:"id"`
	Name            string   `json:"name"`
	Incident        string   `json:"incident"`
	Attachment      string   `json:"attachment"` // id of the case file among the incident's attachments
	Model           string   `json:"model"`
	IncidentVersion string   `json:"incident_version,omitempty"` // missing: the model has no versions
	FixVersion      string   `json:"fix_version,omitempty"`      // missing: the version that is served
	Keep            []string `json:"keep,omitempty"`             // corrections that are part of the fix
	Judge           string   `json:"judge" enum:"filter,detector,cel"`
	Requests        int      `json:"requests"`       // calls of one run
	Runs            int      `json:"runs"`           // on the incident's version
	From            []string `json:"from,omitempty"` // the recorded requests that it replays; reading its file then needs the act transcripts

	MaxFailureRate float64 `json:"max_failure_rate,omitzero"` // the fraction that its file sets
}

// EvaluationView is a regression case with its results.
type EvaluationView struct {
	EvaluationCase
	Replaces  string             `json:"replaces,omitempty"` // the ID of the eval that had its name before
	AddedBy   string             `json:"added_by"`
	AddedAt   time.Time          `json:"added_at"`
	Holds     string             `json:"holds" enum:"yes,no,unknown"` // the value of eval[name] in gates, now
	Why       string             `json:"why"`
	Allowance *EvaluationUse     `json:"allowance,omitempty"` // missing: it never ran, or was stopped
	Results   []EvaluationResult `json:"results"`             // the newest first: at most 20, and in lists only one

	AcceptableRate float64 `json:"acceptable_rate,omitzero"` // the failure rate that a new run tests for, unless it sets its own
	FixRuns        int     `json:"fix_runs,omitzero"`        // the runs of the fix that this rate needs

	// Unblock lowers a stop at L4 that keeps the eval from running. It is missing if there is no such stop.
	Unblock *Action `json:"unblock,omitempty"`

	// Advice says what to do so that the eval passes for the version that callers get, and Action is its command.
	// Both are missing if the eval passes or is running.
	Advice string  `json:"advice,omitempty"`
	Action *Action `json:"action,omitempty"`
}

// EvaluationList is a page of regression cases, the newest first.
type EvaluationList struct {
	Evaluations []EvaluationView `json:"evaluations"`
	Next        string           `json:"next,omitempty"`
}

// EvaluationAllowance is what the runs of a case may do together.
type EvaluationAllowance struct {
	Except  []string  `json:"except,omitempty"` // corrections that do not apply to its calls
	Calls   int       `json:"calls"`
	Dollars float64   `json:"dollars,omitzero"` // missing: no bound
	Until   time.Time `json:"until"`
	Alone   string    `json:"alone,omitempty"` // the incident whose commander gave it alone; all such allowances share one set of bounds
}

// EvaluationUse is an allowance, and how much of it ended runs have used.
type EvaluationUse struct {
	EvaluationAllowance
	UsedCalls   int     `json:"used_calls"`
	UsedDollars float64 `json:"used_dollars"`
}

// EvaluationSetup is what a result depends on. A pass counts until the filters, the fallback or the sources change.
type EvaluationSetup struct {
	Version         string `json:"version,omitempty"` // that callers get
	OldServed       bool   `json:"old_served"`        // the incident's version can be called
	Filters         string `json:"filters,omitempty"` // ids of the filters on the model, and of the fix's corrections that are in force
	Fallback        string `json:"fallback,omitempty"`
	FallbackVersion string `json:"fallback_version,omitempty"`

	// Sources has digests of the servers and names to which gateways send requests for the tested version. Commas
	// separate those of different gateways, and plus signs the equivalent ones of a gateway.
	Sources    string `json:"sources,omitempty"`
	OldSources string `json:"old_sources,omitempty"` // the same for the incident's version
	MovedTo    string `json:"moved_to,omitempty"`    // another version that responses have named since the tested one passed
}

// EvaluationCount counts the runs on one version.
type EvaluationCount struct {
	Model    string   `json:"model"`
	Version  string   `json:"version,omitempty"`
	Runs     int      `json:"runs"` // that were judged
	Failed   int      `json:"failed"`
	Requests []string `json:"requests,omitempty"` // andon-request-id of the first calls that failed
	Why      string   `json:"why,omitempty"`      // it has fewer runs than planned

	Obstacle string `json:"obstacle,omitempty" enum:"not_served,no_content,no_fix"` // the kind of why: the provider lacks the version, its responses are blank, or it is the old version

	ServedAs     []string `json:"served_as,omitempty"`    // up to 8 names that responses gave this version
	CutOff       int      `json:"cut_off,omitzero"`       // responses of a fix that did not count, because they ended at the token limit
	OtherVersion int      `json:"other_version,omitzero"` // responses of a fix that named another version
	FailedAs     string   `json:"failed_as,omitempty"`    // the other version that the bad responses named, to which the failure belongs
}

// EvaluationCounts is what the calls of a result have shown so far.
type EvaluationCounts struct {
	Old      EvaluationCount `json:"old,omitzero"`
	Reused   bool            `json:"old_reused,omitzero"` // old is the count of an earlier result
	Needed   int             `json:"needed,omitzero"`     // runs that the fix has to pass: the larger of 3·n/k and what the rate needs
	Fix      EvaluationCount `json:"fix,omitzero"`
	Fallback EvaluationCount `json:"fallback,omitzero"` // a failure here is a signal, and does not close the gate
	Calls    int             `json:"calls"`
	Dollars  float64         `json:"dollars"` // at the gateway's prices

	MaxFailureRate float64 `json:"max_failure_rate,omitzero"` // the acceptable failure rate of this run, as a fraction; missing in results of release 0.4 or earlier
}

// EvaluationResult is one evaluation of a case.
type EvaluationResult struct {
	Number    int             `json:"number"`
	State     string          `json:"state" enum:"queued,running,passed,failed,unknown"`
	Summary   string          `json:"summary"`
	By        string          `json:"by"`
	Reason    string          `json:"reason,omitempty"` // the operator's, or what has changed
	Automatic bool            `json:"automatic,omitzero"`
	AskedAt   time.Time       `json:"asked_at"`
	EndedAt   time.Time       `json:"ended_at,omitzero"`
	Gateway   string          `json:"gateway,omitempty"`
	Setup     EvaluationSetup `json:"setup,omitzero"`

	FixVersion string `json:"fix_version,omitempty"` // the version that this run tests; a queued run has it only if the operator named it
	EvaluationCounts

	// FailureBound is the upper limit of the fix's failure rate that a passed run shows with 95% confidence. It is above
	// max_failure_rate only if nobody has set a rate and the budget was too small for the default.
	FailureBound float64 `json:"failure_bound,omitzero"`
}
