package api

import (
	"strconv"
	"time"

	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/words"
	"andon/order"
)

// Like asks which callers have something in common with a request, a signal, an incident or a text.
type Like struct {
	Like     string   `json:"like,omitempty"`     // a request (r-…), signal (g-…, s-…), case (t-…), incident (i-…), correction (c-…), key (k-…) or user (~…)
	Text     string   `json:"text,omitempty"`     // a prompt, instead of like; at most 64 KiB. It is not stored
	By       []string `json:"by,omitempty"`       // kinds of traits to compare: filter, prompt, tools, network, account, use; default: all
	Since    string   `json:"since,omitempty"`    // a time such as 2026-11-20T12:00:00Z, or a duration such as 24h; default 7d
	Org      string   `json:"org,omitempty"`      // only list callers of this organisation
	Common   bool     `json:"common,omitzero"`    // also list callers who share only what many have. Without by, it is the same as common_text if the prompt has such text
	Incident string   `json:"incident,omitempty"` // the open incident for which prompts are searched; required with text
	Limit    int      `json:"limit,omitzero"`     // callers to show, 1 to 500; default 100

	CommonText bool `json:"common_text,omitzero"` // also list callers whose prompts share only text that is common for the API key, and widen nothing else
}

// RelatedCaller is one org, key and end user that a search has found. Its numbers count all calls
// that gateways know of it.
type RelatedCaller struct {
	order.RequestCaller `json:",inline"`

	First     time.Time `json:"first,omitzero"`     // its first call that gateways know
	Subject   bool      `json:"subject,omitzero"`   // the question was about this caller
	Displaced bool      `json:"displaced,omitzero"` // it is new since the block that the question was about, and shares a rare trait with the blocked
	Shares    []Shared  `json:"shares,omitempty"`   // the rarest first
	InForce   []string  `json:"in_force,omitempty"` // the corrections on callers that reach it
}

// Shared is a trait that callers have in common.
type Shared struct {
	order.Trait `json:",inline"`

	Callers int64 `json:"callers"`           // how many have it
	AtLeast bool  `json:"at_least,omitzero"` // gateways have only counted them, so there may be more
	Links   bool  `json:"links"`             // a caller who has it is listed for that alone
	Places  int   `json:"places,omitzero"`   // of a caller's prompt: in how many of 32 places its fingerprint agrees
}

// Likeness says which related callers were found, and how.
type Likeness struct {
	Like     string          `json:"like,omitempty"`
	By       []string        `json:"by"`
	Since    time.Time       `json:"since"`
	Subjects int64           `json:"subjects"`       // callers that the question was about
	Others   int64           `json:"others"`         // related callers apart from them
	Known    int64           `json:"known"`          // at least this many callers were compared
	Callers  []RelatedCaller `json:"callers"`        // the callers of the answer, with what they share
	Traits   []Shared        `json:"traits"`         // those of the subjects, the rarest first
	Gateways []GatewaySpan   `json:"gateways"`       // those that answered
	Notes    []string        `json:"notes"`          // what the search could not see
	Step     *Step           `json:"step,omitempty"` // what to do next, after a search from a case or an incident

	Finding *incident.Finding `json:"finding,omitempty"`  // the result in numbers; missing: it is empty, or probably has ordinary customers
	SavedOn string            `json:"saved_on,omitempty"` // the incident or case on which this search has saved the finding

	CommonOnly int64 `json:"common_only"` // callers left out because their prompts share only common text, such as a template

	CommonText *CommonText `json:"common_text,omitempty"` // text of the prompt about which the operator can decide
	Widened    bool        `json:"widened,omitzero"`      // widespread traits link callers too, so the result may have unrelated customers
}

// GatewaySpan says since when a gateway knows its callers.
type GatewaySpan struct {
	Gateway      string    `json:"gateway"`
	Since        time.Time `json:"since"`
	PromptsSince time.Time `json:"prompts_since,omitzero"` // missing: it compared no prompts
	Unmarked     int64     `json:"unmarked,omitzero"`      // calls since its start whose prompts it skipped, under load or for their size
}

