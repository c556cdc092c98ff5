package gateway

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"andon/correction"
	"andon/internal/domain/calledtools"
	"andon/internal/domain/conduct"
	"andon/internal/domain/explain"
	"andon/internal/domain/limit"
	"andon/internal/domain/monitoring/markcheck"
	"andon/internal/domain/record"
	"andon/internal/gateway/acknowledge"
	"andon/internal/gateway/autonomy"
	"andon/internal/gateway/blocked"
	"andon/internal/gateway/budget"
	"andon/internal/gateway/catalog"
	"andon/internal/gateway/counters"
	"andon/internal/gateway/failover"
	"andon/internal/gateway/follow"
	"andon/internal/gateway/formerkeys"
	"andon/internal/gateway/front"
	"andon/internal/gateway/geo"
	"andon/internal/gateway/guardrail"
	"andon/internal/gateway/hits"
	"andon/internal/gateway/hold"
	"andon/internal/gateway/identity"
	"andon/internal/gateway/issuers"
	"andon/internal/gateway/job"
	"andon/internal/gateway/jobwatch"
	"andon/internal/gateway/lastprompt"
	"andon/internal/gateway/lineage"
	"andon/internal/gateway/linked"
	"andon/internal/gateway/monitor"
	"andon/internal/gateway/observe"
	"andon/internal/gateway/output"
	"andon/internal/gateway/pause"
	"andon/internal/gateway/ratings"
	"andon/internal/gateway/review"
	"andon/internal/gateway/ruleset"
	"andon/internal/gateway/sealedid"
	"andon/internal/gateway/served"
	"andon/internal/gateway/settings"
	"andon/internal/gateway/snapshot"
	"andon/internal/gateway/spool"
	"andon/internal/gateway/stage"
	"andon/internal/gateway/sysprompt"
	"andon/internal/gateway/trait"
	"andon/internal/gateway/transcript"
	"andon/internal/gateway/warning"
	"andon/internal/lib/guard"
	"andon/internal/wire/conversation"
	"andon/order"
)

// Gateway serves callers and enforces the active corrections. Create it with New.
//
// The sandbox of a probe is a Gateway with only the fields that newSandbox sets.
type Gateway struct {
	cfg     Config
	log     *slog.Logger
	guard   *guard.Guard
	metrics *metrics
	boot    string // prefix of request IDs, new for each process
	started time.Time

	// What requests are decided by.
	current      *atomic.Pointer[ruleset.Ruleset] // shared with the sandboxes of probes
	offer        atomic.Pointer[catalog.Catalog]
	agent        *follow.Agent // follows the control plane
	clock        *follow.Clock
	lease        *follow.Lease
	compiler     ruleset.Compiler
	emergencies  catalog.Emergencies // only the agent's goroutine uses it
	restartCheck catalog.RestartCheck
	blocked      *blocked.Store

	// How callers are identified.
	proxies          identity.Proxies
	identityHeaders  identity.Headers
	issuers          *issuers.Verifier // nil unless the identity mode is keys
	uploads          identity.UploadTokens
	formerKeys       *formerkeys.List
	geo              *geo.DB // nil: no database
	countryHeader    string  // canonical; empty: no such header is trusted
	pseudo           *record.Pseudonyms
	stores           stores
	sealer           *sealedid.Sealer
	linked           *linked.Reporter // nil without a control plane
	acknowledgements acknowledge.Service
	ratings          ratings.Service

	// The running requests.
	requests  atomic.Uint64 // how many have begun
	live      *registry
	budget    *budget.Budget // for the bytes that they buffer; nil in a probe's sandbox
	deadlines deadlines
	holds     hold.Calls
	hookWait  time.Duration // see maxHookWait

	// What outlives a request.
	limits       *limit.Limiter
	autonomy     autonomy.Table
	counters     *counters.Keeper
	sessions     *sessions
	lineage      *lineage.Table
	jobs         *job.Store
	jobSharer    *jobwatch.Sharer // nil until the gateway follows a control plane
	stages       *stage.Set
	pauses       *pause.Table // nil: no operator can be asked
	heldCallers  hold.Callers
	releases     hold.Releases
	reviewer     func() *review.Reviewer // creates it on first use; shared with the sandboxes of probes
	pastSessions *review.Past            // nil in a probe's sandbox
	sightings    *review.Sightings       // nil in a probe's sandbox
	checked      guardrail.Table[*checkedRequest]
	lastPrompts  *lastprompt.Table // of checks; nil in a probe's sandbox
	promptRoom   atomic.Int64      // bytes of system prompts that can still be stored

	// What responses have shown about providers. Reload clears the three maps.
	silent         sync.Map            // has each *upstream.Host that refuses stream_options, which asks a stream for its usage
	bounds         sync.Map            // *catalog.Model → whether a clamp is written as max_tokens
	outputCaps     sync.Map            // *catalog.Model → the largest maximum of output tokens that its provider accepts
	betaFlags      sync.Map            // flagDeployment → *betaflags.Memory
	repairs        conversation.Memory // of conversations whose signed reasoning a provider has rejected
	changedPrompts conversation.Memory // marks the conversations that a correction has changed behind Envoy
	failovers      *failover.Set
	pinCheck       catalog.PinCheck
	versions       *served.Sampler
	output         *output.Totals // nil in a probe's sandbox

	// What operators learn about requests.
	decisions         *explain.Log
	hits              hits.Counts
	recorder          *record.Recorder      // nil: nothing is recorded
	spool             *spool.Server         // delivers its records; nil without a recorder
	transcripts       *transcript.Store     // nil: no text is recorded
	recordWhen        *correction.Condition // selects the requests for transcripts; nil: all
	conduct           *conduct.Watcher
	toolBudget        calledtools.Budget
	markSampler       *markcheck.Sampler // nil if recorder is
	traits            *trait.Store       // nil if recorder is
	observed          *observe.Collector // nil: there is no control plane
	monitors          *monitor.Pool
	shadowMonitors    sync.Map // by detector; see findShadowMonitor
	promptChanges     *sysprompt.Detector
	captures          snapshot.History
	unknownModels     record.NameSet
	unknownRoutes     record.NameSet
	anonymous         warning.Recent // about a trusted proxy that sends no identity
	overloads         warning.Overloads
	wrongGuardrailKey warning.Recent
	rejectedFrames    warning.Recent // about requests to Anthropic's hook

	// The listeners and the life cycle.
	data, admin net.Listener
	callers     *front.Server // serves data
	envoy       envoyEndpoint
	probes      *probes
	servers     []server
	readiness   front.ReadinessChecks
	draining    atomic.Bool // Drain has begun
	drained     atomic.Bool // Drain has ended the running calls
	stop        context.CancelFunc
	stopped     <-chan struct{} // closed by stop
	running     sync.WaitGroup
	finish      sync.Once

	waiting atomic.Pointer[[]order.Waiting] // the last result of checkWaits

	awakeAt, thawedAt atomic.Int64 // monotonic times; see noteAwake
}

