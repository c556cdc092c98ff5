package access

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	apiclient "andon/api/client"
	"andon/internal/cli/term"
)

// linkWatcher is a stderr that calls found when the link of the browser flow is printed.
type linkWatcher struct{ found func() }

func (w linkWatcher) Write(text []byte) (int, error) {
	if strings.Contains(string(text), "/oidc/login?") {
		w.found()
	}
	return len(text), nil
}

func TestStepUp_OldSessionAtTheIssuer(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/api/v1/oidc":
			io.WriteString(w, `{"enabled":true,"reachable":true,"device":true}`)
		case "/api/v1/oidc/device":
			io.WriteString(w, `{}`)
		default:
			w.Header().Set("Content-Type", "application/problem+json")
			w.WriteHeader(http.StatusUnauthorized)
			io.WriteString(w, `{"status":401,"code":"oidc_failed","field":"auth_time","detail":"too old"}`)
		}
	}))
	defer server.Close()
	for _, tc := range []struct {
		variable     string
		chosen, link bool
	}{{"", false, true}, {"", true, false}, {"SSH_TTY", false, false}} {
		ctx, cancel := context.WithCancel(t.Context())
		lookup := func(name string) (string, bool) {
			return map[string]string{tc.variable: "set"}[name], name == tc.variable
		}
		c := &command{&term.Command{Stderr: linkWatcher{cancel}, Lookup: lookup}}
		cl, err := apiclient.New(server.URL, "", nil)
		if err != nil {
			t.Fatal(err)
		}
		_, err = c.stepUpAtIssuer(ctx, &term.Client{Client: *cl}, false, tc.chosen)
		if _, refused := errors.AsType[*term.Problem](err); refused == tc.link || (ctx.Err() != nil) != tc.link {
			t.Errorf("%+v: %v", tc, err)
		}
		cancel()
	}
}
