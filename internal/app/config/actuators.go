package config

import (
	"fmt"
	"net/url"
	"regexp"
	"strings"

	"andon/internal/domain/execution/actuator/driver"
	"andon/internal/lib/yamlfile"
)

const maxActuators = 100

// completeActuators sets the defaults. A duration that is written as 0s stays, so that it is refused.
func (c *Config) completeActuators() {
	for i := range c.Control.Actuators {
		a, at := &c.Control.Actuators[i], fmt.Sprintf("control.actuators[%d].", i)
		if _, written := c.places[at+"interval"]; !written {
			a.Interval = driver.DefaultInterval
		}
		if _, written := c.places[at+"timeout"]; !written {
			a.Timeout = driver.DefaultTimeout
		}
		a.Kubernetes.Token = strings.TrimSpace(a.Kubernetes.Token)
	}
}

// actuators checks control.actuators.
func (k *checker) actuators() {
	if len(k.c.Control.Actuators) > maxActuators {
		k.fail("control.actuators", fmt.Sprintf("there are too many actuators. List at most %d", maxActuators))
	}
	names := map[string]bool{}
	for i, a := range k.c.Control.Actuators {
		at := fmt.Sprintf("control.actuators[%d].", i)
		a.Check(func(field, detail string) { k.fail(at+field, detail) })
		if names[a.Name] {
			k.fail(at+"name", fmt.Sprintf("%q is a duplicate. Give each actuator a unique name", a.Name))
		}
		names[a.Name] = true
	}
}

func isActuatorSetting(path string) bool { return strings.HasPrefix(path, "control.actuators[") }

// redactActuator hides the values that can contain a credential. Of a URL, it keeps the host.
func redactActuator(path, value string) string {
	switch path[strings.LastIndex(path, ".")+1:] {
	case "token", "body":
		return hidden
	case "url", "server":
		u, err := url.Parse(value)
		if err != nil || u.Host == "" {
			return hidden
		}
		if origin := u.Scheme + "://" + u.Host; value != origin {
			return origin + "/" + hidden
		}
	}
	return value
}

// showMapping returns annotations as they are, and headers without their values.
func showMapping(path string, values map[string]string) map[string]string {
	out := map[string]string{}
	for name, value := range values {
		if out[name] = hidden; strings.HasSuffix(path, ".annotations") {
			out[name] = value
		}
	}
	return out
}

var secretSection = regexp.MustCompile(`^control\.actuators\[\d+\]\.(http|command)(\.(disable|enable|check)(\.headers)?)?$`)

// hideActuatorValue rewords an error about the shape of a section, which would quote what was written there.
func hideActuatorValue(f *yamlfile.Fault) {
	if secretSection.MatchString(f.Path) && len(f.Allowed) == 0 {
		f.Detail = "this setting is repeated or has the wrong form. Write a driver as {disable: ..., enable: ..., check: ...}, " +
			"a request as {url: URL, headers: {NAME: VALUE}}, and a program as [PATH, ARGUMENT]"
	}
}