// New checks the configuration and reads the stored state from disk. The gateway does not listen
// or connect to anything before Start.
func New(cfg Config) (*Gateway, error) {
	if err := cfg.check(); err != nil {
		return nil, err
	}
	return create(cfg)
}

// create creates a gateway from a configuration that was checked.
func create(cfg Config) (*Gateway, error) {
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	var id [4]byte
	rand.Read(id[:])
	log := cfg.Logger.With("gateway", cfg.Name)
	g := &Gateway{
		cfg:             cfg,
		log:             log,
		guard:           guard.New(log),
		reviewer:        sync.OnceValue(review.New),
		boot:            "r-" + hex.EncodeToString(id[:]) + "-",
		started:         time.Now().UTC(),
		current:         new(atomic.Pointer[ruleset.Ruleset]),
		restartCheck:    catalog.RestartCheck{Dir: cfg.Data, Log: log},
		proxies:         settings.Networks(cfg.Identity.TrustedProxies),
		identityHeaders: identity.NewHeaders(cfg.Identity),
		uploads:         identity.NewUploadTokens(),
		formerKeys:      formerkeys.New(),
		countryHeader:   http.CanonicalHeaderKey(cfg.CountryHeader),
		live:            new(registry),
		budget:          budget.New(cfg.findBudget()),
		hookWait:        maxHookWait,
		limits:          limit.New(),
		sessions:        newSessions(),
		lineage:         lineage.New(),
		failovers:       failover.Open(cfg.Data, log, time.Now()),
		versions:        served.New(),
		output:          output.New(),
		decisions:       new(explain.Log),
	}
	g.sightings = review.NewSightings(g.boot)
	g.lastPrompts = lastprompt.New()
	g.promptRoom.Store(sysprompt.MaxBytes)
	if cfg.Bus != nil {
		g.cfg.Bus = follow.GuardBus(cfg.Bus, g.guard)
	}
	if err := g.openServices(); err != nil {
		return nil, fmt.Errorf("cannot create the gateway: %w", err)
	}
	g.agent.Resume(g.resume)
	return g, g.observeWithoutPolicy()
}

// Addr is the address of the callers' listener, once started.
func (g *Gateway) Addr() string { return g.data.Addr().String() }

// AdminAddr is the admin listener's address, once started.
func (g *Gateway) AdminAddr() string { return g.admin.Addr().String() }

// Ready reports whether load balancers should send requests to the gateway, and why not.
func (g *Gateway) Ready() (bool, string) {
	if g.draining.Load() {
		return false, "shutting down"
	}
	if g.cfg.Observes() && g.current.Load() != nil && !g.agent.IsRevoked() { // It refuses nothing, so it needs no current policy.
		return true, ""
	}
	return g.agent.Ready()
}

// findServing returns the ruleset that decides new requests, or nil while the gateway must not serve any.
func (g *Gateway) findServing() *ruleset.Ruleset {
	if g.agent.IsWaiting() || g.agent.IsRevoked() {
		return nil
	}
	return g.current.Load()
}

// HasLease reports whether the control plane has recently confirmed the gateway's policy.
func (g *Gateway) HasLease() bool { return !g.agent.Lease.Over(g.agent.Clock.Mono()) }
