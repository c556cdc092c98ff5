// Package correction defines the corrections that operators can make, which requests each of
// them reaches, and how several combine into one verdict.
//
// The package is pure: it does no I/O and reads no clock; the time is a parameter. The same
// code decides live requests, previews, replays and exercises.
//
// A Policy is immutable and safe for concurrent use. Policy.Next derives another one and shares
// what has not changed. Policy.Decide neither allocates nor locks, except to evaluate a CEL
// expression for a request that meets all other conditions of a rule.
//
// Two properties hold, and both are tested: adding a correction never makes a verdict less
// restrictive, and the order in which corrections are given never changes a verdict.
//
// # Unknown values
//
// An empty value in a request means that the value is unknown. It is in no list, so a scope
// does not reach it, an except does not spare it, and allow_only refuses it. A scope with
// unknown "include" does reach it: a request without a country, without a user or with an empty
// one beside others, without an attribute of a listed name, or, for a named list of attributes,
// without any attribute. A CEL expression that fails at run time counts as a match in a scope
// and as no match in an except. If the clock is in doubt, the stricter reading applies (Span).
//
// # When a correction is in force
//
// A correction is in force as soon as it is in a policy, whatever the clock says. If StartsAt
// is later than AppliedAt, it is in force from StartsAt on. It ends at ExpiresAt. A drain is
// counted from AppliedAt or StartsAt, whichever is later.
//
// # Named lists
//
// The named lists of a scope are one more dimension. A scope reaches a request if any of the
// lists has one of its values; an except or an allow_only spares it if one list has all of
// them. A correction whose scope names a missing list is not in force (Policy.Waiting). A
// missing list in an except spares no request. Lost is a list that can no longer be read.
//
// # Linked accounts
//
// A block with Links also reaches every request of a linked org or with a linked attribute. The
// scope's other conditions (models, tools, when and so on), the share and the except apply to
// these requests, too.
//
// # What a correction does
//
// Stop, access and a declared use refuse. Other corrections fill further fields of the Verdict:
//
//   - disable: a request that uses a disabled feature is refused, unless everything disabled
//     can be removed from it (Request.Optional, OptionalTools); then it is removed. A running
//     request can only be refused. If tools are disabled, the answers of all calls in scope are
//     checked, too, whether or not the request offers a tool. scope.tools limits both to
//     requests that offer such a tool: to check every answer, name the tool in disable and not
//     in the scope.
//   - clamp: output_tokens, choices, temperature and reasoning_tokens are rewritten, except in
//     a running request. A request beyond context_tokens or messages is refused, since it
//     cannot be shortened without changing the conversation. So is one that asks for reasoning
//     in words. Gateways count the session_ clamps.
//   - filter, and an inferred use: the gateway checks the text of calls that generate. In
//     running calls it checks what comes from then on.
//   - pin: if several reach a call, the latest decides (Verdict.Pin says when they refuse
//     instead). A fine-tune keeps its own version, unless the pin names it.
//   - instruct: the gateway changes the system prompt. A request that cannot carry the change
//     (Request.Prompt) is refused, unless the instruction lets it pass.
//   - acknowledge: before the deadline, the caller is asked (Verdict.Acknowledge). From then on
//     it is refused, unless its org or key is in Acknowledged.
//   - fallback: if it is left out, a stop uses the model's own. The other kinds restrict a
//     caller or a feature and not the model, so they refuse unless they name one. A fallback is
//     decided like any model, so it never answers under the same correction.
//   - in mode shadow, requests that would have been refused or changed are counted. Limits,
//     session clamps and filters are returned for the gateway to try.
//
// # Staged restoration
//
// A correction does nothing to a request that one of its clauses reaches (Clause). The verdict then
// names the rule in Returned, so that the gateway can count the call and try a filter on it, and has
// the clause's cap among its limits.
//
// # Names of a model
//
// The models of a scope match a request's model and the derivative that was called: a stop of a
// model reaches its fine-tunes, and a stop of a fine-tune reaches only that one. The models of
// an except match in the same way, but if the scope names the derivative itself, an except for
// its model does not spare it. A version in a scope also reaches the fine-tunes made from it;
// in an except it spares only itself. A failover with Scope.OnlyNamed reaches only the entries that it names.
// A stop also reaches the requests that are sent under one of its covered names (CoveredName).
//
// # Values that callers can add
//
// A request can have several users, attributes, use cases and tools. A scope reaches the
// request if any value is listed. An except or an allow_only spares it only if there is at
// least one value and all of them are listed. Only attributes whose name is listed are
// compared. Tools are the names and the types of the tools offered, so sparing a tool takes
// both.
//
// Values that only the caller claims, such as a user in the body or a use case in a header, can
// make a scope reach the request but never spare it. An except or an allow_only needs a user or
// a use case that is bound to the key or sent by a trusted proxy. Tools spare only from a
// disable, since a caller can offer any. An expression in an except must hold with the claimed
// values and without them.
//
// # Units and bounds
//
//   - values: 1 to 512 bytes of UTF-8, compared byte for byte; at most 10,000 in
//     one dimension of one correction (Compile itself has no such bound)
//   - countries: ISO 3166-1 alpha-2, in any case
//   - ips: an address or a prefix; an IPv4-mapped IPv6 address is IPv4, and an
//     IPv6 prefix never covers IPv4
//   - attributes: "name=value"; use cases: "a/b/c", at most 16 segments
//   - when: CEL, at most 2,048 bytes, result bool, at most 10,000 cost units an
//     evaluation
//   - reason: 1 to 4,096 bytes; public_reason and legal_order: at most 1,024 bytes
//   - limit: at least 1, in requests, tokens, calls or names; window: 1s to 31d;
//     drain: up to 24h, default 2m
//   - clamps: see the catalogue; temperature 0 to 2, session_spend in US dollars
//   - tools in disable: 1 to 256 bytes; names of lists: 1 to 64 bytes of a-z 0-9 . _ -
//   - patterns: 1 to 1,024 bytes, at most 10,000; regexps: RE2, at most 1,000
//   - links and acknowledged: at most 10,000 each
//   - share: 0 < share <= 1, the part of the subjects that is reached
//   - times: nanoseconds; before the year 1678 they mean always, after 2261 never
package correction

