package incident

import (
	"encoding/json/v2"
	"slices"
	"strings"

	"andon/internal/lib/paged"
)

// Key is what the signals of a case have in common: their group, or else their type, source, topic and
// models. Marking and exercise belong to every key, so that no count mixes them.
type Key struct {
	Group        string
	Type, Source string
	Overflow     string // id of a sender; see OverflowKey
	Exercise     bool
	models       string
	topic        string
	marking      string
}

// Key returns the key of the signal's case.
func (x *SignalSpec) Key() Key {
	k := Key{Group: x.Group, Exercise: x.Exercise, marking: x.Marking.key()}
	if x.Group == "" {
		k.Type, k.Source = x.Type, x.Source
		k.topic = x.Topic
		if models := x.Subject.Models; len(models) == 1 {
			k.models = models[0]
		} else if len(models) > 1 {
			k.models = strings.Join(slices.Sorted(slices.Values(models)), "\x00")
		}
	}
	return k
}

// OverflowKey returns the key and the marking of the case that takes a sender's signals once the
// sender has opened too many cases. Senders can invent markings too, so all signals with a
// need-to-know list share one case, which only the sender, auditors and administrators see.
func (x *SignalSpec) OverflowKey(sender string) (Key, *Marking) {
	var m *Marking
	if x.Marking != nil {
		if m = (&Marking{TLP: x.Marking.TLP}); x.Marking.Need != nil {
			m.Need = &Need{Operators: []string{sender}}
		}
	}
	return Key{Overflow: sender, Exercise: x.Exercise, marking: m.key()}, m
}

func (m *Marking) key() string {
	if m == nil {
		return ""
	}
	data, _ := json.Marshal(m) // plain data, so this cannot fail
	return string(data)
}

// Models returns the models of the key, sorted.
func (k Key) Models() []string {
	if k.models == "" {
		return nil
	}
	return strings.Split(k.models, "\x00")
}

// Collecting returns the newest case of a key, also a closed one, or nil. For a duplicate it returns
// the case that it duplicates, unless more operators can see that one.
func (b *Book) Collecting(key Key) *Case {
	k := b.Case(paged.Value(&b.group, key.encode()))
	for k != nil && k.Of != "" && paged.Get(&b.cases, k.Of).Marking.narrower(k.Marking) {
		k = paged.Get(&b.cases, k.Of)
	}
	return k
}
