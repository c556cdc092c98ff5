package triggers

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/go-json-experiment/json"

	"andon/internal/control/core"
	"andon/internal/control/monitoring/signallog"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/defaultcase"
	"andon/internal/domain/monitoring/incident"
	"andon/ledger"
	"andon/signaltype"
	"andon/trigger"
)

// feed reads the signals of the ledger and those of the signal log as one sequence, in the order of arrival.
type feed struct {
	c      *Service
	log    *signallog.Follower
	read   uint64 // the number of the last record
	ledger int    // so many signals of the ledger have been read
	reader reader
}

// follow returns a feed of the signals that arrived after a time, or are yet to come.
func (c *Service) follow(ctx context.Context, since time.Time) (*feed, error) {
	f := &feed{c: c, read: c.signals.Last(), ledger: c.signalsUntil(since), reader: reader{users: c.users()}}
	found := errors.New("found")
	err := c.signals.Replay(ctx, signallog.Filter{Since: since}, func(r *signallog.Record) error {
		f.read = min(f.read, r.N-1)
		return found
	})
	if err != nil && !errors.Is(err, found) {
		return nil, err
	}
	f.log = c.signals.FollowAfter(f.read)
	return f, nil
}

func (f *feed) ready() <-chan struct{} { return f.log.Ready() }

// next returns the next signals of the types that are wanted. more says that the record with the number until
// has not been read yet. With an error it returns those that it has read.
func (f *feed) next(ctx context.Context, until uint64, wanted func(string) bool) (out []*trigger.Signal, more bool, err error) {
	records, err := f.log.Next()
	if n := len(records); n > 0 {
		f.read, more = records[n-1].N, records[n-1].N < until
	}
	var upTo time.Time // the signals of the ledger must not overtake those of the log
	if more {
		upTo = records[len(records)-1].At
	}
	entries, read, failed := f.c.fromLedger(ctx, f.ledger, upTo, wanted)
	f.ledger = read
	for i := range records {
		for ; len(entries) > 0 && !entries[0].Received.After(records[i].At); entries = entries[1:] {
			out = append(out, entries[0])
		}
		if r := &records[i]; counts(r) && wanted(r.Type) {
			out = append(out, f.reader.signal(r.ID(), r))
		}
	}
	return append(out, entries...), more, errors.Join(err, failed)
}

// replay calls each for the stored signals with the types and times of a filter, in the order of arrival, until
// it returns an error.
func (c *Service) replay(ctx context.Context, f signallog.Filter, each func(*trigger.Signal) error) error {
	entries, _, err := c.fromLedger(ctx, c.signalsUntil(f.Since), f.Until, func(kind string) bool { return slices.Contains(f.Types, kind) })
	if err != nil {
		return err
	}
	reader := reader{users: c.users()}
	err = c.signals.Replay(ctx, f, func(r *signallog.Record) error {
		for ; len(entries) > 0 && !entries[0].Received.After(r.At); entries = entries[1:] {
			if err := each(entries[0]); err != nil {
				return err
			}
		}
		if !counts(r) {
			return nil
		}
		return each(reader.signal(r.ID(), r))
	})
	for ; err == nil && len(entries) > 0; entries = entries[1:] {
		err = each(entries[0])
	}
	return err
}

// signalsUntil returns how many signals of the ledger arrived until a time.
func (c *Service) signalsUntil(t time.Time) int {
	return core.Read(c.Core, func(st *state.State) int {
		return st.Book().SearchSignals(func(s *incident.Signal) bool { return s.At.After(t) })
	})
}

// fromLedger returns the wanted signals of the ledger from index first on that arrived until a time, or all if
// that is zero, and the index at which to go on.
func (c *Service) fromLedger(ctx context.Context, first int, until time.Time, wanted func(string) bool) (out []*trigger.Signal, next int, err error) {
	type header struct {
		signallog.Record
		id    string
		entry uint64
		index int
	}
	var headers []header
	c.View(func(st *state.State) {
		book := st.Book()
		for next = first; next < book.CountSignals() && (until.IsZero() || !book.SignalAt(next).At.After(until)); next++ {
			c.YieldReadLock()
			if s := book.SignalAt(next); s.Type != trigger.SignalFired && wanted(s.Type) && !defaultcase.IsCopy(s.By, s.Dedup) {
				about := incident.Subject{}
				about.Add(s.Subject) // a copy, since a repetition adds to it
				headers = append(headers, header{signallog.Record{At: s.At, Type: s.Type, Source: s.Source, Title: s.Title, Severity: s.Severity, Subject: about,
					ObservedAt: s.ObservedAt, Count: s.Weight, Score: s.Score, Marking: s.Marking, Exercise: s.Exercise}, s.ID, s.Entry, next})
			}
		}
	})
	reader := reader{users: c.users()}
	for i := range headers {
		h := &headers[i]
		err := c.Cfg.Log.Read(ctx, h.entry, h.entry+1, func(e ledger.Entry) error { return readBody(e, &h.Record) })
		if err != nil {
			return out, h.index, err
		}
		out = append(out, reader.signal(h.id, &h.Record))
	}
	return out, next, nil
}

// readBody adds to a record what only the ledger has of its signal.
func readBody(e ledger.Entry, r *signallog.Record) error {
	var b incident.SignalSpec
	err := json.Unmarshal(e.Body, &b)
	r.Data, r.Amounts = b.Data, make(map[string]int64, len(b.Amounts))
	for name, n := range b.Amounts {
		r.Amounts[name] = signaltype.Millionths(n)
	}
	return err
}