import (
	"cmp"
	"net/netip"
	"slices"
	"time"
)

// Kind is one of the five kinds of corrections.
type Kind string

// The five kinds, the most restrictive first.
const (
	Stop       Kind = "stop"       // takes a model away, by level
	Access     Kind = "access"     // blocks subjects, or allows only the listed ones
	Use        Kind = "use"        // prohibits a class of use
	Capability Kind = "capability" // switches a feature off, or clamps a value
	Rate       Kind = "rate"       // limits how much and how often
)

// Mode says whether a correction is enforced or only counts what it would have done.
type Mode string

// The modes. The zero value means Enforce.
const (
	Enforce Mode = "enforce"
	Shadow  Mode = "shadow"
)

// Correction is one restriction, as an operator writes it and as orders carry it. The control
// plane sets ID and AppliedAt when it accepts the correction.
//
// Every field has a row in the table behind [Fields]. A new field needs omitempty or omitzero, so
// that existing orders keep their hashes.
type Correction struct {
	ID           string    `json:"id,omitempty"`
	Kind         Kind      `json:"kind"`
	Params       Params    `json:"params"`
	Scope        Scope     `json:"scope"`
	Except       *Scope    `json:"except,omitzero"`         // spared although in scope
	Mode         Mode      `json:"mode,omitempty"`          // default enforce
	Share        float64   `json:"share,omitzero"`          // part of the subjects that it reaches, always the same ones: 0 < share <= 1; 0 means all
	StartsAt     time.Time `json:"starts_at,omitzero"`      // default: at once
	ReviewBy     time.Time `json:"review_by,omitzero"`      // when an operator looks at it again; does not end the correction
	ExpiresAt    time.Time `json:"expires_at,omitzero"`     // when it ends by itself; default: never
	Reason       string    `json:"reason"`                  // for operators and the ledger
	PublicReason string    `json:"public_reason,omitempty"` // what the caller is told
	LegalOrder   string    `json:"legal_order,omitempty"`   // the court's or authority's order that it carries out, told to callers; refusals then have status 451 (RFC 7725)
	Incident     string    `json:"incident,omitempty"`
	Ticket       string    `json:"ticket,omitempty"`   // link to the case in another system; orders do not carry it
	Fallback     string    `json:"fallback,omitempty"` // model that answers instead, or "none"; default: for a stop the model's own fallback, else none
	Quiet        bool      `json:"quiet,omitzero"`     // refused callers learn nothing about the correction
	AppliedAt    time.Time `json:"applied_at,omitzero"`

	// Set by the control plane.
	Links        []string `json:"links,omitempty"`        // access block with params.linked: other accounts of the subjects, as "org=…" and "name=value"
	Acknowledged []string `json:"acknowledged,omitempty"` // use with action acknowledge: orgs, or "key:ID", that have acknowledged

	// Reached holds the sessions that a scope with sessions reaches, as far as gateways have reported
	// them: those that it names, as of when it was accepted, and their descendants. ReachedMore is
	// set if there are further descendants, which it does not reach. The control plane sets both.
	Reached     []Session `json:"reached_sessions,omitempty"`
	ReachedMore bool      `json:"reached_more,omitzero"`

	// Covers holds the further names whose requests a stop refuses, because the provider answers them with what the
	// stop's scope has. The control plane sets it.
	Covers []CoveredName `json:"covers,omitempty"`

	// Needs has no effect, but is part of the policy's hash. See stored.go.
	Needs []string `json:"needs,omitempty"`

	// PseudonymKey is the id of the key with which gateways made pseudonyms when a correction that
	// names one was accepted. The control plane sets it; orders do not carry it.
	PseudonymKey string `json:"pseudonym_key,omitempty"`

	// RollsBack is the ID of the change that the correction undoes. The control plane sets it; orders do not carry it.
	RollsBack string `json:"rolls_back,omitempty"`

	// Returned holds the stages in which access has been given back, oldest first. The control plane
	// sets it.
	Returned []Clause `json:"returned,omitempty"`

	// Counter is the ID of the earlier limit whose counts this one continues. The control plane sets it.
	Counter string `json:"counter,omitempty"`

	// Opening is what the callers of a budget had used before it. The control plane sets it.
	Opening *Opening `json:"opening,omitzero"`

	// NoReminder makes the correction standing policy, which gets no ReviewBy by default.
	NoReminder bool `json:"no_reminder,omitzero"`

	// HasDefaultReview says that no operator has chosen ReviewBy, so orders leave that out. The control plane sets it.
	HasDefaultReview bool `json:"default_review,omitzero"`

	// These two have no effect, but are part of the hashes of policies that releases up to 0.7 issued.
	SubstituteTokens int64    `json:"substitute_tokens,omitzero"`
	SubstituteStops  []string `json:"substitute_stops,omitempty"`
}

