package term

import (
	"errors"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	apiclient "andon/api/client"
)

func TestPlaintextToTLSNamesTheRightAddress(t *testing.T) {
	s := httptest.NewUnstartedServer(http.NotFoundHandler())
	s.Config.ErrorLog = log.New(io.Discard, "", 0)
	s.StartTLS()
	defer s.Close()
	found, err := apiclient.New("http://"+s.Listener.Addr().String(), "op_1", nil)
	if err != nil {
		t.Fatal(err)
	}
	cl := &Client{Client: *found}
	cl.Explain = cl.explain
	var p *Problem
	if err := cl.Do(t.Context(), http.MethodGet, "/points", nil, nil, nil); !errors.As(err, &p) || !strings.Contains(p.Hint, s.URL) {
		t.Errorf("%#v", err)
	}
}
