package postgres

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
)

const (
	nodeLifetime     = 5 * time.Second // A node that has not registered for this long is not listed.
	pollInterval     = time.Second
	fastPollInterval = 200 * time.Millisecond // It applies while notifications do not work.
)

// Node is a running control plane.
type Node struct {
	Name, Address, Bus, Version string
	LedgerSize                  uint64
}

// Cluster says which nodes run, and which one leads.
type Cluster struct {
	Term   uint64
	Leader string // This is the leader's name, or "" if the lease has ended.
	Size   uint64 // This is the size of the ledger in the database.
	Nodes  []Node // They are sorted by name.
}

// Register lists a node for the next five seconds. Call it about once a second.
func (db *DB) Register(ctx context.Context, n Node) error {
	_, err := db.commit(ctx, leasePool, retryPause, newScript().
		add(`INSERT INTO andon_node (name, address, bus, version, ledger_size, seen) SELECT ?, ?, ?, ?, ?, now() FROM andon_installation WHERE id = ?
			ON CONFLICT (name) DO UPDATE SET address = excluded.address, bus = excluded.bus, version = excluded.version, ledger_size = excluded.ledger_size, seen = now()`,
			n.Name, n.Address, n.Bus, n.Version, n.LedgerSize, db.ID()).
		add("DELETE FROM andon_node WHERE name IN (SELECT name FROM andon_node WHERE seen < now() - interval '1 day' FOR UPDATE SKIP LOCKED)"))
	return err
}

// Unregister removes a node that is shutting down.
func (db *DB) Unregister(ctx context.Context, name string) error {
	_, err := db.commit(ctx, leasePool, retryPause, newScript().add("DELETE FROM andon_node USING andon_installation WHERE name = ? AND id = ?", name, db.ID()))
	return err
}

// Cluster reads the lease and the registered nodes.
func (db *DB) Cluster(ctx context.Context) (Cluster, error) {
	lease, err := db.readLease(ctx)
	if err != nil {
		return Cluster{}, err
	}
	c := Cluster{Term: lease.Term, Size: lease.Size}
	if lease.Remaining > 0 {
		c.Leader = lease.Node
	}
	c.Nodes, err = queryRows[Node](ctx, db.newElectionSource(),
		"SELECT name, address, bus, version, ledger_size FROM andon_node WHERE seen > now() - $1::interval OR name = $2 ORDER BY name", nodeLifetime, c.Leader)
	return c, err
}

type leaseRow struct {
	Term, Size   uint64
	Holder, Node string
	Remaining    time.Duration
}

func (db *DB) readLease(ctx context.Context) (leaseRow, error) {
	return queryRow[leaseRow](ctx, db.newElectionSource(), ErrOtherInstallation, `
		SELECT term, coalesce((SELECT size FROM andon_checkpoint), 0), holder, node, greatest(until - clock_timestamp(), '0')
		FROM andon_lease, andon_installation WHERE id = $1`, db.ID())
}

// Changes signals when the ledger grows, when a term begins, when the lease is released or runs out, and also
// about once a second. Signals that nobody receives are merged. They stop when ctx ends; the channel stays open.
func (db *DB) Changes(ctx context.Context) <-chan struct{} {
	ctx, cancel := context.WithCancel(ctx)
	unlink := context.AfterFunc(db.lifetime, cancel)
	changes := make(chan struct{}, 1)
	signal := func() {
		select {
		case changes <- struct{}{}:
		default:
		}
	}
	var listening atomic.Bool
	go func() {
		for db.listen(ctx, &listening, signal) != nil && sleep(ctx, pollInterval) {
		}
	}()
	go func() {
		defer unlink()
		for pause := time.Duration(0); sleep(ctx, pause); {
			lease, err := db.readLease(ctx)
			signal()
			if pause = fastPollInterval; err == nil && lease.Remaining > 0 {
				if listening.Load() {
					pause = pollInterval
				}
				pause = min(pause, lease.Remaining)
			}
		}
	}()
	return changes
}

// listen calls signal for each notification until the connection fails. It returns nil at once behind a pooler,
// which would deliver the notifications to other clients. A pooler makes up the process ID that it tells a client.
func (db *DB) listen(ctx context.Context, listening *atomic.Bool, signal func()) error {
	setup, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	conn, err := pgx.ConnectConfig(setup, db.config)
	if err != nil {
		return err
	}
	defer conn.Close(setup)
	var process int64
	if err := conn.QueryRow(setup, "SELECT pg_backend_pid()").Scan(&process); err != nil || process != int64(conn.PgConn().PID()) {
		return err
	}
	defer listening.Store(false)
	for _, err = conn.Exec(setup, "LISTEN andon"); err == nil; err = conn.PgConn().WaitForNotification(ctx) {
		listening.Store(true)
		signal()
	}
	return err
}

// sleep waits for d, and reports false if ctx ends first.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}
