package gateway

import (
	"context"
	"path/filepath"
	"strconv"
	"strings"

	"andon/correction"
	"andon/internal/gateway/transcript"
)

func (g *Gateway) locateTranscripts() string { return filepath.Join(g.cfg.Data, transcript.Folder) }

// openTranscripts sets up the recording of text, if the configuration turns it on.
func (g *Gateway) openTranscripts() (err error) {
	cfg := g.cfg.Record.Transcripts
	dir := g.locateTranscripts()
	if !cfg.On() {
		if transcript.HasSessions(dir) {
			g.log.Warn("recording is off, so earlier transcripts can no longer be read and do not expire; delete their folder if you no longer need them", "folder", dir)
		}
		return nil
	}
	if cfg.When != "" {
		g.recordWhen, err = correction.CompileCondition(cfg.When)
		if err != nil {
			return err
		}
	}
	g.transcripts, err = transcript.Open(transcript.Config{
		Dir:        dir,
		Key:        cfg.DecodeKey(),
		FormerKeys: cfg.DecodeFormerKeys(),
		Keep:       cfg.Keep,
		Disk:       int64(cfg.Disk),
		When:       cfg.When,
		Boot:       g.boot,
		Log:        g.log,
	})
	return err
}

func (g *Gateway) startTranscripts(ctx context.Context) {
	if g.transcripts != nil {
		g.keep(ctx, "recording of transcripts", func() { g.transcripts.Write(ctx) })
		g.keep(ctx, "deletion of transcripts", func() { g.transcripts.Tidy(ctx) })
	}
}

// eraseUsers removes users, who are given by their pseudonyms, from the request history, the system prompts, the
// paused sessions and the transcripts.
func (g *Gateway) eraseUsers(users map[uint64]bool) {
	g.recorder.Erase(users)
	g.pauses.Erase(func(pseudonym string) bool {
		number, err := strconv.ParseUint(strings.TrimPrefix(pseudonym, "~"), 16, 64)
		return err == nil && users[number]
	})
	isErased := func(name string) bool { return users[g.pseudo.Number(correction.FoldUser(name))] }
	for _, m := range g.catalog().Indexed {
		m.Prompts.Erase(isErased)
	}
	if g.transcripts != nil {
		g.transcripts.Erase(users)
		return
	}
	if err := transcript.EraseLater(g.locateTranscripts(), users); err != nil {
		g.log.Error("cannot erase a user from earlier transcripts; delete their folder", "folder", g.locateTranscripts(), "error", err)
	}
}
