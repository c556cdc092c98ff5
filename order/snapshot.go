package order

import (
	"fmt"
	"time"

	"andon/correction"
)

// SubjectSnapshot is the subject on which the control plane requests evidence from one gateway:
// control → Named(SubjectSnapshot, gateway), request signed [SnapshotAsk] → [Snapshot].
const SubjectSnapshot = "andon.snapshot"

// TypeSnapshotAsk is the payload type of a SnapshotAsk.
const TypeSnapshotAsk = "application/vnd.andon.snapshot-ask+json"

// SnapshotAsk asks one gateway for its data about some models. It is signed, since the answer
// may have texts of callers.
type SnapshotAsk struct {
	Gateway  string    `json:"gateway"`
	At       time.Time `json:"at"`
	Models   []string  `json:"models,omitempty"`  // empty: all
	Revision uint64    `json:"revision,omitzero"` // what was in force immediately before this order; 0: what is in force now
	Bytes    int       `json:"bytes"`             // largest size of the answer
	Refusals int       `json:"refusals"`          // largest number of decisions in the answer
	Prompts  bool      `json:"prompts,omitempty"` // include the system prompts that callers have used lately
}

// SnapshotFresh is the largest age of a request, by the gateway's clock, so that an intercepted
// request cannot be used later.
const SnapshotFresh = 10 * time.Minute

// OpenSnapshotAsk verifies and parses a signed request.
func OpenSnapshotAsk(data []byte, trust Trust) (SnapshotAsk, error) {
	a, _, err := open[SnapshotAsk](data, trust.Control, trust.early())
	if err == nil && (a.Gateway == "" || a.Bytes < 1) {
		return SnapshotAsk{}, fmt.Errorf("the request for an evidence snapshot is %w: it must name a gateway and a size limit", ErrMalformed)
	}
	return a, err
}

// Limits of a Snapshot.
const (
	MaxSnapshotRefusals    = 1000
	MaxSnapshotCorrections = 10_000
	MaxSnapshotBuckets     = 20
	MaxSnapshotPrompt      = 256 << 10 // bytes of a system prompt that is stored completely
	MaxSnapshotPrompts     = 64        // of a model
)

// Snapshot is one gateway's part of the evidence. It has no end user's name and no secret. Only
// Prompts has texts of callers.
type Snapshot struct {
	Gateway  string    `json:"gateway"`
	Boot     string    `json:"boot"`
	Version  string    `json:"version"`
	At       time.Time `json:"at"`
	Revision uint64    `json:"revision"` // in force when this was written
	Head     Hash      `json:"head"`
	Stale    bool      `json:"stale"`             // its lease had run out
	LeaseMS  int64     `json:"lease_ms"`          // remaining time of the lease
	Trouble  string    `json:"trouble,omitempty"` // why it did not enforce the current revision

	Ruling    SnapshotRuling      `json:"ruling"`          // what was in force: before the order that was asked for, or now
	Captured  *Captured           `json:"captured"`        // requests that were running when that order came; null if no longer known
	Models    []SnapshotModel     `json:"models"`          // as served
	InFlight  []InFlight          `json:"in_flight"`       // now
	Detectors []SnapshotDetector  `json:"detectors"`       // detectors that filters can use here
	Lists     map[string]ListHeld `json:"lists,omitempty"` // by name
	Limits    []SnapshotLimit     `json:"limits"`          // with their current use
	Decisions []Decision          `json:"decisions"`       // the newest ones, up to the order that was asked for
	Rates     []SnapshotRate      `json:"rates"`           // calls of the last hour, for each minute
	Prompts   []SnapshotPrompts   `json:"system_prompts"`  // by model
	Missing   []SnapshotGap       `json:"missing"`         // data that this gateway could not provide, and why
}

// SnapshotGap is data that could not be provided.
type SnapshotGap struct {
	What string `json:"what"`
	Why  string `json:"why"`
}

// SnapshotRuling describes what was in force at a gateway.
type SnapshotRuling struct {
	Revision    uint64               `json:"revision"`
	Head        Hash                 `json:"head"` // of the order, which is linked to all earlier ones
	IssuedAt    time.Time            `json:"issued_at,omitzero"`
	Rules       int                  `json:"rules"`                // number of compiled rules
	Digest      string               `json:"digest"`               // SHA-256 of the compiled corrections as JSON, the most severe first
	Emergencies int                  `json:"emergencies,omitzero"` // corrections of emergency orders that are not adopted yet
	Corrections []SnapshotCorrection `json:"corrections"`          // those that can reach the models
}