// NewLikeList asks to make named lists of all callers that a search finds.
type NewLikeList struct {
	Like `json:",inline"`

	Name   string `json:"name"` // of a list that does not exist yet
	Reason string `json:"reason"`

	Callers []ListedCaller `json:"callers,omitempty"` // instead of like or text: up to 10,000 callers that you have found otherwise, such as in transcripts
}

// ListedCaller is a caller to put on a list.
type ListedCaller struct {
	Org  string `json:"org,omitempty"`
	Key  string `json:"key,omitempty"`  // ID of the API key
	User string `json:"user,omitempty"` // pseudonym
}

// LikeLists are the named lists that were made of related callers.
type LikeLists struct {
	Overturned []string        `json:"overturned,omitempty"` // ids of overturned appeals whose callers are on the lists
	Lists      []LikeList      `json:"lists"`                // one of users, by pseudonym; one of keys for callers without a user
	Callers    int64           `json:"callers"`              // that they reach
	Orgs       []string        `json:"orgs,omitempty"`       // of these, if each has one and they are at most 20: name them in a block, since two organisations can have a user of the same name
	Notes      []string        `json:"notes"`
	Missing    []MissingRecord `json:"missing"`            // gateways whose callers are missing
	Incident   string          `json:"incident,omitempty"` // the open incident that a block of these lists belongs to

	CommonText *CommonText `json:"common_text,omitempty"` // as in a search
}

// LikeList is one of LikeLists.
type LikeList struct {
	Name      string `json:"name"`
	Dimension string `json:"dimension" enum:"users,keys"`
	Entries   int64  `json:"entries"`
}

// NewUnmasking asks which name belongs to a pseudonym, or the other way round.
type NewUnmasking struct {
	User     string `json:"user"` // a pseudonym or a name
	Reason   string `json:"reason"`
	Incident string `json:"incident,omitempty"`
}

// Unmasking is a pseudonym with its name.
type Unmasking struct {
	User string   `json:"user"` // the pseudonym
	Name string   `json:"name"` // as the user's calls gave it
	Orgs []string `json:"orgs"` // for which the user has called
}

// NewUserErasure asks gateways to delete what they keep about an end user for finding related callers.
type NewUserErasure struct {
	User   string `json:"user"`          // a pseudonym or a name
	Org    string `json:"org,omitempty"` // the user's organization; default: all
	Reason string `json:"reason"`

	Accept []string `json:"accept,omitempty"` // shared_user erases the users of all organizations that have one of this name
}

// UserErasure says that an end user is erased. Gateways do it within seconds, or when they are back.
type UserErasure struct {
	User    string          `json:"user"` // the pseudonym
	Org     string          `json:"org,omitempty"`
	Remains []RemainingCopy `json:"remains"` // what the erasure does not reach, or not yet
}

// RemainingCopy is a place that may still have text of an erased end user.
type RemainingCopy struct {
	Kind   string        `json:"kind" enum:"gateway,system_prompts,eval,pause,outside,request_store,audit_log"`
	IDs    []string      `json:"ids,omitempty"` // of the gateways, snapshots, eval or holds, as far as they are known
	Detail string        `json:"detail"`
	Action *words.Action `json:"action,omitempty"` // deletes the copy
}

// The values of RemainingCopy.Kind.
const (
	RemainsAtGateway = "gateway"
	RemainsInPrompts = "system_prompts"
	RemainsInEval    = "eval"
	RemainsInPause   = "pause"
	RemainsOutside   = "outside"
	RemainsInLedger  = "audit_log"
	RemainsInStore   = "request_store" // ClickHouse has not finished the erasure
)

// Words describes a trait for people.
func (s Shared) Words() string {
	switch {
	case s.Kind == order.TraitPrompt && s.Places > 0:
		return "similar prompt (" + strconv.Itoa(s.Places) + " of 32 fingerprint parts match)"
	case s.Kind == order.TraitPrompt:
		return "similar prompt"
	}
	return s.Kind + ": " + s.Value
}