// Params holds the parameters of all kinds. Validate refuses parameters of another kind.
type Params struct {
	// access
	Mode   string   `json:"mode,omitempty"`   // block | allow_only
	Linked []string `json:"linked,omitempty"` // block: "org", or names of attributes, by which other accounts of the same subject are recognised

	// rate
	Metric   string `json:"metric,omitempty"`    // requests | input_tokens | uncached_input_tokens | output_tokens | total_tokens | tool_calls | concurrent | distinct_users | distinct_apps | spend
	Amount   string `json:"amount,omitempty"`    // for spend, instead of limit: US dollars, such as "0.25"
	Limit    *int64 `json:"limit,omitzero"`      // at least 1
	Window   Window `json:"window,omitzero"`     // 1s to 31d, or month; not for concurrent
	Per      string `json:"per,omitempty"`       // user | org | key | ip | model | global; default global
	OnExceed string `json:"on_exceed,omitempty"` // reject (default) | queue

	// capability: exactly one of disable, clamp, filter, pin and instruct.
	Disable  []string           `json:"disable,omitempty"` // features of the registry, "tool:NAME" or "tool:PREFIX*"
	Clamp    map[string]float64 `json:"clamp,omitempty"`   // clamps of the registry, e.g. output_tokens; whole numbers, but for temperature and session_spend
	Filter   *Filter            `json:"filter,omitempty"`
	Pin      string             `json:"pin,omitempty"`     // the version of the model that is served
	Observed bool               `json:"observed,omitzero"` // of a pin: the version is a name from the provider's responses, and needs no configuration; only a rollback sets it

	Instruct *Instruction `json:"instruct,omitzero"`

	// With filter: the sets of built-in rules for dangerous tool calls (sql, shell, cloud or git).
	Ready []string `json:"ready,omitempty"`

	// Disables every tool whose name starts with one of these. It can stand alone or beside disable, whose entries
	// "tool:PREFIX*" the control plane moves here.
	DisablePrefixes []string `json:"disable_prefixes,omitempty"`

	// use
	UseCase       string    `json:"use_case,omitempty"`      // a node of the taxonomy; covers its children ("a" covers "a/b")
	Basis         string    `json:"basis,omitempty"`         // declared (default) | inferred
	Action        string    `json:"action,omitempty"`        // block (default) | acknowledge
	AcknowledgeBy time.Time `json:"acknowledge_by,omitzero"` // acknowledge: from then on, callers who have not acknowledged are refused
	Detector      string    `json:"detector,omitempty"`      // inferred: a configured classifier
	Threshold     float64   `json:"threshold,omitzero"`      // inferred: the score at which a request counts as this use; default 0.5

	// stop
	Level string   `json:"level,omitempty"` // L0 to L4; L5 and L6 need a custody case
	Drain Duration `json:"drain,omitzero"`  // L2: how long running requests may go on; default 2m, at most 24h
	Cause string   `json:"cause,omitempty"` // L2: "outage" makes the stop a failover
}

