package gateway

import (
	"cmp"
	"context"
	"errors"
	"path/filepath"
	"slices"
	"strings"

	"github.com/cespare/xxhash/v2"

	"andon/correction"
	"andon/internal/domain/conduct"
	"andon/internal/domain/monitoring/likeness"
	"andon/internal/domain/record"
	"andon/internal/gateway/acknowledge"
	"andon/internal/gateway/blocked"
	"andon/internal/gateway/counters"
	"andon/internal/gateway/emergency"
	"andon/internal/gateway/follow"
	"andon/internal/gateway/geo"
	"andon/internal/gateway/issuers"
	"andon/internal/gateway/job"
	"andon/internal/gateway/jobwatch"
	"andon/internal/gateway/linked"
	"andon/internal/gateway/monitor"
	"andon/internal/gateway/observe"
	"andon/internal/gateway/preview"
	"andon/internal/gateway/questions"
	"andon/internal/gateway/review"
	"andon/internal/gateway/reviewcount"
	"andon/internal/gateway/ruleset"
	"andon/internal/gateway/sealedid"
	"andon/internal/gateway/snapshot"
	"andon/internal/gateway/spool"
	"andon/internal/gateway/sysprompt"
	"andon/internal/gateway/transcript/search"
	"andon/internal/lib/detect"
	"andon/internal/lib/store"
	"andon/order"
)

// This file connects a gateway with the packages that keep its state and work beside its requests.

// openServices creates the parts of a gateway that depend on each other, and reads their state from disk.
func (g *Gateway) openServices() error {
	cfg := &g.cfg
	g.observed = g.newCollector()
	g.conduct = conduct.NewWatcher(g.observed.AddFor, g.hashSighting, cfg.Hooks.Agents)
	g.pastSessions = review.OpenPast(cfg.Name, cfg.Data, g.log)
	g.monitors = monitor.NewPool(g.observed.Add, g.guard)
	offer, err := g.newCatalog(cfg, nil)
	if err != nil {
		return err
	}
	g.offer.Store(offer)
	g.pseudo = g.newPseudonyms()
	g.sealer = sealedid.New(g.pseudo.Key())
	g.promptChanges = sysprompt.NewDetector(g.cfg.SystemPrompts, g.pseudo.Key())
	if err := g.openStores(); err != nil {
		return err
	}
	g.blocked = g.newBlockedPrompts()
	g.compiler = ruleset.Compiler{Observes: cfg.Observes(), Pseudonyms: g.pseudo, Blocked: g.blocked, Log: g.log}
	g.acknowledgements = acknowledge.Service{Name: cfg.Name, Bus: cfg.Bus, Log: g.log}
	if cfg.Bus != nil {
		g.linked = &linked.Reporter{Name: cfg.Name, Bus: cfg.Bus, Pseudonyms: g.pseudo, Log: g.log}
	}
	if err := g.openAgent(); err != nil {
		return err
	}
	if err := g.openIssuers(); err != nil {
		return err
	}
	if err := g.openGeo(); err != nil {
		return err
	}
	g.spool = spool.Open(spool.Config{Name: cfg.Name, Boot: g.boot, Data: cfg.Data, Recorder: g.recorder, IsWanted: &g.agent.StoresRequests, Log: g.log})
	g.openCounters()
	g.openPauses()
	g.hits.Reviews = reviewcount.Load(cfg.Data, g.log)
	g.jobs = job.Open(cfg.Data, g.log)
	g.jobs.Charge = g.chargeBill
	g.jobs.Reserve = g.reserveBill
	g.jobs.ResumeBills(g.limits, g.limits.Now(g.clock.Mono()))
	g.metrics = newMetrics(g)
	g.metrics.registry.MustRegister(g.guard, g.monitors)
	g.agent.Register(g.metrics.registry)
	g.observed.Register(g.metrics.registry)
	g.transcripts.Register(g.metrics.registry)
	g.probes = newProbes(g)
	return nil
}

// openIssuers reads the stored keys of the token issuers. A reload can add the first issuer, so it needs none.
func (g *Gateway) openIssuers() (err error) {
	if g.cfg.Identity.Mode != "keys" {
		return nil
	}
	cfg := issuers.Config{Data: g.cfg.Data, Network: g.cfg.Network, Pseudonym: g.pseudo.Of, Announce: g.agent.Announce, Log: g.log}
	g.issuers, err = issuers.New(cfg, g.cfg.Identity.JWT)
	return err
}