// SnapshotCorrection is a correction in force, with digests of its content.
type SnapshotCorrection struct {
	ID       string          `json:"id"`
	Kind     correction.Kind `json:"kind"`
	Shadow   bool            `json:"shadow,omitempty"`
	Digest   string          `json:"digest"`             // SHA-256 of the correction as JSON
	Detector string          `json:"detector,omitempty"` // of its filter
	Patterns string          `json:"patterns,omitempty"` // SHA-256 of the filter's patterns
	Error    string          `json:"error,omitempty"`    // why its filter does not work
}

// Captured is what a gateway recorded when it put an order in force: after the new policy was
// active and before any running request was ended.
type Captured struct {
	At        time.Time  `json:"at"`
	Before    uint64     `json:"before"` // revision that was in force before
	Revision  uint64     `json:"revision"`
	Emergency bool       `json:"emergency,omitempty"` // an emergency order came, not a revision
	Stale     bool       `json:"stale"`               // the lease had run out
	InFlight  []InFlight `json:"in_flight"`
}

// The age groups of running calls, in seconds: up to 1, 10 and so on. The last count of an
// InFlight is for older calls.
var FlightAges = [5]int64{1, 10, 60, 600, 3600}

// InFlight counts the calls of a model in one state, by age.
type InFlight struct {
	Model string   `json:"model"` // "": routes without a model
	State string   `json:"state"` // running, cut, gone
	Ages  [6]int64 `json:"ages"`  // by FlightAges
}

// SnapshotModel is a model's configuration, without keys.
type SnapshotModel struct {
	Name          string   `json:"name"`
	Version       string   `json:"version,omitempty"`
	Upstream      string   `json:"upstream"`
	Wire          string   `json:"wire"`
	UpstreamModel string   `json:"upstream_model"`
	Base          string   `json:"base,omitempty"`
	Aliases       []string `json:"aliases,omitempty"`
	Versions      []string `json:"versions,omitempty"` // other versions, as "version=the provider's name"
	OnStale       string   `json:"on_stale"`
	Fallback      string   `json:"fallback,omitempty"`
	Digest        string   `json:"digest"` // SHA-256 of these members as JSON, without this one
}

// SnapshotDetector is a classifier that filters can use, without its key.
type SnapshotDetector struct {
	Name   string `json:"name"`
	Type   string `json:"type"`
	Model  string `json:"model,omitempty"`
	Digest string `json:"digest"` // SHA-256 of its configuration without keys
}

// SnapshotLimit is a limit with its current use.
type SnapshotLimit struct {
	Correction string           `json:"correction"`
	Metric     string           `json:"metric"`
	Limit      int64            `json:"limit"`
	Window     string           `json:"window,omitempty"`
	Per        string           `json:"per,omitempty"`
	Buckets    int              `json:"buckets"` // number of values with a count
	Used       int64            `json:"used"`    // by all of them together
	Most       []SnapshotBucket `json:"most"`    // the fullest
}

// SnapshotBucket is the use of one value. Users and addresses are pseudonyms.
type SnapshotBucket struct {
	Value string `json:"value"`
	Used  int64  `json:"used"`
}

// SnapshotRate counts the calls of one minute by outcome.
type SnapshotRate struct {
	Minute   time.Time        `json:"minute"`
	Outcomes map[string]int64 `json:"outcomes"`
}

// SnapshotPrompts holds the system prompts that callers of a model have used lately.
type SnapshotPrompts struct {
	Model   string           `json:"model"`
	Seen    int64            `json:"seen"`    // number of system texts in all
	Unknown int64            `json:"unknown"` // those of prompts that are not stored, because too many new ones came at once
	Evicted int64            `json:"evicted"` // prompts that were removed for others
	Prompts []SnapshotPrompt `json:"prompts"` // the most used first
}

// SnapshotPrompt is one system prompt: a whole message with the role system or developer, or
// the value of the member for system instructions, byte for byte.
type SnapshotPrompt struct {
	SHA256 string    `json:"sha256"`        // of the text; of its beginning, if it is cut
	Bytes  int       `json:"bytes"`         // size of the whole text
	Cut    bool      `json:"cut,omitempty"` // the text is longer than MaxSnapshotPrompt
	API    string    `json:"api"`           // API of the call in which it was first seen
	Count  int64     `json:"count"`         // number of calls
	First  time.Time `json:"first_seen"`
	Last   time.Time `json:"last_seen"`      // to the second
	Text   string    `json:"text,omitempty"` // JSON as it was sent; "" if texts are not stored, or there was no space
	Why    string    `json:"why,omitempty"`  // why there is no text

	// Users has the pseudonyms of the end users who first sent it. Only a gateway that records
	// transcripts sets it.
	Users *[]string `json:"users,omitzero"`
	Org   string    `json:"org,omitempty"` // of Users
}
