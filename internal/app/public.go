package app

import (
	"cmp"
	"strings"

	"andon/internal/app/config"
	"andon/internal/control/execution/statuspages"
	"andon/internal/domain/execution/statuspage"
	"andon/internal/gateway/settings"
)

// reportFormURL returns the address at which operators can open the public report form; "" if there is none.
func (a *App) reportFormURL() string { return cmp.Or(a.cfg.Control.Reports.URL, a.reports) }

// appealURL returns the public address of the form for appeals; "" if it is not known. Only `make
// run` takes the listener's address for it: elsewhere, callers may reach the form by another.
func (a *App) appealURL() string {
	base := a.cfg.Control.Reports.URL
	if base == "" && a.dev {
		base = a.reports
	}
	if base == "" {
		return ""
	}
	return strings.TrimRight(base, "/") + "/appeal"
}

// configureStatusPage tells the control plane where its public pages are.
func (a *App) configureStatusPage() {
	c, folder := &a.cfg.Control.StatusPage, locateStatusPage(a.cfg)
	cfg := statuspages.Config{Dir: folder.Dir, Perm: folder.Perm, URL: strings.TrimRight(c.URL, "/"), Name: c.Name,
		AppealURL: cmp.Or(strings.ReplaceAll(a.cfg.Gateway.AppealURL, settings.RequestMark, ""), a.appealURL())}
	a.control.StatusPages().Configure(cfg)
}

func locateStatusPage(c *config.Config) *statuspage.Folder {
	folder := &statuspage.Folder{Dir: c.StatusPageDir(), Perm: 0o700}
	if c.Control.StatusPage.Dir != "" {
		folder.Perm = 0o755
	}
	return folder
}

// withLinks returns a gateway's settings with the public pages of the control plane in this process,
// where they name no others.
func (a *App) withLinks(g settings.Gateway) settings.Gateway {
	if a.parts&Control == 0 {
		return g
	}
	if form := a.appealURL(); g.AppealURL == "" && form != "" {
		g.AppealURL = form + "?request=" + settings.RequestMark
	}
	g.NoticeURL = cmp.Or(g.NoticeURL, a.cfg.Control.StatusPage.URL)
	return g
}
