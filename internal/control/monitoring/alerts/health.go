package alerts

import (
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"andon/internal/lib/slicesx"
	"andon/internal/lib/store"
	"andon/internal/lib/words"
)

// The health of endpoints is stored, so that a restart or a failover cannot make a broken pager look ready.

const (
	healthFileName = "alert-health.json"
	maxStoredError = 1000
)

// endpointHealth is what is remembered about one endpoint.
type endpointHealth struct {
	Name         string    `json:"name"`
	Address      string    `json:"address"` // a digest, because the URL may be a secret
	HasAccepted  bool      `json:"has_accepted"`
	FailingSince time.Time `json:"failing_since,omitzero"`
	Error        string    `json:"error,omitempty"`
}

// healthFile holds the health of all endpoints as it was last stored.
type healthFile struct {
	mu        sync.Mutex
	Endpoints []endpointHealth `json:"endpoints"`
}

// openHealthFile reads the file. On error it also returns an empty one, with which every endpoint is untested.
func openHealthFile(files store.Store) (*healthFile, error) {
	file := &healthFile{}
	err := store.ReadJSON(files, healthFileName, file)
	if errors.Is(err, store.ErrNotFound) {
		return file, nil
	}
	if err != nil {
		return &healthFile{}, err
	}
	return file, nil
}

// restoreHealth gives an endpoint its stored health. A renamed endpoint keeps it, and one with a new URL does not.
func (c *Service) restoreHealth(e *destination) {
	c.health.mu.Lock()
	defer c.health.mu.Unlock()
	sameAddress := slicesx.Filter(c.health.Endpoints, func(h endpointHealth) bool { return h.Address == e.digest })
	if len(sameAddress) == 0 {
		return
	}
	sameName := slices.IndexFunc(sameAddress, func(h endpointHealth) bool { return h.Name == e.Name })
	stored := sameAddress[max(sameName, 0)]
	e.accepted = stored.HasAccepted
	e.failing = stored.FailingSince
	e.err = stored.Error
}

// saveHealth stores the health of all endpoints, if it has changed.
func (c *Service) saveHealth() {
	file := c.health
	file.mu.Lock()
	defer file.mu.Unlock()
	current := slicesx.Map(c.listDestinations(), (*destination).readHealth)
	if slices.Equal(current, file.Endpoints) {
		return
	}
	err := store.WriteJSON(c.Cfg.Store, healthFileName, &healthFile{Endpoints: current})
	if err == nil {
		file.Endpoints = current
	} else if c.Complaints.First("alert health " + err.Error()) {
		c.Log.Error("cannot save which alert endpoints are failing, so test each endpoint again after a restart", "error", err)
	}
}

func (e *destination) readHealth() endpointHealth {
	progress := e.readProgress()
	return endpointHealth{
		Name:         e.Name,
		Address:      e.digest,
		HasAccepted:  progress.accepted,
		FailingSince: progress.failing,
		Error:        strings.ToValidUTF8(words.Clip(progress.err, maxStoredError), ""),
	}
}

func (e *destination) readProgress() alertProgress {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.alertProgress
}

func (p *alertProgress) recordFailedTest(now time.Time, cause string) {
	if p.failing.IsZero() {
		p.failing = now
	}
	p.err = cause
}

// recordAcceptedTest ends a failure. If alerts are waiting, their immediate retry decides instead.
func (p *alertProgress) recordAcceptedTest(now time.Time) {
	p.accepted = true
	p.tested = now
	if p.waiting == 0 {
		p.failing = time.Time{}
		p.err = ""
		p.alarmed = false
	}
}
