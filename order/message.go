package order

import (
	"time"

	"andon/correction"
)

// The subjects on the bus, with sender, receiver and messages.
const (
	SubjectOrder     = "andon.order"     // control → all: signed Order
	SubjectSync      = "andon.sync"      // gateway → control, SyncRequest → signed State and Descent
	SubjectBeat      = "andon.beat"      // gateway → control, request Beat → signed Lease
	SubjectAck       = "andon.ack"       // gateway → control: Ack
	SubjectEmergency = "andon.emergency" // gateway → control: signed Emergency
	SubjectExplain   = "andon.explain"   // control → gateways, request ExplainRequest → Decision
	SubjectLive      = "andon.live"      // control → gateways, request a correction → Preview
)

// CrashWindow is how long a crash counts in Beat.Crashes.
const CrashWindow = 10 * time.Minute

// Beat is a gateway's heartbeat, sent several times within a lease period.
type Beat struct {
	Gateway     string   `json:"gateway"`
	Boot        string   `json:"boot"`     // random for each process
	Nonce       string   `json:"nonce"`    // the lease that answers it repeats the nonce
	Revision    uint64   `json:"revision"` // the revision that it enforces, not just the newest it received
	Head        Hash     `json:"head"`
	Live        int64    `json:"live"`  // number of requests running now
	Stale       bool     `json:"stale"` // its lease has run out, so the models' on_stale settings apply
	Version     string   `json:"version,omitempty"`
	Protocol    int      `json:"protocol,omitzero"`     // see [Protocol]
	Emergencies []string `json:"emergencies,omitempty"` // emergency orders that are in force and not yet adopted
	Error       string   `json:"error,omitempty"`       // why it does not enforce the current revision
	Notice      string   `json:"notice,omitempty"`      // another problem there, which does not prevent it from enforcing orders
	Models      []string `json:"models,omitempty"`

	// Clock is the gateway's time, which ignores a jump back of its machine's clock.
	Clock time.Time `json:"clock,omitzero"`

	// UpstreamsDown is set if Notice says only that upstreams cannot be reached.
	UpstreamsDown bool `json:"upstreams_down,omitzero"`

	// HasFailingTask is set if an internal error keeps stopping one of the gateway's tasks. The notice names it.
	HasFailingTask bool `json:"failing_task,omitzero"`

	// ClockAheadSeconds is how far the gateway's clock is ahead of the control plane's, if that is more than
	// MaxClockDifference. It is negative for a clock that is behind.
	ClockAheadSeconds int64 `json:"clock_ahead_s,omitzero"`

	// HasBadKeyFile is set if the key_file of an upstream cannot be read, or the provider rejects its new key. The
	// gateway then uses an earlier key, which a restart would lose.
	HasBadKeyFile bool `json:"bad_key_file,omitzero"`

	// DeletesHeld is set if a limit on disk space has recently forced the gateway to delete records under a legal hold.
	DeletesHeld bool `json:"deletes_held,omitzero"`

	// Issuers has the identity providers whose tokens the gateway accepts, at most MaxIssuers. LacksIssuerKeys is set if
	// it has no keys of one of them, or has not been able to renew them for minutes.
	Issuers         []Issuer `json:"issuers,omitempty"`
	LacksIssuerKeys bool     `json:"lacks_issuer_keys,omitzero"`

	Overload *Overload `json:"overload,omitempty"` // nil: there was none within OverloadWindow

	// Crashes counts the starts within CrashWindow that followed no orderly shutdown.
	Crashes int `json:"crashes,omitzero"`

	// IsNew means that the gateway is a pod that serves nothing until a control plane has confirmed its policy.
	IsNew bool `json:"new,omitzero"`

	// IsFinal means that the gateway has stopped serving, so Hits is complete.
	IsFinal bool `json:"final,omitzero"`

	// SpreadSessions counts the agent sessions of the last hour that came back after tool calls at another gateway.
	SpreadSessions int `json:"spread_sessions,omitzero"`

	// UncheckedCalls is zero if the gateway has checked all recent tool calls.
	UncheckedCalls UncheckedCalls `json:"unchecked_calls,omitzero"`

	Mode      string     `json:"mode,omitempty"`      // ModeEnforce or ModeObserve
	Endpoints []Endpoint `json:"endpoints,omitempty"` // at most MaxEndpoints
	Withheld  *Withheld  `json:"withheld,omitempty"`  // see Beat.Withhold

	ModeChanges []ModeChange `json:"mode_changes,omitempty"` // at most MaxModeChanges, oldest first; repeated until Lease.ModeRecorded

	Trusts []string `json:"trusts,omitempty"` // ids of the control plane's keys that it trusts now

	Lists map[string]ListHeld `json:"lists,omitempty"` // by name: all lists that its order names

	Detectors []string            `json:"detectors,omitempty"` // detectors that filters can use there
	Reviewers []string            `json:"reviewers,omitempty"` // those of them that session filters can use
	Versions  map[string][]string `json:"versions,omitempty"`  // by model: versions that it can be pinned to

	Names    []ModelNames `json:"names,omitempty"`    // for Models: the other names that callers can use
	Unpriced []string     `json:"unpriced,omitempty"` // those of Models without a price; a limit on sessions' spend refuses them

	Monitors []Monitor `json:"monitors,omitempty"` // detectors that score a share of its calls

	PromptChanges []PromptChange `json:"prompt_changes,omitempty"` // each is repeated in several heartbeats

	Served   []ServedVersion   `json:"served,omitempty"`   // each is repeated in several heartbeats
	Settings map[string]string `json:"settings,omitempty"` // digests of its configuration, by setting, such as "models.gpt-x"

	Knows *Knows `json:"knows,omitempty"` // what it can know about callers

	Probing *Probing `json:"probing,omitempty"` // how probes reach it

	Witness Witness  `json:"witness,omitzero"` // which checkpoints of the ledger it has seen
	Forks   []Fork   `json:"forks,omitempty"`  // at most MaxForks: other gateways that saw another history
	Peers   []string `json:"peers,omitempty"`  // at most MaxPeers: gateways whose witness keys it needs

	Hits    map[string]Hits `json:"hits,omitempty"`   // by correction, at most MaxHits: the calls since its start
	Started time.Time       `json:"started,omitzero"` // when it began to count

	Stages map[string]Stage `json:"stages,omitempty"` // by name, at most MaxStages: the stages of restorations in its order

	// By revision, for the latest that ended running requests: how many. A heartbeat can overtake the Ack.
	Cuts map[uint64]int `json:"cuts,omitempty"`

	Forgotten []string `json:"forgotten,omitempty"` // ids of corrections that it keeps in force and the control plane has lost

	Escaped []string `json:"escaped,omitempty"` // ids of corrections that no longer apply to one of its models, because a restart changed the models

	PinMismatches []PinMismatch `json:"pin_mismatches,omitempty"` // at most MaxPinMismatches
	Failovers     []Failover    `json:"failovers,omitempty"`      // at most MaxFailovers

	Output *OutputTotals `json:"output,omitempty"`

	Waiting []Waiting `json:"waiting,omitempty"` // at most MaxWaiting
}

