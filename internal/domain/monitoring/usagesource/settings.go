// Package usagesource reads how much each model of a model server or a provider was used, by its own count. The
// control plane compares that count with the gateways' to find traffic that bypasses Andon.
//
// A Reader only sends GET requests, follows no redirects, and never puts a key into an error. Data that is missing or
// invalid is an error or is marked as unreadable, and never a count of zero.
package usagesource

import (
	"errors"
	"fmt"
	"net/netip"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"

	"andon/internal/domain/execution/delivery/egress"
	"andon/internal/lib/netproxy"
)

// The types of sources.
const (
	Metrics   = "metrics" // the Prometheus metrics of vLLM, SGLang, Ray Serve or llama.cpp
	OpenAI    = "openai"
	Anthropic = "anthropic"
)

// Limits of the settings.
const (
	MaxSources = 100
	maxURLs    = 100
	maxKeyIDs  = 1000
	maxDelay   = 45 * time.Minute // A poll reads only the last hour of a provider.
	minWindow  = 20 * time.Second
	maxPeriod  = 24 * time.Hour // of the interval and the window
)

// Settings describes one source. config.UsageSource documents the fields, and must have the same ones.
type Settings struct {
	Name        string
	Type        string
	Upstream    string
	URLs        []string
	Key         string // a secret
	GatewayKeys []string
	IgnoreKeys  []string
	BaseURL     string // "": the provider's own address
	Interval    time.Duration
	Delay       time.Duration
	Window      time.Duration
}

// Defaults returns the default interval, delay and window of a type of source.
func Defaults(sourceType string) Settings {
	if sourceType == Metrics {
		return Settings{Type: sourceType, Interval: 10 * time.Second, Delay: 30 * time.Second, Window: 15 * time.Minute}
	}
	return Settings{Type: sourceType, Interval: time.Minute, Delay: 15 * time.Minute, Window: 15 * time.Minute}
}

// IsProvider reports whether the source is a provider's usage report, which counts by minute and by API key.
func (s *Settings) IsProvider() bool { return s.Type == OpenAI || s.Type == Anthropic }

// ReportFault receives a mistake in a field of the settings. Its detail never contains a secret.
type ReportFault func(field, detail string, allowed ...string)

