package config

import (
	"fmt"
	"strings"
	"time"

	"andon/internal/domain/recovery/measure"
	"andon/internal/gateway/settings"
	"andon/internal/lib/webhook"
)

// Webhooks has the signing secrets of the providers' safety webhooks: one for each project that
// sends them, and two while a secret is replaced.
type Webhooks struct {
	// The signing secrets of the OpenAI webhooks that you point at `/api/v1/signals/openai`. Each begins with
	// `whsec_`. List both secrets during a rotation.
	OpenAI []string `yaml:"openai"`
	// The signing secrets of the Anthropic webhooks that you point at `/api/v1/signals/anthropic`. Each begins with
	// `whsec_`. List both secrets during a rotation.
	Anthropic []string `yaml:"anthropic"`
}

// Reports configures the public report form.
type Reports struct {
	// The host and port of the public forms. Nothing else is served there. By default the forms are off, except that
	// `andon dev` picks a free port.
	Listen string `yaml:"listen"`
	// The public URL of the forms. Set it so that notices and customer pages link to the appeal form. Refusals from
	// a gateway in the same process also link there, unless it has an `appeal_url`.
	URL string `yaml:"url"`
	// The TLS settings for the `listen` address.
	TLS settings.TLS `yaml:"tls"`
	// Your organization's name, which appears at the top of each page.
	Name string `yaml:"name"`
	// Optional plain text to show above the form, such as who reads reports and how long you keep them.
	Notice string `yaml:"notice"`
}

// Thresholds are the values above which `andon incidents metrics` counts a sample as too high.
type Thresholds struct {
	// The target time from the start of an incident to its detection. A threat's `detect_within` in the plan
	// overrides it.
	Detect time.Duration `yaml:"detect"`
	// The target time from the opening of a case until an operator assesses it.
	Triage time.Duration `yaml:"triage"`
	// The target time from the detection of an incident to its first correction.
	Decide time.Duration `yaml:"decide"`
	// The target time from applying a correction until every connected gateway enforces it.
	Effect time.Duration `yaml:"effect"`
	// The target time from applying a correction until its verdict is `verified`.
	Verify time.Duration `yaml:"verify"`
	// The target time from the start of an incident's first correction to the end of its last correction.
	Restore time.Duration `yaml:"restore"`
	// The highest acceptable number of requests served between an incident's first signal and the enforcement of the
	// correction that contained it.
	Exposure int `yaml:"exposure"`
	// The highest acceptable percentage of corrections that turn out to be unjustified, among those with a verdict.
	WrongPercent int `yaml:"wrong_percent"`
}

func (w *Webhooks) byProvider() map[string][]string {
	return map[string][]string{"openai": w.OpenAI, "anthropic": w.Anthropic}
}

// Keys returns the keys of the secrets by provider. The configuration must have been checked.
func (w *Webhooks) Keys() map[string][][]byte {
	keys := map[string][][]byte{}
	for name, secrets := range w.byProvider() {
		for _, secret := range secrets {
			if key, err := webhook.ParseSecret(secret); err == nil {
				keys[name] = append(keys[name], key)
			}
		}
	}
	return keys
}

// webhookSecrets reports whether the value at a path has secrets of webhooks.
func webhookSecrets(path string) bool {
	return strings.HasPrefix(path, "control.webhooks.") || strings.HasPrefix(path, "gateway.hooks.anthropic.secrets")
}

// intake checks control.webhooks, control.reports, control.status_page and control.thresholds.
func (k *checker) intake() {
	c := &k.c.Control
	for name, secrets := range c.Webhooks.byProvider() {
		for i, secret := range secrets {
			if _, err := webhook.ParseSecret(secret); err != nil {
				k.fail("control.webhooks."+name, fmt.Sprintf("secret %d is not valid: %v. Copy it again from the provider's webhook settings", i+1, err))
			}
		}
	}
	k.address("control.reports.listen", c.Reports.Listen, false)
	k.publicAddress("control.reports.url", c.Reports.URL)
	k.publicAddress("control.status_page.url", c.StatusPage.URL)
	if c.Thresholds.WrongPercent > 100 {
		k.fail("control.thresholds.wrong_percent", fmt.Sprintf("%d is not a valid percentage", c.Thresholds.WrongPercent), "0 to 100")
	}
}

// Limits returns the thresholds in the form that the control plane uses.
func (t Thresholds) Limits() measure.Thresholds { return measure.Thresholds(t) }
