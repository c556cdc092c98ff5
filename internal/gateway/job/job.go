// Package job keeps track of what calls have started at providers and what continues, or stays
// stored there, after the call: batches, files, fine-tuning jobs, runs, and responses that run in the
// background or are stored. The manual calls them background jobs. The gateway learns of them
// from the answers that it forwards. It stores them on disk, and cancels those
// that a correction forbids. Levels L0 and L1 and an expired lease cancel
// nothing.
//
// A call that starts such a job is not broken off, even if a correction has ended it or its
// caller has disconnected: the gateway waits for the answer, so that it knows of everything
// that runs at the provider.
//
// A background response is charged when its usage is known: see [Bill].
//
// For each kind, the newest 100,000 are stored; those that have ended are deleted first. A store also has copies of
// the jobs that other gateways keep: see package sharedjob.
//
// On disk and in reports, end users are pseudonyms. So after a restart, and at another gateway, corrections apply to
// jobs by users that they name, but not by named lists of users or expressions on them.
package job

import (
	"slices"
	"time"

	"andon/correction"
	"andon/internal/domain/execution/sharedjob"
	"andon/order"
)

// MostFacts is how many different requests of a job are stored separately.
const MostFacts = 64

// Job is one object at a provider. Once it is in a Store, only the Store changes it, under its lock.
type Job struct {
	order.Work
	Details
	Account     string   `json:"account,omitempty"`    // as in sharedjob.Job; empty if an earlier release has stored the job
	Forbidding  []string `json:"forbidding,omitempty"` // as in Ruling
	OtherKeeper string   `json:"keeper,omitempty"`     // empty if this gateway keeps the job

	Bill   *Bill  `json:"bill,omitempty"`    // nil: no correction waits for its usage at this gateway
	BillID string `json:"bill_id,omitempty"` // of the last bill that this gateway has taken over
	Use    *Use   `json:"use,omitzero"`      // for the gateway that has its bill

	Names  []string `json:"-"` // of Users; only the process that started the job has them
	Folded []string `json:"-"` // as in correction.Request; likewise

	busy      bool // a cancellation or a question to the provider is running
	next      time.Time
	epoch     string // in which the control plane has last sent the job
	offered   *Bill  // see Store.OfferBills
	offerID   string // the BillID of offered
	isCharged bool   // this process has closed its bill
	isDeleted bool
}

// Details is what a gateway needs to decide on a job and to cancel it. Only Exempting ever changes.
type Details struct {
	Wire     string   `json:"wire"`
	Cancel   string   `json:"cancel_path,omitempty"` // "": the provider cannot cancel it
	Read     string   `json:"read_path,omitempty"`
	Query    string   `json:"query,omitempty"`
	Beta     string   `json:"beta,omitempty"` // from the request that started it: see wire.Traits.BetaHeader
	Own      bool     `json:"own"`            // whether gateways have credentials for its account
	Facts    []Fact   `json:"facts"`
	Screened []string `json:"screened,omitempty"` // corrections whose filters have checked its texts

	InputFile string `json:"input_file,omitempty"` // of a batch, while the requests in that file are unknown
	Revision  uint64 `json:"revision,omitzero"`    // of the policy when the job started
	IsBilled  bool   `json:"billed,omitzero"`      // it started with a bill

	// Exempting has the corrections that allow the job only because of its users' names.
	Exempting []string `json:"exempting,omitempty"`

	StandIn *StandIn `json:"stand_in,omitempty"` // nil: the upstream of the requested model has the job

	Tier       string   `json:"tier,omitempty"`
	Surface    string   `json:"surface,omitempty"`
	Country    string   `json:"country,omitempty"`
	Attributes []string `json:"attributes,omitempty"`
	UseCases   []string `json:"use_cases,omitempty"`
	Sessions   []string `json:"sessions,omitempty"`

	ClaimedUsers int `json:"claimed_users,omitzero"` // as in correction.Request
	ClaimedUses  int `json:"claimed_uses,omitzero"`
}

// StandIn names a fallback or a pinned version that has served a request at another upstream.
type StandIn struct {
	For     string `json:"for"` // the model that the caller asked for
	Model   string `json:"model"`
	Version string `json:"version,omitempty"`
}

