package driver

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strings"

	"github.com/go-json-experiment/json"

	"andon/api"
	"andon/internal/lib/credential"
)

const serviceAccount = "/var/run/secrets/kubernetes.io/serviceaccount/"

var errNoObject = errors.New("it does not exist (404 Not Found)")

type deployment struct{ settings Kubernetes }

// priorState is the snapshot of a Deployment. It is stored in the ledger.
type priorState struct {
	Path     string        `json:"path"`
	Replicas int           `json:"replicas"`
	Paused   []annotations `json:"paused,omitempty"`
}

type annotations struct {
	Path   string             `json:"path"`
	Values map[string]*string `json:"values"` // nil: absent, as in a merge patch
}

type labelSelector struct {
	Labels      map[string]string `json:"matchLabels"`
	Expressions []struct {
		Key      string   `json:"key"`
		Operator string   `json:"operator"`
		Values   []string `json:"values"`
	} `json:"matchExpressions"`
}

func (s *labelSelector) String() string {
	var terms []string
	for _, key := range slices.Sorted(maps.Keys(s.Labels)) {
		terms = append(terms, key+"="+s.Labels[key])
	}
	for _, e := range s.Expressions {
		switch e.Operator {
		case "Exists":
			terms = append(terms, e.Key)
		case "DoesNotExist":
			terms = append(terms, "!"+e.Key)
		default:
			terms = append(terms, fmt.Sprintf("%s %s (%s)", e.Key, strings.ToLower(e.Operator), strings.Join(e.Values, ",")))
		}
	}
	return strings.Join(terms, ",")
}

func (d *deployment) path() string {
	return "/apis/apps/v1/namespaces/" + d.settings.Namespace + "/deployments/" + d.settings.Deployment
}

// loadCredentials reads the files for every request, because Kubernetes rotates them.
func (d *deployment) loadCredentials() (server, token string, authorities *x509.CertPool, err error) {
	server, token, ca := d.settings.Server, d.settings.Token, d.settings.CA
	if server == "" {
		host := os.Getenv("KUBERNETES_SERVICE_HOST")
		if host == "" {
			return "", "", nil, errors.New("the control plane does not run in a pod, so set server, token and ca")
		}
		mounted, err := os.ReadFile(serviceAccount + "token")
		if err != nil {
			return "", "", nil, fmt.Errorf("the pod has no service account token, so mount it or set server, token and ca: %w", err)
		}
		server, token, ca = "https://"+net.JoinHostPort(host, os.Getenv("KUBERNETES_SERVICE_PORT")), string(mounted), serviceAccount+"ca.crt"
	}
	if ca != "" {
		authorities, err = credential.ReadPool(ca)
	}
	return strings.TrimRight(server, "/"), token, authorities, err
}

// call sends a request that needs the permission verb: get, list or patch.
func (d *deployment) call(ctx context.Context, verb, path, patch string, into any) error {
	server, token, authorities, err := d.loadCredentials()
	if err != nil {
		return err
	}
	r := Request{URL: server + path, Headers: map[string]string{"Authorization": "Bearer " + token, "Accept": "application/json"}}
	if patch != "" {
		r.Method, r.Body, r.Headers["Content-Type"] = http.MethodPatch, patch, "application/merge-patch+json"
	}
	status, body, err := send(ctx, r, "", authorities)
	switch {
	case err != nil:
		return err
	case status == http.StatusUnauthorized:
		err = errors.New("the API server rejected the token (401 Unauthorized), so replace it")
	case status == http.StatusForbidden:
		err = errors.New("the API server says that this is forbidden (403), so give Andon's account that permission")
	case status == http.StatusNotFound:
		err = errNoObject
	case status != http.StatusOK:
		err = fmt.Errorf("the API server responded with %d %s", status, http.StatusText(status))
	case into != nil && json.Unmarshal(body, into) != nil:
		err = errors.New("the response is not a Kubernetes object")
	default:
		return nil
	}
	path, _, _ = strings.Cut(path, "?")
	return fmt.Errorf("cannot %s %s: %w", verb, path, err)
}

