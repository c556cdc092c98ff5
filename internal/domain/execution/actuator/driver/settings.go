package driver

import (
	"cmp"
	"fmt"
	"net/url"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"time"

	"golang.org/x/net/http/httpguts"
)

// Settings is one item of control.actuators.
type Settings struct {
	// The actuator's name in `andon actuators`. Required.
	Name string `yaml:"name"`
	// The models to stop at level L3 before the target is disabled. Enabling does not lift that stop.
	Models []string `yaml:"models"`
	// How often Andon checks the target and repeats an unconfirmed action, at least 1s. The default is 10s.
	Interval time.Duration `yaml:"interval"`
	// How long an action can stay unconfirmed before Andon sends an alert, at least 1s. The default is 1m.
	Timeout time.Duration `yaml:"timeout"`
	// The driver that scales a Deployment, StatefulSet or LeaderWorkerSet to zero. Set exactly one driver.
	Kubernetes Kubernetes `yaml:"kubernetes"`
	// The driver that sends HTTP requests, for example to a feature flag service.
	HTTP HTTP `yaml:"http"`
	// The driver that runs programs, with no shell, an empty environment and a 10-second limit.
	Command Command `yaml:"command"`
}

// Kubernetes names a workload.
type Kubernetes struct {
	// The URL of the API server. Omit `server`, `token` and `ca` to use the pod's service account.
	Server string `yaml:"server"`
	// The bearer token for the API server.
	Token string `yaml:"token"`
	// A PEM file with the API server's certificate authority. The default is the system's authorities.
	CA string `yaml:"ca"`
	// The namespace of the workload. Required.
	Namespace string `yaml:"namespace"`
	// The name of a Deployment. Set exactly one of `deployment`, `statefulset` and `leaderworkerset`.
	Deployment string `yaml:"deployment"`
	// The name of a StatefulSet.
	StatefulSet string `yaml:"statefulset"`
	// The name of a LeaderWorkerSet.
	LeaderWorkerSet string `yaml:"leaderworkerset"`
	// Annotations that keep KEDA, KServe, Flux or Argo CD from scaling the workload up while it is disabled.
	Pause []Pause `yaml:"pause"`
}

// Pause has the annotations for one object.
type Pause struct {
	// The object's API path, such as `/apis/apps/v1/namespaces/serving/deployments/large`. Required.
	Path string `yaml:"path"`
	// The annotations to set. Enabling restores their earlier values. Required.
	Annotations map[string]string `yaml:"annotations"`
}

// HTTP has the requests that switch and check a target.
type HTTP struct {
	// The request that disables the target. Required.
	Disable Request `yaml:"disable"`
	// The request that enables the target. Required.
	Enable Request `yaml:"enable"`
	// The request that observes the target. Point it at what users see. Required.
	Check Request `yaml:"check"`
	// A CEL condition on the `status` and `body` of the check, such as `status == 404`. Required.
	DisabledWhen string `yaml:"disabled_when"`
	// The condition for an enabled target. If neither condition holds, or both do, the state is unknown. Required.
	EnabledWhen string `yaml:"enabled_when"`
}

// Request is one HTTP request.
type Request struct {
	// The HTTP method. The default is GET for `check`, and otherwise POST.
	Method string `yaml:"method"`
	// The URL of the request. Andon does not follow redirects. Required.
	URL string `yaml:"url"`
	// The body of the request. JSON is sent as `application/json` unless you set that header.
	Body string `yaml:"body"`
	// The headers of the request, which Andon never shows.
	Headers map[string]string `yaml:"headers"`
}

// Command has the programs that switch and check a target.
type Command struct {
	// The program that disables the target, followed by its arguments. Required.
	Disable []string `yaml:"disable"`
	// The program that enables the target. It gets the snapshot on standard input. Required.
	Enable []string `yaml:"enable"`
	// The program that prints `enabled` or `disabled` as its first line. The next 4 KiB are the snapshot. Required.
	Check []string `yaml:"check"`
}

// Defaults of the settings.
const (
	DefaultInterval = 10 * time.Second
	DefaultTimeout  = time.Minute
)

// Kind returns the name of the driver, or "" unless exactly one is set.
func (s *Settings) Kind() (kind string) {
	for name, section := range map[string]any{"kubernetes": s.Kubernetes, "http": s.HTTP, "command": s.Command} {
		if reflect.ValueOf(section).IsZero() {
			continue
		}
		if kind != "" {
			return ""
		}
		kind = name
	}
	return kind
}

