package order

import "time"

// The subjects on which the control plane finds related callers.
const (
	SubjectTraits     = "andon.traits"      // control → gateways, request TraitsAsk → Traits
	SubjectLike       = "andon.like"        // control → gateways, request LikeAsk → Likeness
	SubjectName       = "andon.name"        // control → gateways, request NameAsk → Name
	SubjectTraitTerms = "andon.trait-terms" // gateway → control, request TraitTermsAsk → TraitTerms
)

// The kinds of traits.
const (
	TraitFilter  = "filter"  // a filter that matched, or the category of a provider's refusal
	TraitPrompt  = "prompt"  // a prompt with passages in common
	TraitTools   = "tools"   // the tools offered, or the last five called
	TraitNetwork = "network" // the /24 of an IPv4 address, the /48 of an IPv6 address
	TraitAccount = "account" // the org, or a verified attribute
	TraitUse     = "use"     // a declared use, or the model with the settings of the request
)

// TraitKinds lists the kinds of traits.
var TraitKinds = []string{TraitFilter, TraitPrompt, TraitTools, TraitNetwork, TraitAccount, TraitUse}

// OrgTrait begins the value of the trait that is a caller's org.
const OrgTrait = "org="

// Limits of the questions about related callers. Gateways ignore what is beyond them.
const (
	RareTrait       = 20      // a trait that more callers have is common
	MaxLikeSubjects = 200     // requests, and callers, in a TraitsAsk or its answer
	MaxLikeTraits   = 256     // in a LikeAsk
	MaxLikeMarks    = 64      // in a LikeAsk
	MaxLikeText     = 1 << 16 // bytes
	MaxLikeCallers  = 100_000 // in one Likeness
)

// Trait is something that callers can have in common.
type Trait struct {
	Kind  string `json:"kind"`
	Value string `json:"value,omitempty"` // has no prompt, no end user's name and no address
}

// CallerRef names callers. A member that is empty matches every value.
type CallerRef struct {
	Org  string `json:"org,omitempty"`
	Key  string `json:"key,omitempty"`
	User string `json:"user,omitempty"` // a pseudonym with its ~; in a question also a name
}

// KnownCaller is what a gateway knows about one org, key and user.
type KnownCaller struct {
	CallerRef `json:",inline"`
	ID        uint64    `json:"id,string"` // the same on all gateways
	First     time.Time `json:"first"`
	Last      time.Time `json:"last"`
	Requests  int64     `json:"requests"`
	NotServed int64     `json:"not_served,omitzero"` // refused, cut or failed

	Traits  []Trait  `json:"traits,omitempty"`   // in Traits
	InForce []string `json:"in_force,omitempty"` // in Traits: the corrections on callers that reach it now
	Shares  []int    `json:"shares,omitempty"`   // in Likeness: positions in LikeAsk.Traits
	Places  int      `json:"places,omitzero"`    // in Likeness: in how many of 32 places a prompt agrees; 0: none is alike

	CommonOnly bool `json:"common_only,omitzero"` // in Likeness: a prompt is alike only with the template

	Similar int64 `json:"similar,omitzero"` // in Likeness: the prompts that reach LikeAsk.CountFrom

	// The times of the first and the last of these prompts.
	FirstSimilar time.Time `json:"first_similar,omitzero"`
	LastSimilar  time.Time `json:"last_similar,omitzero"`
}

// Marks are fingerprints of prompts under one key.
type Marks struct {
	Key   string `json:"key"`
	Marks []byte `json:"marks"` // 32 bytes each
}

// Prompt is the fingerprint of one recorded prompt.
type Prompt struct {
	Marks   `json:",inline"`
	App     CallerRef `json:"app,omitzero"` // the org and API key that sent it
	At      int64     `json:"at"`           // Unix ms
	Flagged bool      `json:"flagged,omitzero"`
	Secret  []byte    `json:"secret,omitempty"` // of its key, if TraitsAsk.Secrets asks for it
}

// SampleAsk asks for prompts from which to learn the template of an application.
type SampleAsk struct {
	App    CallerRef `json:"app"`
	Key    string    `json:"key"`    // of the marks
	Except []Marks   `json:"except"` // leave out the prompts that are identical to one of these
}

// TraitsAsk asks what is known about some requests and callers.
type TraitsAsk struct {
	Requests   []string    `json:"requests,omitempty"`
	Callers    []CallerRef `json:"callers,omitempty"`
	IDs        []uint64    `json:"ids,omitempty"`        // of callers
	Correction string      `json:"correction,omitempty"` // also the callers that it reaches
	Since      time.Time   `json:"since"`                // leaves out traits that callers had only before
	Prompts    bool        `json:"prompts,omitzero"`     // also the marks of their prompts
	Whole      bool        `json:"whole,omitzero"`       // always set, because a gateway of release 0.7 would otherwise merge the prompts
	Before     time.Time   `json:"before,omitzero"`      // when they were blocked: prompts before that get at least half of the marks

	Secrets     bool       `json:"secrets,omitzero"` // with Whole: include the secrets of the keys
	Sample      *SampleAsk `json:"sample,omitempty"`
	Fingerprint string     `json:"fingerprint,omitempty"` // the hash of a filter's fingerprint that the control plane has lost
}

