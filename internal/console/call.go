package console

import (
	"errors"
	"fmt"
	"net/http"
	"strings"

	"andon/api/client"
	"andon/internal/ops"
)

// fetch reads from the API as the reader.
func fetch[Out any](v *visit, request ops.Request[Out]) (Out, error) {
	return ops.Do(v.r.Context(), v.client(), request)
}

// send sends a command or a question to the API as the reader. After a command, the form is not handled again.
func send[Out any](v *visit, request ops.Request[Out]) (Out, error) {
	out, err := fetch(v, request)
	_, waits := errors.AsType[*client.Waiting](err)
	if (err == nil || waits) && !request.Message.Spec.ReadOnly {
		v.hasChanged = true
	}
	return out, err
}

// fetchPointer is fetch for an optional part of a page. The result is nil after an error.
func fetchPointer[Out any](v *visit, request ops.Request[Out]) (*Out, error) {
	out, err := fetch(v, request)
	if err != nil {
		return nil, err
	}
	return &out, nil
}

// fetchIfAllowed is fetch for a part of a page that stays empty if the reader may not see it.
func fetchIfAllowed[Out any](v *visit, request ops.Request[Out]) (Out, error) {
	out, err := fetch(v, request)
	if hasStatus(err, http.StatusForbidden) {
		return out, nil
	}
	return out, err
}

// hasStatus reports whether the API has refused a request with a status.
func hasStatus(err error, status int) bool {
	p, ok := errors.AsType[*client.Problem](err)
	return ok && p.Status == status
}

// pageCursor returns the position at which the page continues a list, or "" on the first page.
func (v *visit) pageCursor() string { return v.r.URL.Query().Get("after") }

// findOperation returns the operation that a template names by its ID.
func findOperation(id string) (*ops.Spec, error) {
	spec := ops.Find(id)
	if spec == nil {
		return nil, fmt.Errorf("the API has no operation with the ID %q", id)
	}
	return spec, nil
}

// linkToAPI returns the address of an operation, for a download or a stream. In a template, write
// {{apiURL "exportFiling" .ID}}.
func linkToAPI(id string, args ...string) (string, error) {
	spec, err := findOperation(id)
	if err != nil {
		return "", err
	}
	if want := strings.Count(spec.Route, "{"); len(args) != want {
		return "", fmt.Errorf("the operation %s has %d parameters in its path, but got %d values", id, want, len(args))
	}
	return spec.URL(args...), nil
}
