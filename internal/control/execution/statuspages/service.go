// Package statuspages keeps the files of the status page up to date, and tells operators what they
// publish.
//
// The public part has only messages that an operator released to the public. A customer's page has
// only messages that were released to that customer, and what refusals and the correction policy
// tell it anyway. Exercises appear nowhere. Writing holds no lock that a command waits for, and a
// failure to write delays nothing: it raises an alarm, and the pages show that they are old.
package statuspages

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"sync"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/execution/callers"
	"andon/internal/control/execution/preview"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/state"
	"andon/internal/domain/execution/statuspage"
	"andon/internal/lib/store"
)

// Config says where the pages are written and served.
type Config struct {
	Dir       string      // "": nothing is written
	Perm      fs.FileMode // of new folders
	URL       string      // where Dir is served, without a final slash; "": unknown
	Name      string      // of the organisation; default: the plan's
	AppealURL string      // "": there is no form for appeals
}

// Service is this package's part of a control plane.
type Service struct {
	*core.Core
	callers *callers.Service
	fleet   *fleet.Service
	preview *preview.Service

	mu        sync.Mutex // guards the following; no other lock is taken while it is held
	config    Config
	secret    statuspage.Key
	writtenAt time.Time
	trouble   string
}

// New returns the service. It writes nothing until it is configured.
func New(c *core.Core, callers *callers.Service, fleet *fleet.Service, preview *preview.Service) *Service {
	s := &Service{Core: c, callers: callers, fleet: fleet, preview: preview}
	callers.AppealURL = s.AppealURL
	return s
}

// Module returns the package's routes and its job.
func (c *Service) Module() core.Module {
	return core.Module{
		Routes: c.pageRoutes(),
		Jobs:   []core.Job{{Name: "status page", Run: c.keepWritten}},
	}
}

// Configure replaces the configuration. It may be called at any time.
func (c *Service) Configure(cfg Config) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.config = cfg
}

func (c *Service) configured() Config {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.config
}

// key returns the secret behind the addresses.
func (c *Service) key() (statuspage.Key, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.secret != nil {
		return c.secret, nil
	}
	name, fresh := "status-page.key", []byte(rand.Text())
	if c.config == (Config{}) || c.Cfg.Store == nil {
		return nil, api.NewProblem("unavailable", "This control plane is not configured to publish a status page.")
	}
	data, err := store.ReadOrCreate(c.Cfg.Store, name, fresh)
	if err == nil && len(data) < len(fresh) {
		err = fmt.Errorf("the key file %s is truncated. Restore it from a backup, or delete it to give every customer's status page a new URL", store.Locate(c.Cfg.Store, name))
	}
	if err == nil {
		c.secret = data
	}
	return c.secret, err
}

// PageURL returns the address of an org's page about an incident. Without an org or an incident it
// is that of the front page; "" if the status page has no address.
func (c *Service) PageURL(incident, org string) string {
	base := c.configured().URL
	if base == "" {
		return ""
	}
	key, err := c.key()
	if err != nil || incident == "" || org == "" {
		return base + "/"
	}
	return base + "/" + statuspage.CustomerPath(key.Customer(incident, org))
}

// AppealURL returns the address of the form for appeals, or "".
func (c *Service) AppealURL() string { return c.configured().AppealURL }

// lookEvery is how often the job looks for changes.
const lookEvery = 200 * time.Millisecond

// keepWritten writes the pages when their sources have changed, and before they would look old.
func (c *Service) keepWritten(ctx context.Context) {
	var (
		folder     statuspage.Folder
		was        sources
		due, again time.Time // of the next refresh; no write begins before again
	)
	core.Every(ctx, lookEvery, func(context.Context) {
		began, is := time.Now(), c.sources()
		if is.Dir == "" || began.Before(again) || is == was && began.Before(due) {
			return
		}
		folder.Dir, folder.Perm = is.Dir, is.Perm
		err := c.write(&folder, is.Config)
		if errors.Is(err, errStopping) {
			return
		}
		was, due, again = is, began.Add(statuspage.Refresh), time.Now().Add(min(4*time.Since(began), statuspage.Refresh))
		if c.note(err); err != nil {
			due = began.Add(statuspage.Refresh / 6)
		}
	})
}

// note keeps the result of a write, and raises an alarm if it is the first to fail.
func (c *Service) note(err error) {
	c.mu.Lock()
	if c.trouble = ""; err == nil {
		c.writtenAt = c.Cfg.Now().UTC().Round(0)
	} else {
		c.trouble = err.Error()
	}
	c.mu.Unlock()
	c.NoteFault("the status page cannot be written, and will show that it is out of date", err)
}

// sources tells whether anything has changed that the pages are made of.
type sources struct {
	Config
	revision       uint64
	plan, released int
	erased         int // personal values, among which are the texts of notices
}

func (c *Service) sources() sources {
	is := sources{Config: c.configured()}
	return core.Read(c.Core, func(s *state.State) sources {
		is.erased = len(s.Witness.Erased)
		is.revision = s.Revision
		is.plan = s.Plan.Version()
		is.released = s.Notices.CountPublished()
		return is
	})
}

func (c *Service) write(folder *statuspage.Folder, cfg Config) error {
	key, err := c.key()
	if err != nil {
		return err
	}
	threads, err := c.threadsWithTexts()
	if err != nil {
		return err
	}
	now, policy := c.Cfg.Now(), c.callers.Policy()
	site := &statuspage.Site{Name: cmp.Or(cfg.Name, policy.Org), URL: cfg.URL, AppealURL: cfg.AppealURL, Policy: policy, Incidents: publicIncidents(threads, key, cfg.URL)}
	return folder.Write(site, c.customers(threads, key, cfg.URL, now), now)
}
