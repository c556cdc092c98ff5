package config

import (
	"fmt"
	"strings"
	"time"

	"andon/internal/control/core"
	"andon/internal/domain/recovery/measure"
	"andon/internal/gateway/settings"
)

// Webhooks has the signing secrets of the providers' safety webhooks: one for each project that
// sends them, and two while a secret is replaced.
type Webhooks struct {
	// The secrets of OpenAI's webhooks to `/api/v1/signals/openai`, each beginning with `whsec_`.
	OpenAI []string `yaml:"openai"`
	// The secrets of Anthropic's webhooks to `/api/v1/signals/anthropic`, each beginning with `whsec_`.
	Anthropic []string `yaml:"anthropic"`
}

// Reports configures the public report form.
type Reports struct {
	// The address of the form, which serves nothing else. Left out, there is no form; `make run`
	// takes a free port.
	Listen string `yaml:"listen"`
	// The address at which the public reaches `listen`. Notices and customers' pages link to its form for
	// appeals, and so do refusals of a gateway in the same process that has no `appeal_url`.
	URL string `yaml:"url"`
	// TLS of `listen`.
	TLS settings.TLS `yaml:"tls"`
	// The name of your organisation, at the top of each page.
	Name string `yaml:"name"`
	// Plain text above the form, such as who reads reports and how long they are kept.
	Notice string `yaml:"notice"`
}

// Thresholds are the values above which `andon incidents metrics` counts a sample as too high.
type Thresholds struct {
	// Time to detect, for incidents whose threat has no `detect_within` in the plan.
	Detect time.Duration `yaml:"detect"`
	// Time to triage a case.
	Triage time.Duration `yaml:"triage"`
	// Time from the detection to the first restriction.
	Decide time.Duration `yaml:"decide"`
	// Time for a restriction to take effect.
	Effect time.Duration `yaml:"effect"`
	// Time until a restriction is confirmed.
	Verify time.Duration `yaml:"verify"`
	// Time until the restrictions of an incident have ended.
	Restore time.Duration `yaml:"restore"`
	// Requests served between the first signal and the effect.
	Exposure int `yaml:"exposure"`
	// Wrong restrictions, in percent of those that were judged.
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
			if key, err := core.WebhookKey(secret); err == nil {
				keys[name] = append(keys[name], key)
			}
		}
	}
	return keys
}

// webhookSecrets reports whether the value at a path has secrets of webhooks.
func webhookSecrets(path string) bool { return strings.HasPrefix(path, "control.webhooks.") }

// intake checks control.webhooks, control.reports, control.status_page and control.thresholds.
func (k *checker) intake() {
	c := &k.c.Control
	for name, secrets := range c.Webhooks.byProvider() {
		for i, secret := range secrets {
			if _, err := core.WebhookKey(secret); err != nil {
				k.fail("control.webhooks."+name, fmt.Sprintf("secret %d: %v; copy it from the provider's page of the webhook", i+1, err))
			}
		}
	}
	k.address("control.reports.listen", c.Reports.Listen, false)
	k.publicAddress("control.reports.url", c.Reports.URL)
	k.publicAddress("control.status_page.url", c.StatusPage.URL)
	if c.Thresholds.WrongPercent > 100 {
		k.fail("control.thresholds.wrong_percent", fmt.Sprintf("is %d", c.Thresholds.WrongPercent), "0 to 100")
	}
}

// Limits returns the thresholds in the form that the control plane uses.
func (t Thresholds) Limits() measure.Thresholds { return measure.Thresholds(t) }
