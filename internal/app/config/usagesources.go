package config

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"andon/internal/domain/monitoring/usagesource"
	"andon/internal/lib/slicesx"
)

// UsageSource is a model server or a provider account whose own count of output tokens Andon compares with that of
// the gateways.
type UsageSource struct {
	// The source's name in `andon traffic --sources` and in probe results. Required.
	Name string `yaml:"name"`
	// What Andon reads: `metrics` for the Prometheus metrics of vLLM, SGLang, Ray Serve or llama.cpp, or `openai` or
	// `anthropic` for that provider's usage report. Required.
	Type string `yaml:"type"`
	// The name of this server or provider in `gateway.upstreams` on your gateways. Required.
	Upstream string `yaml:"upstream"`
	// For `metrics`: the metrics page of each replica, up to 100, or one Prometheus `/federate` address. Do not use a
	// load balancer, because it would mix the replicas' counters. Start llama.cpp with `--metrics`. In its router
	// mode, Andon reads the models that are running, and never loads one.
	URLs []string `yaml:"urls"`
	// For a provider: an admin key, which is required. For `metrics`: a bearer token, if the pages need one. Andon
	// never shows this key or sends it to gateways.
	Key string `yaml:"key"`
	// For a provider: the IDs of the API keys that your gateways use, such as `apikey_01`, and not the keys
	// themselves. Required. Usage of any other key is a bypass.
	GatewayKeys []string `yaml:"gateway_keys"`
	// For a provider: the IDs of API keys that may bypass Andon. Add `none` to allow usage without a key, such as the
	// provider's playground. While such a key uses a stopped model, the source does not confirm the stop.
	IgnoreKeys []string `yaml:"ignore_keys"`
	// For a provider: another `https://` address for its API. You can use `http://` only for a loopback address.
	BaseURL string `yaml:"base_url"`
	// How often Andon reads the source, 1s to 24h. The default is 10s for `metrics` and 1m for a provider.
	Interval time.Duration `yaml:"interval"`
	// How long Andon waits for late counts before it judges a period, 1s to 45m. The default is 30s for `metrics`
	// and 15m for a provider.
	Delay time.Duration `yaml:"delay"`
	// The length of the periods in which Andon compares the counts, 20s to 24h, and whole minutes for a provider. The
	// default is 15m.
	Window time.Duration `yaml:"window"`
}

// ListUsageSources returns control.usage_sources in the form that the control plane uses.
func (c *Control) ListUsageSources() []usagesource.Settings {
	return slicesx.Map(c.UsageSources, func(s UsageSource) usagesource.Settings { return usagesource.Settings(s) })
}

// completeUsageSources sets the defaults. A duration that is written as 0s stays, so that it is refused.
func (c *Config) completeUsageSources() {
	for i := range c.Control.UsageSources {
		source := &c.Control.UsageSources[i]
		at := fmt.Sprintf("control.usage_sources[%d].", i)
		defaults := usagesource.Defaults(source.Type)
		if !c.Given(at + "interval") {
			source.Interval = defaults.Interval
		}
		if !c.Given(at + "delay") {
			source.Delay = defaults.Delay
		}
		if !c.Given(at + "window") {
			source.Window = defaults.Window
		}
		source.Key = strings.TrimSpace(source.Key) // A key from a file often ends with a line break.
	}
}

// usageSources checks control.usage_sources. An unknown upstream is only a warning, because gateways may have other files.
func (k *checker) usageSources() {
	sources := k.c.Control.ListUsageSources()
	if len(sources) > usagesource.MaxSources {
		k.fail("control.usage_sources", fmt.Sprintf("there are too many usage sources. List at most %d", usagesource.MaxSources))
	}
	names := map[string]bool{}
	for i, source := range sources {
		at := fmt.Sprintf("control.usage_sources[%d].", i)
		source.Check(func(field, detail string, allowed ...string) { k.fail(at+field, detail, allowed...) })
		if names[source.Name] {
			k.fail(at+"name", fmt.Sprintf("%q is a duplicate. Give each usage source a unique name", source.Name))
		}
		names[source.Name] = true
	}
}

// warnOfSourceUpstreams warns about each usage source whose upstream this file's gateway does not have.
func (k *checker) warnOfSourceUpstreams() {
	var names []string
	for _, upstream := range k.c.Gateway.Upstreams {
		names = append(names, upstream.Name)
	}
	if len(names) == 0 {
		return
	}
	for i, source := range k.c.Control.UsageSources {
		if !slices.Contains(names, source.Upstream) {
			detail := fmt.Sprintf("gateway.upstreams has no upstream named %q, so this source confirms nothing unless another gateway has it. Check the name", source.Upstream)
			k.fail(fmt.Sprintf("control.usage_sources[%d].upstream", i), detail, names...)
		}
	}
}

func isUsageSourceSetting(path string) bool { return strings.HasPrefix(path, "control.usage_sources[") }

// redactUsageSource hides the key, a key that was entered in place of its ID, and the parts of a URL that can contain a
// credential.
func redactUsageSource(path, value string) string {
	if strings.HasSuffix(path, ".key") || usagesource.IsSecretKey(value) {
		return hidden
	}
	if !strings.HasSuffix(path, ".urls") && !strings.HasSuffix(path, ".base_url") {
		return value
	}
	address, _, hasQuery := strings.Cut(value, "?")
	if strings.Contains(address, "@") {
		return hidden
	}
	if hasQuery {
		return address + "?" + hidden
	}
	return value
}

var usageSourceList = regexp.MustCompile(`^control\.usage_sources\[\d+\]\.(urls|gateway_keys|ignore_keys)$`)
