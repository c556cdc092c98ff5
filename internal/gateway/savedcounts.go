package gateway

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"github.com/go-json-experiment/json"

	"andon/internal/domain/counts"
	"andon/internal/gateway/limit"
	"andon/internal/lib/durable"
	"andon/internal/lib/timex"
)

const (
	saveEvery   = 250 * time.Millisecond
	reloadEvery = time.Minute      // also without a reason, in case a gateway has come and gone unheard
	checkEvery  = 5 * time.Second  // whether the control plane still has this gateway's counts
	loadWait    = 3 * time.Second  // how long the first request is put off for the counts
	finishWait  = 6 * time.Second  // how long a pod tries to save its last counts; longer than a failover
	saveTimeout = 10 * time.Second // of one request

	othersFile = "usage.others.json" // the last reply, for a restart while the control plane is down
)

// countSaver saves the gateway's counts of rate limits at the control plane, and loads those of the gateways that
// it does not hear. The usage of capped sessions and the withdrawals of models travel along.
// Package counts has the rules.
//
// It loads before the gateway serves, and again when the fleet changes. It saves four times a second while counts
// change, and when the gateway stops. No request waits for either.
type countSaver struct {
	u        *usageKeeper
	restored bool               // the gateway has the counts that its previous process has stored
	hurry    chan chan struct{} // asks for an attempt now, after which the inner channel is closed; nil without a bus
	loaded   atomic.Bool        // the gateway has loaded once
	dated    atomic.Bool        // the age of its restored counts is known
	stale    atomic.Bool        // the fleet has changed since the last load
	adopts   atomic.Bool        // the gateway needs the counts of others; in a large fleet, only the aggregator does
	roster   limit.Roster       // only the goroutine of usageKeeper.share uses it

	turn       chan struct{} // filled by run, so that finish comes after it; it guards the fields below
	epoch      string        // of the last reply; "": the last request has failed
	resend     bool          // the control plane may lack earlier changes
	older      []string      // of the last reply
	sentAt     time.Time
	reloadAt   time.Time
	modelsAt   time.Time // the next time to ask which models have answered other gateways
	sessionsAt time.Time // the earliest time to go through the sessions again, which can be many
	earliest   time.Time // of the next load, so that loads use at most a twentieth of the time
}

func (s *countSaver) open(u *usageKeeper, restored bool) {
	s.u = u
	s.restored = restored
	s.turn = make(chan struct{}, 1)
	s.dated.Store(u.kept == 0)
}

// adoptStoredCopy takes the counts of other gateways that an earlier process has loaded, as if no time had passed.
// It has to run before the goroutines of the usageKeeper start.
func (s *countSaver) adoptStoredCopy() {
	s.hurry = make(chan chan struct{})
	data, err := os.ReadFile(filepath.Join(s.u.path, othersFile))
	if errors.Is(err, fs.ErrNotExist) {
		return
	}
	var reply counts.Reply
	if err == nil {
		err = json.Unmarshal(data, &reply)
	}
	if err != nil {
		s.u.g.log.Warn("cannot read the stored counts of other gateways, so they count only when the control plane has sent them again", "error", err)
		return
	}
	s.u.node.Adopt(&reply, s.u.g.clock.Mono())
}

// noteRoster makes the saver load again if the fleet has changed.
func (s *countSaver) noteRoster(roster limit.Roster) {
	if roster != s.roster {
		s.roster = roster
		s.adopts.Store(roster != limit.Roster{})
		s.stale.Store(true)
	}
}

// awaitLoad returns when the counts are loaded, a new attempt has failed, or loadWait has passed.
func (s *countSaver) awaitLoad() {
	if s.hurry == nil || s.loaded.Load() {
		return
	}
	timeout := time.NewTimer(loadWait)
	defer timeout.Stop()
	attempted := make(chan struct{})
	for hurry := s.hurry; ; hurry = nil {
		select {
		case hurry <- attempted:
			continue
		case <-attempted:
		case <-s.u.g.stopped:
		case <-timeout.C:
			s.u.g.log.Warn("the control plane has not sent the counts of rate limits in time, so limits may admit too much until it does")
		}
		return
	}
}

// run loads and saves until ctx ends.
func (s *countSaver) run(ctx context.Context) {
	s.turn <- struct{}{}
	defer func() { <-s.turn }()
	next := time.NewTimer(0)
	defer next.Stop()
	for {
		attempted := make(chan struct{})
		select {
		case <-ctx.Done():
			return
		case attempted = <-s.hurry:
		case <-next.C:
		}
		err := s.loadIfDue(ctx)
		close(attempted)
		began := time.Now()
		if err == nil {
			err = s.save(ctx, false)
		}
		if err == nil {
			err = s.loadModelsIfDue(ctx)
		}
		if err == nil && len(s.older) > 0 {
			_, err = s.handInClaims(ctx, true)
		}
		if err != nil {
			s.u.g.log.Debug("cannot exchange the counts of rate limits with the control plane", "error", err)
			next.Reset(time.Second)
		} else {
			next.Reset(min(max(saveEvery, 10*time.Since(began)), checkEvery))
		}
	}
}