// Knows says what a gateway can know about its callers.
type Knows struct {
	Identity  string `json:"identity"`            // keys | header | open: how callers are identified
	Countries bool   `json:"countries,omitempty"` // it can find the country of an address
	Surface   string `json:"surface,omitempty"`   // the surface of its callers, unless their key names another
	Failover  bool   `json:"failover,omitempty"`  // it has models that can fail over, and reads Lease.Retries

	CheckModels bool `json:"check_models,omitempty"` // it knew the model of every recent check at its hooks, or got none
	CallModels  bool `json:"call_models,omitempty"`  // the same, except for prompts that a check of the call to the model follows

	Pseudonyms  string `json:"pseudonyms,omitempty"`  // id of the key with which it makes pseudonyms
	Transcripts string `json:"transcripts,omitempty"` // TranscriptsOn or TranscriptsOff

	TranscriptStore string `json:"transcript_store,omitempty"` // see SearchCoverage.Store
	RecordStore     string `json:"record_store,omitempty"`     // ID of its request records, which a lost disk changes

	RecordKeepSeconds   int64 `json:"record_keep_seconds,omitzero"`   // gateway.record.keep; 0 if it records nothing
	RecoveryCheckMillis int64 `json:"recovery_check_millis,omitzero"` // gateway.recovery_checks; 0 if they are off
}

