package gateway

import (
	"cmp"
	"context"
	"os"
	"path/filepath"
	"time"

	"andon/correction"
	"andon/internal/domain/legalhold"
	"andon/internal/domain/monitoring/markcheck"
	"andon/internal/domain/record"
	"andon/internal/gateway/trait"
	"andon/internal/gateway/transcript"
	"andon/order"
)

// stores holds what a gateway has on its disk about callers. Erasure and expiry apply to that data even if its
// feature is turned off. Requests and questions use the fields of Gateway instead, which are then nil.
type stores struct {
	holds       *legalhold.Holds  // nil: there is no control plane
	recorder    *record.Recorder  // nil: it is off, and has left no files
	traits      *trait.Store      // It also gets the erasures and the legal holds from the control plane.
	transcripts *transcript.Store // nil: it is off, and has left no files
}

// openStores reads the legal holds, the request history, the callers' traits and the transcripts.
func (g *Gateway) openStores() (err error) {
	if g.cfg.Bus != nil {
		g.stores.holds, err = legalhold.Open(filepath.Join(g.cfg.Data, "legal-holds"))
		if err != nil {
			g.log.Error("no records expire until the control plane has sent its legal holds again", "error", err)
		}
	}
	g.openHistory()
	return g.openTranscripts()
}

// openHistory sets up the recording of requests, and of what callers have in common.
func (g *Gateway) openHistory() {
	cfg := g.cfg.Record
	dir := filepath.Join(g.cfg.Data, "record")
	isOn := cfg.Requests > 0
	if _, err := os.Stat(dir); isOn || err == nil {
		g.stores.recorder = record.New(record.Config{
			Requests: cfg.Requests, Keep: cfg.Keep, Disk: int64(cfg.Disk), Dir: dir, Holds: g.stores.holds,
			Log: g.log, Boot: g.boot, Tariff: g.findTariff, ClassifyPrompts: g.promptChanges.Classify,
		}, g.pseudo)
	}
	traits := trait.Config{
		Requests: max(cmp.Or(cfg.Requests, record.DefaultRequests), record.MinRequests),
		Dir:      filepath.Join(g.cfg.Data, "traits"), Pseudonyms: g.pseudo, Holds: g.stores.holds, Log: g.log, Now: time.Now,
		Recorded: g.stores.recorder.Request, Erase: g.eraseUsers, Reaching: g.callerCorrections,
	}
	if !cfg.NoFingerprints {
		traits.KeepPrompts = cmp.Or(cfg.Keep, record.DefaultKeep)
	}
	g.stores.traits = trait.New(traits)
	if isOn {
		g.markSampler = markcheck.NewSampler()
		g.recorder = g.stores.recorder
		g.traits = g.stores.traits
	}
}

// openTranscripts sets up the recording of text, if the configuration turns it on.
func (g *Gateway) openTranscripts() (err error) {
	configured := g.cfg.Record.Transcripts
	cfg := transcript.Config{
		Dir:         filepath.Join(g.cfg.Data, transcript.Folder),
		Key:         configured.DecodeKey(),
		FormerKeys:  configured.DecodeFormerKeys(),
		OwnerSecret: g.pseudo.Key(),
		Keep:        configured.Keep,
		Holds:       g.stores.holds,
		Disk:        int64(configured.Disk),
		When:        configured.When,
		Boot:        g.boot,
		Log:         g.log,
	}
	if !configured.On() {
		if transcript.HasSessions(cfg.Dir) {
			g.log.Warn("recording is off, so earlier transcripts cannot be read; they stay until they expire", "folder", cfg.Dir)
			g.stores.transcripts, err = transcript.OpenForDeletion(cfg)
		}
		return err
	}
	if cfg.When != "" {
		g.recordWhen, err = correction.CompileCondition(cfg.When)
		if err != nil {
			return err
		}
	}
	g.transcripts, err = transcript.Open(cfg)
	g.stores.transcripts = g.transcripts
	return err
}

// startStores starts the tasks that write and delete the stores' data.
func (g *Gateway) startStores(ctx context.Context) {
	g.keep(ctx, "records of calls", func() { g.stores.recorder.Run(ctx) })
	g.keep(ctx, "checks of tool calls", func() { g.recorder.CheckTools(ctx, g.reportCheckedTools) })
	g.keep(ctx, "traits of callers", func() { g.stores.traits.Run(ctx) })
	switch {
	case g.transcripts != nil:
		g.keep(ctx, "recording of transcripts", func() { g.transcripts.Write(ctx) })
		g.keep(ctx, "deletion of transcripts", func() { g.transcripts.Tidy(ctx) })
	case g.stores.transcripts != nil:
		g.keep(ctx, "deletion of transcripts", func() { g.stores.transcripts.Expire(ctx) })
	}
}

// followTraitTerms asks the control plane for erasures, legal holds and the rules for traits, until ctx ends.
func (g *Gateway) followTraitTerms(ctx context.Context) {
	g.stores.traits.Follow(ctx, g.cfg.Name, func(ctx context.Context, data []byte) ([]byte, error) {
		return g.cfg.Bus.Request(ctx, order.SubjectTraitTerms, data)
	})
}

// eraseUsers removes users from the request history, the system prompts, the paused sessions and the transcripts.
func (g *Gateway) eraseUsers(users order.ErasedUsers) {
	g.stores.recorder.Erase(users)
	g.pauses.Erase(users)
	isErased := func(org, name string) bool { return users.Has(org, g.pseudo.Number(correction.FoldUser(name))) }
	for _, m := range g.catalog().Indexed {
		m.Prompts.Erase(isErased)
	}
	if g.stores.transcripts != nil {
		g.stores.transcripts.Erase(users)
	}
}
