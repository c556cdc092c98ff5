package config

import (
	"fmt"
	"net/url"
	"strings"

	"andon/api"
	"andon/correction"
	"andon/internal/domain/controlconfig"
)

// Endpoints returns control.alerts in the form that the control plane uses.
func (c *Control) Endpoints() []controlconfig.AlertEndpoint {
	var out []controlconfig.AlertEndpoint
	for _, a := range c.Alerts {
		out = append(out, controlconfig.AlertEndpoint{
			Name:     a.Name,
			Kind:     api.AlertKind(a.Kind),
			URL:      a.URL,
			Secret:   a.Secret,
			Events:   a.Events,
			Details:  a.Details,
			AppToken: a.AppToken,
			Channel:  a.Channel,
			Every:    correction.Duration(a.Every),
		})
	}
	return out
}

// alerts checks control.alerts.
func (k *checker) alerts() {
	for _, f := range controlconfig.CheckAlerts(k.c.Control.Endpoints()) {
		k.fail(fmt.Sprintf("control.alerts[%d].%s", f.Index, f.Field), f.Detail, f.Allowed...)
	}
}

// alertSecret reports whether the value at a path is the secret of an alert endpoint.
func alertSecret(path string) bool {
	return strings.HasPrefix(path, "control.alerts[") && (strings.HasSuffix(path, ".secret") || strings.HasSuffix(path, ".app_token"))
}

// isAlertURL reports whether the value at a path is the URL of an alert destination.
func isAlertURL(path string) bool {
	return strings.HasPrefix(path, "control.alerts[") && strings.HasSuffix(path, ".url")
}

// redactAlertURL keeps only the scheme and the host, because the rest of a chat's URL is its secret.
func redactAlertURL(value string) string {
	u, err := url.Parse(value)
	if err != nil || u.Host == "" {
		return hidden
	}
	origin := u.Scheme + "://" + u.Host
	if strings.TrimSuffix(value, "/") == origin {
		return value
	}
	return origin + "/" + hidden
}
