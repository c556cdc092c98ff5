package change

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/api"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/order"
)

const (
	idPrefix  = "ch-"
	maxTraces = 2 * MaxPerDay

	// A gateway samples once a second, so a change can begin before its first sample.
	samplingDelay = 2 * time.Second
	// A new version is dated when the control plane learns of it.
	reportingDelay = time.Minute
)

// FormatID returns the ID of the change that a ledger entry records.
func FormatID(seq uint64) string { return idPrefix + strconv.FormatUint(seq, 10) }

// ParseID returns the number of a change's ledger entry.
func ParseID(id string) (seq uint64, ok bool) {
	seq, err := strconv.ParseUint(strings.TrimPrefix(id, idPrefix), 10, 64)
	return seq, err == nil && FormatID(seq) == id
}

// PromptDetails says which API key has made which edit. It has no text of a prompt.
type PromptDetails struct {
	order.ChangedKey
	Edit         order.PromptEdit `json:"edit,omitzero"`
	Summary      string           `json:"summary,omitempty"` // such as "1 line added, 1 removed"
	ChangesTools bool             `json:"changes_tools,omitzero"`
	IsTooLarge   bool             `json:"too_large,omitzero"` // Edit has only some of the lines
	Joins        string           `json:"joins,omitempty"`    // the change in which the control plane found this key
}

// Trace is a change with what is needed to find its requests and to undo it. A changed prompt covers all API keys and
// models with the same edit. The slices of a Trace are never modified, so a copy can be used without a lock.
type Trace struct {
	api.RecentChange
	Models  []string
	Version VersionChange

	Keys         []order.ChangedKey
	Edit         order.PromptEdit
	Summary      string
	ChangesTools bool
	IsTooLarge   bool
	Joined       []uint64 // the further ledger entries that belong to it

	Since time.Time // earlier requests do not belong to it, although they may have the same prompt or version
	Until time.Time // later requests belong to a repetition of this change
}

// NewTrace returns the change that a record begins.
func NewTrace(seq uint64, r Record) Trace {
	t := Trace{RecentChange: r.RecentChange, Version: r.Version}
	t.ID = FormatID(seq)
	if r.Model != "" {
		t.Models = []string{r.Model}
	}
	if p := r.Prompt; p != nil {
		t.Keys = []order.ChangedKey{p.ChangedKey}
		t.Edit = p.Edit
		t.Summary = p.Summary
		t.ChangesTools = p.ChangesTools
		t.IsTooLarge = p.IsTooLarge
	}
	return t
}

// ListKeys returns the IDs of the API keys that made the change, and its other senders. See order.NameSender.
func (t Trace) ListKeys() []string {
	return slicesx.Map(t.Keys, func(k order.ChangedKey) string { return k.Key })
}

func (t Trace) findKey(key string) int {
	return slices.IndexFunc(t.Keys, func(k order.ChangedKey) bool { return k.Key == key })
}

// IsCompared reports whether the control plane has seen an API key send the same prompt with and without the edit.
func (t Trace) IsCompared(key string) bool {
	i := t.findKey(key)
	return i >= 0 && t.Keys[i].IsCompared
}

// IsTraceable reports whether request records can show who got the change.
func (t Trace) IsTraceable() bool { return t.Version.To != "" || len(t.Keys) > 0 }

// HasLines reports whether the change has edited known lines of a system prompt.
func (t Trace) HasLines() bool { return len(t.Keys) > 0 && len(t.Edit.Added)+len(t.Edit.Removed) > 0 }

// ExplainNoRollback says why Andon cannot undo the change. It returns "" if a rollback can be tried.
func (t Trace) ExplainNoRollback() string {
	switch {
	case t.Version.To != "":
		return ""
	case t.Kind != api.ChangePrompt:
		return "Andon can roll back only a changed system prompt or model version."
	case t.IsTooLarge:
		return fmt.Sprintf("The edit has more than %d lines, which is too many to roll back.", order.MaxEditedLines)
	case !t.Edit.IsEmpty() && slices.Equal(t.ListKeys(), []string{""}):
		return "Andon knows neither an API key nor an organization for this prompt, so it cannot tell whose requests to roll back."
	case !t.Edit.IsEmpty():
		return ""
	case t.ChangesTools:
		return "Andon cannot roll back changed tools."
	}
	return "An older version of Andon noticed this change, and did not record which lines changed."
}

