package change

import (
	"maps"
	"slices"
	"time"

	"andon/api"
	"andon/order"
)

const (
	// SettleTime is how long nobody must have got a change before it counts as gone back.
	SettleTime = 10 * time.Second
	// idleTime is how long a model without requests keeps its API key from counting as gone back.
	idleTime = 10 * time.Minute
)

// Uses has what all gateways together have seen of one edit, by API key and model. Behind a load balancer, one gateway
// may have seen only the earlier prompt, and another only the changed one.
type Uses map[string]map[string]order.PromptUse

// Add merges a gateway's report.
func (u Uses) Add(report order.PromptUse) {
	key := cleanName(report.Key)
	model := cleanName(report.Model)
	if u[key] == nil {
		u[key] = map[string]order.PromptUse{}
	}
	u[key][model] = mergeUses(u[key][model], report)
}

func mergeUses(a, b order.PromptUse) order.PromptUse {
	a.Earlier.Include(b.Earlier)
	a.Changed.Include(b.Changed)
	a.Hashes = mergeHashes(a.Hashes, b.Hashes)
	return a
}

func (u Uses) sumModels(key string) (sum order.PromptUse) {
	for _, use := range u[key] {
		sum = mergeUses(sum, use)
	}
	return sum
}

// hasMadeChange reports whether an API key went from the earlier prompt to the changed one. A key that has always sent
// the changed lines, or that sends each prompt to another model, has not.
func (u Uses) hasMadeChange(t *Trace, key string) bool {
	all := u.sumModels(key)
	switch {
	case all.Earlier.First.IsZero() || all.Changed.First.IsZero():
		return false
	case !t.Since.IsZero(): // Both prompts have been sent before.
		return all.Earlier.Last.After(t.Since) && all.Changed.Last.After(all.Earlier.Last)
	case t.At.Sub(all.Changed.First) > day:
		return false
	}
	for _, use := range u[key] {
		if !use.Earlier.First.IsZero() && use.Earlier.First.Before(use.Changed.First) {
			return true
		}
	}
	return all.Earlier.Last.Before(all.Changed.First)
}

// ListAdditions returns a record for each API key and model that has made a change, and that the change lacks.
func (u Uses) ListAdditions(t *Trace) (records []Record) {
	for _, key := range slices.Sorted(maps.Keys(u)) {
		isKnown := t.findKey(key) >= 0
		if !isKnown && !u.hasMadeChange(t, key) {
			continue
		}
		for _, model := range slices.Sorted(maps.Keys(u[key])) {
			seen := u[key][model].Changed
			if !seen.Last.After(t.Since) || isKnown && slices.Contains(t.Models, model) {
				continue
			}
			at := seen.First
			if at.Before(t.Since) || t.At.Sub(at) > day {
				at = t.At
			}
			source := nameSources([]string{key}, []string{model})
			changed := order.ChangedKey{Key: key, Since: earliest(at, t.At).Add(-samplingDelay), Hashes: u.sumModels(key).Hashes}
			records = append(records, Record{
				At: at, Kind: api.ChangePrompt, Model: model, Says: "System prompt of " + source + ": the same edit as in " + t.ID,
				Subject: t.ID + " of " + source,
				Prompt:  &PromptDetails{ChangedKey: changed, Joins: t.ID},
			})
		}
	}
	return records
}

// HasGoneBack reports whether every API key of a change sends the earlier prompt again. A silent key has not gone back.
//
// A release to a few requests has pauses. So unless the detector has reported the return (isUndone), the changed prompt
// must be absent for as long as it was in use, up to idleTime.
func (u Uses) HasGoneBack(t *Trace, isUndone bool, now time.Time) bool {
	for _, k := range t.Keys {
		all := u.sumModels(k.Key)
		if !all.Earlier.Last.After(all.Changed.Last) || !all.Earlier.Last.After(t.At) || now.Sub(all.Changed.Last) < SettleTime {
			return false
		}
		if !isUndone && now.Sub(all.Changed.Last) < min(all.Changed.Last.Sub(t.At), idleTime) {
			return false
		}
		if all.Changed.Last.IsZero() && !all.Earlier.First.After(t.At) { // The gateway that saw the change has forgotten it.
			return false
		}
		for _, use := range u[k.Key] {
			if use.Changed.Last.After(use.Earlier.Last) && now.Sub(use.Changed.Last) < idleTime {
				return false
			}
		}
	}
	return len(t.Keys) > 0
}
