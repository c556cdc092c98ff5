package console

import (
	"context"
	"net/http/httptest"
	"testing"
)

func TestAnAbandonedPageIsNoError(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	w := httptest.NewRecorder()
	v := &visit{site: &site{}, w: w, r: httptest.NewRequestWithContext(ctx, "GET", "/", nil)} // it has no log to write to
	if v.fail(ctx.Err()); w.Body.Len() > 0 {
		t.Error(w.Body)
	}
}