// openAgent reads the stored orders, and prepares to follow the control plane.
func (g *Gateway) openAgent() error {
	agent, err := follow.Open(follow.Config{
		Name:    g.cfg.Name,
		Boot:    g.boot,
		Mode:    g.cfg.Mode,
		Data:    g.cfg.Data,
		Lease:   g.cfg.Lease,
		Trust:   g.cfg.Trust,
		Bus:     g.cfg.Bus,
		Cluster: g.cfg.Cluster,
		Log:     g.log,
		Guard:   g.guard,
		Gateway: enforcer{g},

		IsPod:         g.cfg.Ephemeral() && !g.cfg.Observes(),
		IsNewPod:      g.cfg.IsNewPod,
		ControlPlanes: g.cfg.ControlPlanes,

		ListWarnings: func(e order.Emergency) []string { return g.newEmergencyHandler().ListWarnings(e) },
	})
	if err != nil {
		return err
	}
	g.agent = agent
	g.clock = agent.Clock
	g.lease = &agent.Lease
	g.stages = agent.Stages
	return nil
}

// newPseudonyms returns the installation's pseudonyms, or the gateway's own if it has no shared
// secret.
func (g *Gateway) newPseudonyms() *record.Pseudonyms {
	if g.cfg.Pseudonyms != nil {
		return g.cfg.Pseudonyms
	}
	secret := []byte(cmp.Or(g.cfg.PseudonymKey, g.cfg.SharedSecret))
	if len(secret) == 0 {
		var err error
		if secret, err = record.LoadSecret(filepath.Join(g.cfg.Data, "pseudonym.key")); err != nil {
			g.log.Error("cannot use the stored pseudonym key, so users are recorded under different pseudonyms until the gateway restarts", "error", err)
		}
	}
	return Pseudonyms(secret, g.cfg.Trust)
}

// Pseudonyms returns the pseudonyms of a gateway that has this secret and trusts these keys.
func Pseudonyms(secret []byte, trust order.Trust) *record.Pseudonyms {
	var keys []string
	for _, k := range trust.Control {
		keys = append(keys, k.String())
	}
	slices.Sort(keys)
	return record.NewPseudonyms(secret, []byte(strings.Join(keys, "\n")))
}

// newCollector returns the collector of signals; nil if there is no control plane to send them to.
func (g *Gateway) newCollector() *observe.Collector {
	if g.cfg.Bus == nil {
		return nil
	}
	return observe.New(observe.Config{Gateway: g.cfg.Name, Boot: g.boot, Dir: filepath.Join(g.cfg.Data, "signals"), Log: g.log,
		Pseudonym: func(user string) string { return g.pseudo.Of(correction.FoldUser(user)) }})
}

// openGeo opens the country database. Without one, it returns an error if the gateway has no
// order yet, or if a correction in its order needs countries, since it would apply to no one.
// Otherwise it logs an alarm, and the gateway serves.
func (g *Gateway) openGeo() error {
	g.geo = geo.Open(g.cfg.GeoIP, filepath.Join(g.cfg.Data, "countries.mmdb"))
	why := g.geo.Trouble()
	if why == "" {
		return nil
	}
	asks := slices.ContainsFunc(g.agent.State().Corrections, func(c *correction.Correction) bool {
		return len(c.Scope.Countries) > 0 || strings.Contains(c.Scope.When, "country")
	})
	if !g.geo.Loaded() && (!g.agent.Whole() || asks) {
		return errors.New(why)
	}
	g.log.Error("ALARM: "+why, "file", g.cfg.GeoIP)
	return nil
}

// openCounters restores the counts of limits and sessions. The seed for the IDs of sessions comes from the pseudonym key,
// so that all gateways identify a session alike.
func (g *Gateway) openCounters() {
	g.counters = counters.Open(counters.Config{
		Name:        g.cfg.Name,
		Boot:        g.boot,
		Data:        g.cfg.Data,
		IsEphemeral: g.cfg.Ephemeral(),
		HasKeptDisk: g.agent.Whole(),
		SessionSeed: xxhash.Sum64String(g.pseudo.User("\x00sessions")),
		Limits:      g.limits,
		Sessions:    &g.autonomy,
		Recent:      &g.sessions.recent,
		Failovers:   g.failovers,
		Bus:         g.cfg.Bus,
		Clock:       g.clock,
		Guard:       g.guard,
		Log:         g.log,
	})
	g.sessions.nameSeed = g.counters.SessionSeed()
}