// Filter looks for text in prompts or answers and says what happens if it is found. It has its
// own patterns (detector "patterns"), or names a classifier that the gateways' configuration
// declares.
type Filter struct {
	Direction string   `json:"direction"`          // input | output | both
	Detector  string   `json:"detector"`           // "patterns", the built-in "secrets" or "personal-data", or a configured classifier
	Patterns  []string `json:"patterns,omitempty"` // literal texts; 1 to 1,024 bytes each, at most 10,000
	Regexps   []string `json:"regexps,omitempty"`  // RE2, of bounded length; at most 1,000
	Exact     bool     `json:"exact,omitzero"`     // patterns: match as written; default: ignore case, width, the kind and length of white space, and invisible characters
	Threshold float64  `json:"threshold,omitzero"` // classifier: the score at which a text counts as found, 0 < t <= 1; default 0.5
	OnError   string   `json:"on_error,omitempty"` // if the classifier fails or is late: block (default) | pass
	Action    string   `json:"action"`             // block | redact (not with a classifier) | cut | reroute | hold

	In        []string `json:"in,omitempty"`        // the parts of a response to check: text | reasoning | tool-calls; default: all. With session, a chat detector reviews tool calls with the earlier steps
	Arguments []string `json:"arguments,omitempty"` // the names of the tool arguments to check, at any depth; default: all
	ByName    bool     `json:"by_name,omitzero"`    // hold: the patterns are names of tools, and every call to one of them matches
	HoldFor   Duration `json:"hold_for,omitzero"`   // hold: how long a request waits for a decision; default 2m, at most 1h
	Lag       int      `json:"lag,omitzero"`        // session filter that holds: how many responses may go ahead while their reviews run; 0 to 10

	Like        string `json:"like,omitempty"`        // ID of a request: match prompts that are similar to its prompt, or with exact only identical ones
	Fingerprint string `json:"fingerprint,omitempty"` // with like: SHA-256 of the stored fingerprint; the control plane sets it
}

// Scope says which requests a correction reaches, or in Except which ones it spares. All fields
// that are given must match; one value of a field suffices. An empty scope must be written as
// {"all": true}.
type Scope struct {
	All        bool     `json:"all,omitzero"`
	Models     []string `json:"models,omitempty"`
	Versions   []string `json:"versions,omitempty"`
	Surfaces   []string `json:"surfaces,omitempty"`
	Orgs       []string `json:"orgs,omitempty"`
	Users      []string `json:"users,omitempty"`
	Keys       []string `json:"keys,omitempty"` // ids of keys, never secrets
	Tiers      []string `json:"tiers,omitempty"`
	IPs        []string `json:"ips,omitempty"` // addresses or prefixes
	Countries  []string `json:"countries,omitempty"`
	Attributes []string `json:"attributes,omitempty"` // "name=value"
	Tools      []string `json:"tools,omitempty"`
	UseCases   []string `json:"use_cases,omitempty"`
	Sessions   []string `json:"sessions,omitempty"` // ids of agents' sessions; also reaches the sessions that they started
	Lists      []string `json:"lists,omitempty"`
	When       string   `json:"when,omitempty"` // a CEL expression over the request

	// Unknown says whether a request is reached if its value of a dimension given here is
	// unknown (no country, no such attribute): "exclude" (default) or "include". Not allowed in
	// an except or with allow_only, which never spare unknown values.
	Unknown string `json:"unknown,omitempty"`

	// OnlyNamed limits Models to the entries with these names, without their other deployments and their
	// fine-tunes. The control plane sets it for a failover, and no other correction can have it.
	OnlyNamed bool `json:"only_named,omitzero"`

	// Or, only in an except, lists further scopes: a request that matches any of them is
	// spared, too. They cannot have an Or of their own.
	Or []Scope `json:"or,omitempty"`
}

