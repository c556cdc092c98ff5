package counters

import (
	"context"
	"encoding/json/v2"
	"errors"
	"io/fs"
	"os"
	"time"

	"andon/internal/domain/counts"
	"andon/internal/domain/limit"
	"andon/internal/lib/durable"
	"andon/internal/lib/slicesx"
)

// adoptStoredCopy takes the counts of other gateways that an earlier process has loaded, as if no time had passed.
// It has to run before the node's goroutine starts.
func (s *saver) adoptStoredCopy() {
	s.hurry = make(chan chan struct{})
	data, err := os.ReadFile(s.cfg.path(othersName))
	if errors.Is(err, fs.ErrNotExist) {
		return
	}
	var reply counts.Reply
	if err == nil {
		err = json.Unmarshal(data, &reply)
	}
	if err != nil {
		s.cfg.Log.Warn("cannot read the stored counts of other gateways, so they count only when the control plane has sent them again", "error", err)
		return
	}
	s.fleet.node.Adopt(&reply, s.cfg.Clock.Mono())
}

// storeCopy keeps the counts of other gateways on disk.
func (s *saver) storeCopy(reply *counts.Reply) {
	path := s.cfg.path(othersName)
	others := slicesx.Filter(reply.Holders, func(h counts.Holder) bool { return len(h.Records) > 0 && h.Name != s.cfg.Name })
	if len(others) == 0 {
		os.Remove(path) // It usually does not exist.
		return
	}
	data, err := json.Marshal(counts.Reply{Holders: others})
	if err == nil {
		err = durable.WriteFile(path, data, 0o600)
	}
	if err != nil {
		s.cfg.Log.Debug("cannot store the counts of other gateways", "error", err)
	}
}

func (s *saver) awaitLoad(canceled <-chan struct{}) {
	if s.hurry == nil || s.hasLoaded.Load() {
		return
	}
	timeout := time.NewTimer(loadTimeout)
	defer timeout.Stop()
	attempted := make(chan struct{})
	hurry := s.hurry
	for {
		select {
		case hurry <- attempted:
			hurry = nil
		case <-attempted:
			return
		case <-canceled:
			return
		case <-timeout.C:
			s.cfg.Log.Warn("the control plane has not sent the counts of rate limits in time, so limits may admit too much until it does")
			return
		}
	}
}

func (s *saver) loadIfDue(ctx context.Context) error {
	began := time.Now()
	isFirst := !s.hasLoaded.Load()
	isOutdated := s.isStale.Load() || began.After(s.nextReload)
	isDue := s.needsOthers.Load() && isOutdated && began.After(s.earliestLoad)
	if !isFirst && !isDue {
		return nil
	}
	s.isStale.Store(false)
	if err := s.load(ctx, isFirst); err != nil {
		s.isStale.Store(true)
		return err
	}
	s.hasLoaded.Store(true)
	s.earliestLoad = began.Add(min(pauseFactor*time.Since(began), reloadInterval))
	s.nextReload = began.Add(reloadInterval)
	if isFirst {
		s.nextReload = began.Add(limit.Silent) // A gateway that was stopping may have saved more since.
	}
	return nil
}

// load hands in the last claims of silent gateways, and then adopts what the control plane has about them.
func (s *saver) load(ctx context.Context, isFirst bool) error {
	cfg := s.cfg
	live, err := s.handInClaims(ctx)
	if err != nil {
		return err
	}
	if !isFirst {
		live = append(live, cfg.Name)
	}
	reply, err := s.send(ctx, counts.Request{Load: true, Starting: isFirst, Except: live})
	if err != nil {
		return err
	}
	cfg.Sessions.Adopt(reply.Sessions, cfg.Clock.Mono())
	cfg.Failovers.Adopt(reply.Models, time.Now(), isFirst)
	err = s.fleet.callNode(ctx, func(node *limit.Node) {
		mono := cfg.Clock.Mono()
		own := slicesx.FindPointer(reply.Holders, func(h *counts.Holder) bool { return h.Name == cfg.Name })
		if own != nil {
			cfg.Limits.Inherit(own.Records, cfg.Limits.Now(mono))
		}
		node.Adopt(reply, mono)
	})
	if err != nil {
		return err
	}
	s.storeCopy(reply)
	return nil
}

// handInClaims sends the last claims of the silent gateways. It returns the names of those that this one hears.
func (s *saver) handInClaims(ctx context.Context) ([]string, error) {
	var live []string
	var claims []counts.Holder
	err := s.fleet.callNode(ctx, func(node *limit.Node) {
		live, claims = node.ListPeers(s.cfg.Clock.Mono())
	})
	if err != nil {
		return nil, err
	}
	for _, holder := range claims {
		for _, batch := range holder.Records.Batches() {
			request := counts.Request{Heard: []counts.Holder{{Name: holder.Name, Records: batch}}}
			if _, err := s.send(ctx, request); err != nil {
				return nil, err
			}
		}
	}
	return live, nil
}

// loadModelsIfDue learns which models have answered other gateways, so that their withdrawal is recognized here too.
func (s *saver) loadModelsIfDue(ctx context.Context) error {
	now := time.Now()
	if now.Before(s.nextModels) {
		return nil
	}
	s.nextModels = now.Add(verifyInterval)
	if !s.cfg.Failovers.NeedsAnswers(now) {
		return nil
	}
	reply, err := s.send(ctx, counts.Request{LoadModels: true})
	if err != nil {
		return err
	}
	s.cfg.Failovers.Adopt(reply.Models, time.Now(), false)
	return nil
}