// Hits counts the calls that a correction has refused, limited or changed, or in shadow mode
// would have.
type Hits struct {
	Calls int64     `json:"calls"`
	Users int64     `json:"users,omitzero"` // their end users, an estimate with a standard error of 3 %; 0: not known
	Last  time.Time `json:"last"`

	LastMinute *int64 `json:"last_minute,omitempty"` // calls in the 60 seconds before the heartbeat

	Endpoints []string `json:"endpoints,omitempty"` // types of the endpoints at which the calls arrived

	Rules RuleCounts `json:"rules,omitempty"` // the built-in rules of a filter that have matched

	// Of a filter in shadow mode.
	Checked   int64 `json:"checked,omitzero"`   // calls that its classifier has judged
	Unchecked int64 `json:"unchecked,omitzero"` // calls on which it was not tried

	Reviews SessionReviews `json:"session_reviews,omitzero"` // also those from before the gateway's start
	Lapses  []ReviewLapse  `json:"review_lapses,omitempty"`
}

// MaxHits limits the corrections in Beat.Hits.
const MaxHits = 1000

// MaxModelNames limits the aliases and versions in one Beat, for all models together. A gateway
// that has more sends none.
const MaxModelNames = 4096

// ModelNames holds the names by which a gateway's callers reach a model.
type ModelNames struct {
	Name     string            `json:"name"`
	Current  string            `json:"current,omitempty"`  // the version that Name means
	Base     string            `json:"base,omitempty"`     // the model that it is derived from
	Fallback string            `json:"fallback,omitempty"` // the model that answers while it is stopped
	Wire     string            `json:"wire,omitempty"`     // the API by which callers reach it: openai, anthropic, gemini, all
	OnStale  string            `json:"on_stale,omitempty"` // hold, refuse or fallback: what applies once the lease has run out
	Aliases  []string          `json:"aliases,omitempty"`  // other names of the model itself
	Versions map[string]string `json:"versions,omitempty"` // by name: the version that it means
	Others   bool              `json:"others,omitempty"`   // unknown names are treated as this model

	SameAs string `json:"same_as,omitempty"` // the model that this entry serves, if other sellers may serve it too

	SentAs map[string]string `json:"sent_as,omitempty"` // the provider's name for each listed version, and with "" for Name, if it differs

	Sources     []ModelSource `json:"sources,omitempty"`
	OwnUpstream []string      `json:"own_upstream,omitempty"` // the versions that another upstream serves than the model's

	Price *Price `json:"price,omitempty"`

	BaseVersion string `json:"base_version,omitempty"` // the version or fine-tune of SameAs that this entry serves
	Format      string `json:"format,omitempty"`       // of request bodies on a cloud's routes that differ by maker
	NoUpstream  bool   `json:"no_upstream,omitzero"`   // only Envoy or LiteLLM can reach it, and the proxy cannot
	CallersKey  bool   `json:"callers_key,omitzero"`   // the gateway has no provider key for it, and forwards each caller's own

	ChatOnly       bool `json:"chat_only,omitzero"`       // its upstream serves only Chat Completions
	IgnoresSchemas bool `json:"ignores_schemas,omitzero"` // its upstream ignores response_format and strict

	Former *correction.FormerName `json:"former,omitempty"` // what an earlier release derived from its ID, if that differs

	FailsOverIfFailing   bool `json:"fails_over_if_failing,omitzero"`   // it has on_failing: fallback
	FailsOverIfWithdrawn bool `json:"fails_over_if_withdrawn,omitzero"` // it has on_withdrawn: fallback

	Upstream string `json:"upstream,omitempty"` // the name of its upstream
	OnAzure  bool   `json:"on_azure,omitzero"`  // its upstream takes the names of deployments, and not of versions

	VersionPrices map[string]*Price `json:"version_prices,omitempty"` // of the listed versions whose price is not Price

	DeprecationDate string `json:"deprecation_date,omitempty"` // from the price table, such as 2027-03-31

	// These are set only if the gateway has several accounts at the server of Upstream. Each is the name of an upstream,
	// so neither says anything about a credential.
	Account  string `json:"account,omitempty"`  // the first upstream by name with the same server and the same credentials
	Provider string `json:"provider,omitempty"` // the first upstream by name with the same server

	Region string `json:"region,omitempty"` // the AWS region, Vertex AI location or inference_geo of its upstream
}

