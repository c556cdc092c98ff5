package entry

import (
	"slices"
	"strings"
	"time"

	"andon/internal/domain/recovery/afteraction"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

// TypeReminded tells operators what they should look at. It changes nothing else.
const TypeReminded = "reminder.sent"

// RemindedBody lists what operators are told about. An item is its kind and id, such as
// "correction c-3" or "task i-1 k-2".
type RemindedBody struct {
	Ending  []Ending `json:"ending,omitempty"`  // timed corrections that end soon
	Ended   []string `json:"ended,omitempty"`   // timed corrections that have ended
	Ratify  []string `json:"ratify,omitempty"`  // corrections that have to be ratified
	Overdue []string `json:"overdue,omitempty"` // items
	Still   []string `json:"still,omitempty"`   // items that operators were told about before

	To []Addressed `json:"to,omitempty"` // the operators who answer for items, if any do
}

// Addressed says who is reminded of an item in person. Those of Ending and Ended are "ending c-1" and
// "ended c-1".
type Addressed struct {
	Item      string   `json:"item"`
	Operators []string `json:"operators"`          // ids
	Escalated bool     `json:"escalated,omitzero"` // they are commanders, and its owner was reminded before
}

// Whom returns the end of a text about these items that says who was reminded; "" if it went to no
// operator in person. name returns the name for an id.
func (b RemindedBody) Whom(name func(id string) string, items ...string) (text string) {
	to := map[bool][]string{}
	for _, a := range b.To {
		for _, id := range a.Operators {
			if slices.Contains(items, a.Item) && !slices.Contains(to[a.Escalated], name(id)) {
				to[a.Escalated] = append(to[a.Escalated], name(id))
			}
		}
	}
	if len(to[false]) > 0 {
		text = " (owner: " + Few(to[false]) + ")"
	}
	if len(to[true]) > 0 {
		text += " (escalated to " + Few(to[true]) + ")"
	}
	return text
}

// Incidents returns the ids in its items that may be those of incidents.
func (b RemindedBody) Incidents() (ids []string) {
	for _, item := range slices.Concat(b.Overdue, b.Still) {
		if of := strings.Fields(item); len(of) > 1 && strings.HasPrefix(of[1], "i-") {
			ids = append(ids, of[1])
		}
	}
	return ids
}

// Ending is a correction and when it ends.
type Ending struct {
	ID string    `json:"id"`
	At time.Time `json:"at"`
}

// Text describes the reminder.
func (b RemindedBody) Text() string {
	var parts []string
	add := func(what string, items []string) {
		if len(items) > 0 {
			parts = append(parts, what+Few(items))
		}
	}
	ending := slicesx.Map(b.Ending, func(x Ending) string { return x.ID + " at " + x.At.UTC().Format("15:04 UTC") })
	add("corrections that expire soon: ", ending)
	add("corrections that have ended: ", b.Ended)
	add("corrections that need confirmation: ", b.Ratify)
	add("overdue: ", slicesx.Map(b.Overdue, ItemWords))
	add("still overdue: ", slicesx.Map(b.Still, ItemWords))
	return strings.Join(parts, "; ") + b.Whom(func(id string) string { return id }, slices.Concat(b.Overdue, b.Still)...)
}

// ItemWords describes an item of RemindedBody.Overdue: "task k-1 of incident i-1".
func ItemWords(item string) string {
	switch of := strings.Fields(item); {
	case len(of) == 3 && of[0] == "task":
		return "task " + of[2] + " of incident " + of[1]
	case len(of) == 3 && of[0] == afteraction.ItemAction:
		return "action item " + of[2] + " in the postmortem of " + of[1]
	case len(of) == 2 && of[0] == afteraction.ItemReview:
		return "the postmortem of " + of[1]
	case len(of) == 2 && of[0] == afteraction.ItemDisclosure:
		return "the decision on whether to disclose incident " + of[1]
	}
	return item
}

// Few lists the first items, and the number of the others.
func Few(items []string) string { return words.Few(items, 5) }
