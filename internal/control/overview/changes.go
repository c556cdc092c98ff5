package overview

import (
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/internal/domain/monitoring/change"
	"andon/internal/domain/monitoring/problem"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

// Most changes are intended, so only a few are listed, and they leave the list by themselves.
const (
	maxListedChanges = 3
	changeListedFor  = 6 * time.Hour
)

// listChanges returns an item for each rollback that is incomplete or no longer needed, and for the newest changed prompts.
// A changed version has a case.
func (m *maker) listChanges() (items []api.WaitingItem, err error) {
	got, err := read(m, ops.Call(ops.ListChanges).With("current", "true"))
	listed := 0
	for _, v := range slices.Backward(got.Changes) {
		hasCase := m.addStatusToCase(v)
		item := api.WaitingItem{Kind: problem.Change.Name, ID: v.ID, Route: ops.GetChange.Spec.RequestLine(v.ID)}
		isUndone := v.GoneBack || v.Rollback != "" || v.Undoes != ""
		switch {
		case v.GoneBack && v.Rollback != "":
			item.Says = change.DescribeStatus(v)
			item.Yours = m.acts()
			item.Action = words.Lift.On(v.Rollback).Flag("reason", change.LiftReason)
		case v.KeysLeft > 0:
			item.Says = change.DescribeStatus(v)
			item.Yours = m.acts()
			item.Action = words.Rollback.On(v.ID)
			m.noteHarm(&item)
		case v.Kind == api.ChangePrompt && !isUndone && !hasCase && listed < maxListedChanges && m.now.Sub(v.At) < changeListedFor:
			listed++
			item.Says = v.Says + " (" + words.Until(v.At, m.now) + ")"
			item.Action = words.ShowChange.On(v.ID)
		default:
			continue
		}
		items = append(items, item)
	}
	return items, err
}

// addStatusToCase tells the case of a change whether the change has been undone. It reports whether there is such a case.
func (m *maker) addStatusToCase(v api.RecentChange) (hasCase bool) {
	for i := range m.out.Waiting {
		item := &m.out.Waiting[i]
		if item.Action.Is(words.ShowChange, words.Rollback) && item.Action.ID == v.ID {
			hasCase = true
			item.Details = words.Join(". ", item.Details, strings.TrimSuffix(change.DescribeStatus(v), "."))
		}
	}
	return hasCase
}