var validName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$`)

// Check reports every mistake in the settings, which must have their defaults.
func (s *Settings) Check(fail ReportFault) {
	if !validName.MatchString(s.Name) {
		fail("name", "a usage source needs a name of up to 64 letters, digits, dots, hyphens and underscores, such as own-server")
	}
	if s.Upstream == "" {
		fail("upstream", "the upstream is missing. Enter the name that this server or provider has in gateway.upstreams")
	}
	if strings.ContainsFunc(s.Key, isInvisible) {
		fail("key", "the key contains a space or another character that no API key has. Check how it was copied")
	}
	switch {
	case s.Type == Metrics:
		s.checkMetrics(fail)
	case s.IsProvider():
		s.checkProvider(fail)
	default:
		fail("type", "the type is missing or unknown", Metrics, OpenAI, Anthropic)
	}
	s.checkDurations(fail)
}

func isInvisible(r rune) bool { return r <= ' ' || r > '~' }

func (s *Settings) checkDurations(fail ReportFault) {
	if s.Interval < time.Second || s.Interval > maxPeriod {
		fail("interval", "the interval is out of range", "1s to 24h")
	}
	if s.Delay < time.Second || s.Delay > maxDelay {
		fail("delay", "the delay is out of range", "1s to 45m")
	}
	if s.Window < minWindow || s.Window > maxPeriod {
		fail("window", "the window is out of range", "20s to 24h")
	} else if s.IsProvider() && s.Window%time.Minute != 0 {
		fail("window", "providers report usage by the minute, so the window must be a whole number of minutes, such as 15m")
	}
}

func (s *Settings) checkMetrics(fail ReportFault) {
	if len(s.URLs) == 0 || len(s.URLs) > maxURLs {
		fail("urls", fmt.Sprintf("a metrics source needs 1 to %d URLs. List each replica's page, such as http://models.internal:8000/metrics", maxURLs))
	}
	for i, address := range s.URLs {
		_, err := parseAddress(address)
		if err != nil {
			fail("urls", fmt.Sprintf("URL %d %v", i+1, err))
		} else if slices.Contains(s.URLs[:i], address) {
			fail("urls", fmt.Sprintf("URL %d is listed twice, so its tokens would count twice. Remove it", i+1))
		}
	}
	const onlyProviders = "this setting applies only to the types openai and anthropic. Remove it"
	if len(s.GatewayKeys) > 0 {
		fail("gateway_keys", onlyProviders)
	}
	if len(s.IgnoreKeys) > 0 {
		fail("ignore_keys", onlyProviders)
	}
	if s.BaseURL != "" {
		fail("base_url", onlyProviders+", and list the pages under urls")
	}
}

func (s *Settings) checkProvider(fail ReportFault) {
	if s.Key == "" {
		fail("key", "the key is missing. Create an admin key at the provider, because ordinary API keys cannot read usage")
	}
	if len(s.URLs) > 0 {
		fail("urls", "this setting applies only to the type metrics. To use another address for a provider, set base_url")
	}
	if len(s.GatewayKeys) == 0 {
		fail("gateway_keys", "list the IDs of the API keys that your gateways use. Otherwise, their own traffic would count as a bypass")
	}
	checkKeyIDs("gateway_keys", s.GatewayKeys, fail)
	checkKeyIDs("ignore_keys", s.IgnoreKeys, fail)
	for i, id := range s.IgnoreKeys {
		if slices.Contains(s.GatewayKeys, id) {
			fail("ignore_keys", fmt.Sprintf("entry %d is also in gateway_keys. Remove it from one of the lists", i+1))
		}
	}
	if s.BaseURL == "" {
		return
	}
	base, err := parseAddress(s.BaseURL)
	switch {
	case err != nil:
		fail("base_url", "the URL "+err.Error())
	case base.RawQuery != "":
		fail("base_url", "the URL must not have a query")
	case base.Scheme == "http" && !netproxy.IsLoopback(base.Hostname()):
		fail("base_url", "the URL must use https://, because it receives the admin key. You can use http:// only on a loopback address")
	}
}

// IsSecretKey reports whether text, which should be the ID of a provider's key, looks like the key itself.
func IsSecretKey(text string) bool { return strings.HasPrefix(text, "sk-") }

func checkKeyIDs(field string, ids []string, fail ReportFault) {
	if len(ids) > maxKeyIDs {
		fail(field, fmt.Sprintf("there are too many keys. List at most %d", maxKeyIDs))
	}
	for i, id := range ids {
		if IsSecretKey(id) {
			fail(field, fmt.Sprintf("entry %d looks like a secret API key. Enter the key's ID instead, which starts with key_ or apikey_", i+1))
		} else if id == "" || len(id) > maxNameBytes || strings.ContainsFunc(id, isInvisible) {
			fail(field, fmt.Sprintf("entry %d is not the ID of an API key. IDs start with key_ or apikey_", i+1))
		}
	}
}

// parseAddress checks a configured URL. Its errors continue a sentence about the URL.
func parseAddress(address string) (*url.URL, error) {
	parsed, err := url.Parse(address)
	if err != nil || parsed.Hostname() == "" || parsed.Scheme != "http" && parsed.Scheme != "https" {
		return nil, errors.New("must start with https:// or http://, followed by a host")
	}
	if parsed.User != nil {
		return nil, errors.New("must not contain a user name or password. Set key instead")
	}
	if parsed.Fragment != "" {
		return nil, errors.New("must not contain a #fragment")
	}
	ip, err := netip.ParseAddr(parsed.Hostname())
	if err == nil && egress.Never(ip) {
		return nil, errors.New("must not point to a link-local, multicast or unspecified address. Use the server's own address")
	}
	return parsed, nil
}
