package api

import (
	"slices"
	"strings"
	"time"
)

// TranscriptRead asks for the transcript of a session, a request or an evidence snapshot. Set exactly one of the three.
type TranscriptRead struct {
	Session  string `json:"session,omitempty"`  // an agent session, which is read with its subagents
	Request  string `json:"request,omitempty"`  // a request ID, which is read with the whole conversation that it sent
	Evidence string `json:"evidence,omitempty"` // an evidence snapshot that includes transcripts
	Org      string `json:"org,omitempty"`      // needed if several organizations use the session's ID
	Incident string `json:"incident"`           // an open incident
	Reason   string `json:"reason"`
}

// Transcript is what an agent sent and received. Its texts come from callers and models, so do not trust them.
type Transcript struct {
	Org     string           `json:"org,omitempty"` // missing: the callers have none, or a snapshot has sessions of several
	Steps   []TranscriptStep `json:"steps"`         // oldest first, without what was only resent
	Missing []MissingRecord  `json:"missing"`       // the gaps; one without a gateway is the control plane's
}

// DescribeTranscriptGap returns a sentence about a gap in transcripts.
func (m MissingRecord) DescribeTranscriptGap() string {
	text := "The transcript has a gap"
	if m.Gateway != "" {
		text += " at gateway " + m.Gateway
	}
	if !m.Until.IsZero() {
		text += " before " + m.Until.UTC().Format(time.DateTime) + " UTC"
	}
	return text + ": " + strings.TrimSuffix(m.Why, ".") + "."
}

// TranscriptStep is one step of a transcript.
type TranscriptStep struct {
	At      time.Time `json:"at"` // when its request began
	Session string    `json:"session"`
	Request string    `json:"request"` // the first request that contained the step
	Outcome string    `json:"outcome"` // of that request, as in the list of requests, or running
	Kind    string    `json:"kind" enum:"system,user,text,reasoning,tool_call,tool_result"`
	Tool    string    `json:"tool,omitempty"`
	Text    string    `json:"text"`            // for a tool call, its arguments
	Call    string    `json:"call,omitempty"`  // the ID that links a tool call and its result, if the API has one
	Model   string    `json:"model,omitempty"` // of the request

	// Transcripts from release 0.4 lack these.
	Origin string            `json:"origin,omitempty" enum:"request,response,hook"` // whether the caller sent the step, the model returned it, or a hook reported it
	Parent string            `json:"parent,omitempty"`                              // for a subagent: the nearest session above it in this transcript
	Tokens *TranscriptTokens `json:"tokens,omitempty"`                              // on the first step of a response, if they are known

	// The control plane sets these when a transcript is read.
	Rules    *[]string `json:"rules,omitempty"`   // the built-in rules that a tool call matches
	Times    int64     `json:"times,omitzero"`    // on the first of several identical tool calls in a row: how many there are
	Repeated bool      `json:"repeated,omitzero"` // it is a later one of such calls, or equals an earlier step between them
}

// ListRules returns the names of the built-in rules that a tool call matches.
func (s *TranscriptStep) ListRules() []string {
	if s.Rules == nil {
		return nil
	}
	return *s.Rules
}

// The values of TranscriptStep.Origin.
const (
	StepFromRequest  = "request"
	StepFromResponse = "response"
	StepFromHook     = "hook"
)

// TranscriptTokens counts the tokens of one request, as the provider has reported or the gateway has counted them.
type TranscriptTokens struct {
	Input  int64 `json:"input"`
	Output int64 `json:"output"`
	Cached int64 `json:"cached,omitzero"` // the part of input that the provider had cached
}

// EvidenceTranscript describes the file in which an evidence snapshot keeps the transcript of one session.
type EvidenceTranscript struct {
	Session string   `json:"session"`
	Org     string   `json:"org,omitempty"`
	Users   []string `json:"users,omitempty"` // pseudonyms of the session's end users
	Steps   int      `json:"steps"`
	SHA256  string   `json:"sha256"`
	Size    int64    `json:"size"`
	Erased  string   `json:"erased,omitempty" enum:"retention,user"` // why the file was deleted: under a retention rule, or with an end user's data

	Encrypted bool `json:"encrypted,omitzero"` // reading it needs a gateway with the transcript key; false if release 0.4 took or supplied it

	SystemPrompts bool `json:"system_prompts,omitzero"` // the file has recent system prompts of the snapshot's models, instead of a session
}

// IsOf reports whether the file may have text of an end user, who belongs to any organization if org is empty.
// System prompts without an organization may be anybody's.
func (t EvidenceTranscript) IsOf(org, user string) bool {
	mayBeOfOrg := org == "" || t.Org == org || t.SystemPrompts && t.Org == ""
	return mayBeOfOrg && slices.Contains(t.Users, user)
}

// SystemPromptsSession is in place of a session's ID in a snapshot's files with system prompts, and in their steps.
const SystemPromptsSession = "system-prompts"

// The values of EvidenceTranscript.Erased.
const (
	ErasedByRetention = "retention"
	ErasedWithUser    = "user"
)

// DescribeErasure says why the file is gone, as in "it was erased under a retention rule".
func (t EvidenceTranscript) DescribeErasure() string {
	if t.Erased == ErasedWithUser {
		return "erased with the data of an end user"
	}
	return "erased under a retention rule"
}
