package integration

import (
	"slices"
	"testing"

	"andon/api"
	"andon/internal/lib/testx/bubble"
)

func TestReach_StopOfAVersionNamesThatVersion(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newNoticeWorldWithoutPlan(t)
		w.apply("models: [{name: large, surfaces", "models: [{name: large, versions: [large-1, large-2], surfaces")
		w.do(201, "POST /incidents", `{"title":"a dangerous capability","severity":"SEV-1"}`, nil)
		const stop = `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["large"],"versions":["large-1"]},"reason":"internal"`
		w.do(201, "POST /corrections?unknown_version=accept", stop+inIncident+`}`, nil)
		rows := w.readIncident().Reach
		namesVersion := func(r api.ReachRow) bool { return r.Name == "api" && slices.Equal(r.Models, []string{"large-1"}) }
		if !slices.ContainsFunc(rows, namesVersion) {
			t.Errorf("the routes are %+v", rows)
		}
	})
}