// BuildFilter returns the filter for the requests that got the change.
func (t Trace) BuildFilter(rollbacks []string) *order.ChangeFilter {
	f := &order.ChangeFilter{Began: t.At, Model: t.Model, Version: t.Version.To, At: t.At.Add(-reportingDelay), Since: t.Since, Until: t.Until,
		Edit: t.Edit, Keys: t.Keys, Rollbacks: rollbacks}
	f.IsConfigured = t.Version.Source == "configuration"
	if f.IsConfigured && t.Since.IsZero() { // Callers may have asked for that version by name before.
		f.Since = f.At
	}
	return f
}

// Find returns a recent change of a prompt or a version, or nil.
func (b *Book) Find(id string) *Trace {
	seq, ok := ParseID(id)
	return b.findLast(func(t *Trace) bool { return t.ID == id || ok && slices.Contains(t.Joined, seq) })
}

// FindLatest returns the latest change of a model's prompts or version, or nil. That is not always the last one recorded,
// because a new prompt takes longer to notice than a new version.
func (b *Book) FindLatest(model string) (latest *Trace) {
	for i := range b.Traces {
		t := &b.Traces[i]
		if slices.Contains(t.Models, model) && (latest == nil || !t.At.Before(latest.At)) {
			latest = t
		}
	}
	return latest
}

// FindVersion returns the latest change of a model's version up to a time, or nil.
func (b *Book) FindVersion(model string, until time.Time) *Trace {
	return b.findLast(func(t *Trace) bool { return t.Model == model && t.Version.To != "" && !t.At.After(until) })
}

// ListOthers returns the changes of an API key's prompts, except for one.
func (b *Book) ListOthers(id, key string) []Trace {
	return slicesx.Filter(b.Traces, func(t Trace) bool { return t.ID != id && t.findKey(key) >= 0 })
}

// IsUndone reports whether a later change has reversed this one.
func (b *Book) IsUndone(id string) bool {
	return b.findLast(func(t *Trace) bool { return t.Undoes == id }) != nil
}

// IsUndoneForAll reports whether a later change has undone a change for all its API keys.
func (b *Book) IsUndoneForAll(t *Trace) bool { return b.findLast(t.IsUndoneBy) != nil }

// IsUndoneBy reports whether another change undoes this one for all its API keys.
func (t *Trace) IsUndoneBy(other *Trace) bool {
	return other.Undoes == t.ID && !slices.ContainsFunc(t.Keys, func(k order.ChangedKey) bool { return other.findKey(k.Key) < 0 })
}

func (b *Book) findLast(matches func(*Trace) bool) *Trace {
	for i := len(b.Traces) - 1; i >= 0; i-- {
		if matches(&b.Traces[i]) {
			return &b.Traces[i]
		}
	}
	return nil
}

// addTrace adds a record to the change with the same edit, or begins a new change.
func (b *Book) addTrace(seq uint64, r Record) {
	added := NewTrace(seq, r)
	if !added.IsTraceable() {
		return
	}
	if r.Prompt != nil && r.Prompt.Joins != "" {
		if t := b.Find(r.Prompt.Joins); t != nil {
			t.join(seq, r)
		}
		return
	}
	same := b.findLast(added.isSame)
	undone := b.findLast(added.reverses)
	isRepeated := same != nil && undone != nil && undone.At.After(same.At)
	if r.Prompt != nil && same != nil && !isRepeated && r.At.Sub(same.At).Abs() < day {
		same.join(seq, r)
		return
	}
	if isRepeated {
		same.Until = undone.At.Add(r.At.Sub(undone.At) / 2) // Neither change has requests in the middle.
		added.Since = same.Until
	} else if undone != nil {
		added.Since = undone.At
	}
	if undone != nil && undone.Undoes == "" { // Otherwise the first change has been made again.
		added.Undoes = undone.ID
	}
	b.Traces = append(b.Traces[max(0, len(b.Traces)+1-maxTraces):], added)
}