// callerCorrections returns the active corrections on callers that apply to a request.
func (g *Gateway) callerCorrections(q *correction.Request) []string {
	rl := g.current.Load()
	if rl == nil {
		return nil
	}
	now, _ := g.clock.Span()
	return g.catalog().ListCallerCorrections(rl.Policy, q, now)
}

// newBlockedPrompts returns the store of the fingerprints that filters match.
func (g *Gateway) newBlockedPrompts() *blocked.Store {
	fetch := func(ctx context.Context, digest string) ([]byte, error) {
		data, err := follow.Encode(&order.TraitTermsAsk{Gateway: g.cfg.Name, Fingerprint: digest})
		if err != nil || g.cfg.Bus == nil {
			return nil, err
		}
		return g.cfg.Bus.Request(ctx, order.SubjectTraitTerms, data)
	}
	return &blocked.Store{Files: store.Dir(filepath.Join(g.cfg.Data, likeness.Folder)), Fetch: fetch, Log: g.log}
}

// reportSessions sends the control plane what calls say about their sessions.
func (g *Gateway) reportSessions(ctx context.Context) {
	g.lineage.Run(ctx, g.cfg.Name, func(ctx context.Context, data []byte) error {
		_, err := g.cfg.Bus.Request(ctx, order.SubjectSessions, data)
		return err
	})
}

func (g *Gateway) newPreviewer() *preview.Previewer {
	return &preview.Previewer{Name: g.cfg.Name, Gateway: view{g}, Clock: g.clock, Recorder: g.recorder, Pseudonyms: g.pseudo, Jobs: g.jobs}
}

func (g *Gateway) newEmergencyHandler() *emergency.Handler {
	return &emergency.Handler{Name: g.cfg.Name, IssuesKeys: g.cfg.Identity.Mode == "keys", ListIssuers: g.issuers.Describe, Gateway: view{g}, Agent: g.agent}
}

func (g *Gateway) newJobWatcher() *jobwatch.Watcher {
	return &jobwatch.Watcher{
		Name:    g.cfg.Name,
		Gateway: view{g},
		Jobs:    g.jobs,
		Clock:   g.clock,
		Bus:     g.cfg.Bus,
		Guard:   g.guard,
		Cancels: g.metrics.workCancels,
	}
}

func (g *Gateway) newJobSharer() *jobwatch.Sharer {
	return &jobwatch.Sharer{
		Name:        g.cfg.Name,
		Observes:    g.cfg.Observes(),
		IsEphemeral: g.cfg.Ephemeral(),
		Gateway:     view{g},
		Jobs:        g.jobs,
		Bus:         g.cfg.Bus,
		Trust:       g.agent.Trust,
		Log:         g.log,
		FreeBill:    g.freeBill,
	}
}

func (g *Gateway) newResponder() *questions.Responder {
	snapshots := &snapshot.Collector{
		Name:          g.cfg.Name,
		Boot:          g.boot,
		Version:       Version,
		StoresPrompts: g.cfg.SystemPrompts != sysprompt.Off,
		IsRecording:   g.cfg.Record.Transcripts.On(),
		Gateway:       view{g},
		Agent:         g.agent,
		History:       &g.captures,
		Decisions:     g.decisions,
		Limits:        g.limits,
		Recorder:      g.recorder,
		Pseudonyms:    g.pseudo,
		Log:           g.log,
	}
	findDetector := func(name string) *detect.Classifier {
		classifier, _ := g.catalog().Classifiers[name].(*detect.Classifier)
		return classifier
	}
	return &questions.Responder{
		Clock:     g.clock,
		Limits:    g.limits,
		Guard:     g.guard,
		Sealer:    g.sealer,
		Name:      g.cfg.Name,
		Mode:      g.cfg.Mode,
		Decisions: g.decisions,
		Prompts:   g.promptChanges,
		Recorder:  g.recorder,
		Traits:    g.traits,
		Blocked:   g.blocked,
		Jobs:      g.jobs,
		Lineage:   g.lineage,
		Previews:  g.newPreviewer(),
		Searches:  search.New(g.transcripts, findDetector, g.guard),
		Snapshots: snapshots,
		Signals:   g.observed,

		Transcripts: g.transcripts,
	}
}