func (d *deployment) readDeployment(ctx context.Context) (replicas int, selector string, err error) {
	var object struct {
		Spec struct {
			Replicas *int          `json:"replicas"`
			Selector labelSelector `json:"selector"`
		} `json:"spec"`
	}
	if err := d.call(ctx, "get", d.path(), "", &object); err != nil {
		return 0, "", err
	}
	if object.Spec.Replicas == nil {
		return 0, "", errors.New("the response is not a Deployment, so check the server's URL")
	}
	return *object.Spec.Replicas, object.Spec.Selector.String(), nil
}

func (d *deployment) takeSnapshot(ctx context.Context, replicas int) ([]byte, error) {
	prior := priorState{Path: d.path(), Replicas: replicas}
	for _, p := range d.settings.Pause {
		var object struct {
			Metadata struct {
				Annotations map[string]*string `json:"annotations"`
			} `json:"metadata"`
		}
		if err := d.call(ctx, "get", p.Path, "", &object); err != nil && !errors.Is(err, errNoObject) {
			return nil, err
		}
		values := map[string]*string{}
		for name := range p.Annotations {
			values[name] = object.Metadata.Annotations[name]
		}
		prior.Paused = append(prior.Paused, annotations{p.Path, values})
	}
	return json.Marshal(prior, json.Deterministic(true))
}

func (d *deployment) Observe(ctx context.Context) (_ api.ActuatorState, snapshot []byte, _ error) {
	replicas, selector, err := d.readDeployment(ctx)
	if err == nil {
		snapshot, err = d.takeSnapshot(ctx, replicas)
	}
	if err != nil {
		return api.ActuatorUnknown, nil, fmt.Errorf("%w: %w", ErrNoSnapshot, err)
	}
	if replicas > 0 {
		return api.ActuatorEnabled, snapshot, nil
	}
	var pods struct { // The Deployment's own status omits terminating pods, which can still answer.
		Items    []struct{} `json:"items"`
		Metadata struct {
			Continue string `json:"continue"`
		} `json:"metadata"`
	}
	err = d.call(ctx, "list", "/api/v1/namespaces/"+d.settings.Namespace+"/pods?limit=1&labelSelector="+url.QueryEscape(selector), "", &pods)
	if err == nil && (len(pods.Items) > 0 || pods.Metadata.Continue != "") {
		err = errors.New("the Deployment has 0 replicas, but some of its pods are still running or terminating")
	}
	if err != nil {
		return api.ActuatorUnknown, snapshot, err
	}
	return api.ActuatorDisabled, snapshot, nil
}

func (d *deployment) scale(ctx context.Context, replicas int) error {
	return d.call(ctx, "patch", d.path()+"/scale", fmt.Sprintf(`{"spec":{"replicas":%d}}`, replicas), nil)
}

func (d *deployment) annotate(ctx context.Context, path string, values any) error {
	patch, err := json.Marshal(map[string]any{"metadata": map[string]any{"annotations": values}})
	if err == nil {
		err = d.call(ctx, "patch", path, string(patch), nil)
	}
	if err != nil {
		return fmt.Errorf("%w: %w", ErrIncomplete, err)
	}
	return nil
}

// Disable scales down even if an annotation fails, because stopping the target matters most.
func (d *deployment) Disable(ctx context.Context, _ string) (failed error) {
	for _, p := range d.settings.Pause {
		failed = cmp.Or(failed, d.annotate(ctx, p.Path, p.Annotations))
	}
	return errors.Join(d.scale(ctx, 0), failed)
}

func (d *deployment) Enable(ctx context.Context, _ string, snapshot []byte) error {
	var prior priorState
	if json.Unmarshal(snapshot, &prior) != nil || prior.Path != d.path() {
		return errors.New("no earlier state of this Deployment is saved, so scale it up and remove its pause annotations yourself")
	}
	failed := errors.New("the Deployment already had 0 replicas when it was disabled, so scale it up yourself")
	if prior.Replicas > 0 {
		failed = d.scale(ctx, prior.Replicas)
	}
	for _, a := range prior.Paused {
		if err := d.annotate(ctx, a.Path, a.Values); !errors.Is(err, errNoObject) {
			failed = errors.Join(failed, err)
		}
	}
	return failed
}

func (d *deployment) Describe(desired api.ActuatorState) string {
	name := "Deployment " + d.settings.Namespace + "/" + d.settings.Deployment
	if desired == api.ActuatorDisabled {
		return "Save the state unless one is saved, set any pause annotations, and scale " + name + " to 0 replicas."
	}
	return "Restore the saved replica count and annotations of " + name + "."
}
