package console

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func newFormRequest(ctx context.Context, body string, header ...string) *http.Request {
	r := httptest.NewRequestWithContext(ctx, http.MethodPost, "/incidents", strings.NewReader(body))
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	for i := 0; i < len(header); i += 2 {
		r.Header.Set(header[i], header[i+1])
	}
	return r
}

func TestServeFormOnce_TheSecondClickGetsTheFirstResponse(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := &site{}
		changes := 0
		create := func(v *visit) error {
			time.Sleep(time.Second)
			if v.r.Context().Err() != nil || v.r.PostFormValue(formTokenField) != "" {
				t.Error("The handler was canceled, or got the token.")
			}
			changes++
			v.hasChanged = true
			fmt.Fprintf(v.w, "%s %d", v.r.PostFormValue("title"), changes)
			return nil
		}
		click := func(ctx context.Context, cookie string) string {
			w := httptest.NewRecorder()
			v := &visit{site: s, w: w, r: newFormRequest(ctx, "title=fire&_form=A", "Cookie", cookie)}
			if err := v.serveFormOnce(create); err != nil {
				t.Error(err)
			}
			return w.Body.String()
		}

		abandoned, abandon := context.WithCancel(t.Context())
		var first sync.WaitGroup
		first.Go(func() { click(abandoned, "session=1") })
		synctest.Wait()
		abandon()
		if got := click(t.Context(), "session=1"); got != "fire 1" {
			t.Errorf("The second click got %q.", got)
		}
		first.Wait()
		if got := click(t.Context(), "session=2"); got != "fire 2" {
			t.Errorf("Another session got %q.", got)
		}
	})
}

func TestCanOfferAgain(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		body, site string
		want       bool
	}{
		{"summary=text", "same-origin", true},
		{"summary=text", "cross-site", false},
		{"name=chat&slack_url=x", "same-origin", false},
		{"password=x", "same-origin", false},
		{"", "same-origin", false},
	} {
		if got := canOfferAgain(newFormRequest(t.Context(), c.body, "Sec-Fetch-Site", c.site)); got != c.want {
			t.Errorf("For %q from a %s page, the result is %t.", c.body, c.site, got)
		}
	}
}
