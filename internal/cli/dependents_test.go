package cli

import "testing"

func TestPlanDependents_RestrictedWithoutFallback(t *testing.T) {
	t.Parallel()
	f := newFake(t).on("GET /dependants", 200, `{"dependants":[{"name":"billing","corrections":["c-4"]}]}`)
	f.run(t, "plan", "dependents").want(t, 0, "restricted by c-4")
}
