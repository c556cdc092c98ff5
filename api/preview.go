package api

import (
	"time"

	"andon/correction"
	"andon/internal/domain/execution/propose"
	"andon/internal/lib/words"
	"andon/order"
)

// Preview says what a correction would do, computed by the gateways from recorded and running
// requests. It has only measured figures.
type Preview struct {
	Coverage       Coverage        `json:"coverage"`
	Requests       *int64          `json:"requests,omitempty"`         // recorded requests that it would have refused, limited or changed
	Reached        *int64          `json:"reached,omitempty"`          // recorded requests in its scope, whether or not it changes anything for them
	Refused        *int64          `json:"refused,omitempty"`          // of requests: with an error
	Limited        *int64          `json:"limited,omitempty"`          // of requests: by the limit, replayed over the recorded times
	Changed        *int64          `json:"changed,omitempty"`          // of requests: served, but not as asked
	Substituted    *int64          `json:"substituted,omitempty"`      // of requests: another model answers them
	Undecided      *int64          `json:"undecided,omitempty"`        // of reached: requests for which the recorded data does not suffice to decide
	Already        *int64          `json:"already,omitempty"`          // of requests: already refused, limited or cut by another correction; for a correction in force also those that another one sends to a fallback
	Maybe          *int64          `json:"maybe,omitempty"`            // of requests, for a correction in force: not in already, but under limits, filters or clamps on sessions of other corrections, which may refuse them
	ShareOfTraffic *float64        `json:"share_of_traffic,omitempty"` // requests as a part of all recorded ones; missing if a gateway has left with recent records
	Users          *int64          `json:"users,omitempty"`            // end users of these requests and of running ones that it would end
	Orgs           *int64          `json:"orgs,omitempty"`
	Keys           *int64          `json:"keys,omitempty"`
	Estimated      []string        `json:"estimated,omitempty" enum:"users,orgs,keys"` // which of the three are estimates, with a standard error of 1.6 %
	LiveStreams    *int64          `json:"live_streams,omitempty"`                     // running requests that it would end
	ByModel        []Reach         `json:"by_model,omitempty"`
	ByOrg          []Reach         `json:"by_org,omitempty"`     // the most affected
	Dependants     []Dependant     `json:"dependants,omitempty"` // the most affected; those whose criticality is known first
	Terms          []TermsWord     `json:"terms,omitempty"`      // of customers that do not permit it, or not without notice
	HoldDown       []HeldDependant `json:"hold_down,omitempty"`  // dependent systems that get their fallback first
	Unknown        []string        `json:"unknown"`              // what was not measured or cannot be told
	Warnings       []Warning       `json:"warnings,omitempty"`   // what may be a mistake, or have no effect
	Named          []NamedModel    `json:"named,omitempty"`      // how names of models were read
	Instead        []Instead       `json:"instead,omitempty"`    // what callers of the refused models get instead
	Command        *Trial          `json:"command,omitempty"`    // what would happen if the same correction was sent now

	Sessions     []correction.Session `json:"sessions,omitempty"`      // the sessions that it names and those that they started, as far as gateways have reported them
	MoreSessions bool                 `json:"more_sessions,omitzero"`  // they have started more than a correction can hold
	OtherTraffic string               `json:"other_traffic,omitempty"` // as in Correction
	Monitor      *order.Monitor       `json:"monitor,omitempty"`       // what the filter's detector has found as a monitor

	ListSize correction.ListSize `json:"list_size,omitzero"` // what the list in its scope holds; missing unless the scope has exactly one list
	Context  correction.Context  `json:"context,omitzero"`   // what the correction's title says beyond its own fields

	CanceledJobs   int64 `json:"canceled_jobs,omitzero"`   // background jobs that it would cancel
	UncanceledJobs int64 `json:"uncanceled_jobs,omitzero"` // other background jobs that it may refuse, but may not be able to cancel

	Prompt *PromptPreview `json:"prompt,omitempty"` // of a filter for similar prompts

	Rules *RulePreview `json:"rules,omitempty"` // of a filter with params.ready, unless it names other arguments than the default ones

	Unseen *int64 `json:"unseen,omitempty"` // of an instruction: recorded requests in its scope that cannot carry it

	Incomplete   bool `json:"incomplete,omitzero"`    // the records cannot show all requests that it matches; unknown says why
	RefusedFirst bool `json:"refused_first,omitzero"` // of a limit: recorded requests in its scope were refused before they got to it, and are left out

	Others         bool                `json:"-"` // it is in force, and Already counts what other corrections refuse now
	Unrecorded     bool                `json:"-"` // a gateway records nothing, so it is unknown what it served
	Tools          []order.ToolOffered `json:"-"` // tools that the correction names; nil if a gateway does not report them
	AmbiguousTools []string            `json:"-"` // see order.Preview.AmbiguousTools

	StatusVaries bool `json:"status_varies,omitzero"` // as in Correction

	// Only the preview of a single new correction has these.
	DetectorFailure *DetectorFailure `json:"detector_failure,omitempty"` // missing unless its classifier has failed a test
	Notices         *NoticeForecast  `json:"notices,omitempty"`          // missing if nobody outside the staff would be notified
}

