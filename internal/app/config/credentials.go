package config

import (
	"fmt"
	"reflect"
	"strings"
	"unicode"

	"andon/internal/lib/yamlfile"
)

// trim removes white space around credentials that Andon sends. Variables that were read from
// files often end in a newline.
func (c *Config) trim() {
	c.Control.Notices.trim()
	for _, v := range []*string{&c.Control.OIDC.ClientSecret, &c.Gateway.Join, &c.Control.InitialToken, &c.Control.JoinSecret} {
		*v = strings.TrimSpace(*v)
	}
	for i := range c.Control.Alerts {
		c.Control.Alerts[i].Secret = strings.TrimSpace(c.Control.Alerts[i].Secret)
		c.Control.Alerts[i].URL = strings.TrimSpace(c.Control.Alerts[i].URL)
		c.Control.Alerts[i].AppToken = strings.TrimSpace(c.Control.Alerts[i].AppToken)
	}
	for _, secrets := range c.Control.Webhooks.byProvider() {
		for i := range secrets {
			secrets[i] = strings.TrimSpace(secrets[i])
		}
	}
	for i := range c.Gateway.Upstreams {
		c.Gateway.Upstreams[i].Key = strings.TrimSpace(c.Gateway.Upstreams[i].Key)
	}
	for i := range c.Gateway.Detectors {
		c.Gateway.Detectors[i].Key = strings.TrimSpace(c.Gateway.Detectors[i].Key)
	}
}

// texts reports control characters in values, since values are used in headers, addresses and
// names.
func (k *checker) texts(v reflect.Value, path string) {
	switch {
	case v.Kind() == reflect.Struct:
		for _, field := range yamlfile.ListFields(v, "yaml") {
			k.texts(field.Value, yamlfile.Join(path, field.Name))
		}
	case v.Kind() == reflect.Slice:
		for i := range v.Len() {
			k.texts(v.Index(i), fmt.Sprintf("%s[%d]", path, i))
		}
	case v.Kind() != reflect.String || mayHoldLines(path):
	default:
		if i := strings.IndexFunc(v.String(), unicode.IsControl); i >= 0 {
			k.fail(path, fmt.Sprintf("the value contains a control character (%q, after %d bytes). Remove that character", []rune(v.String()[i:])[0], i))
		}
	}
}

// mayHoldLines reports whether the value at a path may contain control characters, such as line
// breaks: a classifier's policy, an actuator's bodies, conditions and arguments, and secrets that are hashed and never sent.
func mayHoldLines(path string) bool {
	if isActuatorSetting(path) {
		return strings.HasSuffix(path, ".body") || strings.HasSuffix(path, "_when") || strings.Contains(path, ".command.")
	}
	return strings.HasSuffix(path, ".policy") || path == "control.token" || path == "gateway.pseudonym_key"
}

// Unset returns the paths of upstreams' and detectors' keys that are set but empty, for example
// by a variable without a value. No credential is sent with such a key.
func (c *Config) Unset() (paths []string) {
	add := func(list string, i int, key string) {
		if path := fmt.Sprintf("gateway.%s[%d].key", list, i); key == "" && c.Given(path) {
			paths = append(paths, path)
		}
	}
	for i, u := range c.Gateway.Upstreams {
		if u.KeyFile == "" {
			add("upstreams", i, u.Key)
		}
	}
	for i, d := range c.Gateway.Detectors {
		add("detectors", i, d.Key)
	}
	return paths
}
