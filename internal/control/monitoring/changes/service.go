// Package changes answers the question "what changed?". It records deployments and the changes that gateways report,
// and lists them together with other entries of the ledger.
//
// To add a source that already writes ledger entries, list their type in kindsByType. Any other source adds its
// records in draftDetected.
package changes

import (
	"cmp"
	"net/http"
	"net/url"
	"strings"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/monitoring/signallog"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/change"
	"andon/internal/lib/slicesx"
	"andon/internal/ops"
)

// maxAhead is how far in the future a deployment can be dated.
const maxAhead = time.Hour

// Service is this package's part of a control plane.
type Service struct {
	*core.Core
	fleet   *fleet.Service
	signals *signallog.Service
}

// New returns the service.
func New(c *core.Core, fleet *fleet.Service, signals *signallog.Service) *Service {
	return &Service{c, fleet, signals}
}

// Module returns the package's routes, clock and job.
func (c *Service) Module() core.Module {
	return core.Module{Clock: c.draftDetected, Jobs: []core.Job{{Name: "model versions", Run: c.watchVersions}}, Routes: []core.Route{
		core.HandleRaw(ops.ListChanges.Spec, c.getChanges),
		core.Unconverted(ops.CreateChange, c.postChange),
	}}
}

func (c *Service) postChange(cl *core.Call, b api.NewChange) error {
	now := c.Cfg.Now()
	if err := checkChange(b, now); err != nil {
		return err
	}
	v := api.RecentChange{At: cmp.Or(b.At.UTC(), now.UTC()), Kind: api.ChangeDeployment, Says: b.Says, URL: b.URL, By: b.By}
	if b.Model != "" {
		names := c.fleet.ModelNames()
		if v.Model = names.ModelMeant(b.Model); names.Catalog[v.Model] == nil {
			return names.Unknown("model", b.Model)
		}
	}
	if _, err := c.Execute(cl.R.Context(), cl.Op.ID, func(*state.State, time.Time) ([]core.Draft, error) {
		return []core.Draft{{Kind: change.TypeRecorded, Body: change.Record{RecentChange: v}}}, nil
	}); err != nil {
		return err
	}
	v.By = cmp.Or(v.By, cl.Op.Name)
	return cl.Reply(http.StatusCreated, v)
}

func checkChange(b api.NewChange, now time.Time) error {
	link, err := url.Parse(b.URL)
	switch {
	case strings.TrimSpace(b.Says) == "":
		return api.BadField("says", "The description is empty. Say what changed.")
	case b.At.After(now.Add(maxAhead)):
		return api.BadField("at", "The time is more than an hour in the future. Record a change when it happens, and check the sender's clock.")
	case !b.At.IsZero() && b.At.Unix() < 0:
		return api.BadField("at", "The time is before 1970. Check the sender's clock.")
	case b.URL != "" && (err != nil || link.Host == "" || link.User != nil || link.Scheme != "http" && link.Scheme != "https"):
		return api.BadField("url", "The URL must begin with https:// or http://, and must not contain credentials.")
	}
	return cmp.Or(api.CheckLine("says", b.Says, 1000), api.CheckLine("url", b.URL, 1000), api.CheckLine("by", b.By, 200))
}

// draftDetected drafts the changes that gateways have reported. Those of a gateway's setup are written together with
// its new description. The caller holds mu.
func (c *Service) draftDetected(s *state.State, _ time.Time) []core.Draft {
	var reports []change.Record
	now := c.Cfg.Now()
	for _, p := range c.fleet.Points {
		if now.Before(p.Lease) {
			reports = append(reports, p.PromptChanges...)
		}
		if p.Known {
			continue
		}
		if before := s.Points[p.Gateway]; before != nil {
			reports = append(reports, change.CompareSetups(before.Setup, p.Setup, "(first seen on gateway "+p.Gateway+")", now)...)
		} else if before = c.findPredecessor(s, p, now); before != nil {
			reports = append(reports, change.CompareSetups(before.Setup, p.Setup, "(new gateway "+p.Gateway+", compared with "+before.Name+")", now)...)
		}
	}
	return draftNew(s, reports, now)
}

// draftNew drafts the reported changes that are not recorded yet.
func draftNew(s *state.State, reports []change.Record, now time.Time) []core.Draft {
	return slicesx.Map(s.Changes.SelectNew(reports, now), func(r change.Record) core.Draft { return core.Draft{Kind: change.TypeRecorded, Body: r} })
}

// findPredecessor returns the gateway with which to compare a new one, because a rollout can replace gateways by others
// with new names. It returns nil if a connected gateway has the same setup, or if none has any of its models.
func (c *Service) findPredecessor(s *state.State, p *fleet.Point, now time.Time) (found *entry.PointBody) {
	var seen time.Time
	for name, recorded := range s.Points {
		other := c.fleet.Points[name]
		switch {
		case other == nil:
		case now.Before(other.Lease) && recorded.Setup.Equal(p.Setup):
			return nil
		case !other.Seen.Before(seen) && slicesx.Overlap(recorded.Models, p.Models):
			found, seen = recorded, other.Seen
		}
	}
	return found
}
