package alerts

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/state"
	"andon/internal/domain/controlconfig"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/store"
)

// DestinationsFile has the settings and the secrets of the destinations that administrators have added. The ledger
// decides which of them exist, so a destination is written here before its entry, and removed after its deletion.
const DestinationsFile = "alert-destinations.json"

type destinationsFile struct {
	Destinations []controlconfig.AlertEndpoint `json:"destinations"`
}

func readDestinations(files store.Store) ([]controlconfig.AlertEndpoint, error) {
	var file destinationsFile
	err := store.ReadJSON(files, DestinationsFile, &file)
	switch {
	case errors.Is(err, store.ErrNotFound):
		return nil, nil
	case errors.Is(err, store.ErrDamaged):
		return nil, store.ErrDamaged // The parser's error can quote a secret.
	}
	return file.Destinations, err
}

func (c *Service) saveDestinationsLocked(all []controlconfig.AlertEndpoint) error {
	file := destinationsFile{Destinations: all}
	if err := store.WriteJSON(c.Cfg.Store, DestinationsFile, file); err != nil {
		return err
	}
	c.stored = all
	if err := store.WriteJSON(c.Cfg.LocalStore, DestinationsFile, file); err != nil {
		c.Log.Error("cannot copy the alert destinations to this machine, so it may alert the wrong ones while the database is down", "error", err)
	}
	return nil
}

// combineDestinations returns all destinations with their defaults. If two have one name, the configured one counts.
func combineDestinations(configured, added []controlconfig.AlertEndpoint) (all []controlconfig.AlertEndpoint) {
	for _, settings := range slices.Concat(configured, added) {
		if !hasName(all, settings.Label()) {
			all = append(all, settings.WithDefaults())
		}
	}
	return all
}

// FindNameClash returns the index of a configured destination that has the name of an added one, or -1.
func FindNameClash(files store.Store, configured []controlconfig.AlertEndpoint) int {
	added, _ := readDestinations(files) // The control plane reports a damaged file.
	return slices.IndexFunc(configured, func(e controlconfig.AlertEndpoint) bool { return hasName(added, e.Label()) })
}

func hasName(all []controlconfig.AlertEndpoint, name string) bool {
	return slices.ContainsFunc(all, func(e controlconfig.AlertEndpoint) bool { return e.Label() == name })
}

// OpenAlerts reads the destinations and their progress. A new webhook gets alerts from now on.
func (c *Service) OpenAlerts() (err error) {
	if faults := controlconfig.CheckAlerts(c.Cfg.Alerts); len(faults) > 0 {
		f := faults[0]
		return fmt.Errorf("alert endpoint %d: %s: %s", f.Index, f.Field, f.Detail)
	}
	c.cursors, err = openCursors(c.Cfg.Store)
	if !c.canStartDespite(err, "cannot read which alerts were already sent, so endpoints will get only new alerts") {
		return err
	}
	c.health, err = openHealthFile(c.Cfg.Store)
	if !c.canStartDespite(err, "cannot read which alert endpoints were failing, so test each endpoint again") {
		return err
	}
	c.stored, err = readDestinations(c.Cfg.Store)
	if !c.canStartDespite(err, "cannot read "+DestinationsFile+", so delete the added alert destinations and add them again") {
		return err
	}
	c.Configure(c.Cfg.Alerts)
	return nil
}

// canStartDespite logs a damaged file, which must not prevent stops. It returns false if the store is unavailable.
func (c *Service) canStartDespite(err error, consequence string) bool {
	if store.IsUnavailable(err) {
		return false
	}
	if err != nil {
		c.Log.Error(consequence, "error", err)
	}
	return true
}

// Configure replaces the destinations of the configuration file. One that keeps its name keeps its waiting alerts.
func (c *Service) Configure(configured []controlconfig.AlertEndpoint) {
	c.changing.Lock()
	defer c.changing.Unlock()
	c.configured = configured
	c.updateDestinationsLocked()
}

func (c *Service) listDestinations() []*destination {
	if all := c.destinations.Load(); all != nil {
		return *all
	}
	return nil
}

// readAdded returns the added destinations as the ledger has them, by name.
func (c *Service) readAdded() map[string]entry.AlertDestinationBody {
	return core.Read(c.Core, func(s *state.State) map[string]entry.AlertDestinationBody {
		return maps.Clone(s.Alert.Added)
	})
}