// Clause gives access back to some of the callers that a correction restricts: one stage of a
// restoration.
//
// Its scope matches like an except, so only by verified values. Its share is drawn from the seed
// and a verified subject: the one that By names, else the first known of user, key and org (for
// "key" and "org": of key, org and user). Callers without any are only inside a share of 1. With
// the same seed and By, a larger share contains every smaller one.
//
// A clause with Names reaches only those users. It matches them as the correction's scope does, so
// also by a claimed name or a pseudonym, unless the request has another user that is still restricted.
//
// Of the clauses that reach a call, the newest sets the cap, and the call counts for the oldest:
// the stage that gave it back. A clause that a later one repeats, with another cap for example,
// leaves its callers to that one.
type Clause struct {
	// Stage names the counts and the cap. Clauses of several corrections with the same Stage
	// count a call once, and share one cap. A new name starts both from zero.
	Stage string `json:"stage"`

	Scope Scope   `json:"scope"`          // {"all": true} for all; no lists, sessions, tools, unknown, or, or pseudonyms
	Share float64 `json:"share,omitzero"` // 0 < share <= 1; 0 means all
	Seed  string  `json:"seed,omitempty"` // required for a share below 1
	By    string  `json:"by,omitempty"`   // user (default) | key | org | claimed_user
	Cap   *Cap    `json:"cap,omitzero"`   // a rate limit on the callers that it reaches

	Names []string `json:"names,omitempty"` // only these users of the correction's scope or lists, including those of earlier stages

	ExceptOrgs []string `json:"except_orgs,omitempty"` // organizations that it does not reach, because they return in a later stage

	Watch  []string `json:"watch,omitempty"`  // detectors that score every call which counts for the stage
	Judges []Judge  `json:"judges,omitempty"` // check the response to every such call; only gateways get them, and the API leaves them out

	Proven    bool     `json:"proven,omitzero"`    // the stage has passed its gate
	Unwatched Duration `json:"unwatched,omitzero"` // how long a gateway obeys an unproven clause without its control plane: 2s to 24h, default 5m
}

// Judge is the filter by which an eval recognizes a bad response. During a stage, it only counts its matches.
type Judge struct {
	Eval   string `json:"eval"`   // the eval's ID
	Filter Filter `json:"filter"` // its patterns, or its detector and threshold
}

// Cap is a rate limit on the callers whom a clause reaches. Its fields are those of a rate
// correction. Calls beyond it get the fallback that the correction would have given them, if any.
type Cap struct {
	Metric string   `json:"metric"`          // what is counted
	Limit  int64    `json:"limit"`           // at least 1
	Window Duration `json:"window,omitzero"` // 1s to 31d; not for concurrent
	Per    string   `json:"per,omitempty"`   // user | org | key | ip | model | global; default global
}

// Features is a set of features that a request uses or a route implies.
type Features uint64

// The feature registry.
const (
	Tools               Features = 1 << iota // tools are offered, of any type
	Streaming                                // the answer is a stream
	FunctionTools                            // functions that the caller runs
	WebSearch                                // the provider searches or fetches from the web
	CodeExecution                            // the provider, or one of its containers, runs code or a shell
	ComputerUse                              // a screen, browser or editor is operated
	FileSearch                               // the provider searches in stored files
	MCP                                      // a Model Context Protocol server, connector or app
	ParallelToolCalls                        // several tool calls in one turn are permitted
	ImageInput                               // pictures or video are given
	AudioInput                               // audio is given
	FileInput                                // documents are given, inline or by id
	ImageOutput                              // pictures or video are asked for, by modality, tool or route
	AudioOutput                              // audio is asked for
	SystemPrompt                             // instructions above the user's: system or developer
	StoredConversations                      // the provider keeps, or goes on with, the conversation
	Batch                                    // batches
	Files                                    // files kept at the provider
	FineTuneCreate                           // fine-tuning jobs are made
	FineTuneServe                            // a fine-tuned derivative is called
	Embeddings                               // embeddings
	Logprobs                                 // probabilities of tokens are asked for
	ReasoningEffort                          // reasoning (thinking) is asked for, or its amount set
	StructuredOutput                         // the answer's form is prescribed (JSON mode, schema)
	Realtime                                 // a session over WebSocket
)