var (
	namePattern   = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$`)
	objectPattern = regexp.MustCompile(`^[a-z0-9][a-z0-9.-]{0,252}$`)
	pathPattern   = regexp.MustCompile(`^/apis?(/[A-Za-z0-9][A-Za-z0-9.:_-]*){3,}$`)
)

// A requirement reports a field if it is not valid.
type requirement func(valid bool, field, detail string)

// Check calls fail for each invalid field. The details never quote a value that can be a secret.
func (s *Settings) Check(fail func(field, detail string)) {
	require := func(valid bool, field, detail string) {
		if !valid {
			fail(field, detail)
		}
	}
	require(namePattern.MatchString(s.Name), "name", "an actuator needs a name of 1 to 64 letters, digits, dots, hyphens and underscores, such as chat-sharing")
	require(s.Interval >= time.Second, "interval", "the interval is too short. Use at least 1s")
	require(s.Timeout >= time.Second, "timeout", "the timeout is too short. Use at least 1s")
	require(!slices.Contains(s.Models, ""), "models", "the name of a model is empty. Remove it")
	switch s.Kind() {
	case "kubernetes":
		s.Kubernetes.check(require)
	case "http":
		s.HTTP.Disable.check(require, "http.disable")
		s.HTTP.Enable.check(require, "http.enable")
		s.HTTP.Check.check(require, "http.check")
		_, err := compileCondition(s.HTTP.DisabledWhen)
		require(err == nil, "http.disabled_when", fmt.Sprint(err))
		_, err = compileCondition(s.HTTP.EnabledWhen)
		require(err == nil, "http.enabled_when", fmt.Sprint(err))
	case "command":
		fields := []string{"command.disable", "command.enable", "command.check"}
		for i, args := range [][]string{s.Command.Disable, s.Command.Enable, s.Command.Check} {
			require(len(args) > 0 && args[0] != "", fields[i], "the program is missing. List it with its arguments, such as [/opt/lab/ctl, stop]")
		}
	default:
		fail("name", fmt.Sprintf("actuator %q needs exactly one driver. Set kubernetes, http or command", s.Name))
	}
}

func (k *Kubernetes) check(require requirement) {
	require(k.Server+k.Token+k.CA == "" || isWebURL(k.Server), "kubernetes.server", "the URL is missing or not valid. Use https://host:port, or omit server, token and ca to use the pod's service account")
	require(objectPattern.MatchString(k.Namespace), "kubernetes.namespace", "the namespace is missing or not valid. Use a name such as serving")
	named := k.listWorkloads()
	require(len(named) > 0, "kubernetes.deployment", "the workload is missing. Set deployment, statefulset or leaderworkerset to a name such as large")
	for i, w := range named {
		at := "kubernetes." + strings.ToLower(w.kind)
		require(i == 0, at, "an actuator scales only one workload. Add a second actuator for this "+w.kind)
		require(objectPattern.MatchString(w.name), at, "the name of the "+w.kind+" is not valid. Use a name such as large")
	}
	for i, p := range k.Pause {
		at := fmt.Sprintf("kubernetes.pause[%d]", i)
		require(pathPattern.MatchString(p.Path), at+".path", "this is not the API path of an object. Use a path such as /apis/apps/v1/namespaces/serving/deployments/large")
		require(len(p.Annotations) > 0, at+".annotations", "the annotations are missing. Add at least one")
	}
}

func (r *Request) check(require requirement, at string) {
	methods := []string{"GET", "HEAD", "POST", "PUT", "PATCH", "DELETE"}
	require(isWebURL(r.URL), at+".url", "the URL is missing or not valid. Use one that begins with https:// or http://")
	require(slices.Contains(methods, strings.ToUpper(cmp.Or(r.Method, "GET"))), at+".method", "the method is not valid. Use one of "+strings.Join(methods, ", "))
	for name, value := range r.Headers {
		valid := httpguts.ValidHeaderFieldName(name) && httpguts.ValidHeaderFieldValue(strings.TrimSpace(value))
		require(valid, at+".headers", "a header is not valid. Remove spaces from its name and line breaks from its value")
	}
}

func isWebURL(text string) bool {
	u, err := url.Parse(text)
	return err == nil && u.Hostname() != "" && (u.Scheme == "https" || u.Scheme == "http")
}
