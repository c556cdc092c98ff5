package client_test

import (
	"errors"
	"io"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"andon/api/client"
)

func TestFailover_SkipsDeadAndFrozenServers(t *testing.T) {
	t.Parallel()
	frozen, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer frozen.Close()
	dead := serve(t, func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) })
	alive := serve(t, func(http.ResponseWriter, *http.Request) {})
	c, _ := client.New(frozen.Addr().String()+", "+dead.Base+","+alive.Base, "", nil)
	if err := c.Do(t.Context(), "POST", "/keys", nil, nil, nil); err != nil || c.Current() != alive.Base {
		t.Error(c.Current(), err)
	}
	c, _ = client.New(dead.Base+","+dead.Base, "", nil)
	if u, ok := errors.AsType[*client.Unreached](c.Do(t.Context(), "POST", "/keys", nil, nil, nil)); !ok || u.Unsure {
		t.Errorf("without a server: %+v", u)
	}
	for _, bad := range []string{"a,", "a,ftp://b", strings.Repeat("a,", client.MaxServers) + "a"} {
		if _, err := client.New(bad, "", nil); err == nil {
			t.Errorf("%q was accepted", bad)
		}
	}
}

func TestFailover_RepeatsOnlyWhatIsSafe(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		fault, method, path, key string
		repeated                 bool
	}{
		{"crash", "GET", "/status", "", true},
		{"crash", "POST", "/corrections?wait=1s", "k", true},
		{"freeze", "POST", "/corrections", "k", true},
		{"502", "POST", "/corrections", "k", true},
		{"no_leader", "POST", "/keys", "", true},
		{"crash", "POST", "/corrections", "", false},
		{"crash", "DELETE", "/corrections/c-1", "", false},
		{"502", "POST", "/keys", "k", false},
		{"crash", "POST", "/keys", "k", false},
		{"crash of both", "POST", "/corrections", "k", false},
	} {
		t.Run(c.fault+c.path, func(t *testing.T) {
			t.Parallel()
			var victim atomic.Value // the server that gets the request first
			var requests, repeats atomic.Int32
			handle := func(w http.ResponseWriter, r *http.Request) {
				io.Copy(io.Discard, r.Body)
				probe := r.URL.Path == "/healthz"
				if !probe {
					requests.Add(1)
					victim.CompareAndSwap(nil, r.Host)
				}
				switch v := victim.Load(); {
				case v == nil:
				case v != r.Host && c.fault != "crash of both":
					if !probe && r.Header.Get("Idempotency-Key") == c.key {
						repeats.Add(1)
					}
				case c.fault == "freeze":
					<-r.Context().Done()
				case c.fault == "502":
					w.WriteHeader(http.StatusBadGateway)
				case c.fault == "no_leader":
					http.Error(w, `{"code":"no_leader","detail":"x"}`, http.StatusServiceUnavailable)
				default:
					panic(http.ErrAbortHandler)
				}
			}
			cl, _ := client.New(serve(t, handle).Base+","+serve(t, handle).Base, "", nil)
			var header http.Header
			if c.key != "" {
				header = client.Once(c.key)
			}
			err := cl.Do(t.Context(), c.method, c.path, header, struct{}{}, nil)
			if (err == nil) != c.repeated || (repeats.Load() > 0) != c.repeated {
				t.Errorf("%d repeats: %v", repeats.Load(), err)
			}
			if c.path == "/keys" && !c.repeated && requests.Load() != 1 {
				t.Errorf("the command was sent %d times", requests.Load())
			}
			if u, ok := errors.AsType[*client.Unreached](err); ok && !u.Unsure {
				t.Error("the error says that the command was not applied")
			}
		})
	}
}
