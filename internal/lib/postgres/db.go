package postgres

import (
	"context"
	"fmt"
	"net"
	"strconv"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
	"golang.org/x/mod/sumdb/note"

	"andon/internal/lib/store"
	"andon/ledger"
)

// MinKeyLength is the least number of characters in a store key.
const MinKeyLength = 32

// Each kind of work has its own connections, so that it never waits for another kind.
const (
	readPool = iota
	leasePool
	ledgerPool
	filePool
	replicationPool
	usagePool
	poolCount
)

// DB is the database of one installation. It is safe for concurrent use.
type DB struct {
	pools    [poolCount]*pgxpool.Pool
	config   *pgx.ConnConfig
	password *passwordFile
	hosts    hostPreference
	sealer   sealer
	lease    time.Duration
	timeout  time.Duration // of one attempt to write or to hold an election
	lifetime context.Context
	cancel   context.CancelFunc
}

// Open connects to the writable server among those in url, and creates or upgrades Andon's tables. It changes
// nothing if the key is wrong or the data is not its own. No error contains the password.
func Open(ctx context.Context, url, storeKey string) (*DB, error) {
	return open(ctx, url, storeKey, true)
}

// OpenReader is Open for a program that only reads. It changes nothing, accepts a replica, and returns ErrEmpty
// if the database has no tables.
func OpenReader(ctx context.Context, url, storeKey string) (*DB, error) {
	return open(ctx, url, storeKey, false)
}

func open(ctx context.Context, url, storeKey string, writable bool) (*DB, error) {
	if len(storeKey) < MinKeyLength {
		return nil, fmt.Errorf("control.store_key must have at least %d characters; to create a key, run: openssl rand -hex 32", MinKeyLength)
	}
	config, err := parseURL(url)
	if err != nil {
		return nil, err
	}
	if writable {
		config.ConnConfig.ValidateConnect = requireWritable
	}
	db := &DB{config: config.ConnConfig, sealer: sealer{key: storeKey}, lease: leaseDuration, timeout: attemptTimeout}
	db.password = findPasswordFile(url, &config.ConnConfig.Config)
	config.BeforeConnect = db.prepareConnection
	db.lifetime, db.cancel = context.WithCancel(context.Background())
	for i := range db.pools {
		if db.pools[i], err = pgxpool.NewWithConfig(db.lifetime, config.Copy()); err != nil {
			db.cancel()
			return nil, err
		}
	}
	if err := db.prepareSchema(ctx, writable, migrations); err != nil {
		db.Close()
		return nil, fmt.Errorf("cannot use the database %s: %w", db, err)
	}
	return db, nil
}

// prepareConnection chooses the server and the password of one new connection. Every connection must pass through it.
func (db *DB) prepareConnection(ctx context.Context, config *pgx.ConnConfig) error {
	if err := db.hosts.reorderHosts(ctx, config); err != nil {
		return err
	}
	db.password.setPassword(&config.Config)
	return nil
}

func requireWritable(ctx context.Context, conn *pgconn.PgConn) error {
	results, err := conn.Exec(ctx, "SELECT 1 WHERE current_setting('transaction_read_only')::boolean").ReadAll()
	if err == nil && len(results[0].Rows) > 0 {
		return errReadOnly
	}
	return err
}

// Close ends a running term without releasing its lease, and closes the connections.
func (db *DB) Close() {
	db.cancel()
	closed, done := context.WithTimeout(context.Background(), time.Second) // The driver waits long for a silent server.
	go func() {
		defer done()
		for _, pool := range db.pools {
			pool.Close()
		}
	}()
	<-closed.Done()
}

// ID returns the random ID that the installation got when its tables were created.
func (db *DB) ID() string { return db.sealer.installation }

// String returns the first server and the database's name, without credentials.
func (db *DB) String() string {
	return "postgres://" + net.JoinHostPort(db.config.Host, strconv.Itoa(int(db.config.Port))) + "/" + db.config.Database
}

// Ledger returns the ledger, read-only. Use it with ledger.OpenReader.
func (db *DB) Ledger() ledger.Store { return &ledgerStore{source: db.newSource(db.lifetime)} }

// Files returns the files, read-only.
func (db *DB) Files() store.Store { return &fileStore{source: db.newSource(db.lifetime)} }

// Snapshot calls use with a read-only view of one moment. The leader keeps writing meanwhile.
func (db *DB) Snapshot(ctx context.Context, use func(ledger.Store, store.Store) error) error {
	return db.useSnapshot(ctx, func(s source) error { return use(&ledgerStore{source: s}, &fileStore{source: s}) })
}

// useSnapshot calls use with a source that reads one moment.
func (db *DB) useSnapshot(ctx context.Context, use func(source) error) error {
	s := source{db: db, lifetime: ctx, snapshotMu: new(sync.Mutex)}
	err := db.retry(ctx, readTimeout, readPatience, func(ctx context.Context) (err error) {
		s.snapshot, err = db.pools[readPool].BeginTx(ctx, pgx.TxOptions{
			BeginQuery: "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY; SET LOCAL idle_in_transaction_session_timeout = '1h'; SELECT 1",
		})
		return err
	})
	if err != nil {
		return err
	}
	defer func() {
		ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
		defer cancel()
		_ = s.snapshot.Rollback(ctx) // A failure closes the connection.
	}()
	return use(s)
}

// VerifyLedger verifies a snapshot of the ledger. See ledger.VerifyStore.
func (db *DB) VerifyLedger(ctx context.Context, key note.Verifier, o ledger.VerifyOptions) (report ledger.Report, err error) {
	err = db.Snapshot(ctx, func(s ledger.Store, _ store.Store) error {
		report, err = ledger.VerifyStore(ctx, s, key, o)
		return err
	})
	return report, err
}
