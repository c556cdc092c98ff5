package registry

import (
	"context"
	"errors"
	"reflect"
	"time"

	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/lib/store"
	"andon/order"
)

// A command must mean the same while no gateway is running. So the control plane keeps what gateways last reported
// about their models, and reads the names in a correction by that.

const lastCatalogFile = "last-catalog.json"

// Module returns the job that keeps the last catalog.
func (c *Service) Module() core.Module {
	return core.Module{Jobs: []core.Job{{Name: "last catalog", Run: c.keepLastCatalog}}}
}

func (c *Service) keepLastCatalog(ctx context.Context) {
	var saved []order.ModelNames
	if err := store.ReadJSON(c.Cfg.Store, lastCatalogFile, &saved); err != nil && !errors.Is(err, store.ErrNotFound) {
		c.Log.Warn("cannot read the last catalog, so names of models are not resolved until a gateway connects", "error", err)
	}
	if len(saved) > 0 {
		c.View(func(*state.State) { c.lastNames.CompareAndSwap(nil, c.rebuildNames(saved)) })
	}
	var seen *ModelNames
	core.Every(ctx, time.Second, func(context.Context) {
		names := c.ModelNames()
		if names == seen || len(names.reported) == 0 {
			return
		}
		reports := names.listFirstReports()
		if !reflect.DeepEqual(reports, saved) {
			if err := store.WriteJSON(c.Cfg.Store, lastCatalogFile, reports); err != nil {
				if c.Complaints.First(lastCatalogFile) {
					c.Log.Warn("cannot save the last catalog, and will try again", "error", err)
				}
				return
			}
		}
		seen = names
		saved = reports
	})
}

// listFirstReports returns one gateway's report of each entry.
func (n *ModelNames) listFirstReports() (reports []order.ModelNames) {
	for _, m := range n.Catalog.Sorted() {
		if all := n.reported[m.Name]; len(all) > 0 {
			reports = append(reports, *all[0])
		}
	}
	return reports
}

// rebuildNames returns the names that one gateway with these entries has. The caller holds mu.
func (c *Service) rebuildNames(reports []order.ModelNames) *ModelNames {
	p := &Point{names: reports}
	for _, m := range reports {
		p.Models = append(p.Models, m.Name)
	}
	return c.buildNames(map[string]*Point{"": p}, []*Point{p})
}

// NamesForCommands returns the names by which a new correction is read. isLast says that no gateway has reported its
// models, so that they are the last ones that the control plane had.
func (c *Service) NamesForCommands() (names *ModelNames, isLast bool) {
	names = c.ModelNames()
	if last := c.lastNames.Load(); last != nil && len(names.reported) == 0 {
		return last, true
	}
	return names, false
}