// reconcileAddedLocked returns the settings of the ledger's destinations, and removes all other stored secrets.
func (c *Service) reconcileAddedLocked() (added []controlconfig.AlertEndpoint) {
	recorded := c.readAdded()
	added = slicesx.Filter(c.stored, func(e controlconfig.AlertEndpoint) bool { return recorded[e.Name].ID == e.ID })
	if len(added) < len(c.stored) {
		if err := c.saveDestinationsLocked(slices.Clone(added)); err != nil {
			c.Log.Error("cannot remove the secret of a deleted alert destination, and will try again at the next start", "error", err)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(recorded)) {
		if hasName(c.configured, name) {
			c.Alarm("the added alert destination " + name + " gets no alerts until you rename the one in control.alerts that has the same name")
		}
		if !hasName(added, name) {
			lost := recorded[name]
			added = append(added, controlconfig.AlertEndpoint{Name: name, ID: lost.ID, Kind: lost.Kind, Events: lost.Events, Details: lost.Details})
		}
	}
	return added
}

// updateDestinationsLocked makes the running destinations match the configuration and the ledger.
func (c *Service) updateDestinationsLocked() {
	wanted := combineDestinations(c.configured, c.reconcileAddedLocked())
	unchanged := map[string]*destination{}
	for _, e := range c.listDestinations() {
		if slices.ContainsFunc(wanted, e.hasSettings) {
			unchanged[e.Name] = e
			continue
		}
		if e.stop != nil {
			e.stop()
			e.running.Wait()
		}
		if !hasName(wanted, e.Name) {
			c.discardStateFiles(e.Name)
		}
	}
	c.cursors.keep(func(name string) bool { return hasName(wanted, strings.TrimSuffix(name, storageCursor)) })
	all := slicesx.Map(wanted, func(settings controlconfig.AlertEndpoint) *destination {
		if e := unchanged[settings.Name]; e != nil {
			return e
		}
		return c.openDestination(settings)
	})
	c.destinations.Store(&all)
	c.startDestinationsLocked()
}

// openDestination returns a destination with its stored progress.
func (c *Service) openDestination(settings controlconfig.AlertEndpoint) *destination {
	e := &destination{receiver: newReceiver(settings, c.Cfg.Network, c.Cfg.Notices.Private, c.Cfg.Now)}
	size := core.Read(c.Core, func(s *state.State) uint64 { return s.Size })
	next, known := c.cursors.of(e.Name)
	if next > size {
		c.Log.Error("an alert endpoint's saved position is past the end of the audit log, so the endpoint will get only new alerts", "endpoint", e.Name, "sent", next, "entries", size)
		known = false
	}
	if !known {
		next = size
		if err := c.cursors.set(e.Name, next); err != nil {
			c.Log.Error("cannot save which alerts were sent, so this endpoint may miss alerts after a crash", "endpoint", e.Name, "error", err)
		}
	}
	e.read = next
	e.saved = next
	e.unswept = next
	c.loadOpenAlerts(e, !known)
	c.restoreHealth(e)
	if e.hasLostSecret() {
		e.recordFailedTest(c.Cfg.Now().UTC().Round(0), errSecretLost.Error())
	} else if e.app != nil {
		e.board = c.loadBoard(e)
	}
	return e
}

// startDestinationsLocked starts the goroutines of the destinations that have none, if the control plane is running.
func (c *Service) startDestinationsLocked() {
	if c.delivering == nil || c.delivering.Err() != nil {
		return
	}
	for _, e := range c.listDestinations() {
		if e.stop != nil {
			continue
		}
		ctx, stop := context.WithCancel(c.delivering)
		e.stop = stop
		if e.IsHeartbeat() {
			c.startBeatsLocked(ctx, e)
			continue
		}
		e.running.Go(func() { c.Guard.Keep(ctx.Done(), "alerts", func() { c.deliver(ctx, e) }) })
		e.running.Go(func() { c.Guard.Keep(ctx.Done(), "alerts about the disk", func() { c.watchStorage(ctx, e) }) })
		if e.board != nil {
			e.running.Go(func() { c.Guard.Keep(ctx.Done(), "messages in Slack", func() { c.keepMessagesCurrent(ctx, e) }) })
			e.running.Go(func() { c.Guard.Keep(ctx.Done(), "clicks in Slack", func() { c.receiveClicks(ctx, e) }) })
		}
	}
}

// deliverAll lets the destinations get their alerts until ctx ends.
func (c *Service) deliverAll(ctx context.Context) {
	c.changing.Lock()
	c.delivering = ctx
	c.startDestinationsLocked()
	c.changing.Unlock()

	<-ctx.Done()
	c.changing.Lock()
	defer c.changing.Unlock()
	for _, e := range c.listDestinations() {
		e.running.Wait()
	}
}
