// Package concern is the state of concerns that people raise in confidence, computed from the
// ledger. It has only commitments to their texts and reporters, so that these can be erased.
//
// A method that takes an entry checks it and returns the function that applies it, which cannot
// fail. The package does no I/O.
package concern

import (
	"fmt"
	"slices"
	"time"

	"andon/api"
	"andon/internal/control/entry"
	"andon/internal/domain/monitoring/incident"
	"andon/ledger"
)

// Anonymous is the actor of anonymous entries.
const Anonymous = "anonymous"

// States are the states of a concern, in their usual order. It can be closed from
// any of them, and reopened by its reporter.
var States = []string{"received", "acknowledged", "looking", "acted_on", "no_action", "referred"}

// Closed reports whether a state is final.
func Closed(state string) bool { return slices.Index(States, state) >= 3 }

// All has all concerns.
type All struct {
	Concerns  map[string]*Concern
	List      []string
	Numbers   incident.Numbering
	ByReceipt map[string]*Concern // by hex SHA-256 of the receipt
	Open      int
}

// Concern is a concern without its texts: it only has their commitments.
type Concern struct {
	ID, Topic     string
	Text, Contact string // commitments; contact may be ""
	About         string // commitment; may be ""
	At            time.Time
	By            string // commitment to the reporter's id, if they gave their name
	Named         string // operator, in older entries that name them openly
	State         string
	Changed       time.Time
	Entry         uint64
	Messages      []Message
}

// Message is a message from or to the reporter.
type Message struct {
	At       time.Time
	Reporter bool // from the reporter
	By       string
	Text     string // commitment
	State    string // new state; "" if unchanged
}

// Raise adds a concern.
func (s *All) Raise(e ledger.Entry, b entry.ConcernBody) (func(), error) {
	if b.ID == "" || s.Concerns[b.ID] != nil || s.ByReceipt[b.Receipt] != nil {
		return nil, fmt.Errorf("concern %q already exists: %w", b.ID, api.ErrInconsistent)
	}
	return func() {
		if s.Concerns == nil {
			s.Concerns, s.ByReceipt = map[string]*Concern{}, map[string]*Concern{}
		}
		k := &Concern{ID: b.ID, Topic: b.Topic, Text: b.Text, About: b.About, Contact: b.Contact, By: b.By, At: e.At.UTC(), State: States[0], Changed: e.At.UTC(), Entry: e.Seq}
		if e.Actor != Anonymous {
			k.Named = e.Actor
		}
		s.Concerns[b.ID], s.ByReceipt[b.Receipt] = k, k
		s.List = append(s.List, b.ID)
		s.Open++
	}, nil
}

func (k *Concern) take(s *All, e ledger.Entry, b *entry.ConcernMessageBody, reporter bool) {
	m := Message{At: e.At.UTC(), Reporter: reporter, Text: b.Text, State: b.State}
	if !reporter {
		m.By = e.Actor
	}
	if b.State != "" {
		switch was, is := Closed(k.State), Closed(b.State); {
		case is && !was:
			s.Open--
		case was && !is:
			s.Open++
		}
		k.State = b.State
	}
	k.Changed = e.At.UTC()
	k.Messages = append(k.Messages, m)
}

// AddMessage adds a message from or to the reporter.
func (s *All) AddMessage(e ledger.Entry, b entry.ConcernMessageBody) (func(), error) {
	k := s.Concerns[b.ID]
	if k == nil || b.State != "" && !slices.Contains(States, b.State) {
		return nil, fmt.Errorf("staff concern %q does not exist or has an unknown state: %w", b.ID, api.ErrInconsistent)
	}
	return func() { k.take(s, e, &b, e.Type == entry.TypeConcernMessage) }, nil
}
