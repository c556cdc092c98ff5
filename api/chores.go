package api

import (
	"cmp"
	"slices"

	"andon/internal/lib/words"
)

// DescribeChores returns one line for the chores among the items, such as "3 chores: notices and drills". It returns ""
// if there are none.
func DescribeChores(items []WaitingItem) string {
	var count int64
	var topics []string
	for _, item := range items {
		if !item.Chore {
			continue
		}
		count++
		topic := cmp.Or(item.Topic, item.Kind)
		if !slices.Contains(topics, topic) {
			topics = append(topics, topic)
		}
	}
	if count == 0 {
		return ""
	}
	return words.Plural(count, "chore") + ": " + words.And(topics)
}
