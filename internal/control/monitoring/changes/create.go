package changes

import (
	"cmp"
	"net/url"
	"strings"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/change"
	"andon/internal/ops"
)

// maxAhead is how far in the future a deployment can be dated.
const maxAhead = time.Hour

func (c *Service) createRoutes() []core.Route {
	return []core.Route{
		core.HandleBody(ops.CreateChange, c.createChange),
	}
}

func (c *Service) createChange(cl *core.Call, b api.NewChange) (api.RecentChange, error) {
	now := c.Cfg.Now()
	if err := checkChange(b, now); err != nil {
		return api.RecentChange{}, err
	}
	v := api.RecentChange{At: cmp.Or(b.At.UTC(), now.UTC()), Kind: api.ChangeDeployment, Says: b.Says, URL: b.URL, By: b.By}
	if b.Model != "" {
		names := c.registry.ModelNames()
		v.Model = names.ModelMeant(b.Model)
		if names.Catalog[v.Model] == nil {
			return api.RecentChange{}, names.Unknown("model", b.Model)
		}
	}
	entries, err := c.Execute(cl.R.Context(), cl.Op.ID, func(*state.State, time.Time) ([]core.Draft, error) {
		return []core.Draft{{Kind: change.TypeRecorded, Body: change.Record{RecentChange: v}}}, nil
	})
	if err != nil {
		return api.RecentChange{}, err
	}
	for _, e := range entries {
		if e.Type == change.TypeRecorded {
			v.ID = change.FormatID(e.Seq)
		}
	}
	v.By = cmp.Or(v.By, cl.Op.Name)
	return v, nil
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
