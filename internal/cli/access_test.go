package cli

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/lib/testx/bubble"
)

func TestJoinTokensCreate_WarnsOfLocalAddress(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		for address, isLocal := range map[string]bool{"https://127.0.0.1:7070": true, "https://control:7070": false} {
			f := newFake(t).on("POST /join-tokens", 201, toJSON(t, api.JoinToken{ID: "jt-1", Gateway: "gw-2", Control: address}))
			r := f.run(t, "gateways", "join-tokens", "create", "--gateway", "gw-2")
			r.want(t, 0, address)
			if strings.Contains(r.out+r.err, "works only on the control plane's machine") != isLocal {
				t.Errorf("%s: want a warning: %t, got:\n%s%s", address, isLocal, r.out, r.err)
			}
		}
	})
}

// linkWatcher is a stderr that calls found when the link of the browser flow is printed.
type linkWatcher struct {
	text  strings.Builder
	found func()
}

func (w *linkWatcher) Write(text []byte) (int, error) {
	if strings.Contains(string(text), "/oidc/login?") {
		w.found()
	}
	return w.text.Write(text)
}

func TestStepUp_OldSessionAtTheIssuer(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		server := bubble.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			switch r.URL.Path {
			case "/api/v1/whoami":
				io.WriteString(w, `{"kind":"session","method":"oidc"}`)
			case "/api/v1/oidc":
				io.WriteString(w, `{"enabled":true,"reachable":true,"device":true}`)
			case "/api/v1/oidc/device":
				io.WriteString(w, `{}`)
			default:
				w.Header().Set("Content-Type", "application/problem+json")
				w.WriteHeader(http.StatusUnauthorized)
				io.WriteString(w, `{"status":401,"code":"oidc_failed","field":"auth_time","detail":"The session is too old."}`)
			}
		}))
		defer server.Close()
		for _, tc := range []struct {
			command, variable string
			wantsLink         bool
		}{{"auth step-up", "", true}, {"auth step-up --device", "", false}, {"auth step-up", "SSH_TTY", false}} {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			lookup := func(name string) (string, bool) {
				value, isSet := map[string]string{"ANDON_SERVER": server.URL, "ANDON_TOKEN": token, tc.variable: "set"}[name]
				return value, isSet
			}
			stderr := &linkWatcher{found: cancel}
			code := Main(ctx, term.Env{Network: bubble.Network(t), Args: strings.Fields(tc.command), Stdout: io.Discard, Stderr: stderr, Lookup: lookup, Now: noonNow})
			gotLink := errors.Is(ctx.Err(), context.Canceled)
			wasRefused := code != 0 && strings.Contains(stderr.text.String(), "too old")
			if gotLink != tc.wantsLink || wasRefused == tc.wantsLink {
				t.Errorf("%+v: exit code %d:\n%s", tc, code, &stderr.text)
			}
			cancel()
		}
	})
}
