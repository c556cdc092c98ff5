package playbook

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"slices"

	"andon/correction"
	"andon/internal/lib/slicesx"
	"andon/recovery/stage"
)

// Limits of a playbook. They are wide for people and narrow for programs.
const (
	MaxSteps       = 100
	MaxCorrections = 20 // in the temporary containment
	MaxVars        = 50
	MaxExit        = 20
	MaxOptions     = 16
	MaxText        = 4096 // bytes of a task, a notice, a question, a description
	MaxLine        = 200  // bytes of a name, an option, a criterion
	MaxSize        = 1 << 20
)

// Playbook is a list of steps against a threat.
type Playbook struct {
	Name        string   `json:"name" yaml:"name"` // a-z 0-9 . _ -, at most 64 bytes
	Description string   `json:"description,omitempty" yaml:"description,omitempty"`
	Version     string   `json:"version,omitempty" yaml:"version,omitempty"`
	Threats     []string `json:"threats,omitempty" yaml:"threats,omitempty"`
	Owner       string   `json:"owner,omitempty" yaml:"owner,omitempty"` // team
	Vars        []Var    `json:"vars,omitempty" yaml:"vars,omitempty"`
	StopGap     *StopGap `json:"stop_gap,omitempty" yaml:"stop_gap,omitempty"`
	Steps       []Step   `json:"steps" yaml:"steps"`
	Exit        []string `json:"exit" yaml:"exit"`                               // criteria that must all be met before the run ends
	TestedAt    string   `json:"tested_at,omitempty" yaml:"tested_at,omitempty"` // a day such as 2026-10-01, shown as declared; only a run in an exercise counts as a drill
	Release     string   `json:"release,omitempty" yaml:"release,omitempty"`     // of notices to customers: person (default), or auto: after two minutes

	// AcceptSubstitutes applies its corrections even where an endpoint enforces a much stricter
	// substitute, such as refusing requests instead of changing them. Otherwise an operator has to accept that.
	AcceptSubstitutes bool `json:"accept_substitutes,omitzero" yaml:"accept_substitutes,omitempty"`

	// Restoration has the stages in which access returns after its corrections. Default: those of the plan.
	Restoration *stage.Stages `json:"restoration,omitzero" yaml:"restoration,omitempty"`
}

// ReleaseAuto, in Playbook.Release, sends the notices to customers without an operator.
const ReleaseAuto = "auto"

// Releases lists the values of Playbook.Release.
var Releases = []string{"person", ReleaseAuto}

// Var is a value that is only known when the playbook is run. Texts refer to it as in CACAO:
// "__org__:value". It can be used in lists of a scope, in a pin, a use case, a pattern, a
// fallback, reasons and texts for people, but not in an expression.
type Var struct {
	Name        string `json:"name" yaml:"name"` // letters, digits, _ and -; at most 64 bytes
	Description string `json:"description,omitempty" yaml:"description,omitempty"`
	Default     string `json:"default,omitempty" yaml:"default,omitempty"` // if it is missing, a run has to give a value
	List        bool   `json:"list,omitempty" yaml:"list,omitempty"`       // several values, separated by commas; can only be used as a whole element of a list in a scope
}

// What happens to a temporary containment without a decision in time.
const (
	Stay  = "stay"  // it stays in force, is overdue and raises alarms: see package control
	Lapse = "lapse" // it ends
)

// StopGap is a temporary containment, which is applied in one step. Within the time in for,
// operators decide whether to prolong it, to start the steps of the playbook, or to let it end.
type StopGap struct {
	Corrections []correction.Correction `json:"corrections" yaml:"corrections"`
	For         correction.Duration     `json:"for" yaml:"for"`                       // 5m to 72h
	Then        string                  `json:"then,omitempty" yaml:"then,omitempty"` // without a decision in time: stay (default) or lapse
}

// Step is one step of a playbook. It has exactly one of correction, revoke, task, notice,
// evidence, decision and wait.
type Step struct {
	Name       string                 `json:"name" yaml:"name"`
	After      []string               `json:"after,omitempty" yaml:"after,omitempty"`           // steps that have to be finished first; default: the previous one; "start": none
	If         *If                    `json:"if,omitempty" yaml:"if,omitempty"`                 // only do it after this decision; otherwise it is passed over
	Correction *correction.Correction `json:"correction,omitempty" yaml:"correction,omitempty"` // correction to apply; without times, see for
	For        correction.Duration    `json:"for,omitempty" yaml:"for,omitempty"`               // how long the correction stays in force; default: until it is lifted, with a review after a day
	Confirm    bool                   `json:"confirm,omitempty" yaml:"confirm,omitempty"`       // an operator has to confirm it first
	Revoke     *Revocation            `json:"revoke,omitzero" yaml:"revoke,omitempty"`
	Task       *Task                  `json:"task,omitempty" yaml:"task,omitempty"`
	Notice     *Notice                `json:"notice,omitempty" yaml:"notice,omitempty"`
	Evidence   *Evidence              `json:"evidence,omitzero" yaml:"evidence,omitempty"` // {} is allowed, too
	Decision   *Choice                `json:"decision,omitempty" yaml:"decision,omitempty"`
	Wait       correction.Duration    `json:"wait,omitempty" yaml:"wait,omitempty"`
}

