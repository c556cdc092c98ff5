package postgres

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
)

// A timeout limits one attempt, and patience is the time within which further attempts can begin.
const (
	attemptTimeout = 2 * time.Second
	readTimeout    = 10 * time.Second
	readPatience   = leaseDuration
	writePatience  = 10 * time.Second
	retryPause     = 50 * time.Millisecond // As patience, it allows one retry on a new connection.
)

// retry calls attempt until the database is available, and doubles the timeout whenever it was too short.
func (db *DB) retry(ctx context.Context, timeout, patience time.Duration, attempt func(context.Context) error) error {
	hasSwitchedPassword := false
	for began := time.Now(); ; time.Sleep(retryPause) {
		limited, cancel := context.WithTimeout(ctx, timeout)
		err := db.explainError(attempt(limited))
		if limited.Err() != nil {
			timeout *= 2
		}
		cancel()
		switch {
		case errors.Is(err, errPassword) && !hasSwitchedPassword && db.password != nil:
			hasSwitchedPassword = true // The next connection reads the file again, or uses the last accepted password.
			continue
		case !errors.Is(err, ErrUnavailable):
			return err
		case ctx.Err() != nil:
			return fmt.Errorf("%w: %w", ErrUnavailable, context.Cause(ctx))
		}
		for _, pool := range db.pools {
			pool.Reset() // The other connections lead to the same server.
		}
		if time.Since(began) >= patience || db.lifetime.Err() != nil {
			return err
		}
	}
}

// script is a transaction that is sent as one message.
type script struct {
	sql  string
	args []any
}

// transactionStart overrides the server's defaults for one transaction.
const transactionStart = "SET TRANSACTION ISOLATION LEVEL READ COMMITTED; SET LOCAL statement_timeout = '10s';"

// newScript begins a transaction that does not wait for replicas.
func newScript() *script {
	return &script{sql: transactionStart + "SET LOCAL synchronous_commit = local;"}
}

// add appends a statement that has a question mark for each argument.
func (s *script) add(statement string, args ...any) *script {
	for _, arg := range args {
		s.args = append(s.args, arg)
		statement = strings.Replace(statement, "?", fmt.Sprint("$", len(s.args)), 1)
	}
	s.sql += statement + ";"
	return s
}

func (s *script) send(ctx context.Context, conn *pgx.Conn) error {
	_, err := conn.Exec(ctx, s.sql, append([]any{pgx.QueryExecModeSimpleProtocol}, s.args...)...)
	return err
}

// commit runs a script that is safe to repeat. unsure reports whether a failed attempt may have committed, or still may.
func (db *DB) commit(ctx context.Context, pool int, patience time.Duration, s *script) (unsure bool, err error) {
	err = db.retry(ctx, db.timeout, patience, func(ctx context.Context) error {
		conn, err := db.pools[pool].Acquire(ctx)
		if err != nil {
			return err
		}
		defer conn.Release()
		err = s.send(ctx, conn.Conn())
		unsure = unsure || err != nil && !isRolledBack(err)
		return err
	})
	return unsure, err
}

// source is what queries read from: the current data, or a snapshot.
type source struct {
	db         *DB
	lifetime   context.Context
	pool       int
	timeout    time.Duration
	patience   time.Duration
	snapshot   pgx.Tx
	snapshotMu *sync.Mutex
}

// newSource returns a source whose queries outlast a short restart of the database.
func (db *DB) newSource(lifetime context.Context) source {
	return source{db: db, lifetime: lifetime, pool: readPool, timeout: readTimeout, patience: readPatience}
}

// newElectionSource returns a source whose queries fail soon, and never wait for other reads.
func (db *DB) newElectionSource() source {
	return source{db: db, lifetime: db.lifetime, pool: leasePool, timeout: db.timeout, patience: retryPause}
}

// queryRows returns the rows of a query. The fields of T are its columns, in order.
func queryRows[T any](ctx context.Context, s source, sql string, args ...any) (found []T, err error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(s.lifetime, func() { cancel(context.Cause(s.lifetime)) })()
	query := s.db.pools[s.pool].Query
	if s.snapshot != nil {
		s.snapshotMu.Lock()
		defer s.snapshotMu.Unlock()
		query, s.timeout = s.snapshot.Query, readTimeout
	}
	err = s.db.retry(ctx, s.timeout, s.patience, func(ctx context.Context) error {
		rows, err := query(ctx, sql, args...)
		if err == nil {
			found, err = pgx.CollectRows(rows, pgx.RowToStructByPos[T])
		}
		return err
	})
	return found, err
}

// queryRow returns the first row of a query, or the error missing.
func queryRow[T any](ctx context.Context, s source, missing error, sql string, args ...any) (row T, err error) {
	rows, err := queryRows[T](ctx, s, sql, args...)
	if err != nil {
		return row, err
	}
	if len(rows) == 0 {
		return row, missing
	}
	return rows[0], nil
}
