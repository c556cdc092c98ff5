package postgres

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"andon/internal/lib/store"
	"andon/ledger"
)

const (
	leaseDuration = 4 * time.Second
	leaseMargin   = 100 * time.Millisecond // The leader gives up this much earlier, in case its clock is slow.
	renewInterval = 500 * time.Millisecond
)

// Term is one period in which this node is the leader. It renews its lease until it ends.
type Term struct {
	Number uint64

	db       *DB
	holder   string
	ctx      context.Context
	cancel   context.CancelCauseFunc
	deadline atomic.Pointer[time.Time]
	released sync.Once
	ledger   *ledgerStore
	files    *fileStore
}

// TryLead makes the node the leader, in a term whose number is at least minimum. It returns nil and no error if
// another node leads. ctx limits only the attempt. A new term records ledger.Format in the database.
func (db *DB) TryLead(ctx context.Context, node string, minimum uint64) (*Term, error) {
	if _, err := readInstallation(ctx, db.newElectionSource(), len(migrations)); err != nil {
		return nil, err
	}
	if lease, err := db.readLease(ctx); err != nil || lease.Remaining > 0 {
		return nil, err
	}
	t := &Term{db: db, holder: rand.Text()}
	t.extendDeadline(time.Now())
	_, failed := db.commit(ctx, leasePool, retryPause, newScript().add("SELECT andon_lead(?, ?, ?, ?, ?, ?, ?)",
		db.ID(), len(migrations), ledger.Format, t.holder, node, minimum, db.lease))
	lease, err := db.readLease(context.WithoutCancel(ctx)) // A lease that was taken must reach the caller, who releases it.
	if err != nil {
		return nil, err
	}
	if lease.Holder != t.holder {
		return nil, failed
	}
	t.Number = lease.Term
	t.ctx, t.cancel = context.WithCancelCause(db.lifetime)
	t.ledger = &ledgerStore{source: db.newSource(t.ctx), lane: &lane{term: t, name: "ledger", pool: ledgerPool}}
	t.files = &fileStore{source: db.newSource(t.ctx), lane: &lane{term: t, name: "files", pool: filePool}}
	go t.renewLease()
	return t, nil
}

// Context ends when the term does. context.Cause says why.
func (t *Term) Context() context.Context { return t.ctx }

// Valid reports, without I/O, whether the lease still holds. Unlike Context, it is right at once when a frozen
// process continues. It also asks the wall clock, because the monotonic clock stops while a machine is suspended.
func (t *Term) Valid() bool {
	deadline, now := *t.deadline.Load(), time.Now()
	return t.ctx.Err() == nil && now.Before(deadline) && now.Before(deadline.Round(0))
}

// Ledger returns the ledger, which can be written until the term ends. Closing it does not end the term.
func (t *Term) Ledger() ledger.Store { return t.ledger }

// Files returns the files, which can be written until the term ends.
func (t *Term) Files() store.Store { return t.files }

// Release ends the term, and lets another node take over at once. Call it also after the term has ended by
// itself. If the database cannot be reached, the lease runs out instead.
func (t *Term) Release() {
	t.end(errors.New("it has released its lease"))
	t.released.Do(func() {
		_, _ = t.db.commit(t.db.lifetime, leasePool, retryPause, newScript().
			add("UPDATE andon_lease SET holder = '', until = 'epoch' WHERE holder = ?", t.holder).add("NOTIFY andon"))
	})
}

func (t *Term) end(cause error) { t.cancel(fmt.Errorf("%w: %w", ErrTermEnded, cause)) }

func (t *Term) extendDeadline(sent time.Time) {
	t.deadline.Store(new(sent.Add(t.db.lease - leaseMargin)))
}

func (t *Term) renewLease() {
	for pause := renewInterval; sleep(t.ctx, min(pause, time.Until(*t.deadline.Load()))); {
		sent := time.Now()
		ctx, cancel := context.WithDeadline(t.ctx, *t.deadline.Load())
		_, err := t.db.commit(ctx, leasePool, 0, t.addChecks(newScript().
			add("UPDATE andon_lease SET until = clock_timestamp() + ?::interval WHERE holder = ?", t.db.lease, t.holder)))
		pause = retryPause
		switch {
		case err == nil:
			t.extendDeadline(sent)
			pause = renewInterval
		case isFenced(err):
			t.end(err)
		case ctx.Err() != nil:
			t.end(errors.New("it could not renew its lease in PostgreSQL in time"))
		}
		cancel()
	}
}

// addChecks makes a script fail unless this term leads and the database has all its writes. It takes no locks.
func (t *Term) addChecks(s *script) *script {
	for _, l := range []*lane{t.ledger.lane, t.files.lane} {
		s.add("SELECT andon_check(?, ?, ?)", l.name, t.holder, l.writes.Load())
	}
	return s
}

func isFenced(err error) bool { return errors.Is(err, errDeposed) || errors.Is(err, ErrBehind) }

// lane is a numbered sequence of fenced writes. The package comment describes the protocol.
type lane struct {
	term   *Term
	name   string
	pool   int
	mu     sync.Mutex // It is held during a write.
	writes atomic.Int64
}

// write commits the statements that build adds, exactly once. After an error nothing was written, unless the
// error wraps ledger.ErrUnsure, in which case the term has ended. A nil lane is read-only.
func (l *lane) write(build func(*script)) error {
	if l == nil {
		return store.ErrReadOnly
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	t := l.term
	if t.ctx.Err() != nil {
		return context.Cause(t.ctx)
	}
	s := newScript().add("SELECT andon_fence(?, ?, ?)", l.name, t.holder, l.writes.Load()+1)
	build(s)
	unsure, err := t.db.commit(t.ctx, l.pool, writePatience, s)
	switch {
	case err == nil || errors.Is(err, errCommitted):
		l.writes.Add(1)
		return nil
	case unsure:
		t.end(fmt.Errorf("it cannot find out whether a write was saved: %w", err))
		return fmt.Errorf("%w: %v", ledger.ErrUnsure, err) // err is not wrapped, because it may say that nothing was written.
	case isFenced(err):
		t.end(err)
		return context.Cause(t.ctx)
	}
	return err
}