// Start, in After, means that no step comes before.
const Start = "start"

// If is a condition on an earlier decision.
type If struct {
	Step string   `json:"step" yaml:"step"` // name of the decision step
	Is   []string `json:"is" yaml:"is"`     // its options; one of them must have been chosen
}

// Revocation revokes API keys, which cannot be undone. A temporary containment cannot have one, so no trigger revokes a key.
type Revocation struct {
	Keys []string `json:"keys" yaml:"keys"` // their IDs, such as k-3
}

// Task is something that a person has to do.
type Task struct {
	Do     string              `json:"do" yaml:"do"`
	Who    string              `json:"who,omitempty" yaml:"who,omitempty"` // team or role
	Within correction.Duration `json:"within,omitempty" yaml:"within,omitempty"`
}

// Notice is a message to others.
type Notice struct {
	To   []string `json:"to" yaml:"to"` // contacts, dependants or partners of the plan, or audiences such as customers
	Text string   `json:"text" yaml:"text"`
}

// Evidence is a snapshot that the run takes automatically: of the given models, or else of
// those of its incident or its corrections. It always includes everything in what.
type Evidence struct {
	Models []string `json:"models,omitempty" yaml:"models,omitempty"`
	What   []string `json:"what,omitempty" yaml:"what,omitempty"`
}

// Choice is a decision that an operator has to make.
type Choice struct {
	Question string              `json:"question" yaml:"question"`
	Options  []string            `json:"options" yaml:"options"`
	Default  string              `json:"default" yaml:"default"` // the option that applies without a decision in time
	Within   correction.Duration `json:"within" yaml:"within"`
}

// The kinds of steps.
const (
	KindCorrection = "correction"
	KindTask       = "task"
	KindNotice     = "notice"
	KindEvidence   = "evidence"
	KindDecision   = "decision"
	KindWait       = "wait"
	KindRevoke     = "revoke"
)

// Kinds lists all kinds.
var Kinds = []string{KindCorrection, KindTask, KindNotice, KindEvidence, KindDecision, KindWait, KindRevoke}

// kinds returns the kinds that are given; a valid step has one.
func (s *Step) kinds() []string {
	var out []string
	for i, given := range []bool{s.Correction != nil, s.Task != nil, s.Notice != nil, s.Evidence != nil, s.Decision != nil, s.Wait != 0, s.Revoke != nil} {
		if given {
			out = append(out, Kinds[i])
		}
	}
	return out
}

// Kind returns the kind of the step, or "".
func (s *Step) Kind() string {
	if k := s.kinds(); len(k) > 0 {
		return k[0]
	}
	return ""
}

// Restricts reports whether the run itself changes who has access in this step.
func (s *Step) Restricts() bool { return s.Correction != nil || s.Revoke != nil }

// Step returns the step with this name, or nil.
func (p *Playbook) Step(name string) *Step {
	return slicesx.FindPointer(p.Steps, func(s *Step) bool { return s.Name == name })
}

// After returns the names of the steps that come before step i, including the default and the
// decision in its condition.
func (p *Playbook) After(i int) []string {
	s := &p.Steps[i]
	var out []string
	switch {
	case len(s.After) == 1 && s.After[0] == Start:
	case len(s.After) > 0:
		out = append(out, s.After...)
	case i > 0:
		out = append(out, p.Steps[i-1].Name)
	}
	if s.If != nil && !slices.Contains(out, s.If.Step) {
		out = append(out, s.If.Step)
	}
	return out
}

// Digest returns the SHA-256 of the playbook's canonical JSON (RFC 8785), as "sha256:…". A run
// keeps it, to identify the playbook with which it began.
func (p *Playbook) Digest() string {
	v, err := p.Canonical()
	if err != nil {
		return ""
	}
	sum := sha256.Sum256(v)
	return "sha256:" + hex.EncodeToString(sum[:])
}

// Canonical returns the playbook as canonical JSON.
func (p *Playbook) Canonical() ([]byte, error) {
	data, err := json.Marshal(p)
	if err != nil {
		return nil, err
	}
	v := jsontext.Value(data)
	if err := v.Canonicalize(); err != nil {
		return nil, err
	}
	return v, nil
}

// clone returns a deep copy.
func (p *Playbook) clone() *Playbook {
	data, err := json.Marshal(p)
	if err != nil {
		return &Playbook{Name: p.Name}
	}
	out := &Playbook{}
	if err := json.Unmarshal(data, out); err != nil {
		return &Playbook{Name: p.Name}
	}
	return out
}
