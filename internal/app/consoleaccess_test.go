package app

import (
	"net/http"
	"strings"
	"testing"

	"andon/internal/lib/testx/bubble"
)

func TestConsole_OffersAViewerNoPageThatRefuses(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		v := install(t).colleague("vic", "viewer")
		seen := map[string]bool{}
		for _, start := range []string{"/", "/models", "/settings/keys", "/reviews"} {
			for _, link := range elements(v.opens(start).page, "a") {
				address := attr(link, "href")
				if seen[address] || !strings.HasPrefix(address, "/") || strings.HasPrefix(address, "/api/") {
					continue
				}
				seen[address] = true
				if v.opens(address).status == http.StatusForbidden {
					t.Errorf("%s leads to %s, which refuses a viewer.", start, address)
				}
			}
		}
	})
}