func (s *countSaver) loadIfDue(ctx context.Context) error {
	began := time.Now()
	first := !s.loaded.Load()
	due := s.adopts.Load() && (s.stale.Load() || began.After(s.reloadAt)) && began.After(s.earliest)
	if !first && !due {
		return nil
	}
	s.stale.Store(false)
	if err := s.load(ctx, first); err != nil {
		s.stale.Store(true)
		return err
	}
	s.loaded.Store(true)
	s.earliest = began.Add(min(20*time.Since(began), reloadEvery))
	s.reloadAt = began.Add(reloadEvery)
	if first {
		s.reloadAt = began.Add(limit.Silent) // A gateway that was stopping may have saved more since.
	}
	return nil
}

// loadModelsIfDue learns which models have answered other gateways, so that their withdrawal is recognized here too.
func (s *countSaver) loadModelsIfDue(ctx context.Context) error {
	now := time.Now()
	if now.Before(s.modelsAt) {
		return nil
	}
	s.modelsAt = now.Add(checkEvery)
	failovers := s.u.g.failovers
	if !failovers.NeedsAnswers(now) {
		return nil
	}
	reply, err := s.send(ctx, counts.Request{LoadModels: true})
	if err != nil {
		return err
	}
	failovers.Adopt(reply.Models, time.Now(), false)
	return nil
}

// load hands in the last claims of silent gateways, and then adopts what the control plane has about them.
func (s *countSaver) load(ctx context.Context, first bool) error {
	g := s.u.g
	live, err := s.handInClaims(ctx, false)
	if err != nil {
		return err
	}
	if !first {
		live = append(live, g.cfg.Name)
	}
	reply, err := s.send(ctx, counts.Request{Load: true, Starting: first, Except: live})
	if err != nil {
		return err
	}
	g.autonomy.Adopt(reply.Sessions, g.clock.Mono())
	g.failovers.Adopt(reply.Models, time.Now(), first)
	err = s.callNode(ctx, func() {
		mono := g.clock.Mono()
		if own := slices.IndexFunc(reply.Holders, func(h counts.Holder) bool { return h.Name == g.cfg.Name }); own >= 0 {
			g.limits.Inherit(reply.Holders[own].Records, g.limits.Now(mono))
		}
		s.u.node.Adopt(reply, mono)
	})
	if err == nil {
		s.storeCopy(reply)
	}
	return err
}

// handInClaims sends the last claims of the gateways that save nothing, and unless onlyOlder is set, of those that are
// silent. It returns the names of the gateways that this one hears.
func (s *countSaver) handInClaims(ctx context.Context, onlyOlder bool) ([]string, error) {
	var live []string
	var heard []counts.Holder
	older := s.older
	if err := s.callNode(ctx, func() { live, heard = s.u.node.ListPeers(s.u.g.clock.Mono(), older...) }); err != nil {
		return nil, err
	}
	for _, holder := range heard {
		if onlyOlder && (len(holder.Records) == 0 || !slices.Contains(older, holder.Name)) {
			continue
		}
		for _, batch := range holder.Records.Batches() {
			if _, err := s.send(ctx, counts.Request{Heard: []counts.Holder{{Name: holder.Name, Records: batch}}}); err != nil {
				return nil, err
			}
		}
	}
	return live, nil
}

