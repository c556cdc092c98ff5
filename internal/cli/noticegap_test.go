package cli

import (
	"testing"

	"andon/internal/lib/testx/bubble"
)

func TestNotices_WarnThatCustomersMayBeMissing(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const gap = "Affected customers may be missing."
		f := newFake(t).on("GET /notices/n-1", 200, `{"id":"n-1","kind":"first","audience":"customers","state":"held","needs":1,"audience_gap":"`+gap+`"}`)
		f.run(t, "notices", "show", "n-1").want(t, 0, gap)
	})
}
