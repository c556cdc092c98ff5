// Package requeststore keeps the gateways' request records in ClickHouse, if control.requests.store is set.
//
// About once a second, it asks each gateway for the records after its saved position, stores them all with one insert,
// and then saves the new positions. After any failure, the next round starts from the saved positions.
//
// Guarantees:
//   - Each record that reaches a surviving disk is stored, and counts once. ListLosses names every other loss.
//   - No command, order or heartbeat waits for ClickHouse. A wrong setting is a problem in the status, and prevents no start.
//   - A round holds about roundBytes of records, however many are waiting. A silent gateway delays no other for long.
//   - An erasure is pending until ClickHouse has finished it. It also applies to late records and restored backups.
//   - A replica that lags delays delivery, but does not count as a restored backup for a minute.
package requeststore

import (
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"andon/internal/control/core"
	"andon/internal/control/platform/registry"
	"andon/internal/domain/record/warehouse"
	"andon/internal/lib/clickhouse"
	"andon/order"
)

var (
	errOff        = errors.New("control.requests.store is not set")
	errConnecting = errors.New("the control plane has not connected to ClickHouse yet")
)

// Service is this package's part of a control plane.
type Service struct {
	*core.Core
	registry *registry.Service
	client   *clickhouse.Client   // nil if the URL is missing or invalid
	store    *warehouse.Warehouse // likewise

	inserted  atomic.Int64  // records, including repeated ones
	reloads   atomic.Int64  // how often the positions were read anew, as after an outage or a restored backup
	inserting chan struct{} // has an element during an insert

	// Only the job of delivery uses these fields.
	dropped     []warehouse.Progress // disks whose delivered records ClickHouse has recently lost
	droppedAt   time.Time            // when that was last noticed
	behindSince time.Time            // since when ClickHouse has answered only with older positions; zero: it has not
	auditedAt   time.Time            // when saveMissing last looked
	saved       *savedServer         // nil until it has been read

	// Only the job of erasure uses this field. It has the erasures that ClickHouse has begun, but not confirmed.
	begun order.ErasedUsers

	mu         sync.Mutex // It guards the fields below, and is taken after the state's lock.
	unreadable error      // why ClickHouse cannot answer questions; nil: it can
	disks      diskTable  // Only the job of delivery changes it, so that job reads it without the lock.
	health     health

	erased        order.ErasedUsers // those that ClickHouse has finished
	deletedBefore time.Time         // see DeletedBefore
}

// New returns the service. It does not connect yet.
func New(c *core.Core, registry *registry.Service) *Service {
	s := &Service{Core: c, registry: registry, unreadable: errOff, disks: diskTable{}, inserting: make(chan struct{}, 1)}
	if !s.IsOn() {
		return s
	}
	registry.UseDeliveries(s)
	settings := clickhouse.Config{URL: c.Cfg.Requests.Store, PasswordFile: c.Cfg.Requests.PasswordFile}
	client, err := clickhouse.New(settings, c.Cfg.Network)
	if err != nil {
		s.unreadable = err
		return s
	}
	s.client = client
	s.store = warehouse.New(client)
	s.unreadable = errConnecting
	return s
}

// IsOn reports whether control.requests.store is set. c may be nil.
func (c *Service) IsOn() bool { return c != nil && c.Cfg.Requests.Store != "" }

// Warehouse returns the tables in ClickHouse. It does not wait, and fails while they are known to be unreadable.
func (c *Service) Warehouse() (*warehouse.Warehouse, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.unreadable != nil {
		return nil, c.unreadable
	}
	return c.store, nil
}

// Module returns the package's jobs.
func (c *Service) Module() core.Module {
	if !c.IsOn() {
		return core.Module{}
	}
	return core.Module{Jobs: []core.Job{
		{Name: "delivery of request records", Run: c.runDelivery},
		{Name: "erasure in ClickHouse", Run: c.runErasure},
		{Name: "indexing in ClickHouse", Run: c.runIndexing},
	}}
}

// Close closes the connections to ClickHouse, after the control plane has stopped.
func (c *Service) Close() {
	if c.client != nil {
		c.client.Close()
	}
}
