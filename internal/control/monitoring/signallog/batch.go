package signallog

import (
	"encoding/json/v2"
	"slices"
	"strings"
	"time"

	"andon/internal/domain/monitoring/incident"
	"andon/order"
)

// batchID names a stored batch of a gateway, and keeps what the next one is compared with.
type batchID struct {
	Gateway  string    `json:"gateway"`
	Boot     string    `json:"boot"`
	Number   uint64    `json:"number"`
	Lost     int64     `json:"lost,omitzero"` // since that start
	At       time.Time `json:"at"`
	Complete time.Time `json:"complete,omitzero"` // zero in the batches of early releases
	Final    bool      `json:"final,omitzero"`    // the gateway has shut down, and has delivered everything
}

func (b *batchID) sameStart(o batchID) bool { return b.Gateway == o.Gateway && b.Boot == o.Boot }

// keptStarts is for how many starts of a gateway a repeated batch is recognised.
const keptStarts = 16

// noteBatch remembers a batch as the last of its start. mu is held.
func (s *Store) noteBatch(b batchID) {
	all := append(slices.DeleteFunc(s.batches[b.Gateway], b.sameStart), b)
	s.batches[b.Gateway] = all[max(len(all)-keptStarts, 0):]
}

// lastBatch returns the last stored batch of a start of a gateway. Its Number is 0 if there is none.
func (s *Store) lastBatch(gateway, boot string) batchID {
	s.mu.RLock()
	defer s.mu.RUnlock()
	for _, b := range s.batches[gateway] {
		if b.Boot == boot {
			return b
		}
	}
	return batchID{}
}

// Delivery says how far one process of a gateway has delivered its signals.
type Delivery struct {
	Boot     string
	At       time.Time // when it last reported
	Complete time.Time // The log has all that it observed before this time.
	IsFinal  bool      // It has shut down, and the log has everything.
}

// ListDeliveries returns the last processes of a gateway, in the order of their last reports.
func (s *Store) ListDeliveries(gateway string) []Delivery {
	s.mu.RLock()
	defer s.mu.RUnlock()
	var all []Delivery
	for _, b := range s.batches[gateway] {
		all = append(all, Delivery{Boot: b.Boot, At: b.At, Complete: b.Complete, IsFinal: b.Final})
	}
	return all
}

// storeBatch stores the batch of a gateway unless the log has it, and returns what it has added.
// Calls for one gateway must not overlap.
func (s *Store) storeBatch(b *order.SignalBatch, now time.Time) (records []Record, gaps []Gap, err error) {
	if err := s.Load(); err != nil {
		return nil, nil, err
	}
	before := s.lastBatch(b.Gateway, b.Boot)
	isRepeated := b.Number == before.Number
	isShutdown := isRepeated && b.Final && !before.Final && len(b.Signals)+len(b.Gaps) == 0
	if b.Number <= before.Number && !isShutdown {
		if isRepeated && b.Complete != nil { // This comes every second, so it stays in memory.
			before.At = now
			before.Complete = dated(now, *b.Complete)
			s.mu.Lock()
			s.noteBatch(before)
			s.mu.Unlock()
		}
		return nil, nil, nil
	}
	records, c := convert(b, before, now)
	if err := s.append(records, c); err != nil {
		return nil, nil, err
	}
	return records, c.Gaps, nil
}

// Load reads the folder if Open could not.
func (s *Store) Load() error {
	if s.loaded.Load() {
		return nil
	}
	s.write.Lock()
	defer s.write.Unlock()
	return s.load()
}

// maxAge bounds the ages in a batch, so that they fit a time.Duration.
const maxAge = 100 * 365 * 24 * time.Hour

// dated returns the time that was a number of milliseconds before now.
func dated(now time.Time, age int64) time.Time {
	return now.Add(-time.Duration(min(age, maxAge.Milliseconds())) * time.Millisecond)
}

// convert dates a batch that arrived at the time now. before is the last one of the same start.
func convert(b *order.SignalBatch, before batchID, now time.Time) ([]Record, commit) {
	id := &batchID{Gateway: b.Gateway, Boot: b.Boot, Number: b.Number, Lost: b.Lost, At: now, Final: b.Final}
	c := commit{At: now, Batch: id}
	if b.Complete != nil {
		id.Complete = dated(now, *b.Complete)
	} else if b.Lost > before.Lost {
		c.Gaps = append(c.Gaps, Gap{Gateway: b.Gateway, Cause: order.GapBacklog, From: earlier(before.At, now), To: now, Lost: b.Lost - before.Lost})
	}
	expected := before.Number // which a batch without content repeats
	if len(b.Signals)+len(b.Gaps) > 0 {
		expected++
	}
	if before.Number > 0 && b.Number > expected { // as after the log came back from a backup
		c.Gaps = append(c.Gaps, Gap{Gateway: b.Gateway, Cause: order.GapDamaged, From: earlier(before.Complete, before.At), To: now})
	}
	for _, g := range b.Gaps {
		c.Gaps = append(c.Gaps, Gap{Gateway: b.Gateway, Type: clip(g.Type), Cause: clip(g.Cause), From: dated(now, max(g.From, g.To)), To: dated(now, min(g.From, g.To)), Lost: g.Lost, Unnamed: g.Unnamed})
	}
	records, via := make([]Record, len(b.Signals)), viaGateway+b.Gateway
	for i := range b.Signals {
		g := &b.Signals[i]
		records[i] = Record{At: now, Type: clip(g.Type), Source: clip(g.Source), Via: via, ObservedAt: dated(now, g.Age), Count: g.Count, Amounts: g.Amounts, Score: g.Score, Request: g.Request,
			Subject: incident.Subject{Models: one(g.Model), Orgs: one(g.Org), Users: one(g.User), Keys: one(g.Key), Sessions: one(g.Session)}}
		if len(g.Data) > 0 {
			records[i].Data, _ = json.Marshal(g.Data, json.Deterministic(true)) // it was parsed from JSON
		}
	}
	return records, c
}

// clip bounds a text that summaries keep in memory.
func clip(text string) string {
	return strings.ToValidUTF8(text[:min(len(text), incident.MaxName)], "")
}

func one(value string) []string {
	if value == "" {
		return nil
	}
	return []string{value}
}