// The phases of an Ack.
const (
	PhaseAccepted  = "accepted"  // verified and stored on disk
	PhaseEnforcing = "enforcing" // in force, and everything that it forbids has ended
	PhaseLimited   = "limited"   // like PhaseEnforcing, from a gateway that lacks capabilities
	PhaseRefused   = "refused"   // not enforced; Error says why
)

// Ack reports what a gateway did with a revision.
type Ack struct {
	Gateway    string `json:"gateway"`
	Boot       string `json:"boot"`
	Revision   uint64 `json:"revision"`
	Phase      string `json:"phase"`
	Cut        int    `json:"cut,omitempty"` // running requests that were ended
	TookMicros int64  `json:"took_micros"`   // µs since the order was received
	Error      string `json:"error,omitempty"`
}

// The actions of a Decision.
const (
	ActionRefused  = "refused"
	ActionCut      = "cut"
	ActionFallback = "fallback"
	ActionClamped  = "clamped"
	ActionShadow   = "shadow"
	ActionLimited  = "limited"
)

// ExplainRequest asks gateways what happened to one request.
type ExplainRequest struct {
	RequestID string `json:"request_id"`
	All       bool   `json:"all,omitempty"`  // gateways that do not know the request answer, too, with a Decision that has only their name
	Files     bool   `json:"files,omitzero"` // also look in the files of older requests
}

// Decision is a gateway's record of a request that a correction affected. It has no prompt text
// and no end user's name.
type Decision struct {
	RequestID   string    `json:"request_id"`
	Gateway     string    `json:"gateway"`
	At          time.Time `json:"at"`
	Revision    uint64    `json:"revision"`
	API         string    `json:"api"`
	Model       string    `json:"model"`
	Org         string    `json:"org,omitempty"`
	Key         string    `json:"key,omitempty"`
	User        string    `json:"user,omitempty"` // a pseudonym
	Action      string    `json:"action"`
	Status      int       `json:"status,omitempty"`
	Corrections []string  `json:"corrections"`
	ServedBy    string    `json:"served_by,omitempty"`
	Detail      string    `json:"detail,omitempty"` // the cause, as the caller was told

	// As in RecordedRequest, once the request has ended.
	Session         string       `json:"session,omitempty"`
	Tools           []CalledTool `json:"tools,omitempty"`
	ToolsIncomplete bool         `json:"tools_incomplete,omitzero"`
	Hook            string       `json:"hook,omitempty"`
	ServedVersion   string       `json:"served_version,omitempty"`
	SystemPrompt    string       `json:"system_prompt,omitempty"`
	Declined        *bool        `json:"declined,omitzero"`
	Trouble         string       `json:"trouble,omitempty"`
}

// Pseudonym returns the user of a Decision or a recorded request as scopes and signals write it,
// with a leading "~"; "" stays "".
func Pseudonym(user string) string {
	if user == "" || user[0] == '~' {
		return user
	}
	return "~" + user
}

// MaxClockDifference is how far a gateway's clock may differ from the control plane's before its times count as wrong.
const MaxClockDifference = 30 * time.Second
