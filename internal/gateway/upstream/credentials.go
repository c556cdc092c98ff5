package upstream

import (
	"context"
	"net/http"
	"strings"
)

// Credentials authorize requests with a cloud's short-lived credentials. They are safe for concurrent use.
type Credentials interface {
	// Authorize adds the credentials to a request whose path, headers and body are final. It never blocks: if there are
	// no valid credentials, it adds nothing and reports false.
	Authorize(req *Outbound) bool

	// Await blocks until there are valid credentials, until fetching them has failed, or until ctx ends.
	Await(ctx context.Context) error

	// Rejected notes that req was answered with status 401 or 403. It reports whether authorizing it again may help.
	Rejected(req *Outbound, resp *http.Response) (retry bool)
}

// ListCloudSecrets returns the tokens that Credentials has added to a request.
func (req *Outbound) ListCloudSecrets() (secrets []string) {
	if req.Credentials == nil {
		return nil
	}
	for _, field := range req.Header {
		if field.Name == "Authorization" || field.Name == "X-Amz-Security-Token" {
			secrets = append(secrets, strings.TrimPrefix(field.Value, "Bearer "))
		}
	}
	return secrets
}

// CredentialsError reports that a request was not sent, because there are no valid credentials for it.
type CredentialsError struct{ Cause error }

func (e *CredentialsError) Error() string { return "cannot get cloud credentials: " + e.Cause.Error() }
func (e *CredentialsError) Unwrap() error { return e.Cause }

// roundTripAuthorized sends a request with its cloud credentials, and repeats it once if they ask for that.
func (t HTTP) roundTripAuthorized(ctx context.Context, req *Outbound) (Body, *http.Response, error) {
	unauthorized := len(req.Header)
	for repeated := false; ; repeated = true {
		for !req.Credentials.Authorize(req) {
			waiting, done := req.Owner.Cancelable(ctx)
			err := req.Credentials.Await(waiting)
			done()
			if req.waited = true; err != nil {
				return nil, nil, &CredentialsError{err}
			}
		}
		body, resp, err := t.send(ctx, req)
		rejected := err == nil && (resp.StatusCode == http.StatusUnauthorized || resp.StatusCode == http.StatusForbidden)
		if !rejected || !req.Credentials.Rejected(req, resp) || repeated {
			return body, resp, err
		}
		body.Close()
		clear(req.Header[unauthorized:])
		req.Header, req.waited = req.Header[:unauthorized], true
	}
}
