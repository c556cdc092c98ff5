// Package stage defines the stages of a restoration as plans, playbooks and requests give them, and
// evaluates their gates.
//
// A gate is a CEL expression with three results: yes, no and unknown. A value that is missing is never
// replaced by a default, and an error is unknown. Expressions that could turn a missing value into an
// answer are refused when they are compiled. The package does no I/O and reads no clock.
package stage

import (
	"cmp"
	"crypto/sha256"
	_ "embed"
	"encoding/hex"
	"encoding/json/v2"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/correction"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

// Source is the source code of the types that files hold, whose comments describe them in schemas.
//
//go:embed stage.go
var Source string

// Stages says how access returns.
type Stages struct {
	Steps     []Stage                        `json:"steps,omitempty" yaml:"steps,omitempty"`        // in order; at most 12. After the last one the corrections are lifted
	Watch     []string                       `json:"watch,omitempty" yaml:"watch,omitempty"`        // detectors whose matches count as finds, beside those of the restored filters
	Unwatched correction.Duration            `json:"unwatched,omitzero" yaml:"unwatched,omitempty"` // how long a stage that has not passed stays open without data, or without the control plane; 2s to 24h, default 5m
	Every     map[string]correction.Duration `json:"every,omitempty" yaml:"every,omitempty"`        // by type of signal from outside: after this time without one, its count is unknown; default 24h
}

// Stage gives access back to more callers. Those of earlier stages keep it. by, soak, samples, pass and
// breach default to those of the stage before.
type Stage struct {
	Who      *correction.Scope   `json:"who,omitzero" yaml:"who,omitempty"`            // only these callers; default: all
	Surfaces []string            `json:"surfaces,omitempty" yaml:"surfaces,omitempty"` // only on these surfaces; default: all
	Share    *float64            `json:"share,omitzero" yaml:"share,omitempty"`        // part of them, above 0 and up to 1; may be left out beside who, surfaces or cap
	By       string              `json:"by,omitempty" yaml:"by,omitempty"`             // what the share is drawn by: user (default), key, org, or claimed_user for the user IDs that requests claim
	Cap      *correction.Cap     `json:"cap,omitzero" yaml:"cap,omitempty"`            // rate limit for them
	Soak     correction.Duration `json:"soak,omitzero" yaml:"soak,omitempty"`          // watched time before it can pass; 1s to 30d
	Samples  *int64              `json:"samples,omitzero" yaml:"samples,omitempty"`    // calls that it needs before it can pass; default: 1 if pass reads calls, else 0
	Pass     string              `json:"pass,omitempty" yaml:"pass,omitempty"`         // CEL: it passes only if this is true
	Breach   string              `json:"breach,omitempty" yaml:"breach,omitempty"`     // CEL: access is restricted again as soon as this is true

	Named *NamedUsers `json:"named,omitzero" yaml:"named,omitempty"` // the users that it returns by name; only Andon sets it

	ExceptOrgs []string `json:"except_orgs,omitempty" yaml:"except_orgs,omitempty"` // safety-critical organizations that return later; only Andon sets it
}

// NamedUsers are the users that a stage returns by name, instead of drawing its share of verified identities.
type NamedUsers struct {
	Corrections []string `json:"corrections,omitempty" yaml:"corrections,omitempty"` // those that the stage lifts only for these users
	Users       []string `json:"users" yaml:"users"`                                 // as these corrections name them, including the users of earlier stages
	Only        bool     `json:"only,omitzero" yaml:"only,omitempty"`                // the restoration lifts no other correction
}

// Defaults.
const (
	DefaultPass   = "probes && error_rate < 0.05 && finds == 0"
	DefaultBreach = "finds >= 5 || errors >= 5 && error_rate > 0.2"
	DefaultSoak   = 10 * time.Minute
	DefaultEvery  = 24 * time.Hour
)

// Bys lists the values of Stage.By, the default first.
var Bys = []string{correction.ByUser, correction.ByKey, correction.ByOrg, correction.ByClaimedUser}

// Default returns the stages of a correction for which neither a playbook nor the plan has any.
func Default() *Stages {
	return &Stages{Steps: []Stage{
		{Share: new(0.1), Soak: correction.Duration(5 * time.Minute), Samples: new(int64(20))},
		{Share: new(0.5), Soak: correction.Duration(10 * time.Minute)},
		{Share: new(1.0), Soak: correction.Duration(15 * time.Minute)},
	}}
}

// Filled returns the stages with every default written out. That is what approvers agree to and the ledger
// stores, so a later release with other defaults does not change a restoration.
func (s *Stages) Filled() Stages {
	out := *s
	out.Steps, out.Unwatched = slices.Clone(s.Steps), cmp.Or(s.Unwatched, correction.Duration(correction.DefaultUnwatched))
	last := Stage{By: Bys[0], Soak: correction.Duration(DefaultSoak), Pass: DefaultPass, Breach: DefaultBreach}
	for i := range out.Steps {
		x := &out.Steps[i]
		x.By, x.Soak, x.Samples = cmp.Or(x.By, last.By), cmp.Or(x.Soak, last.Soak), cmp.Or(x.Samples, last.Samples)
		x.Pass, x.Breach, x.Share = cmp.Or(x.Pass, last.Pass), cmp.Or(x.Breach, last.Breach), cmp.Or(x.Share, new(1.0))
		last = *x
		if x.Samples == nil {
			x.Samples = new(int64(0))
			if g, err := Compile(x.Pass, Pass); err == nil && slices.ContainsFunc(g.Reads(), OfCalls) {
				*x.Samples = 1 // without a call, "no errors" says nothing
			}
		}
	}
	return out
}

// Reads returns the variables that the gates of filled stages read, sorted.
func (s *Stages) Reads() (names []string) {
	for i := range s.Steps {
		names = append(names, s.Steps[i].Reads()...)
	}
	return slicesx.SortUnique(names)
}

// Reads returns the variables that the gates of a filled stage read. Some may occur twice.
func (x *Stage) Reads() (names []string) {
	for role, text := range []string{Pass: x.Pass, Breach: x.Breach} {
		if g, err := Compile(text, Role(role)); err == nil {
			names = append(names, g.Reads()...)
		}
	}
	return names
}

// Soak returns the soak times of filled stages together, without the first few.
func (s *Stages) Soak(without int) (sum time.Duration) {
	for _, x := range s.Steps[without:] {
		sum += time.Duration(x.Soak)
	}
	return sum
}

// Digest identifies filled stages and the corrections that they end: the SHA-256 of their JSON, in hex.
func (s *Stages) Digest(corrections []string) string {
	data, _ := json.Marshal([]any{corrections, s}, json.Deterministic(true)) // valid stages can be encoded
	sum := sha256.Sum256(data)
	return hex.EncodeToString(sum[:])
}

// Percent formats a share: "10%".
func Percent(share float64) string { return strconv.FormatFloat(100*share, 'g', 6, 64) + "%" }

// Whom says whom a filled stage serves: "10 % of org acme on help-desk, at most 600 requests in 1m".
func (x *Stage) Whom() string {
	switch {
	case x.Named != nil && x.Named.Only:
		return describeUsers(x.Named.Users) + x.describeCap()
	case *x.Share == 1:
		return x.Callers()
	case x.Named != nil:
		return describeUsers(x.Named.Users) + ", and " + Percent(*x.Share) + " of the other restricted callers" + x.describeCap()
	}
	return Percent(*x.Share) + " of " + x.Callers()
}

// Callers is Whom without the share.
func (x *Stage) Callers() string {
	text := "all callers"
	if x.Who != nil && !x.Who.All {
		text = x.Who.String()
	} else if *x.Share < 1 {
		text = "the restricted callers"
	}
	if len(x.Surfaces) > 0 {
		text += " on " + strings.Join(x.Surfaces, ", ")
	}
	if len(x.ExceptOrgs) > 0 {
		text += " except " + words.Few(x.ExceptOrgs, shownUsers)
	}
	return text + x.describeCap()
}

// describeCap returns the stage's rate limit as the end of a description, or "" if it has none.
func (x *Stage) describeCap() string {
	if x.Cap == nil {
		return ""
	}
	text := fmt.Sprintf(", at most %d %s", x.Cap.Limit, words.Metric(x.Cap.Limit, x.Cap.Metric))
	if x.Cap.Window > 0 {
		text += " in " + x.Cap.Window.String()
	}
	if x.Cap.Per != "" && x.Cap.Per != "global" {
		text += " per " + x.Cap.Per
	}
	return text
}

// OpenFor says whom these filled stages serve together. It leaves out a stage whose callers a later one includes.
func OpenFor(open []Stage) string {
	var all []string
	for i := range open {
		x := &open[i]
		if !slices.ContainsFunc(open[i+1:], func(later Stage) bool {
			wider := *later.Share == 1 || *later.Share >= *x.Share && later.By == x.By
			return wider && (later.Scope().All || reflect.DeepEqual(later.Scope(), x.Scope()))
		}) {
			all = append(all, x.Whom())
		}
	}
	return strings.Join(all, ", and ")
}

// Terms says when a filled stage passes and when it is breached.
func (x *Stage) Terms() string {
	text := fmt.Sprintf("passes after %s and %s", x.Soak, words.Plural(*x.Samples, "request"))
	if x.Pass != "" { // See WithoutFinds.
		text += " if " + DescribeGate(x.Pass)
	}
	if x.Breach != "" {
		text += "; closes if " + DescribeGate(x.Breach)
	}
	return text
}

// Scope returns who and surfaces as one scope.
func (x *Stage) Scope() correction.Scope {
	s := correction.Scope{All: true}
	if x.Who != nil {
		s = *x.Who
	}
	if x.Surfaces != nil {
		s.All, s.Surfaces = false, x.Surfaces
	}
	return s
}
