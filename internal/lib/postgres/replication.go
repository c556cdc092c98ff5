package postgres

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"andon/ledger"
)

const replicationTimeout = 2 * time.Second

// ErrNotReplicated means that the primary server has the writes, but no replica is known to have them.
var ErrNotReplicated = errors.New("no synchronous replica of the database has confirmed the write")

// WaitReplicated waits up to two seconds until the term's writes are as safe as the server's synchronous_commit
// demands. It returns at once if the server has no synchronous replicas. It blocks no write. The error wraps
// ErrNotReplicated, or ledger.ErrUnsure if the database has lost writes of this term.
func (t *Term) WaitReplicated(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, replicationTimeout)
	defer cancel()
	// Replicas receive commits in order, so one that confirms this probe has all earlier commits.
	probe := t.addChecks(&script{sql: transactionStart + "SET LOCAL client_min_messages = warning;"}).
		add("UPDATE andon_replication SET probed = now() WHERE current_setting('synchronous_standby_names') <> ''")
	var warning any
	err := t.db.retry(ctx, replicationTimeout, replicationTimeout, func(ctx context.Context) error {
		return t.db.pools[replicationPool].AcquireFunc(ctx, func(conn *pgxpool.Conn) error {
			data := conn.Conn().PgConn().CustomData()
			delete(data, "warning")
			err := probe.send(ctx, conn.Conn())
			if err == nil {
				warning = data["warning"]
			}
			return err
		})
	})
	switch {
	case errors.Is(err, ErrBehind):
		t.end(err)
		return fmt.Errorf("%w: %w", ledger.ErrUnsure, err)
	case err != nil && ctx.Err() != nil:
		return ErrNotReplicated
	case err != nil:
		return fmt.Errorf("%w: %v", ErrNotReplicated, err)
	case warning != nil:
		return fmt.Errorf("%w: %v", ErrNotReplicated, warning)
	}
	return nil
}

// recordWarning keeps a connection's last warning. If someone cancels the wait for a replica, PostgreSQL reports
// the commit as successful, and only a warning tells the difference.
func recordWarning(conn *pgconn.PgConn, notice *pgconn.Notice) {
	if notice.SeverityUnlocalized == "WARNING" {
		conn.CustomData()["warning"] = notice.Message
	}
}