// callNode runs f on the goroutine that owns the node, and waits for it.
func (s *countSaver) callNode(ctx context.Context, f func()) error {
	done := make(chan struct{})
	call := func() {
		defer close(done)
		f()
	}
	for inbox := s.u.inbox; ; inbox = nil {
		select {
		case inbox <- call:
		case <-done:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// storeCopy keeps the counts of other gateways on disk.
func (s *countSaver) storeCopy(reply *counts.Reply) {
	path := filepath.Join(s.u.path, othersFile)
	holders := slices.DeleteFunc(slices.Clone(reply.Holders), func(h counts.Holder) bool { return len(h.Records) == 0 || h.Name == s.u.g.cfg.Name })
	if len(holders) == 0 {
		os.Remove(path) // It usually does not exist.
		return
	}
	data, err := json.Marshal(counts.Reply{Holders: holders})
	if err == nil {
		err = durable.WriteFile(path, data, 0o600)
	}
	if err != nil {
		s.u.g.log.Debug("cannot store the counts of other gateways", "error", err)
	}
}

// save sends the counts that have changed. final says that there will be no more.
func (s *countSaver) save(ctx context.Context, final bool) error {
	g := s.u.g
	if !s.dated.Load() && !final {
		return nil
	}
	if s.epoch == "" { // Collecting all counts is only worth it if the control plane answers.
		if _, err := s.send(ctx, counts.Request{}); err != nil {
			return err
		}
	}
	resend := s.resend
	s.resend = false
	records := g.limits.TakeUnsaved(g.limits.Now(g.clock.Mono()), resend)
	check := time.Since(s.sentAt) >= reloadEvery || time.Since(s.sentAt) >= checkEvery && s.hasCounts()
	if models := g.failovers.Share(time.Now(), resend); len(models) > 0 || check {
		if _, err := s.send(ctx, counts.Request{Models: models}); err != nil {
			return err
		}
	}
	for _, batch := range records.Batches() {
		if len(batch) == 0 {
			break
		}
		if _, err := s.send(ctx, counts.Request{Own: batch}); err != nil {
			return err
		}
	}
	return s.saveSessions(ctx, resend || final) // A gateway that stops also saves the sessions of which it has only heard.
}

// saveSessions sends the usage of the capped sessions that have changed, or of all.
func (s *countSaver) saveSessions(ctx context.Context, all bool) error {
	began := time.Now()
	if !all && began.Before(s.sessionsAt) {
		return nil
	}
	sessions := s.u.g.autonomy.TakeUnsaved(s.u.g.clock.Mono(), all)
	s.sessionsAt = began.Add(40 * time.Since(began))
	for batch := range slices.Chunk(sessions, counts.SessionBatch) {
		if _, err := s.send(ctx, counts.Request{Sessions: batch}); err != nil {
			return err
		}
	}
	return nil
}

func (s *countSaver) hasCounts() bool { return s.u.g.limits.Len()+s.u.g.autonomy.Len() > 0 }

// send completes a request, and returns the control plane's reply.
func (s *countSaver) send(ctx context.Context, request counts.Request) (*counts.Reply, error) {
	g := s.u.g
	request.Gateway, request.Boot, request.Restored = g.cfg.Name, g.boot, s.restored
	data, err := json.Marshal(request)
	if err == nil {
		ctx, cancel := context.WithTimeout(ctx, saveTimeout)
		defer cancel()
		data, err = g.cfg.Bus.Request(ctx, counts.Subject, data)
	}
	reply := new(counts.Reply)
	if err == nil {
		err = json.Unmarshal(data, reply)
	}
	if err != nil {
		s.epoch = ""
		return nil, err
	}
	s.resend = s.resend || reply.Epoch != s.epoch
	s.epoch, s.older = reply.Epoch, reply.Older
	s.sentAt = time.Now()
	return reply, nil
}

// finish saves the last counts of a gateway that has stopped serving. A pod then deletes its own copy, so that the
// control plane can merge them with those of other departed pods.
func (s *countSaver) finish() {
	s.turn <- struct{}{}
	defer func() { <-s.turn }()
	g := s.u.g
	if !s.loaded.Load() {
		return
	}
	persists := g.cfg.Ephemeral() && s.hasCounts()
	wait := time.Second
	if persists {
		wait = finishWait
	}
	ctx, cancel := context.WithTimeout(context.Background(), wait)
	defer cancel()
	err := s.saveFinal(ctx)
	for err != nil && persists && timex.Sleep(ctx, saveEvery) == nil {
		err = s.saveFinal(ctx)
	}
	if err != nil && persists {
		g.log.Warn("cannot save the last counts of rate limits at the control plane, so limits may admit too much", "error", err)
	}
	if err == nil && g.cfg.Ephemeral() && s.removeOwnFiles() {
		s.send(ctx, counts.Request{Final: true, Released: true}) // If it is lost, the counts are only not merged.
	}
}

func (s *countSaver) saveFinal(ctx context.Context) error {
	for {
		if err := s.save(ctx, true); err != nil {
			return err
		}
		if s.resend {
			continue
		}
		if _, err := s.send(ctx, counts.Request{Final: true}); err != nil || !s.resend {
			return err
		}
	}
}

// removeOwnFiles deletes the gateway's counts from its disk, and reports whether they are gone.
func (s *countSaver) removeOwnFiles() bool {
	for _, name := range []string{usageBefore, usageFile} {
		if err := os.Remove(filepath.Join(s.u.path, name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return false
		}
	}
	return true
}