// Request holds the facts about one call that a policy decides on, whatever API it came by.
// Lists that the caller can influence may have several values: a correction reaches the request
// if any of them is in its scope, but spares it (except, allow_only) only if all are listed. So
// adding a value never loosens anything.
type Request struct {
	Model   string
	Version string
	Surface string

	Org        string
	Users      []string // the key's own user first, then those that the body claims; at most 4
	Folded     []string // FoldUser of the users that it changes, and whole texts of which EndUser is a part. Scopes reach by these; an except never spares by them
	Sent       []string // Users as clients wrote them, if EndUser is a part of one of the texts; else nil. Expressions can reach by these, never spare
	Key        string   // id of the key
	Tier       string
	IP         netip.Addr // unmapped
	Country    string
	Attributes []string // verified, "name=value"
	UseCases   []string // from the key, then from the header
	Listed     []string // named lists that count as holding the caller; only probes have any
	Excepted   []string // ids of corrections that do not apply, unless they allow no exceptions; only signed calls of evaluations have any
	Sessions   []string // as the caller claims: its own session first, then its other ids and known ancestors

	// Values that only the caller claims; they can make a scope reach the request but never
	// spare it: how many at the end of Users and of UseCases, and whether the caller could
	// offer any Tools.
	ClaimedUsers, ClaimedUses int
	ClaimedTools              bool

	Derivative  string // the fine-tune or deployment that was called, if it is not the model itself
	BaseVersion string // the version of Model that a fine-tune was made from, or that Version (such as -latest) stands for, if known
	SentAs      string // the name that the provider gets; empty if that is not known

	// ModelUnknown is set for an agent's check that names no model. A scope with models reaches it only with unknown
	// "include". It is not set for a request that needs no model, such as one that lists files.
	ModelUnknown bool

	Former *FormerName // what an earlier release called the model; nil for nearly all models

	Origins Origins // of the catalog that has the model

	Generates     bool     // the call makes a model produce output
	Brings        bool     // it brings in text that a model is or will be given: filters on prompts check it
	Features      Features // what the request uses
	Optional      Features // those that can be removed without changing the request's meaning
	Tools         []string // names and types of the tools offered
	OptionalTools []string // names of tools that can be removed likewise
	InputTokens   int64    // estimate
	OutputTokens  int64    // limit that the caller asked for; 0 means none
	Messages      int64    // turns in the conversation, as far as the body shows them
	Choices       int64    // answers asked for; 0 and 1 mean one
	Temperature   float64  // asked for; negative means not given
	Reasoning     int64    // reasoning tokens asked for; 0 means no number was given
	Effort        bool     // reasoning is asked for in words, which no number can limit

	ResourceServers []string // the MCP servers whose resources an agent's check asks to read

	Prompt PromptAccess // whether an instruction can change the system prompt

	Continues bool // continues a session that this gateway or the provider knows
	Live      bool // already running: decided again because the policy changed
}

// CountedAs returns the name under which a limit per model counts the request. A derivative
// that the correction names is counted separately. All others share their model's count, so
// that calling more of them does not give a caller more.
func (r *Request) CountedAs(c *Correction) string {
	if r.Derivative != "" && slices.Contains(c.Scope.Models, r.Derivative) {
		return r.Derivative
	}
	return cmp.Or(r.findCountedOrigin(c), r.Model)
}

// PerCaller returns the dimension of callers by which a limit counts, as scopes name it, or ""
// if it does not count by caller. If the value is unknown, the caller is counted by its key,
// else by its org.
func (p *Params) PerCaller() string {
	switch p.Per {
	case "user", "org", "key", "ip":
		return p.Per + "s"
	}
	return ""
}

// Span is the interval that contains the true time, in Unix nanoseconds. Starts are compared
// with Late and ends with Early, so that an uncertain clock never loosens a correction.
type Span struct{ Early, Late int64 }

// At returns the span of a clock that is exact.
func At(t time.Time) Span { n := t.UnixNano(); return Span{n, n} }
