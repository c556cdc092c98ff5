package postgres

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
)

// NodeLifetime is how long a node is listed, and keeps its name, after it has registered.
const NodeLifetime = 5 * time.Second

const (
	pollInterval     = time.Second
	fastPollInterval = 200 * time.Millisecond // It applies while notifications do not work.
)

// Node is a running control plane.
type Node struct {
	Name, Address, Bus, Version string
	LedgerSize                  uint64
	Owner                       string // No two running processes have the same owner.
	Gateway                     string // This is the name of the built-in gateway, if there is one.
}

// Cluster says which nodes run, and which one leads.
type Cluster struct {
	Term   uint64
	Leader string // This is the leader's name, or "" if the lease has ended.
	Size   uint64 // This is the size of the ledger in the database.
	Nodes  []Node // They are sorted by name.
}

// ErrNameTaken means that another owner has registered a node's name within NodeLifetime, or leads under it.
var ErrNameTaken = errors.New("another running control plane has the same address")

// Register lists a node for NodeLifetime, or returns ErrNameTaken. Call it about once a second.
func (db *DB) Register(ctx context.Context, n Node) error {
	_, err := db.commit(ctx, leasePool, retryPause, newScript().
		add(`INSERT INTO andon_node AS n (name, address, bus, version, ledger_size, owner, gateway, seen) SELECT ?, ?, ?, ?, ?, ?, ?, now() FROM andon_installation WHERE id = ?
			ON CONFLICT (name) DO UPDATE SET address = excluded.address, bus = excluded.bus, version = excluded.version, ledger_size = excluded.ledger_size,
				owner = excluded.owner, gateway = excluded.gateway, seen = now()
			WHERE n.owner = excluded.owner OR n.seen <= now() - ?::interval AND NOT EXISTS (SELECT FROM andon_lease WHERE node = n.name AND until > now())`,
			n.Name, n.Address, n.Bus, n.Version, n.LedgerSize, n.Owner, n.Gateway, db.ID(), NodeLifetime).
		add("DELETE FROM andon_node WHERE name IN (SELECT name FROM andon_node WHERE seen < now() - interval '30 days' FOR UPDATE SKIP LOCKED)"))
	if err != nil {
		return err
	}
	row, err := queryRow[struct{ Owner string }](ctx, db.newElectionSource(), ErrOtherInstallation, "SELECT owner FROM andon_node WHERE name = $1", n.Name)
	if err == nil && row.Owner != n.Owner {
		return ErrNameTaken
	}
	return err
}

// Unregister stops listing a node that is shutting down, and frees its name.
func (db *DB) Unregister(ctx context.Context, n Node) error {
	_, err := db.commit(ctx, leasePool, retryPause, newScript().
		add("UPDATE andon_node SET seen = now() - interval '1 minute' FROM andon_installation WHERE name = ? AND owner = ? AND id = ?", n.Name, n.Owner, db.ID()))
	return err
}

// ListGateways returns the built-in gateways of the nodes that have run in the last 30 days.
func (db *DB) ListGateways(ctx context.Context) (names []string, err error) {
	rows, err := queryRows[struct{ Name string }](ctx, db.newElectionSource(), "SELECT gateway FROM andon_node WHERE gateway <> ''")
	for _, row := range rows {
		names = append(names, row.Name)
	}
	return names, err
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
		"SELECT name, address, bus, version, ledger_size, owner, gateway FROM andon_node WHERE seen > now() - $1::interval OR name = $2 ORDER BY name", NodeLifetime, c.Leader)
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
	config := db.config.Copy()
	if err := db.prepareConnection(setup, config); err != nil {
		return err
	}
	conn, err := pgx.ConnectConfig(setup, config)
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
