// Package counters keeps the counts of rate limits and session clamps beyond one process. It shares them with other
// gateways, stores them on disk, and saves them at the control plane for gateways that start later. Packages limit and
// autonomy do the counting.
//
// Guarantees:
//   - No request waits for the bus or the disk. Requests only call Peers and SpreadUpdate.
//   - Messages from other gateways are not signed. Their counts are added to this gateway's own, and never subtracted
//     from them. So a forged message can tighten a limit, or undo what another message had tightened, but every gateway
//     stays within the limit by its own exact count. Package limit describes what a network partition costs.
//   - Counts in windows of a minute and longer, and those of sessions, are written once a second while they change, and
//     when the gateway stops. A crash loses at most that second, which the other gateways send after the restart.
//   - So are the counts that other gateways have announced. A gateway that restarts and reaches nobody still has them.
//   - If the stored counts cannot be read, the gateway logs an error and starts with what the others report. It refuses
//     no request for that.
//   - After a restart, requests under a limit wait until the gateways from before have sent their counts.
//   - Only the control plane's clock, which leases carry, tells how long the gateway was down. No restored count expires
//     before a lease arrives.
package counters

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"andon/internal/domain/limit"
	"andon/internal/gateway/autonomy"
	"andon/internal/gateway/failover"
	"andon/internal/gateway/follow"
	"andon/internal/lib/guard"
)

// Config is what Open needs. Everything but Bus is required.
type Config struct {
	Name        string // of the gateway
	Boot        string // identifies this process of the gateway
	Data        string // the gateway's data folder
	IsEphemeral bool   // the gateway's name and folder end with its process, as those of a pod do
	HasKeptDisk bool   // the folder has the orders of an earlier process

	// SessionSeed is the seed for the hashed IDs of sessions that all gateways share. See Keeper.SessionSeed.
	SessionSeed uint64

	Limits    *limit.Limiter
	Sessions  *autonomy.Table
	Recent    *autonomy.Recent
	Failovers *failover.Set // The withdrawals of models travel with the saved counts.

	Bus   follow.Bus // nil: the counts are only stored on disk
	Clock *follow.Clock
	Guard *guard.Guard
	Log   *slog.Logger
}

const (
	storeInterval = time.Second // the shortest time between two writes of a file
	checkInterval = 100 * time.Millisecond
	sweepInterval = time.Minute // for sessions that have ended
)

// Keeper keeps the counts of one gateway. Call Open before the first request, and then start Run. With a bus, call
// Listen before Run, and start Share too.
type Keeper struct {
	cfg      Config
	limits   limitFiles
	heard    heardFile
	sessions sessionFile
	peers    peerFile
	fleet    sharer
	saver    saver
}

// Open restores the counts that the gateway stored before it restarted.
func Open(cfg Config) *Keeper {
	k := &Keeper{cfg: cfg}
	k.limits = limitFiles{cfg: &k.cfg}
	k.sessions = sessionFile{cfg: &k.cfg, seed: cfg.SessionSeed}
	k.heard.cfg = &k.cfg
	k.peers.cfg = &k.cfg
	k.sessions.restore()
	storedAt, isComplete := k.limits.restore()

	k.fleet.cfg = &k.cfg
	k.fleet.saver = &k.saver
	k.fleet.peerFile = &k.peers
	k.fleet.restoredAt = storedAt

	k.saver.cfg = &k.cfg
	k.saver.fleet = &k.fleet
	k.saver.isRestored = isComplete
	k.saver.turn = make(chan struct{}, 1)
	k.saver.knowsAge.Store(storedAt == 0)
	return k
}

// SessionSeed returns the seed with which the IDs of sessions have to be hashed. It differs from Config.SessionSeed if
// the stored sessions have another one.
func (k *Keeper) SessionSeed() uint64 { return k.sessions.seed }

// Listen subscribes to the counts of the other gateways.
func (k *Keeper) Listen() error {
	k.fleet.join(k.peers.read())
	k.saver.adoptStoredCopy()
	k.fleet.recalledAt = k.heard.restore()
	return k.fleet.subscribe()
}

// Share exchanges counts with the other gateways and with the control plane, until ctx ends.
func (k *Keeper) Share(ctx context.Context) {
	var helpers sync.WaitGroup
	defer helpers.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	helpers.Go(func() { k.fleet.sendSnapshots(ctx) })
	helpers.Go(func() {
		k.cfg.Guard.Keep(ctx.Done(), "saved counts", func() { k.saver.run(ctx) })
	})
	k.fleet.run(ctx)
}

// Run stores the counts regularly. When ctx ends, it stores and saves them a last time.
func (k *Keeper) Run(ctx context.Context) {
	ticker := time.NewTicker(checkInterval)
	defer ticker.Stop()
	nextStore := time.Now().Add(storeInterval)
	lastSweep := time.Now()
	for {
		select {
		case <-ctx.Done():
			k.limits.write()
			k.heard.write()
			k.peers.write()
			k.sessions.write()
			k.saver.finish()
			return
		case <-ticker.C:
		}
		now := time.Now()
		if now.After(nextStore) {
			k.limits.write()
			k.heard.write()
			k.peers.write()
			nextStore = now.Add(max(storeInterval, k.limits.pause, k.heard.pause))
		}
		if now.After(k.sessions.nextWrite) {
			k.sessions.write()
		}
		if now.Sub(lastSweep) > sweepInterval {
			lastSweep = now
			k.cfg.Sessions.Sweep(k.cfg.Clock.Mono())
		}
	}
}

// AwaitLoad returns when the control plane has sent the counts of gateways that are gone, or when an attempt to load
// them has failed. It waits at most three seconds, and only until canceled is closed.
func (k *Keeper) AwaitLoad(canceled <-chan struct{}) { k.saver.awaitLoad(canceled) }

// Peers returns how many other gateways share the counts.
func (k *Keeper) Peers() int64 { return k.fleet.peerCount.Load() }

// SpreadUpdate sends the update of a session to the other gateways, or drops it if too many updates wait. It may only
// be called while there are peers.
func (k *Keeper) SpreadUpdate(update []byte) {
	if !k.fleet.updates.TryEnqueue(update) {
		return
	}
	select {
	case k.fleet.hasUpdates <- struct{}{}:
	default:
	}
}
