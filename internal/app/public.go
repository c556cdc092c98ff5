package app

import (
	"cmp"
	"strings"

	"andon/internal/control/execution/statuspages"
	"andon/internal/gateway/settings"
)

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
	c := &a.cfg.Control.StatusPage
	cfg := statuspages.Config{Dir: a.cfg.StatusPageDir(), Perm: 0o700, KeyFile: a.cfg.Layout().StatusPageKey(), URL: strings.TrimRight(c.URL, "/"), Name: c.Name,
		AppealURL: cmp.Or(strings.ReplaceAll(a.cfg.Gateway.AppealURL, settings.RequestMark, ""), a.appealURL())}
	if c.Dir != "" {
		cfg.Perm = 0o755
	}
	a.control.StatusPages().Configure(cfg)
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