// Fact describes the requests that a job makes, as far as decisions depend on them. Equal
// requests share one fact.
type Fact struct {
	Model      string              `json:"model"`
	Version    string              `json:"version,omitempty"`
	Derivative string              `json:"derivative,omitempty"`
	MadeOf     string              `json:"made_of,omitempty"` // the base version of a fine-tune
	Features   correction.Features `json:"features,omitzero"`
	Tools      []string            `json:"tools,omitempty"`
	Users      []string            `json:"users,omitempty"` // pseudonyms
	Generates  bool                `json:"generates,omitzero"`
	N          int64               `json:"n"`                // number of requests
	Unknown    bool                `json:"unknown,omitzero"` // it is unknown which requests it makes

	Input, Output int64   `json:",omitzero"` // estimated tokens of all requests
	Context       int64   `json:",omitzero"` // of the largest request
	Bound         int64   `json:",omitzero"` // the largest maximum of output tokens; 0: a request sets none
	Choices       int64   `json:",omitzero"`
	Messages      int64   `json:",omitzero"`
	Temperature   float64 // the highest; below 0: a request sets none
	Reasoning     int64   `json:",omitzero"`
	Effort        bool    `json:",omitzero"`

	Names  []string `json:"-"` // as in Job
	Folded []string `json:"-"`
}

// over reports whether the job no longer runs.
func (j *Job) over() bool { return sharedjob.IsOver(&j.Work) }

// IsCopy reports whether another gateway keeps the job.
func (j *Job) IsCopy() bool { return j.OtherKeeper != "" }

// lacksDetails reports whether the job was shared without its details, so that its facts are only its models.
func (j *Job) lacksDetails() bool { return j.Wire == "" }

// WithoutNames returns the job as other gateways know it, and whether that lacks the name of a user.
func (j *Job) WithoutNames() (nameless *Job, hadNames bool) {
	if len(j.Names) == 0 && !slices.ContainsFunc(j.Facts, func(f Fact) bool { return len(f.Names) > 0 }) {
		return j, false
	}
	nameless = &Job{Work: j.Work, Details: j.Details}
	nameless.Facts = slices.Clone(j.Facts)
	for i := range nameless.Facts {
		nameless.Facts[i].Names = nil
	}
	return nameless, true
}

// The kinds of jobs, as in the API.
const (
	Batch      = sharedjob.Batch
	File       = sharedjob.File
	FineTuning = sharedjob.FineTuning
	Background = sharedjob.Background
	Response   = sharedjob.Response
	Run        = sharedjob.Run
	Media      = sharedjob.Media
	Session    = sharedjob.Session
	Cache      = sharedjob.Cache
)

// Request fills q with what a fact says of the job's requests. named reports whether the
// users are names and not pseudonyms.
func (j *Job) Request(q *correction.Request, f *Fact) (named bool) {
	*q = correction.Request{Org: j.Org, Key: j.Key, Tier: j.Tier, Surface: j.Surface, Country: j.Country, Attributes: j.Attributes, UseCases: j.UseCases,
		Sessions: j.Sessions, ClaimedUses: j.ClaimedUses, ClaimedTools: true}
	users, own := j.Users, f.Users
	if named = len(j.Names) == len(j.Users) && len(f.Names) == len(f.Users); named {
		users, own = j.Names, f.Names
	}
	q.Users = slices.Concat(users, own)
	q.Users = q.Users[:min(len(q.Users), 4)]
	q.ClaimedUsers = max(len(q.Users)-len(users)+j.ClaimedUsers, 0)
	if named {
		q.Folded = slices.Concat(j.Folded, f.Folded)
	} else {
		q.Folded = Marked(q.Users)
	}
	f.Fill(q)
	return named
}

// Marked returns stored pseudonyms as scopes and lists name them.
func Marked(users []string) []string {
	out := make([]string, len(users))
	for i, u := range users {
		out[i] = "~" + u
	}
	return out
}

// Fill adds to q what the fact says of requests.
func (f *Fact) Fill(q *correction.Request) {
	q.Model, q.Version, q.Derivative, q.BaseVersion = f.Model, f.Version, f.Derivative, f.MadeOf
	q.Features, q.Optional, q.Tools, q.OptionalTools, q.Generates = f.Features, 0, f.Tools, nil, f.Generates
	q.Brings = true
	q.InputTokens, q.OutputTokens, q.Choices, q.Messages = f.Context, f.Bound, f.Choices, f.Messages
	q.Temperature, q.Reasoning, q.Effort = f.Temperature, f.Reasoning, f.Effort
}