func (t *Trace) isSame(other *Trace) bool {
	return t.Edit.IsSame(other.Edit) || t.Version.To != "" && t.Model == other.Model && t.Version.To == other.Version.To
}

// reverses reports whether a new change, which has at most one API key, undoes an earlier one.
func (t *Trace) reverses(earlier *Trace) bool {
	if t.Version.To != "" {
		return t.Model == earlier.Model && t.Version.To == earlier.Version.From && t.Version.From == earlier.Version.To
	}
	return t.Edit.Reverse().IsSame(earlier.Edit) && earlier.findKey(t.Keys[0].Key) >= 0 && earlier.At.Before(t.At)
}

// join adds the API key and the model of a record.
func (t *Trace) join(seq uint64, r Record) {
	p := r.Prompt
	t.Joined = append(slices.Clip(t.Joined), seq)
	t.Models = slicesx.Union(t.Models, []string{r.Model})
	t.ChangesTools = t.ChangesTools || p.ChangesTools
	t.At = earliest(t.At, r.At)
	t.Edit.Kept = mergeLists(t.Edit.Kept, p.Edit.Kept, order.MaxKeptLines)
	t.Keys = slices.Clone(t.Keys)
	if i := t.findKey(p.Key); i >= 0 {
		t.Keys[i].Since = earliest(t.Keys[i].Since, p.Since)
		t.Keys[i].Hashes = mergeHashes(t.Keys[i].Hashes, p.Hashes)
		t.Keys[i].IsCompared = t.Keys[i].IsCompared || p.IsCompared
	} else {
		t.Keys = append(t.Keys, p.ChangedKey)
	}
	slices.SortFunc(t.Keys, func(a, b order.ChangedKey) int { return cmp.Compare(a.Key, b.Key) })
	if len(t.Models) > 1 {
		t.Model = ""
	}
	if len(t.Models) > 1 || len(t.Keys) > 1 {
		t.Says = "System prompt of " + nameSources(t.ListKeys(), t.Models) + ": " + t.Summary
	}
}

// nameSources names the senders and models of a change.
func nameSources(senders, models []string) string {
	keys, _ := order.SplitSenders(senders...)
	switch {
	case len(senders) == 1 && senders[0] == "":
		return words.Few(models, 3)
	case len(keys) > 1 && len(keys) == len(senders):
		return "API keys " + words.Few(keys, 3) + " on " + words.Few(models, 3)
	}
	return words.Few(slicesx.Map(senders, order.DescribeSender), 3) + " on " + words.Few(models, 3)
}

func earliest(a, b time.Time) time.Time {
	if b.Before(a) {
		return b
	}
	return a
}

func mergeHashes(a, b order.PromptHashes) order.PromptHashes {
	return order.PromptHashes{
		Changed: mergeLists(a.Changed, b.Changed, order.MaxPromptHashes),
		Earlier: mergeLists(a.Earlier, b.Earlier, order.MaxPromptHashes),
		Removed: cmp.Or(a.Removed, b.Removed),
	}
}

func mergeLists(a, b []order.PromptHash, limit int) []order.PromptHash {
	merged := slicesx.AppendUnique(slices.Clone(a), b[:min(len(b), limit)]...)
	return merged[:min(len(merged), limit)]
}

// WasGotBy reports whether a request had the changed prompt, or was answered by the new version.
func (t *Trace) WasGotBy(request *order.Decision) bool {
	if request.At.Before(t.At.Add(-reportingDelay)) || !t.Until.IsZero() && request.At.After(t.Until) {
		return false
	}
	if t.Version.To == "" {
		isChanged := func(hash order.PromptHash) bool { return hash.String() == request.SystemPrompt }
		return slices.ContainsFunc(t.Keys, func(k order.ChangedKey) bool { return slices.ContainsFunc(k.Hashes.Changed, isChanged) })
	}
	if cmp.Or(request.ServedBy, request.Model) != t.Model {
		return false
	}
	isConfigured := t.Version.Source == "configuration" // Responses may have another name for such a version.
	return request.ServedVersion == t.Version.To || isConfigured && request.At.After(t.At)
}