// DescribeJobs returns sentences about the background jobs that the correction would affect, if there are any.
func (p *Preview) DescribeJobs() (sentences []string) {
	if p.CanceledJobs > 0 {
		sentences = append(sentences, "This would cancel "+words.Plural(p.CanceledJobs, "background job")+" at providers. Canceled jobs cannot be resumed.")
	}
	if p.UncanceledJobs > 0 {
		sentences = append(sentences, "Andon may be unable to cancel "+words.Plural(p.UncanceledJobs, "background job")+" that this correction could apply to.")
	}
	return sentences
}

// Partial reports whether the counts of recorded requests and their callers are only lower bounds:
// the records cannot show all that the correction reaches, or a gateway's records are missing.
func (p *Preview) Partial() bool {
	return p.Incomplete || p.Undecided != nil && *p.Undecided > 0 || p.Coverage.Answered < p.Coverage.Points
}

// LeftOut says why calls in the scope of a limit are not among those that it reaches; "" if none was left out.
func (p *Preview) LeftOut() string {
	if p.RefusedFirst {
		return refusedDoNotCount
	}
	return ""
}

const refusedDoNotCount = "requests that were already refused do not count"

// Known reports whether n, a count of recorded requests or their callers, may be shown. A lower bound
// of 0 may not: it would be read as "nobody".
func (p *Preview) Known(n *int64) bool { return n != nil && (*n > 0 || !p.Partial()) }

// Qualify returns text, which states the count n, as far as it is true: as it is, as a lower bound,
// or "not known".
func (p *Preview) Qualify(n *int64, text string) string {
	switch {
	case !p.Known(n):
		return "unknown"
	case p.Partial():
		return "at least " + text
	}
	return text
}

// Coverage says what the figures of a preview are based on.
type Coverage struct {
	Basis      string          `json:"basis"`          // what the figures are based on, as text
	Points     int             `json:"points"`         // number of live gateways
	Answered   int             `json:"answered"`       // number of them that answered
	Recorded   int64           `json:"recorded"`       // number of recorded requests that were evaluated
	Since      time.Time       `json:"since,omitzero"` // when the first of them began
	Until      time.Time       `json:"until,omitzero"` // when the last of them began
	Lost       int64           `json:"lost"`           // number of requests that were not recorded because there was no space
	Records    []RecordView    `json:"records"`
	Dimensions []DimensionView `json:"dimensions"` // for how much traffic the value of a dimension that the scope asks for, or a limit counts by, is unknown, and what happens to that
	Notes      []string        `json:"notes"`

	Missing []MissingRecord `json:"missing,omitempty"` // the gateways whose recent requests are not counted, and why
}

// RecordView says what one gateway has recorded.
type RecordView struct {
	Name     string    `json:"name"` // name of the gateway
	Requests int64     `json:"requests"`
	Since    time.Time `json:"since,omitzero"`
}

// DimensionView says for how much traffic the value of a dimension is unknown, if the scope or
// the limit uses it, and how such requests are treated.
type DimensionView struct {
	Dimension string  `json:"dimension"`                                                                      // such as countries, or attributes.plan
	Unknown   int64   `json:"unknown"`                                                                        // number of requests without a known value
	Share     float64 `json:"share"`                                                                          // share of the recorded requests
	Rule      string  `json:"rule" enum:"excluded,included,refused,not spared,spared,depends,counted by key"` // how they are treated: excluded | included | refused | not spared | spared | depends: on the rest of an expression | counted by key: or else by org
}

// Reach says how much of a caller's traffic a correction affects.
type Reach struct {
	Name     string  `json:"name"`
	Requests int64   `json:"requests"` // number of affected requests
	Of       int64   `json:"of"`       // number of recorded requests
	Share    float64 `json:"share"`    // requests as a part of of
}

// Dependant is a caller whose traffic is affected.
type Dependant struct {
	Key         string  `json:"key,omitempty"` // id; missing: callers without one
	Org         string  `json:"org,omitempty"`
	Criticality string  `json:"criticality"` // the higher of the key's attribute criticality and that of its org as a dependent system of the plan; or unknown
	Requests    int64   `json:"requests"`
	Share       float64 `json:"share"` // share of this caller's recorded traffic
}

// ProposalRequest describes a threat for which corrections are proposed.
type ProposalRequest struct {
	propose.Case
	Preview *bool `json:"preview,omitempty"` // whether each proposal is previewed
	Brief   bool  `json:"brief,omitzero"`    // the previews list no dependants
}

// ProposalList holds the proposed corrections against a threat, the narrowest first.
type ProposalList struct {
	Threat    propose.Threat `json:"threat"`
	Proposals []Proposal     `json:"proposals"`
	Playbooks []string       `json:"playbooks,omitempty"` // the plan's playbooks against the threat
}

// Proposal is one proposed correction with its preview.
type Proposal struct {
	propose.Proposal
	Preview *Preview `json:"preview,omitempty"`
}

// ThreatList holds the threats that proposals can be asked for.
type ThreatList struct {
	Threats []propose.Threat `json:"threats"`
}