// Traits answers a TraitsAsk.
type Traits struct {
	Gateway string        `json:"gateway"`
	Callers []KnownCaller `json:"callers,omitempty"`
	More    bool          `json:"more,omitzero"` // there are more callers than MaxLikeSubjects

	Whole       []Prompt `json:"whole,omitempty"` // from these the control plane chooses what to compare
	Sample      []Prompt `json:"sample,omitempty"`
	Fingerprint []byte   `json:"fingerprint,omitempty"`
}

// LikeAsk asks which callers have some traits, or have sent a similar prompt.
type LikeAsk struct {
	Traits  []Trait   `json:"traits,omitempty"`
	Prompts []Marks   `json:"prompts,omitempty"`
	Text    string    `json:"text,omitempty"` // a prompt, which is not stored
	Since   time.Time `json:"since"`
	Common  bool      `json:"common,omitzero"`  // also list callers that have only common traits; those of filters are always listed
	Except  string    `json:"except,omitempty"` // leave out the callers that this correction reaches
	After   uint64    `json:"after,string"`     // only list callers with a greater id

	Whole []Marks `json:"whole,omitempty"` // each prompt behind Prompts, with its template

	// CountFrom asks to count each caller's prompts that agree in this many places.
	CountFrom int `json:"count_from,omitzero"`

	// UsersOf asks to also list the users of this application who have a stored prompt under a key of Prompts, with
	// CommonOnly set.
	UsersOf *CallerRef `json:"users_of,omitempty"`
}

// Likeness answers a LikeAsk.
type Likeness struct {
	Gateway      string        `json:"gateway"`
	Why          string        `json:"why,omitempty"`          // why it has no answer
	Since        time.Time     `json:"since,omitzero"`         // from when on it knows all traits
	PromptsSince time.Time     `json:"prompts_since,omitzero"` // the same for the prompts that it compared; missing: it compared none
	Known        int64         `json:"known"`                  // callers since LikeAsk.Since
	Counts       []int64       `json:"counts,omitempty"`       // how many of them have each of LikeAsk.Traits
	Callers      []KnownCaller `json:"callers,omitempty"`      // by id
	More         bool          `json:"more,omitzero"`          // ask again after the last of them
	TooShort     bool          `json:"too_short,omitzero"`     // LikeAsk.Text has no fingerprint
	OtherKeys    bool          `json:"other_keys,omitzero"`    // it holds prompts under a key for which the question has no marks
	Lost         int64         `json:"lost,omitzero"`          // calls since its start of which it kept nothing
	Unmarked     int64         `json:"unmarked,omitzero"`      // calls since its start whose prompts it did not read; 0 if all were before LikeAsk.Since
}

// NameAsk asks for the name behind a pseudonym.
type NameAsk struct {
	User string `json:"user"`

	Users []string `json:"users,omitempty"` // asks instead for the organizations of these pseudonyms
}

// Name answers a NameAsk.
type Name struct {
	Gateway string   `json:"gateway"`
	Name    string   `json:"name,omitempty"` // "": it does not know it
	Orgs    []string `json:"orgs,omitempty"` // for which the user has called

	Spellings []string `json:"spellings,omitempty"` // other spellings of the name in calls of the user

	OrgsByUser map[string][]string `json:"orgs_by_user,omitempty"` // the answer to Users; at most MaxLikeSubjects for each
}

// TraitTermsAsk asks how traits are to be kept.
type TraitTermsAsk struct {
	Gateway string `json:"gateway"`
	Have    string `json:"have,omitempty"` // the version that it has applied

	Fingerprint string `json:"fingerprint,omitempty"` // asks instead for the filter's fingerprint with this hash; the answer is its bytes, or empty

	WantsPseudonymKey bool `json:"pseudonym_key,omitzero"` // asks instead for that key, which a gateway with the shared token has not got by joining

	Senders *SenderReport `json:"senders,omitzero"` // has no entries until the control plane has sent a receipt
}

// TraitTerms answers a TraitTermsAsk. If the gateway has this version, it holds only the receipt besides.
type TraitTerms struct {
	Version string       `json:"version"`
	MarkKey []byte       `json:"mark_key,omitempty"`    // the secret for new fingerprints; it changes every week
	Keep    int64        `json:"keep_seconds,omitzero"` // how long traits are kept; 0: until there is no room
	Erased  []ErasedUser `json:"erased,omitempty"`
	Held    []HeldPeriod `json:"held,omitempty"` // the records of these periods must not expire

	PseudonymKey []byte `json:"pseudonym_key,omitempty"` // only if the gateway has asked for it

	Receipt SenderReceipt `json:"receipt,omitzero"` // only if the gateway has sent Senders
}

// HeldPeriod is a time whose requests a legal hold protects. A zero time leaves that end open.
type HeldPeriod struct {
	From  time.Time `json:"from,omitzero"`
	Until time.Time `json:"until,omitzero"`
}

// Overlaps reports whether the period includes any time from first to last.
func (p HeldPeriod) Overlaps(first, last time.Time) bool {
	return !last.Before(p.From) && (p.Until.IsZero() || !first.After(p.Until))
}
