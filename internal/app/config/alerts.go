package config

import (
	"fmt"
	"strings"

	"andon/internal/domain/controlconfig"
)

// Endpoints returns control.alerts in the form that the control plane uses.
func (c *Control) Endpoints() []controlconfig.AlertEndpoint {
	var out []controlconfig.AlertEndpoint
	for _, a := range c.Alerts {
		out = append(out, controlconfig.AlertEndpoint{Name: a.Name, URL: a.URL, Secret: a.Secret, Events: a.Events})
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
	return strings.HasPrefix(path, "control.alerts[") && strings.HasSuffix(path, ".secret")
}
