package setup

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"
)

func TestLoadPrices_ExplainsATimeout(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }))
	defer server.Close()
	ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
	defer cancel()
	_, err := New(nil).LoadPrices(ctx, server.URL+"?token=secret")
	if err == nil || !strings.Contains(err.Error(), "did not send it within") || strings.Contains(err.Error(), "secret") {
		t.Errorf("the error is %v", err)
	}
}

func TestCheckRedirect_KeepsADownloadEncrypted(t *testing.T) {
	t.Parallel()
	earlier := []*http.Request{httptest.NewRequest(http.MethodGet, "https://a.example", nil)}
	for next, isAllowed := range map[string]bool{"https://b.example": true, "http://b.example": false} {
		if err := checkRedirect(httptest.NewRequest(http.MethodGet, next, nil), earlier); (err == nil) != isAllowed {
			t.Errorf("a redirect to %s gives %v", next, err)
		}
	}
}
