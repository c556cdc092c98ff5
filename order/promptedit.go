package order

import (
	"fmt"
	"slices"
	"strconv"
	"time"
)

// Limits of the questions about changed system prompts.
const (
	MaxEditedLines  = 128       // added lines of a PromptEdit, and likewise removed ones
	MaxKeptLines    = 64        // unchanged lines of a PromptEdit
	MaxPromptEdits  = 32        // in one PromptsAsk
	MaxPromptUses   = 2000      // in one answer
	MaxPromptHashes = 8         // of each kind in a PromptHashes
	MaxPromptFile   = 256 << 10 // bytes of PromptsAsk.File
)

// PromptHash is a keyed hash of a system prompt or of a line. In JSON, it has 16 hexadecimal digits.
type PromptHash uint64

// NoPrompt stands for the system prompt of a request that has none. Zero means that the prompt is unknown.
const NoPrompt PromptHash = 1

// String returns the hash in hexadecimal.
func (h PromptHash) String() string { return fmt.Sprintf("%016x", uint64(h)) }

// MarshalText implements encoding.TextMarshaler.
func (h PromptHash) MarshalText() ([]byte, error) { return []byte(h.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (h *PromptHash) UnmarshalText(text []byte) error {
	n, err := strconv.ParseUint(string(text), 16, 64)
	*h = PromptHash(n)
	return err
}

// PromptEdit identifies a change of a system prompt by the sorted hashes of lines, whose numbers are masked.
type PromptEdit struct {
	Added   []PromptHash `json:"added,omitempty"`
	Removed []PromptHash `json:"removed,omitempty"`
	Kept    []PromptHash `json:"kept,omitempty"` // some unchanged lines, which tell the prompt from unrelated ones
}

// IsEmpty reports whether no changed line is known.
func (e PromptEdit) IsEmpty() bool { return len(e.Added)+len(e.Removed) == 0 }

// Reverse returns the edit that undoes e.
func (e PromptEdit) Reverse() PromptEdit {
	return PromptEdit{Added: e.Removed, Removed: e.Added, Kept: e.Kept}
}

// IsSame reports whether two edits are known to change the same lines.
func (e PromptEdit) IsSame(other PromptEdit) bool {
	return !e.IsEmpty() && slices.Equal(e.Added, other.Added) && slices.Equal(e.Removed, other.Removed)
}

// IsIn reports whether a prompt with these sorted lines has the edit.
func (e PromptEdit) IsIn(lines []PromptHash) bool {
	has := func(line PromptHash) bool {
		_, found := slices.BinarySearch(lines, line)
		return found
	}
	switch {
	case e.IsEmpty() || slices.ContainsFunc(e.Removed, has):
		return false
	case len(e.Added) > 0:
		return !slices.ContainsFunc(e.Added, func(line PromptHash) bool { return !has(line) })
	case len(e.Kept) == 0: // The whole prompt was removed.
		return len(lines) == 0
	}
	return slices.ContainsFunc(e.Kept, has)
}

// Touches reports whether the edit adds or removes a line.
func (e PromptEdit) Touches(line PromptHash) bool {
	return slices.Contains(e.Added, line) || slices.Contains(e.Removed, line)
}

// CountKept returns how many of the edit's unchanged lines a prompt with these sorted lines has. Of several prompts,
// the edited one has the most.
func (e PromptEdit) CountKept(lines []PromptHash) int { return countCommon(e.Kept, lines) }

// SharesMostLines reports whether two prompts with these sorted lines have at least half of their unedited lines in common.
func (e PromptEdit) SharesMostLines(a, b []PromptHash) bool {
	a = slices.DeleteFunc(slices.Clone(a), e.Touches)
	b = slices.DeleteFunc(slices.Clone(b), e.Touches)
	return 2*countCommon(a, b) >= max(len(a), len(b))
}

// countCommon returns how many of some lines are among the sorted ones.
func countCommon(lines, sorted []PromptHash) (count int) {
	for _, line := range lines {
		if _, found := slices.BinarySearch(sorted, line); found {
			count++
		}
	}
	return count
}

// PromptHashes identifies one API key's prompts after the gateways have forgotten their lines.
type PromptHashes struct {
	Changed []PromptHash `json:"changed,omitempty"` // whole prompts with the edit
	Earlier []PromptHash `json:"earlier,omitempty"` // whole prompts from before the edit
	Removed PromptHash   `json:"removed,omitzero"`  // the sum of PromptLine.Literal of the removed lines
}

// PromptsAsk asks who has sent prompts with and without some edits.
type PromptsAsk struct {
	Edits []PromptEdit `json:"edits"`

	// LinesOf asks instead for the prompts of one API key before and after the first edit.
	LinesOf *string `json:"lines_of,omitzero"`
	File    string  `json:"file,omitempty"` // with LinesOf: a text to take as the earlier prompt

	// Gateways also answer one of these instead.
	Samples  *SamplesAsk    `json:"samples,omitzero"`
	Try      *RollbackTrial `json:"try,omitzero"` // about the first edit
	Classify *ChangeFilter  `json:"classify,omitzero"`
}

// SamplesAsk asks for the samples of system prompts that the control plane has not read yet.
type SamplesAsk struct {
	After map[string]uint64 `json:"after,omitempty"` // cursors, by gateway; any other starts with its oldest sample
}

// Prompts answers a PromptsAsk.
type Prompts struct {
	Uses []PromptUse `json:"uses,omitempty"`

	Earlier *PromptLines `json:"earlier,omitzero"` // nil: the gateway does not have that prompt
	Changed *PromptLines `json:"changed,omitzero"`

	Samples []PromptSample `json:"samples,omitempty"` // the oldest first
	Next    uint64         `json:"next,omitzero"`     // the cursor for the next SamplesAsk

	Tried   *TriedRollback      `json:"tried,omitzero"`     // nil: the gateway keeps no texts
	HasEdit map[PromptHash]bool `json:"has_edit,omitempty"` // answers Classify
}

// PromptUse says when an API key has sent a model the prompts from before and after an edit.
type PromptUse struct {
	Edit    int          `json:"edit"` // index in PromptsAsk.Edits
	Key     string       `json:"key"`
	Model   string       `json:"model"`
	Earlier SeenPeriod   `json:"earlier,omitzero"`
	Changed SeenPeriod   `json:"changed,omitzero"`
	Hashes  PromptHashes `json:"hashes,omitzero"`
}

// SeenPeriod says when something was first and last seen. The zero value means never.
type SeenPeriod struct {
	First time.Time `json:"first,omitzero"`
	Last  time.Time `json:"last,omitzero"`
}

// Include widens the period so that it contains another.
func (p *SeenPeriod) Include(other SeenPeriod) {
	if p.First.IsZero() || !other.First.IsZero() && other.First.Before(p.First) {
		p.First = other.First
	}
	if other.Last.After(p.Last) {
		p.Last = other.Last
	}
}

// PromptLines has the lines of a system prompt in order, without blank ones.
type PromptLines struct {
	Lines []PromptLine `json:"lines"`
	Seen  time.Time    `json:"seen,omitzero"` // when the prompt was last sent
}

// SortHashes returns the sorted hashes of the lines.
func (p *PromptLines) SortHashes() []PromptHash {
	hashes := make([]PromptHash, len(p.Lines))
	for i, line := range p.Lines {
		hashes[i] = line.Hash
	}
	slices.Sort(hashes)
	return hashes
}

// PromptLine is a line of a system prompt.
type PromptLine struct {
	Hash    PromptHash `json:"hash"`            // with numbers masked
	Literal PromptHash `json:"literal"`         // with numbers as they are
	Text    string     `json:"text,omitempty"`  // only of edited lines and their constant neighbors
	Gap     string     `json:"gap,omitempty"`   // the white space up to the next line; "" at the end of a message or part
	Varies  bool       `json:"varies,omitzero"` // it is not the same in all requests
}

// ChangeFilter selects the requests that a model answered under a changed version or system prompt. It also selects
// those for which the gateway cannot tell.
type ChangeFilter struct {
	Began time.Time `json:"began"` // when the change was first seen

	Model   string    `json:"model,omitempty"`
	Version string    `json:"version,omitempty"` // the new version of Model; "" for a changed prompt
	At      time.Time `json:"at"`                // requests of other models, or of an unknown version, count from then on

	IsConfigured bool `json:"configured,omitzero"` // Version is a name in the configuration, which responses may not have

	Edit PromptEdit   `json:"edit,omitzero"`
	Keys []ChangedKey `json:"keys,omitempty"`

	Since     time.Time `json:"since,omitzero"` // with Until, it leaves out other times at which the same change was made
	Until     time.Time `json:"until,omitzero"`
	Rollbacks []string  `json:"rollbacks,omitempty"` // corrections that have repaired the prompts of the requests that they changed
	Count     bool      `json:"count,omitzero"`      // asks for ChangeCounts.Groups instead of requests
}

// ClassifyPrompts says for each prompt that the filter knows whether it has the edit.
func (f *ChangeFilter) ClassifyPrompts() map[PromptHash]bool {
	hasEdit := map[PromptHash]bool{}
	if f.Edit.IsEmpty() {
		return hasEdit
	}
	hasEdit[NoPrompt] = f.Edit.IsIn(nil)
	for _, key := range f.Keys {
		for _, hash := range key.Hashes.Earlier {
			hasEdit[hash] = false
		}
		for _, hash := range key.Hashes.Changed {
			hasEdit[hash] = true
		}
	}
	return hasEdit
}

// ChangedKey is an API key, or another sender, whose system prompt has changed. See NameSender.
type ChangedKey struct {
	Key    string       `json:"key"`
	Since  time.Time    `json:"since"` // requests with an unknown prompt count from then on
	Hashes PromptHashes `json:"hashes,omitzero"`

	// IsCompared says that the control plane has seen this key send the same prompt with and without the edit.
	IsCompared bool `json:"compared,omitzero"`
}

// ChangeCounts is a gateway's part of the answer to a ChangeFilter.
type ChangeCounts struct {
	Uncertain int64         `json:"uncertain,omitzero"` // selected requests that may not have got the change
	Groups    []ChangeGroup `json:"groups,omitempty"`
	Truncated bool          `json:"truncated,omitzero"` // some users or groups did not fit
}

// ChangeGroup counts the requests of one organization to one model.
type ChangeGroup struct {
	Org      string     `json:"org"`
	Model    string     `json:"model"`
	Requests int64      `json:"requests"`
	Users    []string   `json:"users,omitempty"` // pseudonyms
	Seen     SeenPeriod `json:"seen"`
}
