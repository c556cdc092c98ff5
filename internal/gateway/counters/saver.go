package counters

import (
	"context"
	"encoding/json/v2"
	"slices"
	"sync/atomic"
	"time"

	"andon/internal/domain/counts"
	"andon/internal/domain/limit"
	"andon/internal/gateway/follow"
	"andon/internal/lib/timex"
)

const (
	saveInterval   = 250 * time.Millisecond
	reloadInterval = time.Minute      // also without a reason, in case a gateway has come and gone unheard
	verifyInterval = 5 * time.Second  // of the check whether the control plane still has this gateway's counts
	loadTimeout    = 3 * time.Second  // how long the first request is put off for the counts
	finishTimeout  = 6 * time.Second  // how long a pod tries to save its last counts; longer than a failover
	requestTimeout = 10 * time.Second // of one request to the control plane
)

// saver saves the gateway's counts at the control plane, and loads those of the gateways that it does not hear. The
// usage of capped sessions and the withdrawals of models travel along. Package counts has the rules.
//
// It loads before the gateway serves, and again when the fleet changes. It saves four times a second while counts
// change, and when the gateway stops.
type saver struct {
	cfg        *Config
	fleet      *sharer
	isRestored bool // the gateway has the counts that its previous process has stored

	hurry       chan chan struct{} // asks for an attempt now, after which the inner channel is closed; nil without a bus
	hasLoaded   atomic.Bool
	knowsAge    atomic.Bool  // of the restored counts
	isStale     atomic.Bool  // the fleet has changed since the last load
	needsOthers atomic.Bool  // the gateway needs the counts of others; in a large fleet, only the aggregator does
	roster      limit.Roster // only noteRoster uses it

	turn         chan struct{} // filled by run, so that finish comes after it; it guards the fields below
	epoch        string        // of the last reply; "": the last request has failed
	mustResend   bool          // the control plane may lack earlier changes
	lastSent     time.Time
	nextReload   time.Time
	earliestLoad time.Time // so that loads use at most a twentieth of the time
	nextModels   time.Time // when to ask which models have answered other gateways
	nextSessions time.Time // the earliest time to go through the sessions again, which can be many
}

// noteRoster makes the saver load again if the fleet has changed.
func (s *saver) noteRoster(roster limit.Roster) {
	if roster != s.roster {
		s.roster = roster
		s.needsOthers.Store(roster != limit.Roster{})
		s.isStale.Store(true)
	}
}

// run loads and saves until ctx ends.
func (s *saver) run(ctx context.Context) {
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
			err = s.sendChanges(ctx)
		}
		if err != nil {
			s.cfg.Log.Debug("cannot exchange the counts of rate limits with the control plane", "error", err)
			next.Reset(time.Second)
			continue
		}
		pause := max(saveInterval, 10*time.Since(began))
		next.Reset(min(pause, verifyInterval))
	}
}

// sendChanges saves the gateway's own counts.
func (s *saver) sendChanges(ctx context.Context) error {
	if s.knowsAge.Load() {
		if err := s.save(ctx, false); err != nil {
			return err
		}
	}
	return s.loadModelsIfDue(ctx)
}

// save sends the counts that have changed. isFinal says that there will be no more.
func (s *saver) save(ctx context.Context, isFinal bool) error {
	cfg := s.cfg
	if s.epoch == "" { // Collecting all counts is only worth it if the control plane answers.
		if _, err := s.send(ctx, counts.Request{}); err != nil {
			return err
		}
	}
	resends := s.mustResend
	s.mustResend = false
	records := cfg.Limits.TakeUnsaved(cfg.Limits.Now(cfg.Clock.Mono()), resends)
	silence := time.Since(s.lastSent)
	mustVerify := silence >= reloadInterval || silence >= verifyInterval && s.hasCounts()
	models := cfg.Failovers.Share(time.Now(), resends)
	if len(models) > 0 || mustVerify {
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
	return s.saveSessions(ctx, resends || isFinal) // A gateway that stops also saves the sessions of which it has only heard.
}

// saveSessions sends the usage of the capped sessions that have changed, or of all.
func (s *saver) saveSessions(ctx context.Context, all bool) error {
	began := time.Now()
	if !all && began.Before(s.nextSessions) {
		return nil
	}
	sessions := s.cfg.Sessions.TakeUnsaved(s.cfg.Clock.Mono(), all)
	s.nextSessions = began.Add(2 * pauseFactor * time.Since(began))
	for batch := range slices.Chunk(sessions, counts.SessionBatch) {
		if _, err := s.send(ctx, counts.Request{Sessions: batch}); err != nil {
			return err
		}
	}
	return nil
}

func (s *saver) hasCounts() bool { return s.cfg.Limits.Len()+s.cfg.Sessions.Len() > 0 }

// send completes a request, and returns the control plane's reply.
func (s *saver) send(ctx context.Context, request counts.Request) (*counts.Reply, error) {
	request.Gateway = s.cfg.Name
	request.Boot = s.cfg.Boot
	request.Restored = s.isRestored
	reply, err := askControlPlane(ctx, s.cfg.Bus, &request)
	if err != nil {
		s.epoch = ""
		return nil, err
	}
	s.mustResend = s.mustResend || reply.Epoch != s.epoch
	s.epoch = reply.Epoch
	s.lastSent = time.Now()
	return reply, nil
}

func askControlPlane(ctx context.Context, b follow.Bus, request *counts.Request) (*counts.Reply, error) {
	data, err := json.Marshal(request)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	data, err = b.Request(ctx, counts.Subject, data)
	if err != nil {
		return nil, err
	}
	reply := new(counts.Reply)
	return reply, json.Unmarshal(data, reply)
}

// finish saves the last counts of a gateway that has stopped serving. A pod then deletes its own copy, so that the
// control plane can merge them with those of other departed pods.
func (s *saver) finish() {
	s.turn <- struct{}{}
	defer func() { <-s.turn }()
	if !s.hasLoaded.Load() {
		return
	}
	retries := s.cfg.IsEphemeral && s.hasCounts()
	timeout := time.Second
	if retries {
		timeout = finishTimeout
	}
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	err := s.saveFinal(ctx)
	for err != nil && retries && timex.Sleep(ctx, saveInterval) == nil {
		err = s.saveFinal(ctx)
	}
	if err != nil && retries {
		s.cfg.Log.Warn("cannot save the last counts of rate limits at the control plane, so limits may admit too much", "error", err)
	}
	if err == nil && s.cfg.IsEphemeral && removeLimitFiles(s.cfg) {
		s.send(ctx, counts.Request{Final: true, Released: true}) // If it is lost, the counts are only not merged.
	}
}

// saveFinal saves until one control plane has received all counts, and the news that they are final.
func (s *saver) saveFinal(ctx context.Context) error {
	for {
		if err := s.save(ctx, true); err != nil {
			return err
		}
		if s.mustResend {
			continue
		}
		if _, err := s.send(ctx, counts.Request{Final: true}); err != nil || !s.mustResend {
			return err
		}
	}
}
